#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The bench still works: its smallest run measures every part, and writes
# a table, the data of the plots, and results.json.  Speed is not judged.
. "$(dirname "$0")/../lib/functions.sh"

[ -z "$SAN" ] || skip 'measures programs without sanitizers'
mkdir "$dir/data"
export PYTHONDONTWRITEBYTECODE=1
BUILD=$BUILD BENCH=smoke DIR=$dir/data OUT=$dir/out \
  bench/run.py > "$dir/table" 2> "$dir/bench.log"

# Each contestant has been measured as often as the mode says, each figure
# is one, and each goal has been compared.
wrong=$(jq -r '
  def sane: .count > 0 and .p50 > 0 and .p99 >= .p50 and .max >= .p99;
  {
    jobs: ([.jobs.jobs[][]] | length > 70),
    rounds: all (.jobs.jobs[][]; length == 1),
    figures: all (.jobs.jobs[][][], .jobs.floors[][]; sane),
    pauses: ([.pauses[].ms] | length == 2),
    slow: (.slow | .skipped or all (.[]; .pause_ms.median > 0)),
    harddisk: (.harddisk | .skipped or
      (.duet.started_s > 0 and all (.duet, .files; .busy.per_second > 0))),
    latency: all (.pauses[].ms[], .figures.latency[].p50_ms; . > 0),
    phases: ([.figures.transitions.phases[].phase] | length == 7),
    conflicts: (.figures.conflicts | all (.count == 1000)),
    resync: all (.growth.dirty[]; .seconds > 0),
    stall: all (.growth.dirty[]; .writes > 0),
    clients: (.growth.clients | length == 8),
    counts: (.counts | length == 8),
    sleeps: all (.counts[]; .sleeps.primary > 0),
    fdatasyncs: all (.counts[]; .costs.fdatasyncs[0] >= 0),
    reach: (.reach | length > 20),
    proxies: all (.proxies[][][]; sane and .cpu_us.primary >= 0),
    processor: ([.processor[][][]] | length == 9 and
      all (sane and .p50 > 80 and .cpu_us.primary >= 0)),
    lines: (.lines | .skipped or (.lines | length == 1 and
      all (.[]; .p99_ms > 0 and .round_trip_ms > 10 and .write_p50_ms > 10 and
        all (.bytes_per_second[][]; . > 0)))),
    disk: (.disk | .skipped or (([.jobs[][][]] | length == 44 and
      all (.per_second > 0)) and all (.jobs[].duet[]; .cpu_us > 0))),
    ceph: (.ceph | .skipped or (.memory_bytes.ceph * .memory_bytes.duet > 0 and
      ([.jobs[][][][].per_second] | length == 48 and all (. > 0)))),
    write_back: (.write_back | .skipped or
      ([(.near, .delayed).jobs[][][].per_second] |
        length == 16 and all (. > 0))),
    power: (.power | .skipped or (.cuts | length == 3 and
      all (.backup_ms * .primary_ms > 0))),
    limits: (.limits | .skipped or
      (all (.jobs[][][]; sane) and all (.seconds_per_gib[]; . > 0))),
    hosts: (.hosts | .skipped or (.flush_ms["2"] |
      ([.jobs[][][]] | length == 18 and all (sane)) and
      all (.jobs.commit | .local[], .flush[]; .p50 > 2000) and
      (.resyncs | .p50_ms > 0 and .cable_used > 0 and .cable_used < 1))),
    commits: (.commits | .skipped or (.returns.killed > 0 and
      all (.first[], .recent[], .idle[]; . > 2))),
    idle: ([.idle.node, .idle.serving, .idle.proxy] | all (.bytes > 0)),
    snapshot_scale: ([.snapshot_scale.runs[].operations[]] | length == 24 and
      all (.in_sync and .seconds > 0 and .peak_bytes > 0 and .disk_ms > 0)),
    mirror: (.mirror | .skipped or
      (.sent_bytes > .changed_bytes and .p99.ssd.round_ms > 2)),
    volumes: (.volumes | .skipped or all (.steps[]; .create_s * .threads > 0)),
    features: (.features | .skipped or all (.cases[];
      .verify.duetctl.read > 0 and .trim.port.processor_s > 0)),
    versions: (.machine.versions | length > 4)
  } | to_entries[] | select(.value | not) | .key' "$dir/out/results.json")
if [ -n "$wrong" ]; then
  cat "$dir/out/results.json"
  fail "results.json is not what it should be: $(paste -sd " " <<< "$wrong")"
fi

grep -q '^| what *| measured *| goal *| reached *|$' "$dir/table" ||
  fail 'no table of the goals'
cmp "$dir/table" "$dir/out/table.md"
plots=(writes reads nodes unaligned pauses latency killed states conflicts
       resync stall sizes clients)
for plot in "${plots[@]}"; do
  [ -s "$dir/out/$plot.dat" ] && [ -s "$dir/out/$plot.gp" ] ||
    fail "no data for $plot"
  ! command -v gnuplot > /dev/null || [ -s "$dir/out/$plot.png" ] ||
    fail "no $plot.png"
done

# The results fill every block of the documentation.  DRBD takes too long for
# this test, so its part is first missing, and then made up.
mkdir -p "$dir"/pages/{bench,docs/plots}
for page in README.md docs/performance.md bench/README.md; do
  sed '/^<!-- From bench/,/^<!-- end/{/^<!--/!d}' $page > "$dir/pages/$page"
done
skipped=$(jq -r 'first (("disk", "limits", "hosts", "mirror", "drbd")
  as $part | select (.[$part].skipped) | $part)' "$dir/out/results.json")
! bench/manual.py --into "$dir/pages" "$dir/out" 2> "$dir/error" &&
  grep -q "$skipped was skipped" "$dir/error" || fail 'a part may be left out'
mkdir "$dir/more"
jq '{mode, machine, drbd: {rates: ({drbd: [100], proxy: [25]} |
  {"depth-1": ., "depth-32": ., ext4: .})}}' "$dir/out/results.json" \
  > "$dir/more/results.json"
for plot in "${plots[@]}"; do
  touch "$dir/out/$plot.png" # in case there is no gnuplot
done
if jq -e '.jobs.jobs["write-32"].mirror and
  ([.disk, .limits, .hosts, .mirror, .commits, .slow, .cluster, .harddisk,
    .ceph, .power, .features] |
  all (.skipped | not))' "$dir/out/results.json" > /dev/null; then
  bench/manual.py --into "$dir/pages" "$dir/out" "$dir/more"
  grep -q '^| block device, one writer | 0.25 ' \
    "$dir/pages/bench/README.md" || fail 'the rate of DRBD is missing'
  ! grep -A 1 '^<!-- From' "$dir"/pages/{.,docs,bench}/*.md |
    grep '<!-- end' || fail 'a block is empty'
  diff <(ls docs/plots) <(ls "$dir/pages/docs/plots")
else
  echo 'skip: the figures of the documentation: a part cannot run here'
fi
[ -z "$(ls "$dir/data")" ] || fail 'it left files behind'
