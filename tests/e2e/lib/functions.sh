# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# functions.sh: what end-to-end tests share.  A test is a bash script that
# starts with
#
#   #!/usr/bin/env bash
#   # SPDX-License-Identifier: BSD-3-Clause
#   # One sentence: the behaviour this script tests.
#   . "$(dirname "$0")/../lib/functions.sh"
#
# and ends with status 0 when the behaviour is there.  It runs in the top
# folder, with set -eu, and owns $dir, a folder of its own.  At the end
# everything it started is killed by pid and $dir is removed (kept with
# KEEP=1).  Nothing here waits a fixed time: wait_for has a deadline.
#
# Node names are a and b; each has its ports, files and pid for the whole
# test, so that a node can be killed and started again.

set -eEu -o pipefail
export LC_ALL=C
# The servers of a test are local.  apt and debootstrap ignore this pattern, and
# still use the machine's HTTP proxy.
export no_proxy='*' NO_PROXY='*'

cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
BUILD=$(realpath "${BUILD:-build}")
SAN=${SAN:-}
SIZE=${SIZE:-64M}
NBDKIT=${NBDKIT:-$BUILD/nbdkit}
DUET=$BUILD/nbdkit-duet-plugin.so
DUETPROXY=$BUILD/duetproxy
DUETCTL=$BUILD/duetctl

# The settings of nodes and proxies; an empty one is the built-in default.  A
# test that is about other settings assigns these variables, and says why.
case ${SETTINGS:=setup} in
  setup) LOCAL=yes DURABILITY=flush CACHE=none ;; # as after duetctl setup
  write) LOCAL=yes DURABILITY=write CACHE=none ;; # with --durability=write
  builtin) LOCAL= DURABILITY= CACHE= ;;
  *) echo "SETTINGS=$SETTINGS: give setup, write or builtin" >&2; exit 2 ;;
esac
# Most tests write with several clients at once, and expect that a full disk
# costs the snapshots.  An empty value is the built-in default.
CLIENTS=any WHEN_FULL=drop-snapshots

dir=$(mktemp -d "${TMPDIR:-/tmp}/duet-test.XXXXXX")
declare -A pid=()          # name -> pid of each nbdkit that was not waited for
declare -a tracked=()      # pids of other things to kill at the end
declare -a leftovers=()    # commands of at_exit
declare -a first_aid=()    # commands of before_kills
declare -A nbd_port=() link_port=()
proxy_uri="nbd+unix:///?socket=$dir/proxy.sock"

# jq 1.6 needs 30 ms to start, and gojq 5 ms.  Filters must work with both: gojq
# sorts the keys of objects, and does not round large integers.
if gojq=$(PATH=$PWD/build-deps/gojq:$PATH command -v gojq); then
  jq ()
  {
    # It writes line by line, so "grep -q" can end it with SIGPIPE.
    "$gojq" "$@" || return $(($? == 141 ? 0 : $?))
  }
fi

# ------------------------------------------------------------ sanitizers

# nbdkit is not sanitized, so the runtime must be there before it starts.
# Set for nbdkit only: other programs (qemu-img, python) are none of ours.
# A report goes to stderr: to $dir/NAME.log, or to the test's own log.
preload=()
case $SAN in
  address) runtime=libasan.so ;;
  thread) runtime=libtsan.so ;;
  *) runtime= ;;
esac
if [ -n "$runtime" ]; then
  runtime=$("${CC:-gcc}" -print-file-name="$runtime")
  [ -e "$BUILD/sanitizer-first.so" ] ||
    { echo "no $BUILD/sanitizer-first.so: make SAN=$SAN tests" >&2; exit 1; }
  preload=("LD_PRELOAD=$runtime $BUILD/sanitizer-first.so")
fi
export ASAN_OPTIONS=exitcode=66:print_legend=0
export LSAN_OPTIONS=suppressions=$PWD/tests/tools/lsan.supp:print_suppressions=0
export UBSAN_OPTIONS=print_stacktrace=1
export TSAN_OPTIONS=exitcode=66:second_deadlock_stack=1

# add_preload NAME [VARIABLE=VALUE...]: nodes that start later load
# preload-NAME.so, after the sanitizer's runtime, and get these variables.
add_preload ()
{
  preload=("${preload[0]:-LD_PRELOAD=} $BUILD/tests/preload-$1.so"
           "${preload[@]:1}" "${@:2}")
}

# with_preload NAME VARIABLE=VALUE COMMAND...: the same, only for COMMAND.
with_preload ()
{
  local preload=("${preload[@]}")
  add_preload "$1" "$2"
  "${@:3}"
}

# nbdkit leaks a little of its own, which lsan.supp knows by its name: an
# nbdkit without symbols is not asked about leaks.
if [ "$SAN" = address ] && ! nm "$(realpath "$NBDKIT")" 2>&1 |
     grep ' backend_open$' > /dev/null; then
  ASAN_OPTIONS+=:detect_leaks=0
fi

# Sanitized programs are several times slower.
patience=${SAN:+4}
patience=${patience:-1}

# On a busy machine, everything can take several times as long.  So the
# deadlines of wait_for are multiplied by $slack.  For the same reason, nodes
# and proxies get $silence_ms as dead= and timeout=, unless the test sets these.
slack=4
silence_ms=4000

# -------------------------------------------------------- end of the test

# Print the end of each nbdkit's log: called when the test has failed.
show_logs ()
{
  local log
  for log in "$dir"/*.log; do
    [ -s "$log" ] || continue
    echo "--- ${log##*/}"
    tail -n 12 "$log"
  done
}

# at_exit COMMAND: is run (evaluated) when the test has ended, however, and
# all it started is dead.  A trap of one's own would lose the test's status.
at_exit ()
{
  leftovers+=("$1")
}

# before_kills COMMAND: the same, before what it started is killed.
before_kills ()
{
  first_aid+=("$1")
}

# A pid that was waited for may belong to a process of another test by now.
is_ours ()
{
  grep -qs "^PPid:[[:space:]]$$\$" "/proc/$1/status" ||
    grep -qsF "$dir" "/proc/$1/cmdline"
}

# is_crash STATUS: a process has ended by SIGILL, ABRT, BUS, FPE or SEGV.
is_crash ()
{
  [[ $1 = 13[24569] ]]
}

# Puts a tmpfs on $dir.  It stays until the logs in it have been read.
dir_is_tmpfs=
mount_dir ()
{
  mount -t tmpfs none "$dir"
  dir_is_tmpfs=yes
}

unmount_dir ()
(
  cd "$dir" && umount -l "$dir" || exit
  [ -z "${KEEP:-}" ] || cp -a . "$dir"
)

# The test's log.  A test can fail where its output is redirected.
exec {test_log}>&2

on_exit ()
{
  local status=$1 p reports
  # timeout signals the test, and a moment later its whole group.  So the
  # programs that clean up must ignore the signals too.
  trap '' TERM HUP INT
  trap - EXIT ERR
  set +e
  exec >&"$test_log" 2>&1
  for p in "${first_aid[@]}"; do
    eval "$p"
  done
  for p in "${pid[@]}" "${tracked[@]}"; do
    ! is_ours "$p" || kill -KILL "$p" 2> /dev/null
    wait "$p" 2> /dev/null
    # A failover hides a crash from the clients.
    if is_crash $?; then
      echo "fail: process $p has crashed"
      status=1
    fi
  done
  for p in "${leftovers[@]}"; do
    eval "$p"
  done
  if [ -n "$SAN" ]; then
    # tests/run.sh looks for these lines in the test's log.
    reports='(Address|Leak|Thread)Sanitizer|: runtime error: '
    if grep -qE "$reports" "$dir"/*.log 2> /dev/null; then
      grep -hE -A 30 "$reports" "$dir"/*.log | head -n 200
      status=1
    fi
  fi
  [ "$status" -eq 0 ] || [ "$status" -eq 77 ] || show_logs
  [ -z "$dir_is_tmpfs" ] || unmount_dir
  if [ -n "${KEEP:-}" ]; then
    echo "kept: $dir"
  else
    rm -rf "$dir"
  fi
  exit "$status"
}
trap 'on_exit $?' EXIT
# A signal can arrive when the trap for EXIT has just begun.  A plain exit would
# then skip the cleanup.
trap 'on_exit 143' TERM HUP INT
trap 'echo "failed: ${BASH_SOURCE[0]##*/}:$LINENO: $BASH_COMMAND" >&2' ERR

skip ()
{
  echo "skip: $*"
  exit 77
}

# fail MESSAGE: ends the test.  In a subshell, it ends only that subshell.
fail ()
{
  [ "$BASHPID" != $$ ] || exec 2>&"$test_log"
  echo "fail: $* (${BASH_SOURCE[1]##*/}:${BASH_LINENO[0]})" >&2
  exit 1
}

require_command ()
{
  local c
  for c; do
    command -v "$c" > /dev/null || skip "no $c here"
  done
}

require_root ()
{
  [ "$(id -u)" = 0 ] || skip 'needs root'
}

# short_or_long SHORT LONG: prints SHORT in `make check`, and LONG in
# `make check-long`.  SHORT must still reach each behaviour of the test once.
short_or_long ()
{
  if [ -z "${LONG:-}" ]; then echo "$1"; else echo "$2"; fi
}

# --------------------------------------------------------------- waiting

now_ms ()
{
  echo $((${EPOCHREALTIME/./} / 1000))
}

# wait_for SECONDS COMMAND: until COMMAND (evaluated here) succeeds; false
# after SECONDS times $slack.  What it prints is thrown away.  Each try costs
# processor time, so the pauses grow from 20 ms to 300 ms.
wait_for ()
{
  local wait_began_us=${EPOCHREALTIME/./} waited_ms
  until eval "$2" > /dev/null 2>&1; do
    waited_ms=$(((${EPOCHREALTIME/./} - wait_began_us) / 1000))
    if [ "$waited_ms" -gt $(($1 * 1000 * slack)) ]; then
      echo "waited $((waited_ms / 1000)) s without success for: $2" >&2
      return 1
    fi
    sleep $((waited_ms < 1400 ? 20 + waited_ms / 5 : 300))e-3
  done
}

# wait_grep ARGUMENT...: waits until grep finds a line.  Nodes and proxies log
# in a separate thread, so a line can appear later than its effect.
wait_grep ()
{
  wait_for 10 "grep ${*@Q}"
}

# True while the process lives and is not a zombie.
is_alive ()
{
  local stat
  [ -n "$1" ] && read -r stat 2> /dev/null < "/proc/$1/stat" &&
    [[ ${stat##*) } != Z* ]]
}

# ----------------------------------------------------------------- nbdkit

# free_port VARIABLE: a TCP port nobody listens on.  Below the range that
# the kernel hands out for outgoing connections, so that it is still free
# when a dead node comes back; every sixteenth, by the slot of the test.
# A test never gets the same port twice.
given_ports=
free_port ()
{
  local tried
  while :; do
    tried=$((20000 + RANDOM % 750 * 16 + ${DUET_SLOT:-$RANDOM} % 16))
    [[ "$given_ports " != *" $tried "* ]] || continue
    (exec 3<> "/dev/tcp/127.0.0.1/$tried") 2> /dev/null || break
  done
  given_ports+=" $tried"
  printf -v "$1" %s "$tried"
}

run_in=() # a command that start_nbdkit runs nbdkit by

# start_server_of PROGRAM NAME ARG...: nbdkit, or what takes its options, in
# the foreground as a child, known as NAME; returns when it is ready.  Its
# messages go to $dir/NAME.log.
start_server_of ()
{
  local program=$1 name=$2
  shift 2
  [ -z "${pid[$name]:-}" ] || fail "$name is running"
  rm -f "$dir/$name.pid"
  "${run_in[@]}" env "${preload[@]}" \
    "$program" -f --exit-with-parent -P "$dir/$name.pid" \
      "$@" < /dev/null >> "$dir/$name.log" 2>&1 &
  pid[$name]=$!
  wait_for 20 "[ -s '$dir/$name.pid' ] || ! is_alive ${pid[$name]}"
  [ -s "$dir/$name.pid" ] || fail "$name did not start"
}

start_nbdkit ()
{
  start_server_of "$NBDKIT" "$@"
}

# start_duetproxy NAME ARG...: it is stopped and killed as an nbdkit.
start_duetproxy ()
{
  local name=$1 preload=("${preload[@]}")
  shift
  [ -n "${PRELOAD_PROXY:-}" ] || preload=()
  start_server_of "$DUETPROXY" "$name" "$@"
}

# send_claim URI take|fence|release: sends a proxy the request of duetctl take
# or duetctl release, and prints the answer.
send_claim ()
{
  /usr/bin/python3 -c "
import nbd
h = nbd.NBD ()
h.set_opt_mode (True)
h.set_full_info (True)
h.connect_uri ('$1')
h.set_export_name ('duet/$2')
h.opt_info ()
print (h.get_export_description ())"
}

# Wait for the process of NAME to end; its exit status.
wait_nbdkit ()
{
  local name=$1 p=${pid[$1]}
  wait_for 30 "! is_alive $p" || fail "$name does not end"
  unset "pid[$name]"
  wait "$p" 2> /dev/null
}

# stop_nbdkit NAME: end it the orderly way, which must succeed.
stop_nbdkit ()
{
  kill -TERM "${pid[$1]}"
  wait_nbdkit "$1" || fail "$1 ended with status $?"
}

# has_stopped PID: all its threads, of which only one gets the signal; until
# that one has run, the others go on.
has_stopped ()
{
  ! grep -hvE '\) [Tt] ' "/proc/$1/task/"*/stat > /dev/null 2>&1
}

# python_stop PID: prints Python code that sends SIGSTOP to the process, and
# waits until all its threads have stopped.
python_stop ()
{
  echo "import os, signal, subprocess
os.kill($1, signal.SIGSTOP)
subprocess.run(['bash', '-c', r'''$(declare -f has_stopped)
  until has_stopped $1; do sleep 0.01; done'''], timeout=60, check=True)"
}

# kill_nbdkit NAME [SIGNAL]: KILL unless told; waits for the end if it is
# KILL, until it stands still if it is STOP; others (CONT) are only sent.
kill_nbdkit ()
{
  local p=${pid[$1]}
  kill "-${2:-KILL}" "$p"
  case ${2:-KILL} in
    KILL)
      unset "pid[$1]"
      wait "$p" 2> /dev/null || ! is_crash $? || fail "$1 has crashed"
      ;;
    STOP) wait_for 10 "has_stopped $p" || fail "$1 does not stand still" ;;
  esac
}

# ------------------------------------------------------------------ nodes

for node in a b; do
  free_port port
  nbd_port[$node]=$port
  free_port port
  link_port[$node]=$port
done
unset node port

peer_of ()
{
  case $1 in a) echo b ;; b) echo a ;; esac
}

node_uri ()
{
  echo "nbd://127.0.0.1:${nbd_port[$1]}"
}

# proxied_uri NAME: the URI that a proxy gets.  With LOCAL=yes, the proxy is on
# the machine of both nodes, and uses their local sockets.  Its fallback address
# does not exist, so that no test passes over TCP by mistake.  A proxy that
# reads snapshots needs that address: LOCAL=with-port.
proxied_uri ()
{
  case $LOCAL in
    yes) echo "nbd+unix:///?socket=$dir/$1.none&local=$dir/$1.local" ;;
    with-port) echo "$(node_uri "$1")?local=$dir/$1.local" ;;
    *) node_uri "$1" ;;
  esac
}

# start_plugin NAME [PARAMETER...]: duet's plugin with the test's settings.  A
# parameter that begins with "-" is for nbdkit.  The others are for the plugin,
# and the last one of each key counts.
start_plugin ()
{
  local name=$1 arg options=() parameters=()
  local -A place=()
  for arg in ${LOCAL:+local-socket="$dir/$name.local"} \
             ${DURABILITY:+durability="$DURABILITY"} \
             ${CACHE:+cache="$CACHE"} ${CLIENTS:+clients="$CLIENTS"} \
             ${WHEN_FULL:+when-full="$WHEN_FULL"} "${@:2}"; do
    if [[ $arg = -* ]]; then
      options+=("$arg")
    else
      parameters[${place[${arg%%=*}]:=${#parameters[@]}}]=$arg
    fi
  done
  start_nbdkit "$name" "${options[@]}" "$DUET" "${parameters[@]}"
}

# start_node NAME [PARAMETER...]: the same for node a or b on loopback.
start_node ()
{
  rm -f "$dir/$1.ctl"
  start_plugin "$1" --ip-addr=127.0.0.1 --port="${nbd_port[$1]}" \
    file="$dir/$1.img" size="$SIZE" listen=127.0.0.1:"${link_port[$1]}" \
    peer=127.0.0.1:"${link_port[$(peer_of "$1")]}" control="$dir/$1.ctl" \
    dead=$silence_ms "${@:2}"
}

stop_node () { stop_nbdkit "$@"; }
kill_node () { kill_nbdkit "$@"; }

# Kills both nodes, so that neither takes over in between.
kill_nodes ()
{
  kill_node b STOP
  kill_node a
  kill_node b
}

# start_proxy [PARAMETER...]: a proxy to both nodes on $proxy_uri.
start_proxy ()
{
  local patient=()
  [[ " $*" == *" timeout="* ]] || patient=("timeout=$silence_ms")
  rm -f "$dir/proxy.sock"
  start_duetproxy proxy -U "$dir/proxy.sock" \
    node="$(proxied_uri a)" node="$(proxied_uri b)" "${patient[@]}" "$@"
}

# ----------------------------------------------------------------- status

# After only `make all`, tool-status is missing.
ask_status ()
{
  if [ -x "$BUILD/tests/tool-status" ]; then
    "$BUILD/tests/tool-status" "$dir/$1.ctl"
  else
    "$DUETCTL" -s "$dir/$1.ctl" status --json
  fi
}

# print_scalar JSON PATH: like jq -r, but starts no process.  JSON must be
# indented by two blanks.  False unless PATH is like .a.b and leads to an
# integer, a boolean, null, or a string without escapes.
print_scalar ()
{
  local text=$1 indent=$'\n' line=$'[^\n]*' key
  local scalar='^("([^\\]*)"|([0-9]+|true|false|null)),?$'
  [[ $2 =~ ^(\.[a-z_]+)+$ ]] || return
  for key in ${2//./ }; do
    indent+='  '
    [[ $text =~ $indent\"$key\":\ ($line($indent\ $line)*) ]] || return
    text=${BASH_REMATCH[1]}
  done
  [[ $text =~ $scalar ]] && printf '%s\n' "${BASH_REMATCH[2]}${BASH_REMATCH[3]}"
}

# node_status NAME [JQ-FILTER]: its status, or a part of it.
node_status ()
{
  local status
  status=$(ask_status "$1") || return
  print_scalar "$status" "${2:-.}" || jq -r "${2:-.}" <<< "$status"
}

# ctl NAME ARGUMENT...: what it says is in $dir/says.
ctl ()
{
  "$DUETCTL" -s "$dir/$1.ctl" "${@:2}" > "$dir/says" 2>&1
}

# ctl_refused PART NAME ARGUMENT...: it is refused for this reason.
ctl_refused ()
{
  local status=0
  ctl "${@:2}" || status=$?
  [ "$status" = 1 ] || fail "status $status: $(cat "$dir/says")"
  grep -q "$1" "$dir/says" || fail "$(cat "$dir/says")"
}

node_state ()
{
  node_status "$1" .state
}

# wait_state NAME STATE [SECONDS]
wait_state ()
{
  wait_for "${3:-20}" "[ \"\$(node_state $1)\" = $2 ]" ||
    fail "$1 is '$(node_state "$1")', not '$2'"
}

# True when NAME is one of two members whose copies agree.
is_insync ()
{
  local status two='"members": \[[^],]+,[^],]+\]'
  status=$(ask_status "$1") || return
  [[ $status =~ $'\n  "state": "'(primary|backup)\" && $status =~ $two &&
     $status == *'"connected": true'* && $status == *'"resync": null'* ]]
}

# wait_insync [SECONDS]
wait_insync ()
{
  wait_for "${1:-30}" 'is_insync a && is_insync b' ||
    fail "a is '$(node_state a)', b is '$(node_state b)'"
}

# Which of a and b serves now; fails when none does.
primary ()
{
  local name
  for name in a b; do
    case $(node_state "$name" 2> /dev/null) in
      primary | solo) echo "$name"; return ;;
    esac
  done
  return 1
}

# wait_primary: until one serves; its name is in $first, the other's in
# $second.
wait_primary ()
{
  wait_for 20 'first=$(primary)' || fail 'nobody serves'
  second=$(peer_of "$first")
}

# same_images FILE FILE: like cmp, but does not read the holes of equal files.
same_images ()
{
  [[ -f $1 && -f $2 && $(stat -Lc %s "$1") = "$(stat -Lc %s "$2")" ]] &&
    qemu-img compare -q -U -f raw -F raw "$1" "$2" || cmp "$1" "$2"
}

# The data files of both nodes, byte by byte.
identical ()
{
  same_images "$dir/a.img" "$dir/b.img" || fail 'the data files differ'
}
