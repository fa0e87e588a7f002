#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A scheduled backup is killed, as by a power cut.  Meanwhile, no second run
# touches its files.  The next run deletes the leftover files and snapshot.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/nightly-functions.sh

start_volume daily=5
tonight

# The last step of a backup hangs.
cat > "$dir/bin/qemu-img" << END
#!/bin/sh
[ "\$1" = bitmap ] || exec $(command -v qemu-img) "\$@"
echo \$PPID \$\$ > '$dir/pids'
exec sleep 600
END
chmod +x "$dir/bin/qemu-img"
day=1
today backup --scheduled &
night=$!
wait_for 20 "[ -s '$dir/pids' ]" || fail "$(cat "$dir/says")"
read -r -a pids < "$dir/pids"
tracked+=("${pids[@]}")
rm "$dir/bin/qemu-img"
hour=3 today backup --scheduled
ls "$target"/*/*.new.part || fail 'a second run has deleted the file'
kill -KILL "${pids[@]}"
! wait "$night" || fail 'the backup was not killed'

hour=4 tonight 1
[ -z "$(find "$target" -name '*.new*')" ] || fail "$(find "$target")"
expect_backups 1f 2i
