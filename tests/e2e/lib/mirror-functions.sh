# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# mirror-functions.sh: the pair alpha and beta, and gamma for a mirror.  Sourced
# after functions.sh.

. tests/e2e/lib/hosts-functions.sh

# start_sites [LINE...]: boots all hosts.  Each LINE is added to pair.conf.
start_sites ()
{
  local name
  require_command qemu-io
  start_these_hosts 'alpha beta gamma' "$@"
  rm "$(root_of gamma)/etc/duet/pair.conf"
  # The tests start each round themselves.
  for name in alpha beta gamma; do
    mkdir "$(root_of $name)/etc/systemd/system/duet-mirror@.service.d"
    printf '%s\n' '[Unit]' ConditionPathExists=/root/scheduled \
      > "$(root_of $name)/etc/systemd/system/duet-mirror@.service.d/test.conf"
    sync_disks $name
  done
}

# succeeds HOST ARGUMENT...
succeeds ()
{
  duetctl_at "$@" || fail "$*: $(cat "$dir/says")"
}

# says PART: the last command has printed PART.
says ()
{
  grep -q -e "$1" "$dir/says" || fail "'$1' is not in: $(cat "$dir/says")"
}

# io HOST VOLUME COMMAND: runs a qemu-io COMMAND.  VOLUME can also be a URI.
io ()
{
  local uri=nbd:unix:/run/duetproxy/$2.sock options=(-f raw)
  [[ $2 != nbd* ]] || { uri=$2; options+=(-r); }
  on_machine "$1" timeout 60 qemu-io "${options[@]}" -c "$3" "$uri" \
    > "$dir/out" 2>&1 || fail "$*: $(cat "$dir/out")"
}

# states VOLUME KEY: prints KEY of each state, oldest first.
states ()
{
  on_machine gamma duetctl mirror states offsite --volumes="$1" --json |
    jq -r ".[].$2"
}

# newest_has VOLUME COMMAND: runs a qemu-io COMMAND on the newest state.
newest_has ()
{
  io gamma "$(states "$1" uri | tail -n 1)" "$2"
}

# snapshot_states HOST VOLUME: prints the state of each snapshot, on one line.
snapshot_states ()
{
  on_machine "$1" duetctl snapshot list "$2" --json |
    jq -r '[.snapshots[].state] | join(" ")'
}

# Prints the number of MiB that gamma has received.
received_mib ()
{
  ip -n "$net-gamma" -s -j link show eth0 |
    jq '.[0].stats64.rx.bytes / 1048576 | floor'
}

# pair_is_clean VOLUME...: nothing of the mirror is left on the pair.
pair_is_clean ()
{
  local name volume
  for name in alpha beta; do
    for volume; do
      ! on_machine $name duetctl snapshot list "$volume" 2>&1 | grep mirror ||
        fail "$name still has a snapshot of the mirror"
    done
    ! on_machine $name bash -c 'grep duet-mirror .ssh/authorized_keys
        ls /var/lib/duet-mirror
        find /etc/systemd/system -name "duet-mirror@offsite*"' | grep . ||
      fail "$name still has files of the mirror"
  done
}

# new_state PATTERN: writes PATTERN to vm1, and gives the mirror a state of it.
new_state ()
{
  io alpha vm1 "write -P $1 0 1M"
  succeeds alpha mirror sync offsite
}

# state_has VOLUME STATE PATTERN
state_has ()
{
  io gamma "$(states "$1" uri | grep -F "$2")" "read -P $3 0 1M"
}

# stop_copies: stops all nodes and proxies at the mirror.
stop_copies ()
{
  on_machine gamma systemctl stop 'duetproxy@*' 'duet@*'
}

# reinstall_mirror NAME: only the data disk stays, and the machine gets NAME.
reinstall_mirror ()
{
  stop_copies
  on_machine gamma bash -c 'rm -rf /etc/duet/* /var/lib/duet-mirror \
      /etc/systemd/system/*.wants/duet*@*
    sed -i /duet-mirror/d .ssh/authorized_keys
    hostname "$1"' - "$1"
}

# mirror_is_well HOST...: these hosts report no problem of the mirror.
mirror_is_well ()
{
  local name
  for name; do
    succeeds "$name" mirror list --json
    jq -e 'length > 0 and all(.late or .warning | not)' "$dir/says" ||
      fail "$name: $(cat "$dir/says")"
  done
}

programs=(duetctl duetproxy nbdkit-duet-plugin.so)

# install_from HOST FOLDER: replaces the programs, and restarts $volumes.
install_from ()
{
  local program path volume
  for program in "${programs[@]}"; do
    path=$(cd "$hosts_dir/$1/upper" && find usr -type f -name "$program" \
             ! -path '*/share/*')
    cp --remove-destination "$2/$program" "$(root_of "$1")/${path:?}"
  done
  on_machine "$1" systemctl try-restart 'duet@*' 'duetproxy@*.service'
  for volume in "${volumes[@]}"; do
    succeeds alpha wait insync "$volume" --timeout=120
  done
}

# own_keys HOST...: root of each host gets a key of its own.
own_keys ()
{
  local name
  for name; do
    on_machine "$name" sh -c 'rm -f .ssh/id_* .ssh/authorized*
      ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519'
  done
}

# allow HOST OTHER...: root of HOST may log in on each OTHER.
allow ()
{
  local name
  for name in "${@:2}"; do
    cat "$(root_of "$1")/root/.ssh/id_ed25519.pub" \
      >> "$(root_of "$name")/root/.ssh/authorized_keys"
  done
}

# has_login HOST OTHER [OPTION...]
has_login ()
{
  on_machine "$1" ssh -oBatchMode=yes "${@:3}" "$2" true < /dev/null
}

# open_logins HOST: writes these problems of its health to $dir/says.
open_logins ()
{
  { on_machine "$1" duetctl health || true; } | sed -n '/open login/p' \
    > "$dir/says"
}

# no_open_login HOST...
no_open_login ()
{
  local name
  for name; do
    open_logins "$name"
    [ ! -s "$dir/says" ] || fail "$name: $(cat "$dir/says")"
  done
}
