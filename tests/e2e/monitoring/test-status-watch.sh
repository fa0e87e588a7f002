#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl status --watch draws the table in its place on a terminal, within
# its size, with a bar that grows while a resync goes on.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

start_nodes takeover=any resync-rate=2M
choose_primary a
kill_node b
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(16 << 20), 0)'
start_node b takeover=any
wait_for 20 '[ "$(node_status a .resync.active)" = true ]'

timeout 100 /usr/bin/python3 -c '
import fcntl, os, pty, re, struct, sys, termios, time
pid, fd = pty.fork()
if pid == 0:
    os.execv(sys.argv[1], sys.argv[1:])
fcntl.ioctl(fd, termios.TIOCSWINSZ, struct.pack("HHHH", 16, 60, 0, 0))
seen = ""
deadline = time.monotonic() + 60
while True:
    seen += os.read(fd, 65536).decode()
    tables = seen.split("\033[H")[1:-1]
    bars = [re.search(r"resync +\[(#*)\.*\] (\d+) %", t) for t in tables]
    parts = [int(b.group(2)) for b in bars if b]
    if parts and parts[-1] > parts[0] + 10:
        break
    assert time.monotonic() < deadline, seen
os.kill(pid, 2)
assert os.WTERMSIG(os.waitpid(pid, 0)[1]) == 2
assert parts == sorted(parts), parts
for b in bars:
    assert not b or len(b.group(1)) == int(b.group(2)) // 5, b.group(0)
for table in tables[1:]:            # the first may have had another size
    lines = table.split("\r\n")
    assert len(lines) <= 16, lines
    assert lines[0].startswith("volume  "), lines
    for line in lines[:-1]:
        assert line.endswith("\033[K") and len(line) <= 60 + 3, line
    assert lines[-1].startswith("\033[J"), lines
# The end of a reason says what to do: it is not cut off.
assert "is being brought up to date" in re.sub(r"(\033\[K|\s)+", " ", tables[1])
print(parts)' "$DUETCTL" -s "$dir/a.ctl" status --watch

# So does a command that waits, in one line.
require_command script
script -qefc "'$DUETCTL' -s '$dir/a.ctl' wait failed --timeout=1" \
  "$dir/screen" > /dev/null || true
grep -qE 'resync +\[#*\.*\] [0-9]+ %|both copies' "$dir/screen" ||
  fail "$(cat "$dir/screen")"

# A serial console has no size.
script -qefc "stty rows 0 cols 0; '$DUETCTL' -s '$dir/a.ctl' status --watch=1" \
  "$dir/screen" > /dev/null
grep -q 'state  *primary\|state  *solo' "$dir/screen" ||
  fail "$(cat "$dir/screen")"

# Not on a terminal: one table after the other.
"$DUETCTL" -s "$dir/a.ctl" status --watch=3 > "$dir/tables"
[ "$(grep -c '^volume ' "$dir/tables")" = 3 ] || fail 'not three tables'
! grep -q $'\033' "$dir/tables" || fail 'escape codes in a file'
