#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A volume moves to another pool while its guest writes, with its name and its
# snapshots.  A cancelled move leaves a volume that works, and can be completed.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/rebalance-functions.sh

# has_files HOST:FILE...: these are all the data files in the cluster.
has_files ()
{
  local name found
  found=$(for name in alpha beta gamma; do
    on_machine $name find /var/lib/duet /srv \
      -regex '.*\.\(img\|incoming\|superseded\)' -printf "$name:%p\n"
  done | paste -sd ' ')
  [ "$found" = "$*" ] || fail "the files are $found"
}

has_all_data ()
{
  succeeds gamma snapshot list data --json
  jq -e '[.snapshots[] | [.name, .copies]] == [["before", 2]]' "$dir/says" \
    > /dev/null || fail "$(cat "$dir/says")"
  succeeds gamma create copy --from=snapshot/before@data
  does gamma copy 'read -P 1 8M 16M'
  succeeds gamma delete copy --data --yes
  does gamma data 'read -P 2 8M 16M'
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
for name in alpha beta; do
  mount_pool $name /srv/slow 400
done
for name in beta gamma; do
  mount_pool $name /srv/fast 400
done
succeeds alpha pool add slow /srv/slow
succeeds alpha pool add fast /srv/fast
succeeds alpha create data 32M --to=alpha,beta
does alpha data 'write -P 1 8M 16M'
succeeds alpha snapshot create before data
does alpha data 'write -P 2 8M 16M'
start_guest alpha data

echo "$SECONDS s: refusals"
refused_at 2 'leave out --from' alpha move data --pool=slow --to=gamma
refused_at 1 'there is no such pool' alpha move data --pool=slo
on_machine beta fallocate -l 350M /srv/slow/other
refused_at 1 'beta has too little space, gamma lacks the pool' alpha move data \
  --pool=slow
on_machine beta rm /srv/slow/other

echo "$SECONDS s: both copies stay on their hosts"
as_documented operate gamma 'duetctl move data --pool=slow'
said 'sending its copy from beta to beta (pool slow)$'
! grep -q 'again\|cannot' "$dir/says" || fail 'the files were not the source'
has_files {alpha,beta}:/srv/slow/duet/data.img
has_all_data
succeeds alpha move data --pool=slow
said 'is in the pool slow already'

echo "$SECONDS s: a move to other hosts is cancelled between the copies"
for name in alpha beta; do
  echo resync-rate=4M >> "$(root_of $name)/etc/duet/data.conf"
done
on_machine gamma duetctl move data --pool=fast > "$dir/move" 2>&1 &
mover=$!
wait_for 60 "grep -q 'sending' '$dir/move'" || fail "$(cat "$dir/move")"
refused_at 1 'data moves there' alpha pool remove fast
refused_at 1 'moves a copy to the pool fast' alpha move data --pool=default
succeeds alpha jobs
said '0 of 2 moves are done'
said '^data .* pool fast .* runs'
wait_for 90 "duetctl_at alpha jobs --json && jq -e '.[-1].done_moves == 1' \
  '$dir/says' > /dev/null || ! sleep 0.5" || fail "$(cat "$dir/says")"
succeeds alpha jobs cancel "$(jq '.[-1].id' "$dir/says")"
! wait "$mover" || fail "$(cat "$dir/move")"
lists alpha 'one copy has moved to the pool fast, but the other one is in slow'
sed -i /resync-rate/d "$(root_of beta)/etc/duet/data.conf" \
  "$(root_of gamma)/etc/duet/data.conf"
succeeds beta wait insync data --timeout=60
succeeds alpha move data --pool=fast
has_files {beta,gamma}:/srv/fast/duet/data.img
succeeds alpha pool remove slow

echo "$SECONDS s: back to the default pool, and a boot without the other one"
succeeds beta move data --pool=default
has_files {beta,gamma}:/var/lib/duet/data.img
cut_power beta
give_power beta
is_on data beta,gamma
has_all_data
stop_guest data
succeeds beta verify data
