#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Both hosts of Proxmox VE are online, and duet has no path between them.  A
# guest starts on the host where it last ran, and never on an outdated copy.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_cluster primary=holder
disk=vm-100-disk-0 idle=vm-101-disk-0 held=vm-102-disk-0 open=vm-103-disk-0

for vmid in 100 101 102 103; do
  belongs $vmid alpha
  does alpha alloc_image shop conf $vmid raw undef 16384
  use alpha vm-$vmid-disk-0 'write -P 1 0 1M'
done
for name in $disk $idle $open; do
  does alpha deactivate_volume shop conf "$name"
done
does beta activate_volume shop conf $open
start_guest beta $open
on_machine alpha duetctl create any 16M --peer-via=ssh
for host in alpha beta; do
  on_machine $host duetctl detach --proxy any
  sed -i s/=one$/=any/ "$(root_of $host)/etc/duet/any.conf"
  on_machine $host systemctl restart duet@any
done
on_machine alpha duetctl wait insync any --timeout=60
cut_replication
for name in $disk $idle $held $open any; do
  for host in alpha beta; do
    await_status $host "$name" '.peer.connected == false'
  done
done

# verdict HOST VOLUME OPTION...: prints duetctl's action or cause.
verdict ()
{
  on_machine "$1" duetctl take "${@:2}" --dry-run | jq -r '.cause // .action'
}

while read -r expected host arguments; do
  # shellcheck disable=SC2086 # several words
  [ "$(verdict "$host" $arguments < /dev/null)" = "$expected" ] ||
    fail "$host: $arguments: not $expected"
done << END
take       alpha $held --other-host=online --writing
link       alpha $held --other-host=online
link       beta  $held --other-host=online --writing
link       alpha any   --other-host=online --writing
no-quorum  alpha $held --other-host=online --writing --no-quorum
outdated   alpha $held --other-host=online --writing --other-record=$held
not-fenced alpha $held --other-host=offline --writing
fence      beta  $held --other-host=fenced
outdated   beta  $held --other-host=fenced --other-record=$held
END
refused_at 2 'online, offline or fenced' alpha take $held --other-host=off
refused_at 2 'copy or primary' alpha take $held --other-host=online --need=all
refused_at 1 'cannot be updated' alpha \
  take $idle --other-host=fenced --records=/missing/
has_status alpha $idle '.serving | not' || fail 'a takeover without a record'
refused_at 1 'link to alpha' beta take $held --other-host=online --writing
on_machine beta duetctl take any --other-host=fenced
has_status beta any .serving || fail 'no takeover with clients=any'

# Only the guest's own host takes a volume, and only if the other host does not
# use it.
refuses 'link to alpha is interrupted' beta activate_volume shop conf $disk
# pair.conf may spell the other host's name differently.
conf=$(root_of beta)/etc/duet/pair.conf
sed -i.plain 's/^node=alpha /node=Alpha.example.com /' "$conf"
refuses 'link to Alpha' beta activate_volume shop conf $disk
mv "$conf.plain" "$conf"
refuses 'in use on beta' alpha activate_volume shop conf $open
[ ! -s "$pve/duet-alone.alpha" ] || fail "$(cat "$pve/duet-alone.alpha")"

warning='is degraded'
for name in $disk $held; do
  use alpha "$name" 'write -P 2 0 1M'
  grep -q "^$name " "$pve/duet-alone.alpha" || fail "$name has no entry"
  has_status alpha "$name" '.overrules | not' || fail 'beta was overruled'
done
warning='' does alpha deactivate_volume shop conf $disk
belongs 100 beta
refuses 'this host is outdated' beta activate_volume shop conf $disk
refuses 'link to alpha' beta volume_export conf shop output $disk raw+size

# A guest that has not written can still move.
does alpha activate_volume shop conf $idle
warning='' does alpha deactivate_volume shop conf $idle
belongs 101 beta
use beta $idle 'write -P 2 0 1M'
warning='' does beta deactivate_volume shop conf $idle
belongs 101 alpha
refuses 'this host is outdated' alpha activate_volume shop conf $idle

repair_replication
warning=
for name in $disk $idle $held; do
  on_machine alpha duetctl wait insync "$name" --timeout=60
  use beta "$name" 'read -P 2 0 1M'
done
