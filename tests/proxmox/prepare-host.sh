#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# prepare-host.sh STEP FOLDER [LINE...]: prepares the files of a test host
# on the disks from disks.py, before boot-host.sh boots it for the first time.
# The folders of all hosts of a test have the same parent.  The steps are:
#
#   create   a host with sshd, on which root of the other hosts may log in
#   trust    root's ssh accepts the keys of the other hosts
#   install  duet from $BUILD, and a pair.conf for alpha and beta.  It has each
#            LINE, and the settings LOCAL, DURABILITY and CACHE of
#            e2e/lib/functions.sh, by default as after the setups
set -euo pipefail
umask 022
step=$1 here=$2 upper=$2/upper key=$2/../key
shift 2

# empty_folder PATH: the host does not see this machine's files in PATH.
empty_folder ()
{
  mkdir -p "$upper$1"
  /usr/bin/python3 -IS -c 'import os, sys
os.setxattr(sys.argv[1], "trusted.overlay.opaque", b"y")' "$upper$1"
}

create ()
{
  local folder
  mkdir -p "$here"/{root,journal,system/{upper,work,home/.ssh}}
  ln -sf system/{upper,work,home} "$here"
  empty_folder /etc/ssh
  # A host reaches no archive, and apt needs seconds to read the lists.
  empty_folder /var/lib/apt/lists
  install -D /sbin/losetup "$upper/usr/lib/losetup"
  install -D "$(dirname "$0")/losetup.sh" "$upper/usr/sbin/losetup"
  # duet may be in use on this machine.
  for folder in /etc/duet /var/lib/duetproxy; do
    [ ! -d $folder ] || empty_folder $folder
  done
  [ -e "$key" ] || ssh-keygen -q -t ed25519 -N '' -C '' -f "$key"
  cp "$key" "$here/home/.ssh/id_ed25519"
  cp "$key.pub" "$here/home/.ssh/authorized_keys"
  cp "$key" "$upper/etc/ssh/ssh_host_ed25519_key"
  cp "$key.pub" "$upper/etc/ssh/ssh_host_ed25519_key.pub"
  # With -r, sshd does not load its libraries again for each connection.
  mkdir -p "$upper/etc/default"
  echo SSHD_OPTS=-r > "$upper/etc/default/ssh"
  # The default key exchange and cipher need more processor time.
  printf '%s\n' 'HostKey /etc/ssh/ssh_host_ed25519_key' \
    'KexAlgorithms curve25519-sha256' 'Ciphers aes128-gcm@openssh.com' \
    'PasswordAuthentication no' 'MaxStartups 100' 'PidFile /run/host-is-up' \
    'Subsystem sftp internal-sftp' > "$upper/etc/ssh/sshd_config"
}

install_duet ()
{
  local conf=$upper/etc/duet build=${BUILD:-build} files line
  # make takes long to start, so the hosts of a test share its result.
  files=$here/../installed-${build//\//-}
  # Other tests use the programs meanwhile, so make must not build them again.
  [ -d "$files" ] ||
    env -u MAKEFLAGS -u MAKELEVEL make -s -C "$(dirname "$0")/../.." \
      -o installed install BUILD="$build" DESTDIR="$files" prefix=/usr
  cp -a "$files/." "$upper"
  [ ! -d "$here/conf" ] || conf=$here/conf
  mkdir -p "$conf"
  : "${LOCAL=yes}" "${DURABILITY=flush}" "${CACHE=none}"
  for line in ${LOCAL:+same-host=socket} ${DURABILITY:+durability=$DURABILITY} \
              ${CACHE:+cache=$CACHE}; do
    [[ " $*" = *" ${line%=*}="* ]] || set -- "$line" "$@"
  done
  printf '%s\n' 'node=alpha 192.0.2.1' 'node=beta 192.0.2.2' insecure=yes "$@" \
    > "$conf/pair.conf"
}

case $step in
  create) create ;;
  trust) echo "* $(cat "$key.pub")" > "$here/home/.ssh/known_hosts" ;;
  install) install_duet "$@" ;;
  *) echo "prepare-host.sh: unknown step $step" >&2; exit 2 ;;
esac
