#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The checksums on a pair of whole hosts, in situations from public reports
# about other systems.  The guest always reads what it has written.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/power-functions.sh

require_command fio
socket=/run/duetproxy/vm.sock
image=/var/lib/duet/vm.img

# status HOST FILTER
status ()
{
  on_machine "$1" duetctl status vm --json | jq -r "$2"
}

is_covered ()
{
  [ "$(status alpha .checksums.uncovered_bytes)" = 0 ] &&
    [ "$(status beta .checksums.uncovered_bytes)" = 0 ]
}

# reads_right: the guest's data is intact, and a verify leaves both copies so.
reads_right ()
{
  on_machine alpha qemu-img compare -q -f raw -F raw /root/data \
    "nbd:unix:$socket" || fail 'the guest has got an error or wrong data'
  succeeds alpha wait insync vm
  succeeds alpha switchover vm --to=alpha
  succeeds alpha verify vm
  cmp "$(root_of alpha)$image" "$(root_of beta)$image" || fail 'copies differ'
}

expect_no_repair ()
{
  local name
  for name in alpha beta; do
    [ "$(status $name .checksums.repaired_blocks)" = 0 ] ||
      fail "a false alarm on $name: $(status $name .checksums)"
  done
}

start_power_hosts 'alpha beta'
succeeds alpha create vm 64M --peer-via=ssh

echo 'Writes of parts of blocks (vitastor 114)'
on_machine alpha fio --name=parts --ioengine=nbd \
  --uri="nbd+unix:///?socket=$socket" --rw=randwrite --bsrange=512-12k \
  --iodepth=16 --size=16m --verify=crc32c --verify_state_save=0 \
  --output=/dev/null || fail 'fio has failed'
succeeds alpha verify vm
expect_no_repair

echo 'An image is copied in, the nodes restart, and it is read (vitastor 79)'
on_machine alpha sh -ec "head -c 32M /dev/urandom > /root/data
  truncate -s 64M /root/data
  qemu-img convert -n -f raw -O raw /root/data nbd:unix:$socket
  sync"
succeeds alpha restart vm
reads_right
expect_no_repair

echo 'An SSD returns zeros, and loses extents (longhorn 3198)'
dd if=/dev/zero of="$(root_of alpha)$image" bs=1M seek=3 count=2 \
  conv=notrunc,fsync status=none
fallocate --punch-hole --offset=8M --length=1M "$(root_of alpha)$image"
fallocate --punch-hole --offset=12M --length=1M "$(root_of beta)$image"
reads_right
[ "$(status alpha .checksums.repaired_blocks)" = 768 ] ||
  fail "$(status alpha .checksums)"
[ "$(status beta .checksums.repaired_blocks)" = 256 ] ||
  fail "$(status beta .checksums)"

echo 'The damage also hits the checksums themselves (raid-explorations 2)'
on_machine beta systemctl stop duet@vm
for page in 0 2 5; do
  dd if=/dev/urandom of="$(root_of beta)$image.duet.sums" bs=4096 seek=$page \
    count=1 conv=notrunc,fsync status=none
done
on_machine beta systemctl start duet@vm
reads_right
wait_for 60 is_covered || fail "$(status beta .checksums)"

echo 'The power fails just after a resize and a write (ocf 390)'
succeeds alpha resize 200G vm
on_machine alpha sh -ec "truncate -s 200G /root/data
  qemu-io -f raw -c 'write -P 5 63M 2M' /root/data > /dev/null
  sync"
use vm 'write -P 5 63M 2M'
cut_both
succeeds alpha wait insync vm
on_machine alpha qemu-img compare -q -f raw -F raw /root/data \
  "nbd:unix:$socket" || fail 'the guest has got an error or wrong data'
succeeds alpha switchover vm --to=alpha
succeeds alpha verify vm
expect_no_repair
