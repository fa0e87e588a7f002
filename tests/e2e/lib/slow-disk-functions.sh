# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# slow-disk-functions.sh: disks that can be slow, hang inside the kernel, or
# fail (tools/tool-slow-disk.c).  Sourced after functions.sh.  All disks work
# again before the test's processes are killed, and are removed afterwards.

require_root
[ -c /dev/fuse ] && [ -c /dev/loop-control ] || skip 'needs FUSE and loop'

declare -A disk_device=() # name -> /dev/loopN

# tell_disk NAME COMMAND
tell_disk ()
{
  echo "$2" > "$dir/$1.fuse/control"
}

# create_device NAME [SIZE [QUEUE]]: an empty ${disk_device[NAME]}, whose blocks
# are in memory.  It accepts QUEUE requests at a time, at least 4.
create_device ()
{
  local image
  image=$(mktemp /dev/shm/duet-disk.XXXXXX)
  truncate -s "${2:-512M}" "$image"
  mkdir "$dir/$1.fuse"
  disk_device[$1]=$("$BUILD/tests/tool-slow-disk" "$dir/$1.fuse" "$image" \
                      "${3:-32}" $$) || true
  rm "$image"
  [ -n "${disk_device[$1]}" ] || fail "cannot create the disk $1"
  before_kills "repair_disk $1; slow_disk $1 0"
  at_exit "remove_disk $1"
}

# create_disk NAME [ext4|xfs|btrfs [SIZE [QUEUE]]]: the same with a file system,
# which is mounted at $dir/NAME.disk.
create_disk ()
{
  local options=defaults
  require_command "mkfs.${2:-ext4}"
  create_device "$1" "${@:3}"
  case ${2:-ext4} in
    ext4)
      mkfs.ext4 -q -b 4096 -E nodiscard,lazy_itable_init,lazy_journal_init \
        "${disk_device[$1]}"
      options=noinit_itable
      ;;
    xfs | btrfs) "mkfs.$2" -q -K "${disk_device[$1]}" ;;
  esac
  mkdir "$dir/$1.disk"
  mount -o $options "${disk_device[$1]}" "$dir/$1.disk"
}

remove_disk ()
{
  [ ! -d "$dir/$1.disk" ] || umount --lazy "$dir/$1.disk"
  tell_disk "$1" end
  wait_for 10 "rmdir '$dir/$1.fuse'"
}

# slow_disk NAME MILLISECONDS: each request takes so long, one after the other.
slow_disk ()
{
  tell_disk "$1" "delay $(($2 * 1000))"
}

# hang_disk NAME [KINDS]: the disk stops at the next request of these kinds:
# r (read), w (write), f (flush).  The default is all kinds.
hang_disk ()
{
  tell_disk "$1" "hang ${2:-rwf}"
}

# fail_disk NAME [KINDS]: these requests end with EIO.
fail_disk ()
{
  tell_disk "$1" "fail ${2:-rwf}"
}

# repair_disk NAME: it no longer hangs or fails.  A slow disk stays slow.
repair_disk ()
{
  tell_disk "$1" work
}

# disk_count NAME waiting|reads|writes|flushes: prints a number of requests.
disk_count ()
{
  local waiting reads writes flushes
  read -r waiting reads writes flushes <<< "$(cat "$dir/$1.fuse/control")"
  echo "${!2}"
}
