#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A pool on LUKS, as in docs/install.md.  The disk contains neither the data of
# a volume nor that of its snapshot in plain text.  A locked pool is refused,
# and an unlocked one has its data again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

mount=/mnt/vault

unlock ()
{
  patience_s=150 in_guest 'echo secret | cryptsetup open /dev/vdb vault'
}

# The guest has no systemd, so this does the work of the node's unit.
start_volume ()
{
  in_guest "mkdir -p $mount/duet /run/duet/vm1"
  in_guest '/run/duet-start --print node vm1'
  said=${said#nbdkit -f }
  in_guest "start_nbdkit vm1 ${said/ duet / /duet/nbdkit-duet-plugin.so }"
  in_guest 'duetctl wait serving vm1 && nbd-client -N "" 127.0.0.1 /dev/nbd0'
}

stop_volume ()
{
  in_guest 'detach nbd0 && stop_nbdkit vm1'
  in_guest "umount $mount && cryptsetup close vault"
}

# fill TEXT: writes lines of TEXT to the first MiB of the volume.
fill ()
{
  in_guest "yes $1 | head -c 1048576 > /tmp/data"
  in_guest 'dd if=/tmp/data of=/dev/nbd0 bs=1M conv=fsync'
}

truncate -s 96M "$dir/disk"
boot_guest -drive "file=$dir/disk,format=raw,if=virtio,cache=unsafe"
in_guest 'modprobe -a dm-crypt xts ecb algif_skcipher'
# The default key derivation is slow on purpose.
patience_s=150 in_guest "echo secret | cryptsetup luksFormat --batch-mode \
  --pbkdf=pbkdf2 --pbkdf-force-iterations=1000 /dev/vdb"
unlock
in_guest "mkfs.ext4 -q /dev/mapper/vault && mkdir $mount"

in_guest 'export DUET_CONF_DIR=/tmp DUET_NODE=alpha'
in_guest 'ln -s /duet/duetctl /run/duet-start'
in_guest 'echo node=alpha 127.0.0.1 > /tmp/pair.conf'
in_guest "mount /dev/mapper/vault $mount && duetctl pool add vault $mount"
in_guest "{ cat /tmp/pair.conf; echo size=16M; echo in-pool=vault; } \
  > /tmp/vm1.conf"
start_volume
fill confidential-old
in_guest 'duetctl snapshot create monday vm1'
fill confidential-new
in_guest "grep -rq confidential-old $mount && grep -rq confidential-new $mount"
stop_volume
! grep -q confidential "$dir/disk" || fail 'the disk has plain text'

! try_guest 60 'duetctl create vm2 16M --pool=vault' &&
  [[ $said = *'no file system is mounted'* ]] || fail "a locked pool: $said"

unlock
in_guest "mount /dev/mapper/vault $mount"
start_volume
in_guest 'cmp -n 1048576 /tmp/data /dev/nbd0'
stop_volume
stop_guest
