#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# top, history, report and verify --hosts give one answer for all hosts of a
# pair, and then of a cluster, also while a host is down.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# answers HOST FILTER ARGUMENT...: the JSON output of duetctl fits FILTER.
answers ()
{
  on_machine "$1" duetctl "${@:3}" --json > "$dir/says" &&
    jq -e "$2" "$dir/says" > /dev/null
}

# soon_answers HOST FILTER ARGUMENT...
soon_answers ()
{
  wait_for 30 "answers $(printf '%q ' "$@")" || fail "$2: $(cat "$dir/says")"
}

# start_guest HOST VOLUME: it commits 64 KiB and reads 4 KiB, twenty times a
# second.
start_guest ()
{
  on_machine "$1" /usr/bin/python3 -c "
import nbd, time
h = nbd.NBD()
h.connect_unix('/run/duetproxy/$2.sock')
while True:
    h.pwrite(b'guest-data-4711 ' * 4096, 1 << 20)
    h.flush()
    h.pread(4096, 0)
    time.sleep(0.05 - time.monotonic() % 0.05)" 2> /dev/null &
  tracked+=($!)
}

start_blank_hosts alpha beta gamma
succeeds alpha setup root@beta --yes
for name in vm1 vm-100-disk-0; do
  succeeds alpha create $name 8M
done

echo 'A pair'
start_guest beta vm1
soon_answers alpha '.missing_hosts == [] and (.volumes[0] |
  .volume == "vm1" and .host == "beta" and .reads_locally and
  .write.bytes_per_second > 1100000 and .write.bytes_per_second < 1500000) and
  (.links[] | select(.from == "beta").bytes_per_second > 1100000) and
  all(.pools[]; .write_bytes_per_second > 1100000)' top
on_machine beta curl -sSf -u "$(page_login beta)" 127.0.0.1:17099/metrics |
  /usr/bin/python3 -c '
import sys
from prometheus_client.parser import text_string_to_metric_families as parse
got = {(s.name.removeprefix("duet_volume_"), s.labels.get("kind")): s.value
       for family in parse(sys.stdin.read()) for s in family.samples
       if s.labels.get("name") == "vm1"}
writes = got["requests_total", "write"]
assert writes >= 20, got
for kind, size in ("write", 65536), ("read", 4096), ("flush", 0):
    assert abs(got["request_bytes_total", kind] - size * writes) <= size, got
    assert got["request_seconds_total", kind] > 0, got
assert got["size_bytes", None] == 8 << 20, got
assert 65536 <= got["used_bytes", None] < 1 << 20, got
assert got["snapshot_bytes", None] == 0, got'
soon_answers beta '[.events[] | select(.kind == "command") | .host + .text] |
  any(test("^alpharoot.*: duetctl create vm1 8M$"))' history
succeeds beta verify --all --hosts
said '^2 of 2 volumes have equal copies'
succeeds alpha restart vm1
soon_answers beta '[.events[].kind] | index("stop") and index("failure") == null
  ' history vm1
succeeds alpha snapshot create noted vm1
soon_answers alpha 'any(.events[]; .text | test("create noted"))' history vm1
succeeds alpha snapshot delete noted vm1

echo 'No command and no node waits for a journal that hangs'
on_machine alpha systemctl kill -s STOP systemd-journald
on_machine alpha /usr/bin/python3 -c 'import socket
try:
    while True:
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(
            b"MESSAGE=filler", socket.MSG_DONTWAIT,
            "/run/systemd/journal/socket")
except BlockingIOError:
    pass'
on_machine alpha timeout 20 duetctl switchover vm1
on_machine alpha timeout 20 duetctl switchover vm1
on_machine alpha systemctl kill -s CONT systemd-journald

succeeds alpha pause vm1
succeeds alpha resume vm1
succeeds alpha wait insync vm1 --timeout=60
soon_answers beta 'all(.events[]; .kind != "failure") and
  any(.events[]; .kind == "stop" and (.text | test("resigned")))' history vm1

echo 'Names stay text'
mkdir -p "$(root_of alpha)/etc/pve/nodes/alpha/qemu-server"
printf 'name: a\033[2Jb\302\233c\n' \
  > "$(root_of alpha)/etc/pve/nodes/alpha/qemu-server/100.conf"
succeeds alpha top
said '^vm-100-disk-0  *100 a?\[2Jb??c '

echo "Only a disk in the storage of the volume's pool names its guest"
guests=$(root_of alpha)/etc/pve/nodes/alpha/qemu-server
printf '%b\n' 'duet: shop' 'zfspool: local' '\tpool tank' 'duet: slow' \
  '\tpool slow' > "$(root_of alpha)/etc/pve/storage.cfg"
printf '%s\n' 'name: other' 'scsi0: local:vm-100-disk-0' \
  'scsi1: slow:vm-100-disk-0' >> "$guests/100.conf"
printf '%s\n' 'name: user' 'scsi0: file=shop:vm-100-disk-0,size=1G' \
  > "$guests/101.conf"
succeeds alpha top
said '^vm-100-disk-0  *101 user '
rm -r "$(root_of alpha)/etc/pve"

echo 'A cluster'
succeeds alpha host add root@gamma --yes
succeeds gamma create vm3 8M --to=alpha,beta
start_guest gamma vm3
soon_answers beta '.volumes[] | select(.volume == "vm3") | .host == "gamma" and
  .reads_locally == false and .write.requests_per_second > 10' top
succeeds alpha snapshot create before vm1
refused_at 1 '' alpha snapshot create before vm1

echo 'Copies that differ'
does alpha vm-100-disk-0 'write -P 1 0 4M'
# A region that was never written has no checksums that could decide.
printf x | dd of="$(root_of beta)/var/lib/duet/vm-100-disk-0.img" bs=1 \
  seek=7000000 conv=notrunc status=none
refused_at 5 'The copies differ: vm-100-disk-0' gamma verify --hosts
said '^2 of 3 volumes'
refused_at 5 '' gamma verify --repair --from=alpha vm-100-disk-0

echo 'The report has no secret'
key=$(sed 's/.*://' "$(root_of alpha)/etc/duet/pair.psk")
[ ${#key} -ge 32 ] || fail 'the test knows no key'
on_machine alpha sh -c 'echo "# root: planted-in-a-comment" \
  >> /etc/duet/monitor.rc'
for text in "seen: $key" 'nbd://me:planted-in-a-uri@host/' \
  'password=planted-as-a-value' 'an-ordinary-line'; do
  on_machine beta systemd-run -q --wait --unit=duet-planted \
    sh -c "echo $text; sleep 0.5"
done
on_machine beta journalctl --sync
succeeds gamma report /root/report.tar.gz
said '^Nothing is missing'
refused_at 1 'File exists' gamma report /root/report.tar.gz
mkdir "$dir/report"
tar -xf "$(root_of gamma)/root/report.tar.gz" -C "$dir/report" \
  --strip-components=1
grep -q an-ordinary-line "$dir/report/beta/journal.txt" || fail 'no journal'
for name in alpha beta gamma; do
  grep -q '^node=alpha' "$dir/report/$name/settings.txt" || fail 'no settings'
  jq -e . "$dir/report/$name"/{record,view,list}.json > /dev/null
done
jq -e .status "$dir/report/health.json"
jq -e '.events | length > 3' "$dir/report/history.json"
! grep -rE "$key|planted-(in|as)|guest-data|PRIVATE KEY" "$dir/report" ||
  fail 'the archive has a secret'

echo 'The history survives the loss of a host'
succeeds beta resize 16M vm1
on_machine beta duetctl monitor > /dev/null
succeeds alpha switchover vm3 --to=beta
soon_answers gamma '.volumes[] | select(.volume == "vm3").served_by == "beta"' \
  top
cut_power beta
soon_answers gamma '[.events[] | .kind + " " + .host] |
  index("takeover alpha") as $at | $at and (.[$at:] | index("pause gamma"))' \
  history vm3
soon_answers gamma '.missing_hosts == ["beta"] and
  any(.events[]; .text | endswith("resize 16M vm1"))' history --from=beta
soon_answers gamma '[.events[] | select(.text | test("create before"))] |
  length == 1' history
soon_answers gamma '.events == []' history --until=30m
soon_answers gamma '.events != []' history --since="$(date -d -1hour +%R)" \
  --until="$(date -d 1hour +%R)"
refused_at 2 'Swap them' gamma history --since=1h --until=2h
refused_at 2 'not a time' gamma history --since=soon
soon_answers gamma '.missing_hosts == ["beta"] and
  .volumes[0].served_by == "alpha"' top
succeeds alpha report /root/report.tar.gz
said '^Missing: beta: this host does not answer'
refused_at 1 'Not compared: ' alpha verify --hosts
for name in alpha gamma; do
  on_machine $name duetctl monitor > /dev/null
done

give_power beta
all_is_well alpha beta gamma
for name in alpha gamma; do
  on_machine $name duetctl monitor > /dev/null
done
soon_answers beta '[.events[] | select(.subject == "node down: beta").kind] ==
  ["problem", "resolved"] and
  any(.events[]; .kind == "resync" and .volume == "vm3")' history
succeeds beta history --all
lines=$(wc -l < "$dir/says")
succeeds beta history
cat "$dir/says"
said 'takeover .* without beta'
[ "$(wc -l < "$dir/says")" -lt "$lines" ] || fail 'no events share a line'
on_machine alpha curl -s -u "$(page_login alpha)" 127.0.0.1:17099/cluster.json \
  > "$dir/says"
jq -e '(.history | length > 5) and (.samples | length > 0) and
  (.hosts[] | select(.host == "gamma").load.volumes | has("vm3"))' \
  "$dir/says" || fail "$(cat "$dir/says")"

echo 'A stop and a deletion are no takeover'
succeeds alpha create gone 8M --to=alpha,beta
does alpha gone 'write -P 1 0 1M'
await alpha gone '.state == "primary"'
on_machine alpha systemctl stop duet@gone
soon_answers beta 'any(.events[]; .kind == "stop" and
  (.text | test("serves now, without alpha")))' history gone
on_machine alpha systemctl start duet@gone
succeeds beta wait insync gone --timeout=60
succeeds beta delete gone --data --yes
soon_answers beta 'all(.events[]; .kind != "takeover")' history gone

echo 'The page has the whole of a power cut with 150 volumes'
jq -n '{events: [("takeover", "pause", "resync") as $kind | range(150) |
  {time_us: (now * 1000000 | floor), host: "delta", kind: $kind,
   volume: "vm\(.)", text: "an event"}]}' > "$(root_of alpha)/root/events"
on_machine alpha sh -c 'duetctl request store-events < /root/events'
wait_for 60 "on_machine alpha duetctl monitor > /dev/null
  on_machine alpha curl -s -u '$(page_login alpha)' \
    127.0.0.1:17099/cluster.json > '$dir/says'
  jq -e '[.history[] | select(.host == \"delta\").volume] ==
    [range(3) | \"150 volumes\"]' '$dir/says'" || fail "$(cat "$dir/says")"
