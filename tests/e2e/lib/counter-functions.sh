# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# counter-functions.sh: a virtual machine without an operating system that
# writes to its disk continuously.  Sourced after guide-functions.sh.

# make_disk FILE: creates the machine's boot disk as qcow2.  The boot sector
# increments a counter in the second sector 50 times a second, until a write
# fails.
make_disk ()
{
  local code=(
    31 c0 8e d8 8e d0 bc 00 7c # data and stack below 64K
    88 d3                      # save the boot drive number from the BIOS
    66 ff 06 00 80             # increment the counter
    be 2a 7c b8 00 43 88 da    # write, with the disk address packet below
    cd 13 72 0b                # INT 13h; on error, jump to the halt
    b4 86 31 c9 ba 20 4e cd 15 # wait 20 ms
    eb e4                      # loop
    f4 eb fd                   # halt
    10 00 01 00 00 80 00 00    # one sector, from 8000h,
    01 00 00 00 00 00 00 00)   # to sector 1
  printf "$(printf '\\x%s' "${code[@]}")" > "$dir/disk.raw"
  truncate -s 510 "$dir/disk.raw"
  printf '\x55\xaa' >> "$dir/disk.raw"
  truncate -s 8M "$dir/disk.raw"
  qemu-img convert -f raw -O qcow2 "$dir/disk.raw" "$1"
}

# counted MACHINE VOLUME: prints the counter from MACHINE's copy of VOLUME.
counted ()
{
  od -A n -t u4 -j 512 -N 4 "$hosts_dir/$1/disk/$2.img"
}

# counts MACHINE VOLUME...: waits until the counter of each VOLUME changes in
# MACHINE's copy.
counts ()
{
  local at=$1 name before
  shift
  for name; do
    before=$(counted "$at" "$name")
    wait_for 60 '[ "$(counted "$at" "$name")" -ne "$before" ]' ||
      fail "$name does not write: $(on_machine "$at" duetctl list)"
  done
}
