#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Ctrl-C, a closed terminal and SIGTERM end the tests that run.sh has started,
# and these clean up.  The exit status of a test decides its result.
. "$(dirname "$0")/../lib/functions.sh"

# write_test NAME COMMANDS
write_test ()
{
  printf '#!/bin/bash\n. tests/e2e/lib/functions.sh\n%s\n' "$2" > "$dir/$1.sh"
  chmod +x "$dir/$1.sh"
}

write_test test-waits "sleep 600 & tracked+=(\$!)
  echo \$! \$dir > $dir/started; wait"
for signal in INT HUP TERM; do
  rm -f "$dir/started"
  # As in a terminal, run.sh has a process group, and does not ignore SIGINT.
  BUILD=$dir setsid env --default-signal tests/run.sh "$dir/test-waits.sh" &
  runner=$!
  tracked+=("$runner")
  wait_for 20 "[ -s $dir/started ]" || fail 'the test does not start'
  read -r server folder < "$dir/started"
  tracked+=("$server")
  kill "-$signal" -- "-$runner"
  wait_for 10 "! is_alive $server && [ ! -e $folder ]" ||
    fail "the test goes on after SIG$signal"
  ! wait "$runner" || fail "run.sh reports success after SIG$signal"
done

write_test test-passes true
write_test test-fails false
write_test test-skips 'skip "it cannot run"'
write_test test-crashes 'rmdir "$dir"; kill -KILL $$'
! BUILD=$dir tests/run.sh "$dir"/test-{passes,fails,skips,crashes}.sh \
  > "$dir/out" || fail 'run.sh reports success after a failed test'
[ "$(tail -n 1 "$dir/out")" = '1 passed, 2 failed, 1 skipped' ] ||
  fail "$(cat "$dir/out")"
