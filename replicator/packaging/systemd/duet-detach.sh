#!/bin/sh
# SPDX-License-Identifier: BSD-3-Clause
#
# duet-detach: unmounts and detaches a device when a systemd unit stops.
#
# duet-detach --volume VOLUME [PROCESS]: stops duet-attach@VOLUME.  If PROCESS
# is missing, the unit's process has exited and will be restarted, so the device
# stays.  systemd stops the unit even if it could not unmount a busy file system
# on the device, and detaching would then lose unwritten data.  So during a
# shutdown, the processes that use the file system or the device are killed
# first.  At any other time, a device that is in use stays attached.
#
# duet-detach --last VOLUME: runs after duet-attach@VOLUME has ended for any
# reason.  During a shutdown, it detaches a remaining device by force.
# Otherwise the shutdown would hang on the device once the proxy has stopped.
#
# duet-detach DEVICE: like --volume, for the ExecStop= of a unit of nbd-client.
#
# duet-detach --unmount DEVICE...: runs when the proxy's unit stops.  During a
# shutdown, it unmounts file systems that were mounted by hand, because systemd
# might unmount them only after the proxy has stopped.  At any other time, it
# does nothing.
is_shutdown ()
{
  [ "$(systemctl is-system-running)" = stopping ]
}

# Prints the device of a volume, and fails if there is none.  The symlink in
# /dev/duet may be missing, or still lead to the device of another volume.
device_of ()
{
  file=$(grep -slxF "duet/$1" /sys/block/nbd*/backend | head -n 1)
  file=${file%/backend}
  [ -n "$file" ] && echo "/dev/${file##*/}"
}

unmount_only=
volume=
case $1 in
  --unmount)
    unmount_only=yes
    shift ;;
  --last)
    if ! device_of "$2" > /dev/null || ! is_shutdown; then
      exit 0
    fi
    exec duetctl detach --force "$2" ;;
  --volume)
    [ $# -gt 2 ] || exit 0
    volume=$2
    device=$(device_of "$volume") || exit 0 # it is not attached
    set -- "$device" ;;
  *) set -- "/dev/${1#/dev/}" ;;
esac
devices=$*
seconds_to_finish=6
seconds_to_end=8
seconds_to_die=4
seconds_to_write=20

# Prints the devices, their partitions and their LVM volumes.
parts ()
{
  # shellcheck disable=SC2086 # names in /dev
  lsblk -anrpo NAME $devices 2> /dev/null
}

# Prints the loop devices on those parts, and what is on top of them.
loops ()
{
  for part in $(parts); do
    grep -lxF "$part" /sys/block/loop*/loop/backing_file 2> /dev/null
  done | sed 's|/sys/block|/dev|; s|/loop/backing_file||' |
    xargs -r lsblk -anrpo NAME 2> /dev/null
}

mount_points ()
{
  { parts; loops; } |
    awk 'NR == FNR { ours[$1]; next } $1 in ours { print $2 }' \
      - /proc/self/mounts |
    while read -r dir; do
      printf '%b\n' "$dir"
    done
}

# Prints the processes that have the device of a volume open.  The device of
# nbd-client is left out, because nbd-client itself may have it open.
programs ()
{
  [ -n "$volume" ] || return 0
  for part in $(parts) $(loops); do
    find /proc/[0-9]*/fd -lname "$part" 2> /dev/null
  done | cut -d / -f 3 | sort -u
}

# end_users SIGNAL: signals each process that uses the device or one of the
# mount points.
end_users ()
{
  programs | xargs -r kill -s "$1" 2> /dev/null
  mount_points | while read -r dir; do
    find /proc/[0-9]*/cwd /proc/[0-9]*/root /proc/[0-9]*/fd \
      /proc/[0-9]*/map_files -lname "$dir" -o -lname "$dir/*" 2> /dev/null |
      cut -d / -f 3 | sort -u | xargs -r kill -s "$1" 2> /dev/null
  done
}

# unmount_all SECONDS: fails if the device is still in use after SECONDS.
# umount runs in the background, because it blocks while no node serves.
unmount_all ()
{
  end=$(($(date +%s) + $1))
  while [ -n "$(mount_points)$(programs)" ]; do
    [ "$(date +%s)" -lt "$end" ] || return 1
    mount_points | while read -r dir; do
      umount "$dir" 2> /dev/null &
    done
    sleep 1
  done
}

# Calls sync with a time limit, because sync blocks while no node serves.
write_all ()
{
  sync &
  end=$(($(date +%s) + seconds_to_write))
  while kill -0 $! 2> /dev/null && [ "$(date +%s)" -lt "$end" ]; do
    sleep 1
  done
}

force=
! is_shutdown || force=--force
if [ -n "$(mount_points)" ] && [ -z "$force" ]; then
  [ -z "$unmount_only" ] || exit 0
  echo "$devices stays, because it is in use: unmount $(mount_points)" >&2
  exit 1
fi
[ -z "$force" ] || unmount_all "$seconds_to_finish" || {
  end_users TERM
  unmount_all "$seconds_to_end"
} || {
  end_users KILL
  unmount_all "$seconds_to_die"
} || {
  # New processes keep opening files there.  A lazy unmount stops that.
  mount_points | while read -r dir; do
    umount -l "$dir"
  done
  write_all
}
# A loop device keeps the device open, and so its cache may still be unwritten.
[ -z "$force" ] || [ -z "$(loops)" ] || write_all
if [ -n "$volume" ]; then
  exec duetctl detach $force "$volume"
elif [ -z "$unmount_only" ]; then
  exec nbd-client -d "$devices"
fi
