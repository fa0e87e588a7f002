#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Twenty guests check their data.  A fourth host is added, five guests migrate
# there, and "duetctl rebalance" runs.  The host of that command loses its power
# in a move.  No other guest gets an error, the queue finishes, and each guest
# reads locally.  The test prints the pauses, the times with one copy, and the
# read rates.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/rebalance-functions.sh

all=(alpha beta gamma delta)
volumes=(vm-{101..120}-disk-0)
migrated=("${volumes[@]:0:5}")

# Prints the median number of reads of 4 KiB that a migrated guest gets in a
# second.
measure_reads ()
{
  local name
  for name in "${migrated[@]}"; do
    "$BUILD/bench/load" "$(uri delta "$name")" rw=read seconds=2 warm=0.5
  done | jq -s 'map (.per_second) | sort | .[length / 2 | floor] | round'
}

# Until it is ended, asks the nodes of the migrated guests how many members they
# have.  Then prints the longest time with one member for each of these volumes.
watch_copies ()
{
  exec /usr/bin/python3 -c 'import json, signal, socket, sys, time
roots, since, longest = sys.argv[1].split(), {}, {}
signal.signal(signal.SIGTERM, lambda *_: sys.exit(print(json.dumps(longest))))

def has_two_members(path):
    try:
        with socket.socket(socket.AF_UNIX) as node:
            node.settimeout(5)
            node.connect(path)
            node.sendall(b"{\"command\": \"status\"}\n")
            status = json.loads(node.makefile().readline())
            return status["state"] in ("primary", "backup")
    except (OSError, ValueError, KeyError):
        return False

while True:
    time.sleep(0.1)
    for name in sys.argv[2:]:
        now = time.monotonic()
        if any(has_two_members("%s/run/duet/%s/control" % (root, name))
               for root in roots):
            since[name] = now
        longest[name] = round(max(longest.get(name, 0),
                                  now - since.setdefault(name, now)), 1)' \
    "$(root_of beta) $(root_of gamma) $(root_of delta)" "${migrated[@]}"
}

start_blank_hosts "${all[@]}"
succeeds alpha setup beta gamma --yes
for i in "${!volumes[@]}"; do
  succeeds "${all[i % 3]}" create "${volumes[i]}" 64M
  does "${all[i % 3]}" "${volumes[i]}" 'write -P 1 2M 30M'
  start_guest "${all[i % 3]}" "${volumes[i]}"
done
succeeds alpha host add delta --yes
for name in "${migrated[@]}"; do
  stop_guest "$name"
  start_guest delta "$name"
done
all_is_well "${all[@]}"
reads_before=$(measure_reads)
# The pauses of the other commands do not count.
for name in "${volumes[@]}"; do
  stop_guest "$name" > /dev/null
  start_guest "${guest_host[$name]}" "$name"
done

watch_copies > "$dir/alone" &
watcher=$!
tracked+=("$!")
# The host of the command sends slowly, so that its power fails in such a move.
for name in "${volumes[@]}"; do
  echo resync-rate=2M >> "$(root_of alpha)/etc/duet/$name.conf"
done
# A plan prefers to take copies from the fullest host.
on_machine alpha fallocate -l 1G /var/lib/duet/filler
sync_disks alpha
succeeds beta rebalance --dry-run
cat "$dir/says"
said ' alpha  *delta '
on_machine alpha duetctl rebalance --yes > "$dir/plan" 2>&1 &
queue_shows beta 'any (.moves[]?; .from == "alpha" and .done_bytes > 0)'
on_machine beta duetctl rebalance status
began_ms=$(now_ms)
cut_power alpha
for name in "${volumes[@]}"; do
  [ "${guest_host[$name]}" != alpha ] || unset "guest[$name]"
done
queue_shows gamma '.moves | all (.running | not)'
on_machine gamma duetctl rebalance status
give_power alpha
echo "alpha was off for $((($(now_ms) - began_ms) / 1000)) s"
succeeds delta rebalance status --wait --timeout=900
cat "$dir/says"
said 'finished, 5 of 5 moves are done'
kill "$watcher"
wait "$watcher"

for name in "${volumes[@]}"; do
  [ -n "${guest[$name]:-}" ] || start_guest alpha "$name"
done
all_is_well "${all[@]}"
for name in "${volumes[@]}"; do
  reads_locally "$name"
done
succeeds beta rebalance --yes
said 'Nothing moves'
echo "reads a second: $reads_before before, $(measure_reads) afterwards"
echo "longest times with one copy, in seconds: $(cat "$dir/alone")"
for name in "${volumes[@]}"; do
  stop_guest "$name"
done
