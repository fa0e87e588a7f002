#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A script can repeat each command, and learns from the JSON whether anything
# has changed.  The standard output has nothing else.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# changes WANTED ARGUMENT...: on the host $at.
changes ()
{
  on_machine "$at" duetctl "${@:2}" --json > "$dir/json" 2> "$dir/says" ||
    fail "${*:2}: $(cat "$dir/says")"
  [ "$(jq -s 'map(.changed)[]' "$dir/json")" = "$1" ] ||
    fail "${*:2}: expected $1: $(cat "$dir/json" "$dir/says")"
}

twice ()
{
  changes true "$@"
  changes false "$@"
}

try_volume ()
{
  twice create data 4M --if-not-exists "$@"
  refused_at 1 'has only 4 MiB' "$at" create data 8M --if-not-exists
  refused_at 1 'in the pool default' "$at" create data 4M --if-not-exists \
    --pool=slow
  refused_at 1 'there is a volume of this name' "$at" create data 4M
  twice resize 8M data --if-needed
  changes false create data 4M --if-not-exists
  twice set data when-full=drop-snapshots --yes
  succeeds "$at" set data --json
  jq -e 'any(.key == "when-full" and .value == "drop-snapshots")' "$dir/says" ||
    [ "$at" = gamma ]
  twice snapshot create one data --if-not-exists
  twice snapshot create two --volumes=data --if-not-exists
  changes true snapshot rollback one data --no-undo --force
  twice snapshot release one data --if-exists
  twice snapshot delete one data --if-exists
  twice snapshot delete two --volumes=data --if-exists
  changes true take data
  twice release data
  changes false detach data --if-exists
  twice delete data --if-exists --force --yes
  twice undelete data --if-not-exists
  changes true delete data --force --yes
  twice purge data --if-exists --yes
}

start_blank_hosts alpha beta gamma delta
for name in alpha beta gamma; do
  mount_pool $name /srv/slow 16
done
at=alpha
changes false teardown --if-exists
changes true setup beta --yes
twice pool add slow /srv/slow
try_volume

changes true create other 4M
succeeds alpha switchover other --to=beta
twice switchover other --to=alpha
twice switchover --all
# The other host is the primary, and prints the answer.
changes true resize 6M other
jq -e '.to_bytes == 6291456' "$dir/json"
twice pause other --if-needed
changes true resume other --if-needed
succeeds alpha wait insync other
changes false resume other --if-needed
await alpha other '.connections == .idle_connections'
twice rename other next --if-needed
twice set dead=2s --yes
changes false apply --yes
changes false finish
changes false upgrade --hosts
succeeds alpha host
said "^beta  *up  *$("$DUETCTL" --version | sed 's/.* //')$"
changes false host maintenance --stop
changes false mirror remove offsite --if-exists
twice witness add delta --yes
twice witness remove --yes
twice pool remove slow --if-exists
! on_machine alpha duetctl delete none --yes --json 2> /dev/null | grep . ||
  fail 'a failure has an answer'

twice host add gamma delta --if-not-exists --yes
twice host remove delta --if-exists --yes
twice host set alpha --room=east
changes true host set alpha --room=
at=gamma
try_volume --to=alpha,beta
changes false rebalance --yes
changes false move next --pool=default
