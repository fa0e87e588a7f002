#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duet-proxmox setup" installs a witness on the machine of the quorum device,
# and reports the risk if there is none.  With a third vote, it insists on one.
# With the witness, a guest restarts on the other host after a power failure.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

require_command etcd openssl ss
third=gamma start_cluster
make_filter
disk=vm-100-disk-0

# prints PART ARGUMENT...: duet-proxmox succeeds, and prints PART.
prints ()
{
  on_machine alpha duet-proxmox --yes "${@:2}" > "$dir/says" 2>&1 &&
    grep -q -e "$1" "$dir/says" || fail "${*:2}: $(cat "$dir/says")"
}

has_witness ()
{
  [ -e "$(root_of gamma)/var/lib/duet-witness" ]
}

# A third host is a third vote.
cluster_has alpha beta gamma
! on_machine alpha duet-proxmox --yes setup > "$dir/says" 2>&1 ||
  fail 'a pair with three votes has no witness'
grep -q 'needs a witness.*--witness=none' "$dir/says" ||
  fail "$(cat "$dir/says")"
cluster_has alpha beta
prints 'acknowledged writes are lost' setup --storage=shop
cat > "$pve/corosync.conf" << 'END'
quorum {
  device {
    model: net
    net {
      algorithm: ffsplit
      host: 192.0.2.3
      tls: on
    }
    votes: 1
  }
  provider: corosync_votequorum
}
END
cut beta gamma
! on_machine alpha duet-proxmox --yes setup > "$dir/says" 2>&1 ||
  fail 'the setup has ended without a witness'
grep -q 'the witness was not installed' "$dir/says" || fail "$(cat "$dir/says")"
repair_network
prints 'The witness is root@192.0.2.3' setup
! grep 'no witness' "$dir/says" || fail 'the risk is reported'

returns "[\"$disk\"]" alpha alloc_image shop conf 100 raw undef 4096
belongs 100 beta
use beta $disk 'write -P 5 0 1M'
await_status beta $disk '.arbiter.reached and .state == "primary"'

# Without a path between the hosts, the guest starts only where it last ran.
does beta deactivate_volume shop conf $disk
cut_replication
await_status beta $disk '.peer.connected == false'
belongs 100 alpha
refuses 'without this copy' alpha activate_volume shop conf $disk
[ ! -s "$pve/duet-alone.alpha" ] || fail "$(cat "$pve/duet-alone.alpha")"
belongs 100 beta
warning=degraded use beta $disk 'write -P 5 0 1M'
repair_replication
on_machine alpha duetctl wait insync $disk --timeout=60

cut_power beta
cluster_sees beta offline
belongs 100 alpha
warning=degraded use alpha $disk 'read -P 5 0 1M'
warning=degraded use alpha $disk 'write -P 6 0 1M'

# The witness protects the current copy, even if the cluster has no report.
cut_power alpha
rm -f "$pve"/duet-alone.*
give_power beta
cluster_sees alpha offline
belongs 100 beta
await_status beta $disk '.reason | test("without this copy")'
refuses 'without this copy' beta activate_volume shop conf $disk
give_power alpha
cluster_sees alpha online
on_machine alpha duetctl wait insync $disk --timeout=60
use beta $disk 'read -P 6 0 1M'

# A later setup keeps the choice of the user.
prints 'no witness' setup --witness=none
prints 'acknowledged writes are lost' setup
! has_witness || fail 'the witness is back'
prints 'The witness is gamma' setup --witness=gamma
has_witness || fail 'no witness'
on_machine alpha duetctl delete $disk --data --yes --peer-via=ssh
prints 'remove the witness' remove
! has_witness || fail 'the witness stays'
