# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# program-functions.sh: processes that keep a volume open, like guests, and send
# one request at a time.  Sourced after functions.sh.

declare -A program_pid program_input

# Each line of input is a call.  Its result is a line: "ok", the text that was
# read, or the name of an error.
program_source='
import nbd, socket, sys
def connect(uri, source=None):
    global h
    h = nbd.NBD()
    if source is None:
        h.connect_uri(uri)
    else:
        h.connect_socket(socket.create_connection(
            ("127.0.0.1", int(uri)), source_address=(source, 0)).detach())
def write(block, text, flags=0):
    h.pwrite(text.encode().ljust(4096), block * 4096, flags)
def put(block, text):
    write(block, text)
    h.flush()
def get(block):
    return h.pread(4096, block * 4096).decode().strip("\0 ") or "zeros"
def read_forever():
    while True:
        get(1)
for line in sys.stdin:
    try:
        print(eval(line) or "ok", flush=True)
    except nbd.Error as error:
        print(error.errno, flush=True)
'

# start_program NAME URI, or: start_program NAME PORT SOURCE-ADDRESS
start_program ()
{
  local input
  rm -f "$dir/$1.in"
  mkfifo "$dir/$1.in"
  : > "$dir/$1.said"
  exec {input}<> "$dir/$1.in"
  /usr/bin/python3 -c "$program_source" < "$dir/$1.in" >> "$dir/$1.said" &
  program_pid[$1]=$! program_input[$1]=$input
  tracked+=("$!")
  does "$1" "connect('$2'${3:+, \"$3\"})"
}

# begins NAME CALL
begins ()
{
  : > "$dir/$1.said"
  echo "$2" >&"${program_input[$1]}"
}

# ends_with NAME RESULT: waits for the result of the call that has begun.
ends_with ()
{
  wait_for 20 "[ -s '$dir/$1.said' ]" || fail "$1 gets no answer"
  [ "$(cat "$dir/$1.said")" = "$2" ] ||
    fail "$1 gets $(cat "$dir/$1.said") instead of $2"
}

# does NAME CALL [RESULT]
does ()
{
  begins "$1" "$2"
  ends_with "$1" "${3:-ok}"
}

still_waits ()
{
  [ ! -s "$dir/$1.said" ] || fail "$1 has got $(cat "$dir/$1.said")"
}

# kill_program NAME: it does not close the volume.
kill_program ()
{
  kill -KILL "${program_pid[$1]}"
  wait "${program_pid[$1]}" 2> /dev/null || :
}

end_program ()
{
  does "$1" 'h.shutdown()'
  kill_program "$1"
}

# start_host_proxy NAME: starts a proxy with its own state, as on another host.
start_host_proxy ()
{
  start_proxy_to "$1" "$(proxied_uri a)" "$(proxied_uri b)" -- \
    state="$dir/$1.state"
}
