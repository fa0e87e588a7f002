# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# nightly-functions.sh: a pair of nodes whose volume has a schedule, and a
# $target for its backups.  Sourced after functions.sh.
. tests/e2e/lib/volume-functions.sh

require_command qemu-img qemu-nbd nbdcopy faketime
SIZE=16M
export DUET_CONF_DIR=$dir/conf TZ=UTC
# Days since Thursday, the 3rd of January 2030.  A week begins on a Thursday.
day=-1 nights=0

# start_volume RULES: backups are refused on the system's disk.
start_volume ()
{
  target=$(mktemp -d /dev/shm/duet-XXXXXX)
  at_exit "rm -r '$target'"
  start_nodes
  choose_primary a
  mkdir "$dir/conf" "$dir/bin"
  cat > "$dir/conf/disk.conf" << END
node=alpha 127.0.0.1
node=beta 127.0.0.2
nbd-port=${nbd_port[a]}
control=$dir/a.ctl
backups=$1
backup-folder=$target
END
}

# today ARGUMENT...: runs duetctl on $day.  Programs in $dir/bin come first.
today ()
{
  PATH=$dir/bin:$PATH NO_FAKE_STAT=1 FAKETIME_DONT_FAKE_MONOTONIC=1 \
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 \
    faketime "2030-01-03 ${hour:-2}:00Z $day days" "$DUETCTL" "$@" \
    > "$dir/says" 2>&1
}

# The finished backups, oldest first.
find_backups ()
{
  find "$target" -name '*.qcow2' | sort
}

# tonight [DAY]: writes, and runs the schedule, which must leave a new file.
# Sets $newest to that file, and saves a raw copy of the volume for comparison.
tonight ()
{
  local before
  before=$(find_backups)
  day=${1:-$((day + 1))}
  nbdsh "$(node_uri a)" "
h.pwrite(os.urandom(70000), $((++nights)) * 300001)
h.zero(100000, $((nights - 1)) * 300001 + 5000)"
  today backup --scheduled || fail "$(cat "$dir/says")"
  newest=$(comm -13 <(echo "$before") <(find_backups))
  [ -n "$newest" ] || fail "the run left no new backup: $(cat "$dir/says")"
  nbdcopy "$(node_uri a)" "$dir/${newest##*/}.raw"
}

# is_refused PATTERN: the run fails, and changes no file.
is_refused ()
{
  local before
  before=$(find "$target" | sort)
  ! today backup --scheduled || fail "not refused: $1: $(cat "$dir/says")"
  grep -q "$1" "$dir/says" || fail "$(cat "$dir/says")"
  [ "$(find "$target" | sort)" = "$before" ] || fail "$(find "$target")"
}

# is_equal FILE: the backup equals the volume at its time.
is_equal ()
{
  qemu-img compare -f qcow2 -F raw "$1" "$dir/${1##*/}.raw" > "$dir/says" ||
    fail "$1: $(cat "$dir/says")"
}

# expect_backups WORD...: each is a number, and f for "full" or i.  All of them
# can be restored, and only the snapshot of the newest one remains.
expect_backups ()
{
  local backup
  [ "$(find_backups | sed -E 's,.*/0*([0-9]+)-.*Z-(.).*,\1\2,' |
         paste -sd ' ')" = "$*" ] || fail "expected $*: $(find_backups)"
  for backup in $(find_backups); do
    is_equal "$backup"
  done
  expect_snapshot
}

expect_snapshot ()
{
  ctl a snapshot list --json
  [[ $newest = *-$(jq -r '[.snapshots[] | select(.name | test("^scheduled-")) |
      select(.state == "released").name // "kept" | gsub("^.*\\.|[-:]"; "")] |
      join(" ")' "$dir/says")-* ]] ||
    fail "expected only the snapshot of $newest: $(cat "$dir/says")"
}
