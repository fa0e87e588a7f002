#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The steps of docs/install.md upgrade a pair with a witness, and a cluster,
# from 0.8.  A guest writes on each host meanwhile, and sees no error.  While
# the hosts have different releases, each has its health and a maintenance.  A
# cluster also creates and deletes volumes then, and a pair refuses that.
# A paused rebalance continues after the upgrade.
# Afterwards, the copies are equal, and the volumes survive a power cut.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/upgrade-functions.sh

# Each host gets a guest, whose volume has its name.
start_guests ()
{
  local name
  host_of=()
  for name in "${all[@]}"; do
    start_guest "$name" "$name"
  done
  all_is_well "${all[@]}"
}

# is_healthy HOST
is_healthy ()
{
  wait_for 120 "duetctl_at $1 health || ! sleep 1" || fail "$(cat "$dir/says")"
}

# use_commands HOST OTHER: OTHER deletes what HOST has created.
use_commands ()
{
  succeeds "$1" create one 4M ${all[2]:+--to="$1,$2"}
  succeeds "$1" snapshot create first one
  succeeds "$1" rename one two
  succeeds "$2" wait insync two --snapshots --timeout=120
  succeeds "$2" delete two --data --yes
}

# alpha has the new release, and beta has 0.8.
use_both_releases ()
{
  local name old='beta has an older release of duet'
  for name in alpha beta; do
    is_healthy $name
    succeeds $name host maintenance
    succeeds $name host maintenance --stop
  done
  succeeds alpha history
  said "$old"
  refused_at 1 "$old" alpha pool add other /var/lib/duet
  if [ ${#all[@]} -gt 2 ]; then
    use_commands alpha beta
    use_commands beta alpha
    refused_at 1 'beta has release 0.8' \
      alpha move alpha --from=alpha --to=gamma
    return
  fi
  refused_at 1 "$old" alpha create one 4M
  refused_at 1 "$old" alpha rename idle other
  refused_at 1 "$old" alpha delete idle --data --yes
  refused_at 1 'alpha refuses this command of duet 0.8' beta create one 4M
  refused_at 1 'alpha refuses this command of duet 0.8' beta rename idle other
  for name in alpha beta; do
    is_healthy $name
    runs $name 'cd /etc/duet; test -e idle.conf; ! ls one.* other.* idle.*ing'
  done
  # 0.8 deletes its own copy first.  The task ends after the upgrade.
  refused_at 1 'not deleted on alpha yet' beta delete idle --data --yes
}

upgrade_all ()
{
  local name guest
  publish_for_hosts "$dir/duet/build/deb"
  for name in "${all[@]}"; do
    [ "${#all[@]} $name" = '2 beta' ] || all_is_well "$name"
    upgrade_host "$name"
    [ "$name" != alpha ] || use_both_releases
    for guest in "${all[@]}"; do
      guest_progresses "$guest"
    done
  done
  wait_for 60 "! on_machine alpha test -e /etc/duet/idle.conf"
  for name in "${all[@]}"; do
    succeeds "$name" check
    is_healthy "$name"
  done
}

# The guest of the first host moves to the second one after a power cut.
check_data_and_failover ()
{
  local name
  for name in "${all[@]}"; do
    stop_guest "$name"
    succeeds "$name" verify "$name"
  done
  for name in "${all[@]:1}"; do
    start_guest "$name" "$name"
  done
  cut_power "${all[0]}"
  start_guest "${all[0]}" "${all[1]}"
  for name in "${all[@]}"; do
    stop_guest "$name"
  done
}

upgrade_pair ()
{
  local name
  start_old_hosts alpha beta
  succeeds alpha setup root@beta --yes
  succeeds alpha witness add root@gamma --yes
  for name in "${all[@]}"; do
    succeeds "$name" create "$name" 16M
  done
  succeeds alpha create idle 4M
  start_guests
  upgrade_all
  use_commands alpha beta
}

# beta has no copy of the volume that its guest uses.
upgrade_cluster ()
{
  start_old_hosts alpha beta gamma
  succeeds alpha setup root@beta root@gamma --yes
  succeeds alpha create alpha 16M --to=alpha,beta
  succeeds alpha create beta 16M --to=alpha,gamma
  succeeds alpha create gamma 16M --to=beta,gamma
  on_machine gamma systemctl mask -q --runtime duet-rebalance.service
  refused_at 4 continues alpha rebalance --from=gamma --yes --timeout=1
  succeeds alpha rebalance pause
  start_guests
  upgrade_all
  wait_for 60 "duetctl_at beta jobs &&
    grep -q 'rebalance: paused, 0 of 2' '$dir/says' || ! sleep 1" ||
    fail "the queue of 0.8 has not become a job: $(cat "$dir/says")"
  succeeds beta rebalance resume
  succeeds beta rebalance status --wait --timeout=300
  said 'finished, 2 of 2 moves are done'
}

build_older_packages 0.8
make_packages
make_machines alpha beta gamma
upgrade_pair
check_data_and_failover

echo 'The same machines with new disks become a cluster'
give_power alpha
for name in alpha beta gamma; do
  reinstall "$name"
  cp "$hosts_dir/key" "$(root_of "$name")/root/.ssh/id_ed25519"
  tests/proxmox/prepare-host.sh trust "$hosts_dir/$name"
done
rm -r "$repository" "$dir"/*.state
upgrade_cluster
check_data_and_failover
