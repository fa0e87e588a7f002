#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# When duetctl backup is killed, its qemu-nbd exits too, even if it has no
# client yet.  Otherwise qemu-nbd would keep the file locked, and no later run
# could resume.  A run that starts right after the kill waits for that exit.  A
# second run is refused while the first one is alive.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_command qemu-img
SIZE=8M

start_node a
start_node b
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(8388608), 0)'
wait_insync
ctl a snapshot create day || fail "$(cat "$dir/says")"
mkdir "$dir/bin"
cat > "$dir/bin/qemu-nbd" << END
#!/bin/sh
echo \$\$ > '$dir/server.new'
mv '$dir/server.new' '$dir/server'
exec sleep 1000
END
chmod +x "$dir/bin/qemu-nbd"
PATH=$dir/bin:$PATH "$DUETCTL" backup --from="$(node_uri a)" \
  --from="$(node_uri b)" day "$dir/day.qcow2" &
begun=$!
tracked+=("$begun")
wait_for 20 "[ -e '$dir/server' ]" || fail 'qemu-nbd was not started'
server=$(cat "$dir/server")
tracked+=("$server")
is_alive "$server"
kill -KILL "$begun"
wait_for 10 "! is_alive $server" || fail 'qemu-nbd is still running'

backup=("$DUETCTL" backup --from="$(node_uri a)" --from="$(node_uri b)")
for again in $(seq "$(short_or_long 2 4)"); do
  "${backup[@]}" --rate=1M day "$dir/two.qcow2" > "$dir/first" 2>&1 &
  begun=$!
  tracked+=("$begun")
  wait_for 20 "[ \$(stat -c %s '$dir/two.qcow2.part') -gt 1000000 ]" ||
    fail 'the backup did not start'
  if [ "$again" = 1 ]; then
    kill -STOP "$begun" # or it could finish meanwhile
    ! "${backup[@]}" day "$dir/two.qcow2" > "$dir/says" 2>&1 ||
      fail 'two backups write to the same file'
    grep -q 'part is in use: another duetctl' "$dir/says" ||
      fail "$(cat "$dir/says")"
    # The file appears while a second run waits for the first one.
    "${backup[@]}" day "$dir/two.qcow2" > "$dir/says" 2>&1 &
    second=$!
    tracked+=("$second")
    wait_for 20 "ls -l /proc/$second/fd | grep part || ! is_alive $second"
    echo finished > "$dir/two.qcow2"
    kill -KILL "$begun"
    ! wait "$second" || fail 'a finished backup was overwritten'
    rm "$dir/two.qcow2"
  else
    kill -KILL "$begun"
  fi
done
"${backup[@]}" day "$dir/two.qcow2" > "$dir/says" 2>&1 ||
  fail "$(cat "$dir/says")"

# Kill duetctl at many different moments of its startup.
for i in $(seq 1 "$(short_or_long 4 1)" 40); do
  "${backup[@]}" --rate=1M day "$dir/any.qcow2" > "$dir/first" 2>&1 &
  begun=$!
  tracked+=("$begun")
  sleep "0.$(printf %03d $((i * 8)))"
  kill -KILL "$begun"
  wait "$begun" 2> /dev/null || true
done
wait_for 10 "! pgrep -f 'qemu-nbd.*$dir/any'" ||
  fail 'a qemu-nbd is still running'
