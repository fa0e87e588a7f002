#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A disk returns wrong bytes.  No client sees them: the node repairs the block
# from its peer, or the read fails.  A resync does not spread them.  Files that
# are missing, old or changed while the node was stopped raise no false alarm.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

# damage NAME BLOCK...: flips a bit in each block.  The mtime stays.
damage ()
{
  /usr/bin/python3 - "$dir/$1.img" "${@:2}" << 'END'
import os, sys
fd = os.open(sys.argv[1], os.O_RDWR)
times = os.fstat(fd)
for block in sys.argv[2:]:
    at = int(block) * 4096 + 3000
    os.pwrite(fd, bytes([os.pread(fd, 1, at)[0] ^ 4]), at)
os.fsync(fd)
os.utime(fd, ns=(times.st_atime_ns, times.st_mtime_ns))
END
}

# client CODE: in CODE, `data` is the expected content, put() changes it, and
# fails() is true if a read of that block returns EIO.
client ()
{
  nbdsh "${uri:-$proxy_uri}" "
data = bytearray(open('$dir/data', 'rb').read())
def put(new, at):
    h.pwrite(new, at)
    h.flush()
    data[at:at + len(new)] = new
    open('$dir/data', 'wb').write(data)
def check(at=0, length=len(data)):
    assert h.pread(length, at) == data[at:at + length], 'wrong data'
def fails(block):
    try:
        check(block * 4096, 4096)
    except nbd.Error as error:
        return error.errnum == 5
    return False
$1" || fail "the client has failed at line ${BASH_LINENO[0]}"
}

expect_repairs ()
{
  [ "$(node_status "$1" .checksums.repaired_blocks)" = "$2" ] ||
    fail "$1 has not repaired $2 blocks: $(node_status "$1" .checksums)"
}

wait_covered ()
{
  local name
  for name; do
    wait_for 60 '[ "$(node_status $name .checksums.uncovered_bytes)" = 0 ]' ||
      fail "$name: $(node_status "$name" .checksums)"
  done
}

# restart COMMAND [PARAMETER...]: runs COMMAND while both nodes are stopped.
restart ()
{
  stop_nbdkit proxy
  stop_node b
  stop_node a
  eval "$1"
  start_nodes "${@:2}"
  start_proxy
  client 'check(0, 1)'
  wait_insync
  [ "$(primary)" = a ] || ctl b switchover || fail "$(< "$dir/says")"
}

head -c 16M /dev/urandom > "$dir/data"
start_nodes
choose_primary a
start_proxy
client 'put(data, 0)'

echo "a read is repaired: the proxy's own, unaligned ones, and the node's"
damage a 100 959 960 2000 2100
client 'check(0, 4096)
check(100 * 4096, 4096)
check(959 * 4096 + 7, 5000)
check(2000 * 4096 + 1, 10)'
uri=$(node_uri a) client 'check()'
expect_repairs a 5
identical

echo 'a partial write does not make the rest of its block valid'
damage a 300
damage b 301
client 'put(b"x" * 512, 300 * 4096)
put(b"y" * 512, 301 * 4096)'
ctl a switchover || fail "$(< "$dir/says")"
client 'check()'
ctl b switchover || fail "$(< "$dir/says")"
identical

echo 'if both copies agree, the data wins'
for file in a.img b.img data; do
  printf other | dd of="$dir/$file" bs=4096 seek=400 conv=notrunc status=none
done
client 'check()'

echo 'without a good copy, the read fails, and the bytes are kept'
damage a 500
printf other | dd of="$dir/b.img" bs=4096 seek=500 conv=notrunc status=none
before=$(cat "$dir"/[ab].img | cksum)
client 'assert fails(500) and not fails(501)'
[ "$(cat "$dir"/[ab].img | cksum)" = "$before" ] || fail 'a file has changed'
client 'put(os.urandom(4096), 500 * 4096)'
ctl a verify || fail "$(< "$dir/says")"

echo 'the checksums survive a restart, also with a larger volume'
ctl a resize 200G || fail "$(< "$dir/says")"
restart 'damage a 3000'
client 'check()'
expect_repairs a 1

echo 'missing checksums are computed, and old ones are not used'
restart 'cp "$dir/a.img.duet.sums" "$dir/old.sums"; rm "$dir/b.img.duet.sums"'
client 'put(os.urandom(8 << 20), 4 << 20)'
restart 'cp "$dir/old.sums" "$dir/a.img.duet.sums"'
client 'check()'
wait_covered a b
restart true checksums=no
[ ! -e "$dir/a.img.duet.sums" ] || fail 'checksums=no has kept the file'
client 'put(os.urandom(1 << 20), 4 << 20)'
restart true
wait_covered a b
client 'check()'
expect_repairs a 0
damage a 1100
client 'check()'
expect_repairs a 1

echo 'a rebuild from a copy with many damaged blocks ends, and spreads nothing'
stop_node b
rm "$dir"/b.img*
client 'put(b"z", 0)'
read -r -a many <<< "$(seq -s ' ' 1001 2 3999)"
damage a "${many[@]}"
client 'assert all(fails(i) == (i % 2 == 1) for i in range(1000, 4000))'
start_node b
wait_insync
ctl a switchover || fail "$(< "$dir/says")"
client 'assert all(fails(i) == (i % 2 == 1) for i in range(1000, 4000))
put(os.urandom(12 << 20), 1000 * 4096)
check()'
wait_insync
