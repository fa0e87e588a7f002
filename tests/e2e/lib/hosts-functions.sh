# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# hosts-functions.sh: two hosts, alpha and beta, each with a real systemd.  Each
# host has duet and a pair.conf installed, and root can reach the other host by
# ssh.  Other tests cover the packages and the documents.  Sourced after
# functions.sh.

. tests/e2e/lib/guide-functions.sh

# start_hosts [LINE...]: boots both hosts.  Each LINE is added to pair.conf.
start_hosts ()
{
  start_these_hosts 'alpha beta' "$@"
}

# start_these_hosts 'NAME...' [LINE...]: the same for a test that needs only
# alpha, or gamma too.
start_these_hosts ()
{
  local name names
  read -r -a names <<< "$1"
  [ -z "$SAN" ] || skip 'the installed units cannot load a sanitized plugin'
  require_command qemu-img
  prepare_machines "${names[@]}"
  for name in "${names[@]}"; do
    BUILD=$BUILD LOCAL=$LOCAL DURABILITY=$DURABILITY CACHE=$CACHE \
      tests/proxmox/prepare-host.sh install "$hosts_dir/$name" "${@:2}"
    boot_machine "$name"
  done
}

root_of ()
{
  echo "/proc/${init[$1]}/root"
}

# on_host_input NAME COMMAND...: like on_machine, but passes standard input on.
on_host_input ()
{
  nsenter --target "${init[$1]}" --mount --uts --ipc --net --pid --root \
    "${@:2}"
}

# page_login NAME: prints the argument of curl -u for the status pages of NAME.
# Only a setup or a package gives the host a password.
page_login ()
{
  echo "duet:$(cat "$(root_of "$1")/etc/duet-http.password" 2> /dev/null)"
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

# as_documented PAGE NAME COMMAND [SCRIPT]: runs COMMAND on the host NAME, and
# confirms its question.  COMMAND must be a line of a block on that page of the
# manual.  The sed SCRIPT replaces its placeholders.
as_documented ()
{
  local command
  command=$(sed "${4:-}" <<< "$3")
  sed -En 's/^ {4,}([a-z]+# +)?//p' "docs/$1.md" |
    grep -xF -e "$3" > /dev/null || fail "not in $1.md: $3"
  on_machine "$2" bash -o pipefail -c "cd /usr/sbin && { $command; } <<< yes" \
    > "$dir/says" 2>&1 || fail "$3: $(cat "$dir/says")"
}

# mount_pool NAME FOLDER MIB: mounts a new file system on the host NAME.
mount_pool ()
{
  on_machine "$1" mount -t tmpfs -o "X-mount.mkdir,size=$3M" tmpfs "$2"
}

# traces_of VOLUME: lists the files and active units of VOLUME on both hosts.
traces_of ()
{
  local name
  for name in alpha beta; do
    on_machine "$name" bash -c 'ls -d /etc/duet/"$1".* /var/lib/duet/"$1".* \
        /etc/systemd/system/*.wants/*@"$1".* 2> /dev/null
      systemctl list-units --plain --no-legend --state=active,activating \
        "duet*@$1.*"' - "$1" |
      sed "s/^/$name:/"
  done
}

# no_trace_of VOLUME
no_trace_of ()
{
  [ -z "$(traces_of "$1")" ] || fail "files of $1 remain: $(traces_of "$1")"
}

# says_nothing: on a busy machine, each command may show that it still works.
says_nothing ()
{
  ! grep -qv '^  still ' "$dir/says"
}
