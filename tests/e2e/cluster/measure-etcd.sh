#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# measure-etcd.sh [VOLUMES [SECONDS]]: prints how often an idle member of etcd
# syncs its disk, as a rate for a day.  The cluster has three hosts.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

seconds=${2:-480}

# A commit of the database syncs twice.
count_syncs ()
{
  on_machine alpha bash -ec 'cd /etc/duet; file=$(echo witness-*.pem)
    url=$(grep -o "https://$0:[0-9]*" pair.conf)
    curl -sSf --cacert $file --cert $file "$url/metrics"' "${address[alpha]}" |
    awk '$1 == "etcd_disk_wal_fsync_duration_seconds_count" { sum += $2 }
         $1 == "etcd_disk_backend_commit_duration_seconds_count" {
           sum += 2 * $2
         }
         END { print sum }'
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
for ((i = 0; i < ${1:-20}; i++)); do
  succeeds alpha create "vm$i" 8M
done
all_is_well alpha
# The nodes test etcd more often while its database still grows.
sleep "$seconds"
before=$(count_syncs)
sleep "$seconds"
echo "figure|$((($(count_syncs) - before) * 86400 / seconds))"
