#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# measure-reports.sh [VOLUMES]: prints the bytes of a host's report in etcd, and
# a member's memory after 6,000 such reports, which take six hours otherwise.
# The cluster has three hosts.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
for ((i = 0; i < ${1:-150}; i++)); do
  succeeds alpha create "vm$i" 8M
done
all_is_well alpha
on_machine alpha bash -ec 'cd /etc/duet; file=$(echo witness-*.pem)
  url=$(grep -o "https://$0:[0-9]*" pair.conf)
  get=(curl -sSf --cacert $file --cert $file)
  state=/duet/cluster-1/state
  jq -n --arg s "$state" "{key: (\$s + \"/\" | @base64),
                           range_end: (\$s + \"/g\" | @base64)}" |
    "${get[@]}" -d @- "$url/v3/kv/range" |
    jq "{key: (\"x\" | @base64), value: ([.kvs[].value] | max_by(length))}" \
      > /run/put.json
  "${get[@]}" -d @/run/put.json "$url/v3/kv/put?[1-6000]" > /dev/null
  echo "figure|$(jq -r .value /run/put.json | base64 -d | wc -c)|$(
    "${get[@]}" "$url/metrics" |
    awk "/^process_resident_memory_bytes/ { printf \"%d\", \$2 }")"
  ' "${address[alpha]}"
