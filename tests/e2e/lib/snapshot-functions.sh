# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# snapshot-functions.sh: commands and checks for tests of snapshots.  Sourced
# after volume-functions.sh.

# snapshot NODE ARGUMENT...: a snapshot command that must succeed.
snapshot ()
{
  ctl "$1" snapshot "${@:2}" || fail "snapshot ${*:2}: $(cat "$dir/says")"
}

# snapshots_of NODE [JQ-FILTER]: applies the filter to each snapshot that NODE
# has.  By default, prints name and state.
snapshots_of ()
{
  "$DUETCTL" -s "$dir/$1.ctl" snapshot list --json |
    jq -r ".snapshots[] | select (.here) | ${2:-.name + \" \" + .state}"
}

# has_snapshots NODE LINE...: waits until snapshots_of prints these LINEs.
has_snapshots ()
{
  local node=$1 wanted
  wanted=$(printf '%s\n' "${@:2}")
  wait_for 30 '[ "$(snapshots_of "$node")" = "$wanted" ]' ||
    fail "$node has: $(snapshots_of "$node" | paste -sd ,)"
}

# Waits until both nodes have each snapshot, with the same id, size and state.
wait_two_copies ()
{
  local name fields='[.name, .id, .time_ms, .size_bytes, .state] | @tsv'
  for name in a b; do
    wait_for 60 "is_insync $name &&
      [ \"\$(node_status $name .snapshots.one_copy)\" = 0 ] &&
      ! snapshots_of $name .copies | grep -v 2" ||
      fail "$name: $(node_status "$name" '.reason, .snapshots')"
  done
  diff <(snapshots_of a "$fields") <(snapshots_of b "$fields") ||
    fail 'the nodes list different snapshots'
}

# changes_of NODE OLD [NEW]: prints the changed ranges as OFFSET+LENGTH in MiB.
changes_of ()
{
  "$DUETCTL" -s "$dir/$1.ctl" snapshot changes "${@:2}" --json |
    jq -r '[.ranges[] | map (. / 1048576 | tostring) | join ("+")] | join (" ")'
}

# has_changes NODE 'OLD [NEW]' RANGES: waits until changes_of prints RANGES.
has_changes ()
{
  local ranges=$3
  wait_for 20 "[ \"\$(changes_of $1 $2)\" = '$ranges' ]" ||
    fail "the changes $2 at $1: $(eval "changes_of $1 $2"), not $ranges"
}

# fill URI LETTER OFFSET LENGTH: writes the letter.  The numbers are MiB.
fill ()
{
  nbdsh "$1" "
for at in range($3, $3 + $4):
    h.pwrite(b'$2' * (1 << 20), at << 20)"
}

# contains URI OFFSET LETTERS: from OFFSET on, each MiB must be filled with the
# next letter.  A dot stands for zeros.
contains ()
{
  nbdsh "$1" "
for at, letter in enumerate(b'$3'.replace(b'.', bytes(1)), $2):
    data = h.pread(1 << 20, at << 20)
    assert data == bytes([letter]) * (1 << 20), (at, set(data))
h.shutdown()" || fail "$1 does not contain $3 at $2 MiB"
}

# snapshot_contains NODE NAME OFFSET LETTERS
snapshot_contains ()
{
  contains "$(node_uri "$1")/snapshot/$2" "$3" "$4"
}

# repeat COUNT LETTER
repeat ()
{
  printf "%$1s" '' | tr ' ' "$2"
}

# mount_disk NAME SIZE: a tmpfs at $dir/NAME.
mount_disk ()
{
  require_root
  mkdir "$dir/$1"
  mount -t tmpfs -o size="$2" none "$dir/$1" 2> /dev/null ||
    skip 'cannot mount'
  at_exit "umount -l '$dir/$1'"
}

# unmount_image IMAGE FOLDER: the next mount of IMAGE has an empty cache.  The
# mount namespaces of other tests may have copied the mount.  The removal of the
# folder ends those copies.
unmount_image ()
{
  # A proxy keeps the data file open until it has noticed the end of its node.
  wait_for 20 "umount '$2'" || fail "$2 is still in use"
  rmdir "$2"
  mkdir "$2"
  wait_for 20 "[ -z \"\$(losetup -j '$1')\" ]" || fail "$1 is still in use"
}

free_kib ()
{
  df -k --output=avail "$dir/$1" | tail -n 1
}

# remembers NODE: does NODE's index list a deletion that the peer has missed?
remembers ()
{
  /usr/bin/python3 - "$dir/$1.img.snapshots/index" << 'END'
import struct, sys
data = open(sys.argv[1], 'rb').read()
slots = [data[at:at + 28672] for at in (0, 28672)]
newest = max(slots, key=lambda slot: struct.unpack_from('<Q', slot, 16))
sys.exit(struct.unpack_from('<I', newest, 48)[0] == 0)
END
}

# create_many NODE PREFIX FIRST LAST: creates the snapshots PREFIX + number.
# This is much cheaper than a duetctl for each.
create_many ()
{
  /usr/bin/python3 - "$dir/$1.ctl" "${@:2}" << 'END' ||
import json, socket, sys
path, prefix, first, last = sys.argv[1:]
for number in range(int(first), int(last) + 1):
    with socket.socket(socket.AF_UNIX) as node:
        node.connect(path)
        node.sendall(json.dumps({'command': 'snapshot', 'do': 'create',
                                 'name': f'{prefix}{number}'}).encode() + b'\n')
        answer = json.loads(node.makefile().readline())
        assert 'error' not in answer, answer
END
    fail "the snapshots $2$3 to $2$4 were not created"
}

# change_byte FILE OFFSET: changes a byte, but not the time of the file.
change_byte ()
{
  touch -r "$1" "$dir/time"
  printf '!' | dd of="$1" bs=1 seek="$2" conv=notrunc,fsync status=none
  touch -r "$dir/time" "$1"
}
