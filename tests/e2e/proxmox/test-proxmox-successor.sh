#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# beta fails and leaves the cluster.  It counts as switched off, even if another
# machine answers at its address.  gamma replaces it, and gets its place in both
# storages and in the firewall.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

start_three_hosts

succeeds ()
{
  proxmox_at "$@" --yes || fail "$*: $(cat "$dir/says")"
}

# allows NAME ADDRESS: the host's firewall has rules for only this address.
allows ()
{
  [ "$(grep -so '192[0-9.]*' "$pve/nodes/$1/host.fw" | uniq)" = "$2" ] ||
    fail "$1: $(cat "$pve/nodes/$1/host.fw")"
}

for name in alpha beta gamma; do
  mount_pool "$name" /srv/slow 64
done
succeeds alpha setup
succeeds alpha setup --storage=slow --folder=/srv/slow
belongs 100 alpha
does alpha alloc_image duet conf 100 raw undef 4096
does alpha alloc_image duet conf 100 raw undef 4096
use alpha vm-100-disk-0 'write -P 1 0 1M'

cut_power beta
cluster_has alpha gamma
rm "$pve/nodes/beta/ssh_known_hosts"
ip -n "$net-gamma" addr add 192.0.2.2/32 dev eth0
ip -n "$net-alpha" neigh flush all
plugin alpha free_image duet conf vm-100-disk-1 &&
  plugin alpha alloc_image slow slow-conf 100 raw vm-100-disk-2 4096 ||
  fail "$(cat "$dir/says")"
ip -n "$net-gamma" addr del 192.0.2.2/32 dev eth0

# Success is checked.
pvesm=$(root_of alpha)/usr/sbin/pvesm
cp /bin/true "$pvesm"
! proxmox_at alpha setup --yes || fail 'success without the storage'
grep -q 'REPLACE beta by gamma' "$dir/says" &&
  grep -q 'not yet available on alpha and gamma' "$dir/says" ||
  fail "$(cat "$dir/says")"
cp tests/proxmox/stand-in/pvesm "$pvesm"
succeeds gamma setup
[ "$(grep nodes "$pve/storage.cfg" | xargs)" = \
  'nodes alpha,gamma nodes alpha,gamma' ] || fail "$(cat "$pve/storage.cfg")"
allows alpha 192.0.2.3
allows gamma 192.0.2.1
allows beta ''
for disk in vm-100-disk-{0,2}; do
  on_machine gamma duetctl wait insync "$disk" --timeout=60
done

# The pair can be removed after alpha has left too.
does alpha deactivate_volume duet conf vm-100-disk-0
cut_power alpha
cluster_has gamma
belongs 100 gamma
warning=degraded use gamma vm-100-disk-0 'read -P 1 0 1M'
plugin gamma free_image duet conf vm-100-disk-0 &&
  plugin gamma free_image slow slow-conf vm-100-disk-2 ||
  fail "$(cat "$dir/says")"
succeeds gamma remove --storage=slow
succeeds gamma remove
allows alpha ''
allows gamma ''
! grep duet "$pve/storage.cfg" || fail 'a storage remains'
[ ! -e "$(root_of gamma)/etc/duet/pair.conf" ] || fail 'pair.conf remains'
! compgen -G "$(root_of gamma)/etc/duet/*.deleting" || fail 'a task remains'
