#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# measure.sh MIB VOLUMES: measures a cluster of four hosts for bench/cluster.py.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

mib=$1 count=$2
start_blank_hosts alpha beta gamma delta
succeeds alpha setup beta gamma delta --yes
succeeds alpha create data "${mib}M" --to=alpha,beta

# load HOST PARAMETER...
load ()
{
  exec "$BUILD/bench/load" "$(uri "$1" data)" "${@:2}"
}

median ()
{
  jq -s 'sort | .[length / 2 | floor] * 100 | round / 100'
}

# seconds_of ARGUMENT...
seconds_of ()
{
  local began_ms
  began_ms=$(now_ms)
  succeeds alpha "$@"
  jq -n "$(($(now_ms) - began_ms)) / 1000"
}

# Until it is ended, prints how long the node of alpha has not been in sync.
watch_copies ()
{
  exec /usr/bin/python3 -c 'import json, signal, socket, sys, time
signal.signal(signal.SIGTERM, lambda *_: sys.exit(print(alone)))
alone = 0
while True:
    began = time.monotonic()
    time.sleep(0.05)
    try:
        with socket.socket(socket.AF_UNIX) as node:
            node.connect(sys.argv[1])
            node.sendall(b"{\"command\": \"status\"}\n")
            members = json.loads(node.makefile().readline())["members"]
    except (OSError, ValueError, KeyError):
        members = []
    alone += (len(members) < 2) * (time.monotonic() - began)' \
    "$(root_of alpha)/run/duet/data/control"
}

# measure_moves TITLE PARAMETER...
measure_moves ()
{
  local from=beta to jobs
  rm -f "$dir"/{pauses,alone}
  for to in gamma delta beta; do
    load alpha seconds=3600 "${@:2}" >> "$dir/pauses" &
    jobs=("$!")
    watch_copies >> "$dir/alone" &
    jobs+=("$!")
    tracked+=("${jobs[@]}")
    succeeds alpha move data --to=$to
    kill "${jobs[@]}"
    wait "${jobs[@]}"
    on_machine $from fstrim /var/lib/duet # the disks are in memory
    from=$to
  done
  echo "figure|$mib MiB move, $1: longest pause|$(
    jq '.max / 1e6' "$dir/pauses" | median) s|0.5 s"
  echo "figure|the same: time with one copy|$(median < "$dir/alone") s|5 s"
}

(load alpha size=1048576 depth=4 order=sequential count="$mib" seconds=3600)
for job in rw={read,write}' 'depth={1,16}; do
  for _ in 1 2 3; do
    for name in gamma alpha; do
      # shellcheck disable=SC2086 # two parameters
      (load $name $job seconds=1 warm=0.3)
    done | jq -s '.[0].per_second / .[1].per_second'
  done > "$dir/ratios"
  title=${job#rw=}
  title="4 KiB ${title/ depth=/s, depth }"
  echo "figure|$title: rate without a copy, relative to a host with one|$(
    median < "$dir/ratios")|"
done
measure_moves '500 writes a second in a tenth of it' every=2000 \
  area=$((mib / 10 << 20))
measure_moves '500 writes a second all over it' every=2000

all=(alpha beta gamma delta)
for ((i = 1; i < count; i++)); do
  seconds_of create "disk$i" 10G --to="${all[i % 4]},${all[(i + 1) % 4]}"
done > "$dir/creations"
echo "figure|create, $((count / 10)) volumes|$(
  head -n $((count / 10 + 1)) "$dir/creations" | tail -n 5 | median) s|2 s"
echo "figure|create, $count volumes|$(
  tail -n 5 "$dir/creations" | median) s|2 s"
verdict_is 0 '' alpha
for command in list health; do
  for _ in 1 2 3 4 5; do
    seconds_of $command
  done > "$dir/lists"
  echo "figure|$command, $count volumes|$(median < "$dir/lists") s|1 s"
done
