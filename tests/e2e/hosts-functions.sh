# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# hosts-functions.sh: two hosts, alpha and beta, for tests of the duetctl
# commands that manage volumes.  Each host has duet and a pair.conf installed,
# and root can reach the other host by ssh.  Other tests cover the packages and
# the documents.  Sourced after functions.sh.

. tests/e2e/guide-functions.sh

# start_hosts [LINE...]: boots both hosts.  Each LINE is added to pair.conf.
start_hosts ()
{
  local name
  [ -z "$SAN" ] || skip 'the installed units cannot load a sanitized plugin'
  require_command socat qemu-img
  copy_sources
  in_copy make install DESTDIR="$dir/installed" prefix=/usr \
    unitdir=/lib/systemd/system > "$dir/install.out" 2>&1 ||
    fail "$(tail "$dir/install.out")"
  make_machines alpha beta
  for name in alpha beta; do
    tar -C "$dir/installed" -c . | on_host_input "$name" \
      tar -C / -x --keep-directory-symlink --no-same-owner
    on_machine "$name" useradd --system --no-create-home duet
    on_machine "$name" install -d -m 750 -g duet /etc/duet
    cp tests/tools/stand-in-ssh.sh "$(root_of "$name")/usr/local/bin/ssh"
    cp tests/tools/stand-in-ssh.sh "$(root_of "$name")/usr/local/bin/sshd"
    printf '%s\n' 'node=alpha 192.0.2.1' 'node=beta 192.0.2.2' insecure=yes \
      "$@" > "$(root_of "$name")/etc/duet/pair.conf"
    serve_ssh "$name"
  done
}

root_of ()
{
  echo "/proc/${init[$1]}/root"
}

# on_host_input NAME COMMAND...: like on_machine, but passes standard input on.
on_host_input ()
{
  nsenter --target "${init[$1]}" --mount --root "${@:2}"
}

serve_ssh ()
{
  on_machine "$1" bash -c 'socat -t 300 TCP-LISTEN:22,fork,reuseaddr \
    EXEC:/usr/local/bin/sshd > /dev/null 2>&1 &'
}

# duetctl_at NAME ARGUMENT...: runs duetctl on the host NAME.  Standard output
# and standard error go to $dir/says.
duetctl_at ()
{
  on_machine "$1" duetctl "${@:2}" > "$dir/says" 2>&1
}

# refused_at STATUS PART NAME ARGUMENT...: duetctl on the host NAME must exit
# with STATUS and print a message that matches PART.
refused_at ()
{
  local status=0
  duetctl_at "${@:3}" || status=$?
  [ "$status" = "$1" ] || fail "status $status: $(cat "$dir/says")"
  grep -q -e "$2" "$dir/says" || fail "'$2' is not in: $(cat "$dir/says")"
}

# traces_of VOLUME: lists the files of VOLUME on both hosts.
traces_of ()
{
  local name
  for name in alpha beta; do
    on_machine "$name" bash -c 'ls -d /etc/duet/"$1".* /var/lib/duet/"$1".* \
      /var/lib/stand-in/*@"$1".* /run/stand-in/*@"$1".* 2> /dev/null' - "$1" |
      sed "s/^/$name:/"
  done
}

# no_trace_of VOLUME
no_trace_of ()
{
  [ -z "$(traces_of "$1")" ] || fail "files of $1 remain: $(traces_of "$1")"
}
