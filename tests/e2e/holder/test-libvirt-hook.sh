#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# libvirt's hook takes the disks that a starting guest may write, but not from a
# running one.  At the destination of a live migration, it announces the guest.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts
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

hook_file=/etc/libvirt/hooks/qemu.d/duet
own='nbd+unix:///?socket=/run/duetproxy/own.sock'

# hook HOST OPERATION...: libvirt would take any output for a new XML.
hook ()
{
  local operation
  for operation in "${@:2}"; do
    on_host_input "$1" $hook_file guest "$operation" begin - \
      < "$dir/guest.xml" > "$dir/says" 2>&1 && says_nothing ||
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
on_machine alpha systemd-run --quiet --unit=guest qemu-io -f raw \
  -c 'write 0 4k' -c 'sleep 600000' "$own"
wait_grep ' writer$' "$(root_of alpha)/var/lib/duetproxy/own.state.turn"
hook alpha prepare
! on_host_input beta $hook_file guest prepare begin - < "$dir/guest.xml" \
  2> "$dir/says" || fail 'the guest starts a second time'
grep -q 'own: alpha has used .*still running.*duetctl take' "$dir/says" ||
  fail "$(cat "$dir/says")"
on_machine beta duetctl history | grep 'refusal.*alpha has used' ||
  fail "$(on_machine beta duetctl history)"
hook beta release migrate prepare start started
own_is_held_by alpha
on_machine beta qemu-io -f raw -c 'write 0 4k' "$own" ||
  fail 'the guest cannot write after its migration'
own_is_held_by beta
on_machine alpha systemctl stop guest
hook alpha stopped release prepare
own_is_held_by alpha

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
