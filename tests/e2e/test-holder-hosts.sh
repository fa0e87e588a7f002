#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host that hangs, fails or is left behind loses the volume to the other one:
# what it still sends is refused when it wakes up, its programs get errors also
# from a proxy that was restarted, and one command is enough to go on without
# it.  ROUNDS=10 for more hosts that hang.
. "$(dirname "$0")/functions.sh"
. tests/e2e/holder-functions.sh

require_command mke2fs e2fsck

# start_stale HOST: it writes all over the volume, many requests at a time, for
# ever.  Each answer is a line in /tmp/answers there.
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

# make_files: $dir/files.img is a new file system of the volume's size.
make_files ()
{
  rm -f "$dir/files.img"
  truncate -s 16M "$dir/files.img"
  mke2fs -q -t ext4 -d tests/e2e "$dir/files.img" 2> "$dir/out" ||
    fail "$(cat "$dir/out")"
}

# put_files HOST: it becomes the content of the volume, by a program there.
put_files ()
{
  cp "$dir/files.img" "$(root_of "$1")/tmp/"
  on_machine "$1" timeout 60 qemu-img convert -n -f raw -O raw \
    /tmp/files.img 'nbd+unix:///?socket=/run/duetproxy/vm.sock' \
    > "$dir/out" 2>&1 || fail "$1: $(cat "$dir/out")"
}

# files_are_whole: on both nodes.
files_are_whole ()
{
  local name
  wait_healthy
  for name in alpha beta; do
    e2fsck -fn "$hosts_dir/$name/upper/var/lib/duet/vm.img" > "$dir/out" 2>&1 ||
      fail "$name: $(cat "$dir/out")"
  done
  cmp "$dir/files.img" "$hosts_dir/alpha/upper/var/lib/duet/vm.img" ||
    fail 'other data than was written'
  same_data
}

start_hosts
duetctl_at alpha create vm 16M --peer-via=ssh || fail "$(cat "$dir/says")"
refused_at 7 'no such volume' alpha take other

# A host hangs, and wakes up when the other one has the volume.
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

# The host that uses the volume loses its power: the other one waits for a word
# that it is off, and then has all that was acknowledged.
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
! write_at beta 3 'write -P 2 2M 1M' || fail 'it did not wait'
duetctl_at beta take vm --fence || fail "$(cat "$dir/says")"
write_at beta 60 'write -P 2 2M 1M' || fail "$(cat "$dir/out")"
write_at beta 60 'read -P 1 1M 1M' || fail "$(cat "$dir/out")"
give_power alpha
wait_healthy
holder_is beta
same_data

# A program that connects again by itself stays fenced, whatever happens to its
# proxy, until it ends.
mkfifo "$(root_of alpha)/tmp/commands"
disk=driver=raw,file.driver=nbd,file.reconnect-delay=30
disk+=,file.server.type=unix,file.server.path=/run/duetproxy/vm.sock
on_machine alpha bash -c 'qemu-io --image-opts "$1" \
  < /tmp/commands > /tmp/said 2>&1 &' - "$disk"
exec {commands}> "$(root_of alpha)/tmp/commands"
said=$(root_of alpha)/tmp/said

# tell COMMAND ANSWER: qemu-io gets it, and says this in its next line.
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
on_machine alpha duetctl list | grep -q 'beta since .*; alpha is refused' ||
  fail "$(on_machine alpha duetctl list)"
write_at beta 60 'read -P 3 0 4k' || fail "$(cat "$dir/out")"
exec {commands}>&-

# The volume is given back, and the next program needs nobody.
duetctl_at beta release vm || fail "$(cat "$dir/says")"
grep -qx 'vm is free.' "$dir/says" || fail "$(cat "$dir/says")"
holder_is null
cut_power beta
write_at alpha 60 'write -P 5 0 4k' || fail "$(cat "$dir/out")"

# Both lose their power, and only the one returns that has not used the volume.
give_power beta
wait_healthy
cut_power alpha
cut_power beta
give_power beta
wait_for 20 'on_machine beta duetctl status vm > /dev/null'
! write_at beta 3 'write -P 6 0 4k' || fail 'it did not wait'
duetctl_at beta take vm --fence || fail "$(cat "$dir/says")"
write_at beta 60 'read -P 5 0 4k' || fail "$(cat "$dir/out")"
! grep -i failed "$dir/out" || fail 'other data'
write_at beta 60 'write -P 6 0 4k' || fail "$(cat "$dir/out")"
give_power alpha
wait_healthy
same_data
