#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# libvirt's hook takes the disks that a starting guest may write.  It does not
# take them at the destination of a live migration.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts
for name in alpha beta; do
  cp docs/examples/libvirt-hook "$(root_of $name)/root"
done
for name in own shared base; do
  duetctl_at alpha create $name 16M --peer-via=ssh || fail "$(cat "$dir/says")"
done
cat > "$dir/guest.xml" << 'END'
<domain><devices>
  <disk type='network' device='disk'>
    <host transport='unix' socket='/run/duetproxy/shared.sock'/>
    <readonly/>
  </disk>
  <disk type='network' device='disk'>
    <host transport='unix' socket='/run/duetproxy/own.sock'/>
    <backingStore type='network'>
      <host transport='unix' socket='/run/duetproxy/base.sock'/>
    </backingStore>
  </disk>
</devices></domain>
END

# hook HOST OPERATION...: libvirt would take any output for a new XML.
hook ()
{
  local operation
  for operation in "${@:2}"; do
    on_host_input "$1" sh /root/libvirt-hook guest "$operation" begin - \
      < "$dir/guest.xml" > "$dir/says" 2>&1 && [ ! -s "$dir/says" ] ||
      fail "$1 $operation: $(cat "$dir/says")"
  done
}

# own_is_held_by HOST: the other volumes must have no holder.
own_is_held_by ()
{
  local holders
  holders=$(on_machine alpha duetctl list --json |
    jq -r '.[] | select(.holder) | "\(.volume) \(.holder.host)"')
  [ "$holders" = "own $1" ] || fail "holders: $holders"
}

hook alpha prepare start started
own_is_held_by alpha
hook beta migrate prepare start started
own_is_held_by alpha
hook beta stopped release prepare
own_is_held_by beta

# A stopped socket is started.  A proxy that another guest uses keeps running.
on_machine beta systemctl stop duetproxy@own.socket
on_machine beta systemd-run --quiet qemu-nbd --read-only --format=raw \
  --persistent --socket=/run/other nbd:unix:/run/duetproxy/shared.sock
wait_for 20 'on_machine beta nbdinfo --size nbd+unix:///?socket=/run/other'
hook beta release prepare release
! on_machine beta systemctl is-active duetproxy@own || fail 'own has a proxy'
on_machine beta systemctl is-active duetproxy@shared ||
  fail 'a proxy with a client was stopped'

# A volume with clients=any is not taken.
for name in alpha beta; do
  sed -i s/=one$/=any/ "$(root_of $name)"/etc/duet/own.conf
  on_machine $name systemctl restart duet@own
done
hook alpha prepare
