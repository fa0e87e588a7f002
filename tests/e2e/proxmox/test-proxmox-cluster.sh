#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duet-proxmox in a cluster with a firewall, a second storage, and a third host
# that joins later.  Each storage has its own disks and space.  The third host
# gets the plugin.  "remove" undoes all of this.  A new pair gets the same
# pair.conf as from "duetctl setup".
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

LOCAL='' DURABILITY='' CACHE='' # the setup must add these settings

third=gamma start_cluster
plugin_file=/usr/share/perl5/PVE/Storage/Custom/DuetPlugin.pm

succeeds ()
{
  on_machine alpha duet-proxmox --yes "$@" > "$dir/says" 2>&1 ||
    fail "$*: $(cat "$dir/says")"
}

# is_refused PART ARGUMENT...
is_refused ()
{
  ! on_machine alpha duet-proxmox --yes "${@:2}" > "$dir/says" 2>&1 &&
    grep -q -e "$1" "$dir/says" || fail "${*:2}: $(cat "$dir/says")"
}

# lists STORAGE CONF VOLID: the storage has only this disk.
lists ()
{
  does beta list_images "$1" "$2"
  [ "$(jq -r '.[0][].volid' "$dir/returned")" = "$3" ] ||
    fail "$1: $(cat "$dir/returned")"
}

# The firewall gets rules only if it is on, and before those of the user.
succeeds setup --storage=shop
[ ! -e "$pve/nodes/alpha/host.fw" ] || fail 'rules without a firewall'
mkdir "$pve/firewall"
printf '%s\n' '[OPTIONS]' 'enable: 1' > "$pve/firewall/cluster.fw"
printf '%s\n' '[OPTIONS]' 'ndp: 0' '[RULES]' 'IN DROP' |
  tee "$dir/host.fw" > "$pve/nodes/beta/host.fw"
succeeds setup
ports='-p tcp -dport 22,7100:8099,10809:11808 -log nolog # duet replication'
printf '%s\n' '[OPTIONS]' 'ndp: 0' '[RULES]' \
  "IN ACCEPT -source 192.0.2.1 $ports" "OUT ACCEPT -dest 192.0.2.1 $ports" \
  'IN DROP' | diff - "$pve/nodes/beta/host.fw" || fail "beta's rules"
grep -qx "IN ACCEPT -source 192.0.2.2 $ports" "$pve/nodes/alpha/host.fw" ||
  fail "$(cat "$pve/nodes/alpha/host.fw")"

# A second storage needs a pool of its own.
is_refused 'would show the disks of "shop"' setup --storage=slow
refuses "'shop' has the pool" alpha on_add_hook slow conf
mount_pool beta /srv/slow 48
is_refused 'mounted at /srv/slow on alpha' setup --storage=slow \
  --folder=/srv/slow
mount_pool alpha /srv/slow 64
as_documented proxmox alpha \
  'duet-proxmox setup --storage=slow --folder=/srv/slow'
grep -q 'pool slow' "$pve/storage.cfg" || fail "$(cat "$pve/storage.cfg")"
returns '["vm-100-disk-0"]' alpha alloc_image shop conf 100 raw undef 4096
returns '["vm-100-disk-1"]' alpha alloc_image slow slow-conf 100 raw undef 4096
lists shop conf shop:vm-100-disk-0
lists slow slow-conf slow:vm-100-disk-1
refuses "in the pool 'default'" alpha free_image slow slow-conf vm-100-disk-0
does beta status slow slow-conf undef
does beta status shop conf undef
does alpha status slow slow-conf undef
[ "$(jq '.[0]' "$dir/returned")" = $((48 << 20)) ] ||
  fail "$(cat "$dir/returned")"

# gamma joins.  The plugin warns until the setup has run again.
cluster_has alpha beta gamma
cluster_sees gamma offline
succeeds setup --witness=none
grep -q 'gamma is offline' "$dir/says" || fail "$(cat "$dir/says")"
warning="gamma lacks duet's plugin" does alpha status shop conf undef
cluster_sees gamma online
succeeds setup
cmp replicator/proxmox/DuetPlugin.pm "$(root_of gamma)$plugin_file"
does alpha status shop conf undef
# A reinstalled host has another key.
echo 'gamma ssh-ed25519 AAAA' >> "$pve/nodes/gamma/ssh_known_hosts"
warning="gamma lacks duet's plugin" does alpha status shop conf undef
sed -i '$d' "$pve/nodes/gamma/ssh_known_hosts"

is_refused 'still has volumes: vm-100-disk-1$' remove --storage=slow

# Without its pool, a host starts guests on the other host's copies.
belongs 100 alpha
does alpha activate_volume slow slow-conf vm-100-disk-1
run_io alpha nbd:unix:/run/duetproxy/vm-100-disk-1.sock 'write -P 7 0 4k'
on_machine alpha systemctl stop duet@vm-100-disk-1
on_machine alpha mount --mkdir --bind /srv/slow /disk
on_machine alpha umount /srv/slow
missing='no file system is mounted at /srv/slow'
does alpha activate_storage slow slow-conf
warning=$missing returns "[$((48 << 20)),0,$((48 << 20)),1]" \
  alpha status slow slow-conf undef
warning=$missing does alpha activate_volume slow slow-conf vm-100-disk-1
run_io alpha nbd:unix:/run/duetproxy/vm-100-disk-1.sock 'read -P 7 0 4k'
returns '[4194304,"raw",0,null]' \
  alpha volume_size_info slow-conf slow vm-100-disk-1
refuses "$missing" alpha alloc_image slow slow-conf 100 raw undef 4096
on_machine alpha mount --bind /disk /srv/slow
on_machine alpha systemctl start duet@vm-100-disk-1
on_machine alpha duetctl wait insync vm-100-disk-1 --timeout=60
does alpha free_image slow slow-conf vm-100-disk-1
on_machine alpha umount /srv/slow
# The first step of an interrupted run.
on_machine alpha duetctl pool remove slow --peer-via=ssh
succeeds remove --storage=slow
! grep slow "$pve/storage.cfg" "$(root_of beta)/etc/duet/pair.conf" ||
  fail 'the pool remains'
does alpha free_image shop conf vm-100-disk-0
as_documented proxmox alpha 'duet-proxmox remove'
diff "$dir/host.fw" "$pve/nodes/beta/host.fw" || fail "beta's rules"
! grep duet "$pve/storage.cfg" "$pve/nodes/alpha/host.fw" || fail 'duet remains'
[ ! -e "$(root_of gamma)$plugin_file" ] || fail 'gamma still has the plugin'

succeeds setup --peer=gamma --peer=beta --witness=none
grep -q -e '--peer was given more' "$dir/says" || fail "$(cat "$dir/says")"
grep -q 'status page.* http://127.0.0.1:17099/' "$dir/says" ||
  fail "the address of the page is missing: $(cat "$dir/says")"
cp "$(root_of beta)/etc/duet/pair.conf" "$dir/pair.conf"
echo 'echo Welcome' > "$(root_of beta)/root/.bashrc"
succeeds remove
on_machine beta duetctl setup alpha --yes --witness=none
diff "$dir/pair.conf" "$(root_of alpha)/etc/duet/pair.conf" ||
  fail 'the two setups differ'
for line in durability=flush same-host=socket overruled=resync primary=holder \
            when-full=keep-snapshots clients=one peer-via=ssh cache=none \
            host-http=127.0.0.1:17099; do
  grep -qx $line "$dir/pair.conf" || fail "pair.conf lacks $line"
done
