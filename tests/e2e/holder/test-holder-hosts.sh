#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If the holder's host hangs or fails, the other host takes the volume over with
# one command.  The old host's writes are refused when it resumes.  Its programs
# get errors even after its proxy was restarted.  Set ROUNDS=10 to repeat the
# hang more often.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/holder-functions.sh

require_command mke2fs e2fsck

# start_stale HOST: starts an endless writer on HOST, with 32 writes in flight
# all over the volume.  Each reply adds a line to /tmp/answers on HOST.
start_stale ()
{
  cat > "$(root_of "$1")/tmp/stale.py" << 'END'
import nbd

h = nbd.NBD ()
h.connect_unix ("/run/duetproxy/vm.sock")
block = nbd.Buffer.from_bytearray (bytearray (b"stale" * 13107 + b"!"))
answers = open ("/tmp/answers", "w", 1)
left = list (range (0, h.get_size (), len (block)))


def answered (error: nbd.Error) -> int:
    answers.write ("%s\n" % (error.value or "ok"))
    return 1


while True:
    while h.aio_in_flight () < 32:
        left.append (left.pop (0))
        h.aio_pwrite (block, left[-1], completion=answered)
    h.poll (-1)
END
  on_machine "$1" bash -c '/usr/bin/python3 /tmp/stale.py \
    > /tmp/stale.out 2>&1 & echo $! > /tmp/stale.pid'
  wait_for 20 "grep -q ok '$(root_of "$1")/tmp/answers'" ||
    fail "$(cat "$(root_of "$1")/tmp/stale.out")"
}

end_stale ()
{
  on_machine "$1" bash -c 'kill "$(cat /tmp/stale.pid)"'
  rm "$(root_of "$1")/tmp/answers"
}

# make_files: creates a file system of the volume's size in $dir/files.img.
make_files ()
{
  rm -f "$dir/files.img"
  truncate -s 16M "$dir/files.img"
  mke2fs -q -t ext4 -d tests/e2e "$dir/files.img" 2> "$dir/out" ||
    fail "$(cat "$dir/out")"
}

# put_files HOST: copies that file system to the volume, with qemu-img on HOST.
put_files ()
{
  cp "$dir/files.img" "$(root_of "$1")/tmp/"
  on_machine "$1" timeout 60 qemu-img convert -n -f raw -O raw \
    /tmp/files.img 'nbd+unix:///?socket=/run/duetproxy/vm.sock' \
    > "$dir/out" 2>&1 || fail "$1: $(cat "$dir/out")"
}

# files_are_whole: checks that file system on both nodes.
files_are_whole ()
{
  local name
  wait_healthy
  for name in alpha beta; do
    e2fsck -fn "$hosts_dir/$name/disk/vm.img" > "$dir/out" 2>&1 ||
      fail "$name: $(cat "$dir/out")"
  done
  same_images "$dir/files.img" "$hosts_dir/alpha/disk/vm.img" ||
    fail 'the volume differs from the written data'
  same_data
}

start_hosts
duetctl_at alpha create vm 16M --peer-via=ssh || fail "$(cat "$dir/says")"
refused_at 7 'no such volume' alpha take other

# A host hangs, and resumes after the other host has taken the volume over.
hung=alpha other=beta
for ((round = 1; round <= ${ROUNDS:-1}; round++)); do
  start_stale "$hung"
  holder_is "$hung"
  make_files
  signal_host "$hung" STOP
  duetctl_at "$other" take vm --fence || fail "$(cat "$dir/says")"
  grep -qx "vm is held by $other now." "$dir/says" || fail "$(cat "$dir/says")"
  put_files "$other"
  signal_host "$hung" CONT
  wait_for 30 "tail -n 1 '$(root_of "$hung")/tmp/answers' | grep -qx 5" ||
    fail "the old host gets: $(tail -n 3 "$(root_of "$hung")/tmp/answers")"
  files_are_whole
  end_stale "$hung"
  read -r hung other <<< "$other $hung"
done

# The holder's host loses power.  Writes on the other host wait until take
# --fence confirms that the holder is off.  No acknowledged write is lost.
write_at ()
{
  on_machine "$1" timeout "$2" qemu-io -f raw -c "$3" \
    'nbd+unix:///?socket=/run/duetproxy/vm.sock' > "$dir/out" 2>&1
}

write_at alpha 60 'write -P 1 1M 1M' || fail "$(cat "$dir/out")"
holder_is alpha
cut_power alpha
wait_for 20 '[ "$(on_machine beta duetctl status vm --json |
                  jq .peer.connected)" = false ]'
! write_at beta 3 'write -P 2 2M 1M' ||
  fail 'a write succeeded before take --fence'
duetctl_at beta take vm --fence || fail "$(cat "$dir/says")"
write_at beta 60 'write -P 2 2M 1M' || fail "$(cat "$dir/out")"
write_at beta 60 'read -P 1 1M 1M' || fail "$(cat "$dir/out")"
give_power alpha
wait_healthy
holder_is beta
same_data

# A program that reconnects automatically stays fenced until it exits, even if
# its proxy is restarted.
mkfifo "$(root_of alpha)/tmp/commands"
said=$(root_of alpha)/tmp/said
touch "$said"
disk=driver=raw,file.driver=nbd,file.reconnect-delay=30
disk+=,file.server.type=unix,file.server.path=/run/duetproxy/vm.sock
on_machine alpha bash -c 'qemu-io --image-opts "$1" \
  < /tmp/commands > /tmp/said 2>&1 &' - "$disk"
exec {commands}> "$(root_of alpha)/tmp/commands"

# tell COMMAND ANSWER: sends COMMAND to qemu-io, whose reply must match ANSWER.
tell ()
{
  local before
  before=$(grep -c 'wrote\|failed' "$said" || :)
  echo "$1" >&"$commands"
  wait_for 40 "[ \$(grep -c 'wrote\|failed' '$said') -gt $before ]" ||
    fail "no answer: $(cat "$said")"
  grep 'wrote\|failed' "$said" | tail -n 1 | grep "$2" > /dev/null ||
    fail "$1: $(cat "$said")"
}

tell 'write -P 3 0 4k' wrote
duetctl_at beta take vm || fail "$(cat "$dir/says")"
tell 'write -P 4 0 4k' failed
on_machine alpha bash -c 'kill -KILL "$(pidof duetproxy)"'
on_machine alpha systemctl start duetproxy@vm
tell 'write -P 4 0 4k' failed
on_machine alpha duetctl list | grep -q 'beta since .*; before: alpha' ||
  fail "$(on_machine alpha duetctl list)"
write_at beta 60 'read -P 3 0 4k' || fail "$(cat "$dir/out")"
exec {commands}>&-

# After a release, alpha can write without a command, even while beta is off.
duetctl_at beta release vm || fail "$(cat "$dir/says")"
grep -qx 'vm is free.' "$dir/says" || fail "$(cat "$dir/says")"
holder_is null
cut_power beta
write_at alpha 60 'write -P 5 0 4k' || fail "$(cat "$dir/out")"

# Both hosts lose power.  Only beta returns, which is not the holder.
give_power beta
wait_healthy
cut_power alpha
cut_power beta
give_power beta
wait_for 20 'on_machine beta duetctl status vm > /dev/null'
! write_at beta 3 'write -P 6 0 4k' ||
  fail 'a write succeeded before take --fence'
duetctl_at beta take vm --fence || fail "$(cat "$dir/says")"
write_at beta 60 'read -P 5 0 4k' || fail "$(cat "$dir/out")"
! grep -i failed "$dir/out" || fail 'an acknowledged write was lost'
write_at beta 60 'write -P 6 0 4k' || fail "$(cat "$dir/out")"
give_power alpha
wait_healthy
same_data
