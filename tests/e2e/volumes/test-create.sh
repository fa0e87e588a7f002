#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl create detects an image's format from its content.  It refuses an
# image that it cannot copy before it creates anything.  If the creation fails
# on one host, nothing remains on either host.  No error message suggests
# removing the data of another volume.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts
home=$(root_of alpha)/root
before_kills "cd $PWD"
cd "$home" || fail "no $home"

# ---------------------------------------------------------------- images

head -c 3000000 /dev/urandom > disk.raw
truncate -s 8M disk.raw
convert () { qemu-img convert -f raw -O "$1" "${@:3}" disk.raw "$2"; }
convert qcow2 server-cloudimg-amd64.img
convert vmdk old.vmdk
convert vmdk stream.vmdk -o subformat=streamOptimized
convert vdi old.vdi
convert vhdx old.vhdx
convert vpc azure.vhd -o subformat=fixed,force_size
cp disk.raw plain.img
cp server-cloudimg-amd64.img disk.qcow2

# create_from IMAGE [OPTION...]: creates a volume from IMAGE, checks its content
# on both hosts, and deletes it.
create_from ()
{
  local name
  duetctl_at alpha create vm 16M --from="$1" --peer-via=ssh "${@:2}" ||
    fail "$1: $(cat "$dir/says")"
  on_machine alpha duetctl wait insync vm --timeout=60
  for name in alpha beta; do
    cmp -n 8M "$(root_of "$name")/var/lib/duet/vm.img" "${same:-disk.raw}" ||
      fail "$1: wrong content on $name"
  done
  duetctl_at alpha snapshot create before vm || fail "$(cat "$dir/says")"
  duetctl_at alpha delete vm --data --yes --peer-via=ssh ||
    fail "$(cat "$dir/says")"
  no_trace_of vm
}

for image in plain.img disk.qcow2 azure.vhd \
             $(short_or_long '' 'old.vmdk stream.vmdk old.vdi old.vhdx'); do
  create_from "$image"
done

# refuse_image PART IMAGE [OPTION...]
refuse_image ()
{
  refused_at 1 "$1" alpha create vm "${size:-16M}" --from="$2" \
    --peer-via=ssh "${@:3}"
  no_trace_of vm
}

refuse_image 'No such file' none.img
refuse_image 'neither a file' /root
size=4M refuse_image 'a disk of 8M: make the volume as large' old.vmdk
# The header of LUKS1 adds to the size that qemu-img reports.
python3 -c 'import struct, sys
header = struct.pack(">6sH32s32s32sII52xI40x", b"LUKS\xba\xbe", 1, b"aes",
                     b"xts-plain64", b"sha256", 4096, 64, 1000)
for slot in range(8):
    header += struct.pack(">I36xII", 0xdead, 8 + 504 * slot, 4000)
sys.stdout.buffer.write(header)' > disk.luks
truncate -s 17M disk.luks
qemu-img info -f luks disk.luks | grep 'virtual size: 15 MiB'
refuse_image 'a disk of 17M' disk.luks
# A guest may have written an image header into its raw disk.
cp server-cloudimg-amd64.img guest.raw
refuse_image 'give --format=raw' guest.raw
refuse_image 'give --format=qcow2' server-cloudimg-amd64.img
create_from server-cloudimg-amd64.img --format=qcow2
cp azure.vhd footer.img
refuse_image 'give --format=vpc' footer.img
truncate -s 8M guest.raw
same=guest.raw create_from guest.raw --format=raw
# Such a header may refer to a file of the host.
qemu-img create -q -f qcow2 -b /etc/shadow -F raw lures.img 8M
refuse_image 'needs another file, /etc/shadow' lures.img
qemu-img create -q -f qcow2 -b disk.raw -F raw layer.qcow2
refuse_image 'needs another file, disk.raw' layer.qcow2
create_from layer.qcow2 --format=qcow2
qemu-img create -q -f qcow2 -o data_file=outside.raw outside.qcow2 8M
refuse_image 'needs another file, outside.raw' outside.qcow2
convert vmdk flat.vmdk -o subformat=monolithicFlat
refuse_image 'needs another file, .*flat-flat.vmdk' flat.vmdk
gzip -k disk.raw
refuse_image 'is a gzip archive: unpack' disk.raw.gz
tar -cf disk.ova disk.raw
refuse_image 'is a tar archive: unpack' disk.ova
head -c 1000000 server-cloudimg-amd64.img > part.qcow2
refuse_image 'not copied completely' part.qcow2
head -c 1000000 disk.raw > part.raw
refuse_image 'sectors of 512' part.raw
head -c 4M azure.vhd > part.vhd
refuse_image 'name of a vpc image, but not its header' part.vhd
refuse_image 'cannot read it as vpc' part.vhd --format=vpc

# An image is in use if a process has it open for writing, or QEMU has it open.
exec 3<> plain.img
refuse_image 'is in use' plain.img
exec 3>&-
mkfifo "$dir/monitor"
qemu-io -f qcow2 server-cloudimg-amd64.img < "$dir/monitor" > "$dir/qemu" 2>&1 &
tracked+=($!)
exec 3> "$dir/monitor"
echo 'write 0 512' >&3
wait_for 20 "grep -q 'wrote 512' '$dir/qemu'"
refuse_image 'is in use' server-cloudimg-amd64.img
exec 3>&-

# ------------------------------------------------------- sizes and holes

# Each MiB has one block of data, and the file has no holes.
for _ in {1..8}; do
  head -c 4K /dev/urandom
  head -c 1020K /dev/zero
done > thin.raw

# is_thin VOLUME: both copies are thin.raw, with little more than its data.
is_thin ()
{
  local name file
  on_machine alpha duetctl wait insync "$1" --timeout=60
  for name in alpha beta; do
    file=$(root_of "$name")/var/lib/duet/$1.img
    cmp "$file" thin.raw || fail "$1: wrong content on $name"
    (($(stat -c %b "$file") <= 2048)) || fail "$name: $(du -k "$file")"
  done
}

# from_pipe COMMAND SIZE [OPTION...]
from_pipe ()
{
  on_machine alpha bash -c "$1 | duetctl create piped ${*:2} --from=- \
    --peer-via=ssh" > "$dir/says" 2>&1
}

refuse_pipe ()
{
  ! from_pipe "${@:2}" && grep -q "$1" "$dir/says" || fail "$(cat "$dir/says")"
  no_trace_of piped
}

refuse_pipe 'ends after 5242880 of 8388608 bytes' 'head -c 5M thin.raw' 8M
refuse_pipe 'has more than 4194304 bytes' 'cat thin.raw' 4M
refuse_pipe 'missing argument: SIZE' 'cat thin.raw'
refuse_pipe 'time limit is over' '(sleep 4; cat thin.raw)' 8M --timeout=3
from_pipe 'cat thin.raw' 8M || fail "$(cat "$dir/says")"
is_thin piped
on_machine alpha sh -c 'duetctl snapshot create now piped &&
  duetctl backup now thin.qcow2 piped'
for source in thin.raw thin.qcow2 snapshot/now@piped \
              'nbd+unix:///?socket=/run/duetproxy/piped.sock'; do
  duetctl_at alpha create vm --from="$source" --peer-via=ssh ||
    fail "$(cat "$dir/says")"
  is_thin vm
  duetctl_at alpha delete vm --data --yes --peer-via=ssh
done

: > empty.raw
refused_at 1 'a disk of 0 bytes' alpha create vm --from=empty.raw --format=raw
refused_at 2 '^duetctl: 0: ' alpha create vm 0
# A limit for the process simulates that of a file system.
! on_machine alpha bash -c 'trap "" XFSZ; ulimit -f 1048576
  duetctl create vm 2G --peer-via=ssh' 2> "$dir/says" &&
  grep -q 'allows no file of 2G' "$dir/says" || fail "$(cat "$dir/says")"
no_trace_of vm

# -------------------------------------------------- names that were used

duetctl_at alpha create vm1 16M --peer-via=ssh || fail "$(cat "$dir/says")"
for name in alpha beta; do
  refused_at 1 'there is a volume of this name' "$name" create vm1 16M \
    --peer-via=ssh
  ! grep 'move it away\|a deleted volume' "$dir/says" ||
    fail 'the message suggests removing the data of a volume'
done
[ -s "$(root_of alpha)/var/lib/duetproxy/vm1.state" ] ||
  fail 'the state file of the proxy was deleted'
# The data file of vm1 has the default name of the data file of vm2.
sed -i '$ a file=/var/lib/duet/vm2.img' "$(root_of alpha)/etc/duet/vm1.conf"
refused_at 1 'vm2.img is the data of the volume vm1' alpha create vm2 16M
sed -i '$ d' "$(root_of alpha)/etc/duet/vm1.conf"

# The volume is deleted without its data.  Its name is refused until the data
# files are removed.  Leftover metadata is no obstacle.
duetctl_at beta delete vm1 --yes --peer-via=ssh
refused_at 1 'vm1.img is left.*deleted' alpha create vm1 16M --peer-via=ssh
rm "$(root_of alpha)/var/lib/duet/vm1.img"
refused_at 1 'vm1.img is left.*on beta' alpha create vm1 16M --peer-via=ssh
rm "$(root_of beta)/var/lib/duet/vm1.img"
duetctl_at alpha create vm1 16M --peer-via=ssh || fail "$(cat "$dir/says")"

# --------------------------------------------- a host cannot start its node

# The node's unit fails at once, and the command repeats its last message.
for name in alpha beta; do
  unit=$(root_of "$name")/lib/systemd/system/duet@.service
  sed -i.sound 's/^ExecStart=.*/ExecStart=ls no-disk/' "$unit"
  on_machine "$name" systemctl daemon-reload
  refused_at 1 'do not start: ls: .*no-disk' alpha create vm3 16M \
    --from=old.vmdk --peer-via=ssh
  no_trace_of vm3
  mv "$unit.sound" "$unit"
  on_machine "$name" systemctl daemon-reload
done
duetctl_at alpha create vm3 16M --from=old.vmdk --peer-via=ssh ||
  fail "$(cat "$dir/says")"
