# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# stored-functions.sh: the files of earlier releases in tests/stored.  The
# functions are about the one in $release.  Sourced after functions.sh.

require_command tar xz
stored=$PWD/tests/stored

# All that duet keeps on a host.
STORED_PATHS='etc/duet* var/lib/duet* etc/systemd/system/{,*.wants/}duet*'

is_since ()
{
  [ "$(printf '%s\n' "$1" "$release" | sort -V | head -n 1)" = "$1" ]
}

# releases_with KIND: prints the releases that have such files.
releases_with ()
{
  (cd "$stored" && dirname -- */"$1.tar.xz" | sort -V)
}

# store_files KIND FILE...
store_files ()
{
  mkdir -p "$stored/$release"
  tar -c --sparse --format=posix "${@:2}" | xz > "$stored/$release/$1.tar.xz"
}

# stop_duet HOST: runs the command of the manual, and also stops etcd.
stop_duet ()
{
  on_machine "$1" systemctl stop 'duet-cluster.*' 'duet-mirror@*' \
    'duet-attach@*' 'duetproxy@*' 'duet@*'
  on_machine "$1" systemctl stop 'duet*'
}

# unpack_hosts KIND: the three hosts get these files in place of their own.
# They keep the keys of their sshd.
unpack_hosts ()
{
  local name
  tar -x -C "$dir" -f "$stored/$release/$1.tar.xz"
  for name in alpha beta gamma; do
    stop_duet $name
  done
  for name in alpha beta gamma; do
    on_host_input $name bash -ec "shopt -s nullglob; cd /
      find $STORED_PATHS -depth ! -path var/lib/duet \
        ! -path '*/duet-mirror@.service.d*' -delete
      tar -x
      sed -i /duet-mirror/d root/.ssh/authorized_keys
      cat root/mirror-logins >> root/.ssh/authorized_keys
      for file in var/lib/duet-mirror/*/known_hosts; do
        cp root/.ssh/known_hosts \$file
      done" < "$dir/$name/files.tar"
  done
}

# migrate_hosts NAME...: runs the steps of an upgrade.
migrate_hosts ()
{
  local name
  for name; do
    on_machine "$name" /usr/libexec/duet/duet-start --after-upgrade "$release.0"
    on_machine "$name" /usr/libexec/duet/duet-start --after-install
  done
}

reboot_hosts ()
{
  local name
  for name in alpha beta gamma; do
    shut_down $name
  done
  for name in alpha beta gamma; do
    give_power $name
  done
}

# is_whole VOLUME PATTERN HOST...: the volume has PATTERN, its snapshot has the
# pattern 1 on these hosts, and their copies are equal.
is_whole ()
{
  local name
  succeeds "$3" wait insync "$1" --snapshots --timeout=120
  io alpha "$1" "read -P $2 0 1M"
  succeeds "$3" verify "$1"
  for name in "${@:3}"; do
    on_machine "$name" rm -f first.qcow2
    succeeds "$name" backup first first.qcow2 "$1"
    on_machine "$name" qemu-io -r -c 'read -P 1 0 1M' -c 'read -P 0 1M 3M' \
      first.qcow2 > "$dir/out" || fail "$1 on $name: $(cat "$dir/out")"
  done
}
