# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# power-functions.sh: cuts the power of both hosts during or after a command,
# and checks what the hosts have after their boot.  Sourced after functions.sh.

. tests/e2e/lib/hosts-functions.sh

require_command qemu-io strace

succeeds ()
{
  duetctl_at "$@" || fail "$*: $(cat "$dir/says")"
}

# use VOLUME COMMAND: runs the qemu-io COMMAND through alpha's proxy.
use ()
{
  on_machine alpha timeout 120 qemu-io -f raw -c "$2" \
    "nbd:unix:/run/duetproxy/$1.sock" > "$dir/says" 2>&1 ||
    fail "$1: $2: $(cat "$dir/says")"
}

# start_power_hosts 'NAME...': alpha and beta get a mount point /srv/slow.  If
# /run/stop-at has a number, their duetctl stops after that many calls of fsync.
start_power_hosts ()
{
  local name root unit
  start_these_hosts "$1"
  for name in alpha beta; do
    root=$(root_of $name)
    unit=$root/etc/systemd/system/duet-finish.service.d
    mkdir -p "$unit" "$root"/{srv/slow,var/lib/duet/slow-disk}
    printf '[Service]\nRestartSec=1s\n' > "$unit/soon.conf"
    echo '/var/lib/duet/slow-disk /srv/slow none bind' >> "$root/etc/fstab"
    on_machine $name mount /srv/slow
    install /dev/stdin "$root/usr/local/bin/duetctl" << 'END'
#!/bin/sh
[ -e /run/stop-at ] || exec /usr/bin/duetctl "$@"
exec strace -qq -A -o /run/trace -e trace=fsync \
  -e "inject=fsync:signal=STOP:when=$(cat /run/stop-at)" /usr/bin/duetctl "$@"
END
  done
  sync_disks alpha beta
}

# Prints the task files of both hosts.
tasks ()
{
  find {"$(root_of alpha)","$(root_of beta)"}/etc/duet -name '*ing'
}

# Boots both hosts, and waits until they have finished their tasks.
boot_both ()
{
  give_power alpha
  give_power beta
  wait_for 60 '[ -z "$(tasks)" ]' ||
    fail "tasks remain: $(tasks; on_machine alpha journalctl -bu duet-finish)"
}

cut_both ()
{
  cut_power alpha beta
  boot_both
}

# cut_during HOST COUNT ARGUMENT...: runs duetctl on alpha, and cuts the power
# after COUNT calls of fsync in one duetctl on HOST, or after the command's end.
# Sets $interrupted to yes or no.
cut_during ()
{
  local run command
  run=$(root_of "$1")/run
  echo "$2" > "$run/stop-at"
  duetctl_at alpha "${@:3}" &
  command=$!
  wait_for 120 "grep -qs 'stopped by SIGSTOP' $run/trace ||
    ! kill -0 $command 2> /dev/null"
  interrupted=yes
  if ! grep -qs 'stopped by SIGSTOP' "$run/trace"; then
    wait $command || fail "${*:3}: $(cat "$dir/says")"
    interrupted=no
  fi
  cut_power alpha beta
  [ $interrupted = no ] || wait $command || true
  boot_both
}

exists ()
{
  [ -e "$(root_of alpha)/etc/duet/$1.conf" ]
}

# is_whole VOLUME [VALUE]: both nodes run without a command, and are in sync.
# The volume begins with bytes of this VALUE.
is_whole ()
{
  local name
  for name in alpha beta; do
    on_machine $name systemctl is-enabled -q "duet@$1" "duetproxy@$1.socket" ||
      fail "$1 is not enabled on $name"
    succeeds $name wait insync "$1" --timeout=120
  done
  use "$1" "read -P ${2:-0} 0 64k"
}

# pair_has PATTERN: fails the test if pair.conf differs between the hosts.
pair_has ()
{
  cmp {"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.conf ||
    fail 'pair.conf differs between the hosts'
  grep -q -e "$1" "$(root_of alpha)/etc/duet/pair.conf"
}
