#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Both copies are on dm-integrity, which turns corrupted bytes into read errors.
# Different blocks are corrupted on each disk.  The client sees neither wrong
# data nor an error, because a node repairs such a block from its peer's copy.
# duetctl verify repairs the remaining blocks.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

# The nodes run in the guest, on the disks vdb and vdc.  These disks are slow
# under an emulated processor, so dead= is long.
disk_of () { case $1 in a) echo vdb ;; b) echo vdc ;; esac; }
number_of () { case $1 in a) echo 1 ;; b) echo 2 ;; esac; }

open_disk ()
{
  in_guest "integritysetup open --integrity crc32c /dev/$(disk_of "$1") $1"
}

start_node ()
{
  local number
  number=$(number_of "$1")
  in_guest "start_nbdkit $1 -i 127.0.0.1 -p 1081$number \
    /duet/nbdkit-duet-plugin.so file=/dev/mapper/$1 meta=/mnt/$1.duet \
    listen=127.0.0.1:710$number peer=127.0.0.1:710$((3 - number)) \
    control=/run/$1.ctl dead=20000 clients=any"
}

stop_node () { in_guest "stop_nbdkit $1"; }

ask_status ()
{
  try_guest 20 "duetctl -s /run/$1.ctl status --json" || return
  echo "$said"
}

# spoil NAME FIRST: flips one bit in ten data blocks on the disk of NAME: in
# block FIRST and every tenth block after it.  The blocks are found by content.
spoil ()
{
  /usr/bin/python3 - "$dir/data" "$dir/$1.disk" "$2" << 'END'
import sys
data = open (sys.argv[1], "rb").read ()
disk = open (sys.argv[2], "r+b")
content, first, places = disk.read (), int (sys.argv[3]), 0
for block in range (first, first + 100, 10):
    begin = data[block * 4096:][:64]
    at = content.find (begin)
    assert at >= 0, "block %d is not on the disk" % block
    while at >= 0:
        disk.seek (at + 1000)
        disk.write (bytes ([content[at + 1000] ^ 1]))
        places += 1
        at = content.find (begin, at + 1)
print ("%d places spoilt" % places)
END
}

head -c 8M /dev/urandom > "$dir/data"
truncate -s 32M "$dir/a.disk" "$dir/b.disk"
boot_guest \
  -drive "file=$dir/a.disk,format=raw,if=virtio,cache=unsafe" \
  -drive "file=$dir/b.disk,format=raw,if=virtio,cache=unsafe" \
  -drive "file=$dir/data,format=raw,if=virtio,readonly=on"
in_guest 'modprobe dm-integrity'
for name in a b; do
  patience_s=150 in_guest "integritysetup format --batch-mode \
    --integrity crc32c --sector-size 4096 /dev/$(disk_of $name)"
  open_disk $name
done
start_pair
in_guest "start_proxy nbd://127.0.0.1:10811 nbd://127.0.0.1:10812 \
  timeout=20000"
in_guest 'attach nbd0 -connections 2'
patience_s=150 in_guest 'dd if=/dev/vdd of=/dev/nbd0 bs=1M conv=fsync'
wait_primary

# Stop both nodes, so that nothing overwrites the corrupted blocks.
in_guest 'detach nbd0'
for name in "$second" "$first"; do
  stop_node "$name"
  in_guest "integritysetup close $name"
done
spoil "$first" 50
spoil "$second" 1500
for name in a b; do
  open_disk $name
  start_node $name
done
wait_insync 60

in_guest 'attach nbd0 -connections 2'
patience_s=150 in_guest 'cmp -n 8388608 /dev/vdd /dev/nbd0'
wait_primary
rewritten=$(node_status "$first" .unreadable.rewritten_blocks)
[ "$rewritten" -ge 10 ] || fail "$first has repaired $rewritten blocks"
patience_s=150 in_guest "duetctl -s /run/$first.ctl verify"
echo "$first has repaired $rewritten blocks; verify: $said"
wait_insync 60
for name in a b; do
  [ "$(node_status $name '[.unreadable.bytes, .healthy] | @text')" = \
    '[0,true]' ] || fail "$name: $(node_status $name .unreadable)"
done
in_guest 'detach nbd0'

# Both disks must now be correct, also when read without the page cache.
in_guest 'stop_nbdkit proxy'
for name in a b; do
  stop_node $name
done
in_guest 'echo 3 > /proc/sys/vm/drop_caches'
for name in a b; do
  patience_s=150 in_guest "cmp -n 8388608 /dev/vdd /dev/mapper/$name"
done
stop_guest ' dev dm-'
