#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each host of a pair, and then of a cluster, gives the same verdict.  A dead
# host is one problem, and a volume that has stopped is one of its own.  The
# list, the pages and the mail agree with it.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# monitor_with HOST SETTING
monitor_with ()
{
  on_machine "$1" sh -ec "echo $2 > /etc/duet/monitor.rc; duetctl monitor"
}

# next_mail_is HOST SUBJECT: HOST begins without a memory of earlier mails.
next_mail_is ()
{
  on_machine "$1" sh -c 'rm -rf /root/mails /run/duet-monitor/* \
    /var/lib/duet-monitor/*'
  [ "$(mails_of "$1" | sed 's/.*: //')" = "$2" ] ||
    fail "$(cat "$(root_of "$1")/root/mails")"
  on_machine "$1" cat /root/mails > "$dir/says"
}

# is_unknown TEXT HOST ARGUMENT...: the one line on stdout has TEXT.
is_unknown ()
{
  local status=0
  on_machine "$2" duetctl "${@:3}" > "$dir/says" 2> /dev/null || status=$?
  [ "$status $(wc -l < "$dir/says")" = '3 1' ] || fail "$(cat "$dir/says")"
  said "^UNKNOWN: .*$1"
}

# get HOST PORT/PATH
get ()
{
  on_machine "$1" curl -sSf -u "$(page_login "$1")" "127.0.0.1:$2"
}

# all_agree HOST: after the next run of its timer, its page, the page of its
# node of vm2, and its list have the problems that "health" prints.
all_agree ()
{
  local keys='map({severity, kind, subject, affects})' text
  # The first call may join a run that the timer has begun before the change.
  on_machine "$1" systemctl start duet-monitor
  on_machine "$1" systemctl start duet-monitor
  duetctl_at "$1" health --json || true
  mv "$dir/says" "$dir/health"
  get "$1" 17099/cluster.json | jq ".causes | $keys" |
    diff - <(jq ".problems | $keys" "$dir/health") || fail "the page of $1"
  get "$1" 7181/host.json | jq ".problems | $keys" |
    diff - <(jq ".problems | $keys" "$dir/health") || fail "the node on $1"
  get "$1" 7181/host.json | jq -e '.states.vm2.severity and .notes' ||
    fail "the node on $1 has no states or no notes"
  succeeds "$1" list
  while read -r text; do
    grep -qF -- "$text" "$dir/says" || fail "$text: $(cat "$dir/says")"
  done < <(jq -r '.problems[].text' "$dir/health")
  jq -r '.problems[] | "\(.severity): \(.subject): \(.text)"' \
    "$dir/health" > "$dir/causes"
  ! grep -E '^(warning|critical|unknown): ' "$dir/says" |
    grep -vxF -f "$dir/causes" || fail "health on $1 does not name that"
}

# reads_the_world HOST COUNT ARGUMENT...: the command opens its file so often.
reads_the_world ()
{
  on_machine "$1" strace -o /root/calls -e trace=openat duetctl "${@:3}"
  [ "$(grep -c 'duet-world.json"' "$(root_of "$1")/root/calls")" = "$2" ] ||
    fail "$(grep duet-world "$(root_of "$1")/root/calls")"
}

start_blank_hosts alpha beta gamma
is_unknown 'no setup' alpha health
succeeds alpha setup root@beta --yes
succeeds alpha set http=127.0.0.1:7180 --yes
for name in vm1 vm2; do
  succeeds alpha create $name 8M
done
does alpha vm1 'write -P 1 0 1M'

echo 'A failure of the command is never OK'
is_unknown 'wrong option' alpha health --jsno
is_unknown 'not an option' alpha health --force
is_unknown 'takes no socket' alpha -s /run/none health

echo 'A pair'
verdict_is 0 '' alpha beta
succeeds beta health
[ "$(wc -l < "$dir/says")" = 2 ] || fail "$(cat "$dir/says")"
said '^OK: 2 volumes on 2 hosts$'
said '^pool default: space for .* more; 16 MiB promised, 0 B in snapshots$'
# Once before the nodes are asked, and once for the notices.
reads_the_world beta 2 health
reads_the_world beta 2 list
all_agree beta
all_agree alpha
on_machine beta sh -c 'echo wrong > /etc/duet/monitor.rc'
verdict_is 1 'configuration error monitor.rc' alpha beta
all_agree beta
all_agree alpha
succeeds alpha list
said '^warning: monitor.rc: beta reports'
on_machine beta rm /etc/duet/monitor.rc
all_agree alpha
on_machine beta systemctl stop duet@vm1
verdict_is 1 'node down vm1' alpha beta
does alpha vm1 'read -P 1 0 1M'
lists beta '^vm1  *- .* alpha  '
on_machine alpha systemctl stop duet@vm1
verdict_is 2 'stopped vm1' alpha beta
all_agree alpha
for name in alpha beta; do
  on_machine $name systemctl start duet@vm1
done
verdict_is 0 '' alpha

echo 'The advice runs as it is printed'
succeeds alpha pause vm1
verdict_is 1 'degraded vm1' alpha
said 'run duetctl resume vm1 (this node is on alpha, and its peer on beta)'
on_machine alpha sh -c "$(grep -om 1 'duetctl resume [a-z0-9]*' "$dir/says")"
verdict_is 0 '' alpha

echo 'A firewall between the nodes is one problem'
on_machine beta nft 'table ip link {
  chain input {
    type filter hook input priority 0
    ip saddr 192.0.2.1 tcp dport 7100-8099 drop
    ip saddr 192.0.2.1 tcp sport 7100-8099 drop
  }
}'
does alpha vm1 'write -P 1 0 1M'
does alpha vm2 'write -P 0 0 1M'
verdict_is 1 'link down alpha and beta+vm1+vm2' alpha beta
all_agree alpha
on_machine beta nft delete table ip link
verdict_is 0 '' alpha beta

echo 'A host that cannot be asked'
on_machine beta systemctl stop ssh
verdict_is 3 'unknown beta' alpha
all_agree alpha
on_machine beta systemctl start ssh

echo 'The idle volume of a dead host has not stopped'
cut_power beta
verdict_is 1 'node down beta+vm1+vm2' alpha
all_agree alpha
next_mail_is alpha 'node down (1)'
said 'affects vm1, vm2$'
give_power beta
verdict_is 0 '' alpha

echo 'A page without a password is never the result of its address alone'
on_machine alpha sed -i.old 's/^host-http=127.0.0.1/host-http=0.0.0.0/' \
  /etc/duet/pair.conf
refused_at 1 'host-http= is not a loopback address' alpha apply --yes
on_machine alpha mv /etc/duet/pair.conf{.old,}

echo 'A cluster'
succeeds alpha host add root@gamma --yes
succeeds alpha create vm3 8M --to=alpha,gamma
verdict_is 0 '' alpha beta gamma
succeeds beta health
said '^pool default: .* 24 MiB promised, .* a rebuild fits, with .* to spare$'
# Also once to store the new reports.
reads_the_world beta 3 health
reads_the_world beta 3 list --json
# The first run of the timer starts the page, and tests etcd.
wait_for 20 "on_machine alpha curl -s -u $(page_login alpha) \
  127.0.0.1:17099/metrics > '$dir/says' &&
  grep -q etcd_member '$dir/says' || ! sleep 1" || fail "$(cat "$dir/says")"
for name in $(grep -oh 'duet_[a-z_]*' docs/examples/duet-cluster-*.json); do
  said "^# TYPE $name "
done
monitor_with gamma wrong
verdict_is 1 'configuration error monitor.rc' alpha beta gamma
lists alpha '^warning: monitor.rc: gamma reports'
monitor_with gamma ''
on_machine gamma systemctl disable -q --now duet-monitor.timer
verdict_is 3 'unknown gamma' alpha gamma
on_machine gamma systemctl enable -q --now duet-monitor.timer

echo 'A host whose node is stopped names the one that serves'
on_machine gamma systemctl stop duet@vm3
does gamma vm3 'read -P 0 0 1M'
lists beta '^vm3  *degraded '
lists gamma '^vm3  *degraded .* alpha ([0-9]* s ago)'
on_machine alpha systemctl stop duet@vm3
succeeds gamma list --json
jq -e '.[] | select(.volume == "vm3").served_by == null' "$dir/says"
verdict_is 2 'stopped vm3' alpha beta gamma
for name in alpha beta gamma; do
  lists $name '^vm3  *stopped '
  said '^vm1  *healthy '
done
next_mail_is alpha 'stopped (1)'
for name in alpha gamma; do
  on_machine $name systemctl start duet@vm3
done
verdict_is 0 '' alpha beta gamma

cut_power beta
verdict_is 1 'node down beta+vm1+vm2' alpha gamma
next_mail_is alpha 'node down (1)'
does gamma vm1 'read -P 1 0 1M'
does gamma vm2 'read -P 0 0 1M'
cut_power gamma
began_ms=$(now_ms)
duetctl_at alpha health || true
echo "Without a quorum, health has answered in $(($(now_ms) - began_ms)) ms"
dead='node down beta+vm1+vm2; node down gamma'
verdict_is 2 "etcd down cluster+vm1+vm2+vm3; $dead; stopped vm3" alpha
refused_at 3 '^gamma  *away ' alpha host
! on_machine alpha curl -fs 127.0.0.1:17099/cluster.json ||
  fail 'the page of the cluster needs no password'
on_machine alpha curl -s -u "$(page_login alpha)" 127.0.0.1:17099/metrics \
  > "$dir/says"
said '^duet_cluster_health 2$'
said '^duet_cluster_volume_stopped{name="vm1"} 0$'
said '^duet_cluster_problem{severity="critical",kind="stopped",subject="vm3"} 1'
