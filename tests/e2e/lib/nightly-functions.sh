# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# nightly-functions.sh: a pair of nodes, and the example script duet-backup,
# which backs the volume up to $dir/nightly.  Sourced after functions.sh.
. tests/e2e/lib/volume-functions.sh

require_command qemu-img qemu-nbd nbdcopy
SIZE=16M
export DUET_CONF_DIR=$dir/conf PER_CHAIN=2 CHAINS=1

start_volume ()
{
  start_nodes
  choose_primary a
  mkdir "$dir/conf" "$dir/bin" "$dir/nightly"
  cat > "$dir/conf/disk.conf" << END
node=alpha 127.0.0.1
node=beta 127.0.0.2
nbd-port=${nbd_port[a]}
control=$dir/a.ctl
END
}

# back_up VOLUME: runs duet-backup.  Programs in $dir/bin come first in PATH.
back_up ()
{
  PATH=$dir/bin:$BUILD:$PATH docs/examples/duet-backup \
    "$1" "$dir/nightly" > "$dir/says" 2>&1
}

# The finished backups, oldest first.
find_backups ()
{
  (cd "$dir/nightly" && find . -name '*.qcow2' | sort)
}

# tonight DATA: writes DATA and runs a backup, which must leave a new file.
# Sets $newest to that file, and saves a raw copy of the volume for comparison.
tonight ()
{
  local before
  before=$(find_backups)
  nbdsh "$(node_uri a)" "h.pwrite(b'$1' * 70000, ${#before} * 1000)"
  back_up disk || fail "$(cat "$dir/says")"
  newest=$(comm -13 <(echo "$before") <(find_backups))
  [ -n "$newest" ] || fail "the run left no new backup: $(cat "$dir/says")"
  nbdcopy "$(node_uri a)" "$dir/${newest##*/}.raw"
}

# Checks that each remaining backup equals the volume at the time of the backup.
restore_all ()
{
  local backup
  for backup in $(find_backups); do
    qemu-img compare -f qcow2 -F raw "$dir/nightly/$backup" \
      "$dir/${backup##*/}.raw" > "$dir/says" ||
      fail "$backup: $(cat "$dir/says")"
  done
}

expect_backups ()
{
  [ "$(find_backups | wc -l)" = "$1" ] ||
    fail "expected $1 backups: $(find_backups)"
}

# Checks that only the snapshot of the newest backup remains.
expect_snapshot ()
{
  ctl a snapshot list
  [ "$(grep -o 'nightly-.*' "$dir/says")" = "$(basename "$newest" .qcow2)" ] ||
    fail "expected only the snapshot of $newest: $(cat "$dir/says")"
}
