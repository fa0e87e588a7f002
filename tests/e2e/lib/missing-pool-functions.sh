# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# missing-pool-functions.sh: a machine with systemd, LVM and ZFS, which can boot
# without the disk of its pool.  It has the node b of the volume vm, and a
# client.  The node a runs outside.  Sourced after functions.sh.

GUEST=$BUILD/guest-disks-systemd
[ -e "$GUEST/complete" ] || skip 'only "make check-disks" builds the guest'
. tests/e2e/lib/boot-functions.sh

require_command socat
SIZE=16M
guest_mib=768
patience_s=300 # one step can need a minute of processor time
address[b]=10.77.0.21
settings=(insecure=yes durability=flush cache=none clients=one dead=60s)
pool_device=virtio-blk-pci,drive=pool,addr=9
why='pool default: no file system is mounted at /var/lib/duet on b'

# ----------------------------------------------------------------- machine

# boot [with_pool]: returns when the boot is complete.  The disk of the pool is
# /dev/vdb.
boot ()
{
  switch_on -cpu Nehalem -monitor "unix:$dir/monitor,server=on,wait=off" \
    -drive "file=$dir/pool,format=raw,if=none,id=pool,cache=unsafe" \
    ${1:+-device "$pool_device"}
  try_guest 300 'systemctl is-system-running --wait' || true
  [[ $said = running || $said = degraded ]] || fail "the system is in: $said"
  in_guest 'systemctl is-active multi-user.target'
  say "booted ${1:-without_pool}"
}

plug_in_pool ()
{
  socat - "unix:$dir/monitor" <<< "device_add $pool_device" > /dev/null
  await '[ -e /dev/vdb ]'
}

# set_up COMMANDS: COMMANDS create a pool on /dev/vdb.  The steps of "duetctl
# setup" create the file system, and the volume is added as in the guide.
set_up ()
{
  make_machine a
  truncate -s 512M "$dir/pool"
  start_host_node a arbiter=client "${settings[@]}"
  boot with_pool
  # Without the monitor, only the setup and the upgrade can guard the pool.
  on_guest "
    systemctl mask --now duet-monitor.timer
    echo b > /etc/hostname
    hostname b
    $1
    bash prepare.sh make_space 200M
    bash prepare.sh guard_space
    printf '%s\n' 'node=a ${address[a]}' 'node=b ${address[b]}' size=$SIZE \
      same-host=socket proxy-timeout=60s ${settings[*]} > /etc/duet/vm.conf
    systemctl enable --now duet@vm duetproxy@vm.{socket,service}
    duetctl wait insync vm --timeout=200"
  client_writes
}

# An older release has written no drop-in, and other options in fstab.
become_older_release ()
{
  on_guest '
    rm -r /etc/systemd/system/{duet@.service.d,var-lib-duet.mount.wants}
    sed -i "s/discard,[^ ]*/discard/" /etc/fstab
    systemctl daemon-reload'
}

upgrade_without_pool ()
{
  in_guest 'dpkg -i --force-unsafe-io nbdkit-plugin-duet_*.deb'
  has_said '/var/lib/duet is not mounted'
}

# ------------------------------------------------------------------ checks

has_said ()
{
  [[ $said = *"$1"* ]] || fail "'$1' is not in: $said"
}

# The client reads its previous data, and writes new data.
client_writes ()
{
  on_guest '
    duetctl take vm --other-host=online --writing --if-needed
    duetctl attach vm
    [ ! -e data ] || cmp -n 1M data /dev/duet/vm
    head -c 1M /dev/urandom > data
    dd if=data of=/dev/duet/vm bs=1M conv=fsync status=none
    duetctl detach vm'
  in_guest 'md5sum < data'
  [ "$said" = "$(head -c 1M "$dir/a.img" | md5sum)" ] ||
    fail 'the other host does not have the data'
}

works_without_pool ()
{
  local command
  client_writes
  for command in 'status vm' list monitor; do
    try_guest 60 "duetctl $command" || true
    has_said "$why"
  done
  in_guest '! systemctl is-active duet@vm'
  in_guest '! find /var/lib -path "/var/lib/duet/*" | grep .'
  say "the client uses the other host's copy, and the system disk is empty"
}

# The node must start without a command.
works_with_pool ()
{
  in_guest 'duetctl wait insync vm --timeout=200'
  in_guest 'mountpoint /var/lib/duet && cmp -n 1M data /var/lib/duet/vm.img'
  in_guest 'duetctl monitor'
  has_said 'no problems'
  say 'the node runs on its pool'
}
