#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Scheduled backups form chains, and old ones are deleted.  A failed run leaves
# nothing behind.  If a chain cannot be continued, a full backup starts another.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/nightly-functions.sh

start_volume daily=2
tonight 4
today backup --scheduled
tonight
tonight
expect_backups 1f 2i 3i
tonight
expect_backups 1f 2i 3i 4f
tonight
expect_backups 4f 5i

echo 'A backup fails'
day=9
ln -s /bin/false "$dir/bin/qemu-img"
is_refused disk:
rm "$dir/bin/qemu-img"
expect_snapshot

echo 'The target returns other data than it has got'
nbdsh "$(node_uri a)" 'h.pwrite(b"new", 0)'
cat > "$dir/bin/qemu-nbd" << END
#!/bin/bash
[[ "\$*" != *--read-only*.new ]] ||
  qemu-io -f qcow2 -c 'write 0 16M' "\${@: -1}" > /dev/null
exec $(command -v qemu-nbd) "\$@"
END
chmod +x "$dir/bin/qemu-nbd"
is_refused 'was read back, and lacks the data'
rm "$dir/bin/qemu-nbd"
tonight 9
expect_backups 4f 5i 6i

echo 'The list of changes is lost'
ctl a snapshot list --json
ctl a snapshot delete "$(jq -r .snapshots[0].id "$dir/says")"
tonight
expect_backups 4f 5i 6i 7f

echo 'A file of the chain was cut short'
tonight
truncate -s -1 "$newest"
today restore disk again --from="$target" && fail 'a damaged file is restored'
grep -q 'has changed since it was written' "$dir/says" ||
  fail "$(cat "$dir/says")"
tonight
[[ $newest = *-full.qcow2 ]] || fail "$newest continues the chain"

echo 'A file of the chain is missing'
full=$newest
tonight
rm "$full"
today restore --from="$target"
grep -q '^disk@2030-01-16T.* lacks a file' "$dir/says" ||
  fail "$(cat "$dir/says")"
tonight
is_equal "$newest"

echo 'A backup with the right checksum names another file of this machine'
tonight
qemu-img rebase -u -f qcow2 -F raw -b /etc/passwd "$newest"
/usr/bin/python3 - "$newest" << 'END'
import ctypes, json, sys
xxh3 = ctypes.CDLL('libxxhash.so.0').XXH3_64bits
xxh3.restype = ctypes.c_uint64
image = open(sys.argv[1], 'rb').read()
with open(sys.argv[1].removesuffix('qcow2') + 'json', 'w') as facts:
    json.dump({'file_bytes': len(image),
               'xxh3': f'{xxh3(image, ctypes.c_size_t(len(image))):016x}'},
              facts)
END
! today restore disk again --from="$target" || fail 'it is restored'
grep -q 'refers to other files' "$dir/says" || fail "$(cat "$dir/says")"
