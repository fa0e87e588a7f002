#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No output of a cluster keeps a fact that is no longer true: about a deleted
# volume, a guest that has left, a restart that has failed, a host whose timer
# has stopped, the disks of a dead host, or its absence after its return.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/rebalance-functions.sh

# scrape HOST: no series may appear twice.
scrape ()
{
  on_machine "$1" curl -sf -u "$(page_login "$1")" 127.0.0.1:17099/metrics \
    > "$dir/says" || return
  [ -z "$(sed '/^#/d; s/ [^ ]*$//' "$dir/says" | sort | uniq -d)" ] ||
    fail "a series is repeated: $(cat "$dir/says")"
}

# lacks HOST PATTERN: its metrics have no such line at once.
lacks ()
{
  scrape "$1"
  ! grep "$2" "$dir/says" || fail "$1 still has these metrics"
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
for name in vm1 vm2 old; do
  succeeds alpha create $name 8M --to=alpha,beta
done
verdict_is 0 '' alpha beta gamma

echo 'A host serves the metrics of volumes that the manual lists'
start_guest alpha vm1
wait_for 30 "scrape alpha && grep '^duet_volume_requests.*vm1' '$dir/says' ||
  ! sleep 1" || fail "$(cat "$dir/says")"
diff <(sed -n 's/^# TYPE \(duet_volume_[a-z_]*\) .*/\1/p' "$dir/says" | sort) \
  <(sed -n 's/^| `\(duet_volume_[a-z_]*\)` .*/\1/p' docs/metrics.md | sort)

echo 'A guest leaves, and a volume is deleted'
stop_guest vm1
wait_for 20 "scrape alpha && ! grep '^duet_volume_requests.*vm1' '$dir/says'" ||
  fail 'the metrics of a guest that has left stay'
wait_for 30 'scrape beta && scrape gamma || ! sleep 1'
succeeds gamma delete old --data --yes
for name in alpha beta gamma; do
  lacks $name '"old"'
done

echo 'A restart hides neither its own failure, nor that of another volume'
dropin=$(root_of beta)/etc/systemd/system/duet@vm1.service.d
mkdir "$dropin"
printf '%s\n' '[Service]' Restart=no \
  'ExecStartPre=+/bin/sh -c "until [ -e /run/go ]; do sleep 0.1; done; false"' \
  > "$dropin/test.conf"
on_machine beta systemctl daemon-reload
on_machine beta systemd-run -q --unit=restart duetctl restart vm1
wait_for 20 "duetctl_at gamma health && grep '^restart: vm1' '$dir/says'" ||
  fail "$(cat "$dir/says")"
on_machine beta systemctl stop duet@vm2
verdict_is 1 'node down vm2' alpha beta
on_machine beta systemctl start duet@vm2
on_machine beta touch /run/go
verdict_is 1 'node down vm1' alpha beta gamma
rm -r "$dropin"
on_machine beta systemctl daemon-reload
on_machine beta systemctl start duet@vm1
verdict_is 0 '' alpha beta gamma

echo 'The timer of a host stops'
on_machine gamma systemctl stop duet-cluster.timer
wait_for 90 "has_verdict alpha 1 'node down gamma' || ! sleep 2" ||
  fail "$(cat "$dir/says")"
succeeds alpha host
said '^gamma  *away '
on_machine gamma systemctl start duet-cluster.timer
verdict_is 0 '' alpha beta gamma

echo 'A host dies, and its last report is still there'
cut_power beta
lacks alpha '^duet_cluster_pool_.*host="beta"'
said '^duet_cluster_host_up{host="beta"} 0$'
succeeds gamma host
said '^beta  *away '
verdict_is 1 'node down beta+vm1+vm2' alpha gamma
[ "$(mails_of alpha | sed 's/.*: //')" = 'node down (1)' ] ||
  fail "$(cat "$(root_of alpha)/root/mails")"
succeeds gamma monitor

echo 'It returns, and nothing from before that is reported afterwards'
does alpha vm1 'write -P 1 0 4k'
give_power beta
for name in vm1 vm2; do
  succeeds alpha wait insync $name --timeout=60
done
since_us=$(($(now_ms) * 1000))
# The monitor of beta begins two minutes after its boot.
for _ in 1 2 3 4 5 6; do
  for name in alpha gamma; do
    succeeds $name monitor
  done
  sleep 5
done
succeeds alpha history --all --json
jq -e "[.events[] | select(.time_us > $since_us)] |
  any(.kind == \"resolved\" and .subject == \"node down: beta\") and
  all(.kind != \"problem\" and .kind != \"failure\")" "$dir/says" ||
  fail "$(on_machine alpha duetctl history)"
