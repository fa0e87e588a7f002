#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# `make check-quick` runs the tests with hosts that a change can affect, and all
# tests without hosts.  CI runs the most relevant ones that fit into its budget.
. "$(dirname "$0")/../lib/functions.sh"
. tests/selection.sh

cluster=tests/e2e/cluster/test-cluster-volumes.sh
mirror=tests/e2e/mirror/test-mirror-rounds.sh
plain=tests/e2e/failover/test-kill-both.sh
plain+=@write

# runs FILE TEST...: a change of FILE selects these of the three tests.
runs ()
{
  local edited=$1 got
  changed_files () { echo "$edited"; }
  got=$(quick_tests $cluster $mirror $plain | paste -sd ' ')
  [ "$got" = "${*:2}" ] || fail "'$1' selects: $got"
}

runs '' $plain
runs tests/unit/check-wire.c $plain
runs replicator/duetctl/cluster/move.c $cluster $plain
runs $mirror $mirror $plain
runs replicator/duetctl/run/remote.c $cluster $mirror $plain
runs new-folder/file $cluster $mirror $plain

# No line of the table has outlived its files or tests.
while read -r -a words; do
  [ ${#words[@]} -gt 0 ] || continue
  compgen -G "${words[0]}" > /dev/null || fail "no file is ${words[0]}"
  for pattern in "${words[@]:1}"; do
    compgen -G "tests/e2e/$pattern" > /dev/null || fail "no test is $pattern"
  done
done <<< "$affected"

echo 'make check'
got=$(named_tests test-mirror-rounds $cluster $mirror $plain build/sim | xargs)
[ "$got" = "$mirror $plain build/sim" ] || fail "a name selects: $got"
[ "$(named_tests '*' $cluster $plain | xargs)" = "$cluster $plain" ] ||
  fail 'make check-all leaves a test out'

echo 'The budget of CI'
guide=tests/e2e/docs/test-guide.sh
all=$(($(cost_of $cluster) + $(cost_of $mirror) + $(cost_of $guide)))

# plans BUDGET VERDICTS: for a change of the mirror's test and of the cluster.
plans ()
{
  local got
  got=$(plan_hosts "$mirror"$'\nreplicator/duetctl/cluster/move.c' 1 "$1" \
          $guide $cluster "${plain%@*}" $mirror | cut -d ' ' -f 1,3 | xargs)
  # shellcheck disable=SC2086  # a list, split on purpose
  [ "$got" = "$(printf '%s test-mirror-rounds %s test-cluster-volumes %s %s' \
                  $2 test-guide)" ] || fail "a budget of $1 gives: $got"
}

plans $all 'run run run'
plans $((all - 1)) 'run run omit'
plans "$(cost_of $mirror)" 'run omit omit'
plans 0 'omit omit omit'

for day in {1..12}; do
  printf '%s\n' a b c | rotate "$day" | xargs
done > "$dir/orders"
[ "$(cut -c 1 "$dir/orders" | sort -u | xargs)" = 'a b c' ] ||
  fail "a test is never the first: $(cat "$dir/orders")"
got=$(printf '%s\n' c b a | rotate 12 | xargs)
[ "$got" = "$(tail -n 1 "$dir/orders")" ] || fail 'a day has two orders'

needs_other_release $'README.md\nreplicator/packaging/deps.mk' &&
  needs_other_release replicator/duetctl/setup/prepare.sh &&
  ! needs_other_release $'README.md\nreplicator/proxy/loop.c' ||
  fail 'Debian 13 is tested after the wrong changes'

echo 'The changes of CI'
require_command git
git init -q "$dir/history"
cd "$dir/history" || fail "no history"

# commit FILE HOUR
commit ()
{
  touch "$1"
  git add "$1"
  GIT_COMMITTER_DATE="$((1700000000 + $2 * 3600)) +0000" \
    git -c user.name=test -c user.email=test@localhost commit -q -m "$1"
}

# changes SINCE FILES
changes ()
{
  local got
  got=$(SINCE=$1 committed_changes | xargs)
  [ "$got" = "$2" ] || fail "the changes since '$1' are: $got"
}

commit a 0
changes '' a
commit b 30
commit c 40
touch uncommitted
changes '' 'b c'
changes HEAD^ c
changes 0000000000000000000000000000000000000000 'b c'
cd - > /dev/null || exit
