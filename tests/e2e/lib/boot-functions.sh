# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2120
#
# boot-functions.sh: the virtual machine with systemd that boot-build.sh has
# built in $GUEST.  It has the address 10.77.0.21 in the network of
# etcd-functions.sh.  Sourced after functions.sh.

. tests/e2e/lib/kernel-functions.sh
. tests/e2e/lib/etcd-functions.sh

require_root
require_command ip nft nsenter qemu-img
guest_cpus=1

say ()
{
  echo "$SECONDS s: $*"
}

# make_machine HOST...: creates its disk, and a network with these other hosts.
make_machine ()
{
  local name
  make_switch
  for name; do
    make_host "$name"
  done
  ip -n "$net-switch" tuntap add guest mode tap
  ip -n "$net-switch" link set dev guest master sw up
  qemu-img create -q -f qcow2 -F raw -b "$(realpath "$GUEST/root.img")" \
    "$dir/disk.qcow2"
}

# switch_on [ARG...]: with these further arguments for QEMU.
switch_on ()
{
  root_disk=(-drive "file=$dir/disk.qcow2,if=virtio,cache=unsafe")
  guest_words='root=/dev/vda rw net.ifnames=0 \
systemd.default_timeout_start_sec=900'
  guest_net=tap,ifname=guest,script=no,downscript=no
  at switch boot_guest "$@"
}

cut_power ()
{
  kill -KILL "$qemu"
  wait "$qemu" 2> /dev/null || true
}

# on_guest COMMANDS: runs a script in the guest, up to the first failure.
on_guest ()
{
  in_guest "bash -e -c \"\$(echo $(base64 -w 0 <<< "$1") | base64 -d)\""
}

# await COMMAND: repeats COMMAND in the guest until it succeeds.
await ()
{
  patience_s=200 in_guest "until $1; do sleep 0.5; done"
}

# Reboots the guest and waits until QEMU exits (it runs with -no-reboot).
shut_down ()
{
  local start_ms
  start_ms=$(now_ms)
  in_guest 'systemctl reboot --no-block'
  wait_for 90 "! is_alive $qemu" || fail 'the guest does not shut down'
  wait "$qemu" || fail "QEMU ended with status $?"
  say "shut down in $(($(now_ms) - start_ms)) ms"
}

# If the test has failed, prints the guest's systemd jobs and journal.
show_guest ()
{
  [ "$status" -eq 0 ] || [ -z "${qemu:-}" ] || ! is_alive "$qemu" || (
    patience=1
    try_guest 20 "systemctl list-jobs; \
      journalctl -b -o short-monotonic | tail -n 60"
    echo "$said")
}
before_kills show_guest
