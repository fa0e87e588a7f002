#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# run.sh TEST...: run tests, say what came of each, and end with one line
# alone:  N passed, N failed, N skipped
#
# A TEST that ends in .sh is an end-to-end script and counts as one.  Anything
# else is a program: a libcheck program counts as many tests as it has checks,
# any other one as one.  SCRIPT@NAME runs the script with SETTINGS=NAME (see
# e2e/lib/functions.sh).  Each test runs once, and JOBS tests run at a time.
# A script with a line "# Runs alone: WHY" runs after all others have ended.
# Exit status 77 is "skipped".  If a test passes without some of its parts, each
# line "skip: WHY" of it counts as skipped.  Logs: $BUILD/logs/NAME.log.
# A test during which a sanitizer reported something has failed, whatever
# it says itself.  With LONG=yes, tests do all their repetitions.
#
# Of the TESTs with whole hosts, only those run that HOST_TESTS names, if it is
# set.  With QUICK=yes, only those run that the changes can affect.
# $BUILD/logs/times gets a line for each test: processor seconds, seconds, name.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/selection.sh

export BUILD=${BUILD:-build}
export SAN=${SAN:-}
export CC=${CC:-gcc}
export LONG=${LONG:-}
# Of the make that runs this; a test has its own.
unset MAKEFLAGS MFLAGS MAKELEVEL
# Seconds for each test.  This limit ends a test that hangs, not a slow one.
TIMEOUT=${TIMEOUT:-$([ -n "$SAN$LONG" ] && echo 3600 || echo 900)}
# Many tests wait, and leave the processors to others.  free_port has ports for
# 16 tests.
JOBS=${JOBS:-$(($(nproc) < 4 ? 4 * $(nproc) : 16))}
logs=$BUILD/logs
# libcheck gives each check 4 seconds, which are too few on a busy machine.
export CK_TIMEOUT_MULTIPLIER=${CK_TIMEOUT_MULTIPLIER:-25}

# These patterns match the tests that take longest.
slow='long-* cluster* packages dead-client memory-returned kernel-short older-*
      explore daily sync-hangs hosts* witness* proxmox* volume* page
      rollback-sparse apply guide sim check-speed check-snapshot check-http
      snapshot-slow'

exit_skipped=77
exit_timeout=124
sanitizer_report='ERROR: (Address|Leak)Sanitizer|WARNING: ThreadSanitizer'
sanitizer_report+='|: runtime error: '

# Results of one test, in one line: passed failed skipped.
put_result ()
{
  echo "$2 $3 $4" > "$logs/$1.result"
}

say ()
{
  printf '%-4s %s (%s)%s\n' "$1" "$2" "$3" "${4:+: $4}"
}

# What a script says of its failure, the last words of a test that failed, or
# the first sanitizer report, in one piece although others run.
say_failed ()
{
  local log=$logs/$1.log report=
  [ -z "$SAN" ] ||
    report=$(grep -nE -m 1 "$sanitizer_report" "$log" | cut -d: -f1) || true
  {
    say FAIL "$1" "$2" "$3"
    grep -aE -m 3 '^(fail|failed|waited)\b' "$log" |
      cut -c -1000 | sed 's/^/    /' || true
    if [ -n "$report" ]; then
      tail -n "+$report" "$log" | head -n 40
    else
      tail -n 40 "$log"
    fi | sed 's/^/    /'
  } > "$log.tail"
  cat "$log.tail"
  rm "$log.tail"
}

# Totals of "100%: Checks: 3, Failures: 0, Errors: 0" lines.
count_checks ()
{
  sed -n 's/^[0-9]*%: Checks: \([0-9]*\), Failures: \([0-9]*\), '\
'Errors: \([0-9]*\)$/\1 \2 \3/p' "$1" |
    awk '{ all += $1; bad += $2 + $3 } END { print all + 0, bad + 0 }'
}

# The processor time of the test hosts of a shell test, in tenths of a second.
used_by_hosts ()
{
  awk '/^processor time of a host in us: / { us += $NF }
       END { printf "%d\n", us / 100000 }' "$1"
}

# in_own_mounts COMMAND...: its mounts and network namespaces end with its last
# process, also if it is killed.  No other test can keep a copy of them.
in_own_mounts ()
{
  if [ "$EUID" = 0 ] && unshare --mount true 2> /dev/null; then
    unshare --mount --propagation slave sh -c \
      'mount -t tmpfs -o X-mount.mkdir tmpfs /run/netns && exec "$@"' - "$@"
  else
    "$@"
  fi
}

name_of ()
{
  local file=${1##*/}
  echo "${file/.sh/}"
}

run_one ()
{
  local test=${1/%.sh@*/.sh} name log status=0 seconds all bad left_out
  local wall user system used TIMEFORMAT='%1R %1U %1S'
  name=$(name_of "$1")
  [ "$test" = "$1" ] || export SETTINGS=${1##*@}
  log=$logs/$name.log
  # Linux shares the processors evenly among sessions.  So a test with many busy
  # threads cannot starve another test, or a backup that runs at nice 19.
  # Ctrl-C reaches only setsid.  Its death ends the test, which then cleans up.
  { time in_own_mounts setsid --fork --wait setpriv --pdeathsig TERM \
      timeout -k 20 "$TIMEOUT" "$test" > "$log" 2>&1 < /dev/null
  } 2> "$logs/$name.time" || status=$?
  # In tenths.
  read -r wall user system < <(tail -n 1 "$logs/$name.time" | tr -d .,)
  used=$((10#$user + 10#$system + $(used_by_hosts "$log")))
  seconds="$((10#$wall / 10)) s, processor $((used / 10)) s"
  echo "$((used / 10)) $((10#$wall / 10)) $name" >> "$logs/times"

  all=1 bad=0
  case $test in
    *.sh) ;;
    *)
      read -r all bad < <(count_checks "$log")
      [ "$all" -gt 0 ] || all=1
      ;;
  esac

  if [ -n "$SAN" ] && grep -qE "$sanitizer_report" "$log"; then
    [ "$bad" -gt 0 ] || bad=1
    say_failed "$name" "$seconds" 'sanitizer report'
  elif [ "$status" -eq 0 ] && [ "$bad" -eq 0 ]; then
    left_out=$(grep -ac '^skip: ' "$log") || true
    say ok "$name" "$seconds" "$(grep -a '^skip: ' "$log" | paste -sd ' ')"
    [[ $test = *.sh ]] || all=$((all - left_out))
    put_result "$name" "$all" 0 "$left_out"
    return
  elif [ "$status" -eq $exit_skipped ]; then
    say skip "$name" "$seconds" "$(sed -n 's/^skip: //p' "$log" | tail -n 1)"
    put_result "$name" 0 0 "$all"
    return
  else
    # A program that died after its checks has failed too.
    [ "$bad" -gt 0 ] || bad=1
    if [ "$status" -eq $exit_timeout ]; then
      say_failed "$name" "$seconds" "took longer than $TIMEOUT s"
    else
      say_failed "$name" "$seconds" "exit status $status"
    fi
  fi
  put_result "$name" $((all - bad)) "$bad" 0
}

# Called by run_all.
if [ "${1:-}" = --one ]; then
  run_one "$2"
  exit 0
fi

# DUET_SLOT keeps the ports of tests that run at the same time apart.
run_all ()
{
  local jobs=$1
  shift
  [ $# -eq 0 ] || printf '%s\0' "$@" |
    xargs -0 -n 1 -P "$jobs" --process-slot-var=DUET_SLOT tests/run.sh --one ||
    true  # a test without a result is found below
}

is_slow ()
{
  local name
  for name in $slow; do
    # shellcheck disable=SC2053 # a pattern
    [[ $1 != */?(test-)$name?(.sh) ]] || return 0
  done
  return 1
}

if [ -n "${QUICK:-}" ]; then
  chosen=$(quick_tests "$@") ||
    { echo 'run.sh: git cannot list the changes: run make check-all'; exit 2; }
else
  chosen=$(named_tests "${HOST_TESTS:-*}" "$@")
fi
# A test may call make or run.sh itself.
unset QUICK HOST_TESTS ALSO
mapfile -t tests < <(grep . <<< "$chosen")
left_out=$(($# - ${#tests[@]}))
((left_out == 0)) ||
  echo "left out: $left_out tests with whole hosts; make check-all runs them"
set -- "${tests[@]}"

# Long tests begin first, so that none is left running alone.  The programs come
# last: they are short, and use the processors while the last scripts wait.
longest=() with_hosts=() scripts=() programs=() alone=()
for test in "$@"; do
  file=${test/%.sh@*/.sh} text=
  [[ $file != *.sh ]] || text=$(< "$file")
  if [[ $text = *$'\n# Runs alone: '* ]]; then
    alone+=("$test")
  elif is_slow "$file"; then
    longest+=("$test")
  elif [[ $file = *.sh ]] && has_hosts "$file"; then
    with_hosts+=("$test")
  elif [[ $file = *.sh ]]; then
    scripts+=("$test")
  else
    programs+=("$test")
  fi
done

rm -rf "$logs"
mkdir -p "$logs"
run_all "$JOBS" "${longest[@]}" "${with_hosts[@]}" "${scripts[@]}" \
  "${programs[@]}"
run_all 1 "${alone[@]}"

passed=0 failed=0 skipped=0
for test in "$@"; do
  result=$logs/$(name_of "$test").result
  if [ -s "$result" ]; then
    read -r p f s < "$result"
  else
    p=0 f=1 s=0
    echo "FAIL $test: no result"
  fi
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
done
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ]
