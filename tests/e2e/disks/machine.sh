# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034,SC2154
#
# machine.sh: the variant of boot-build.sh that has LVM and OpenZFS, with their
# units and rules for udev.  It needs what kernel-build.sh has cached for
# "make check-disks", because OpenZFS is built for that kernel.

variant=disks
system=${system/,$kernel/}
more_packages=lvm2,thin-provisioning-tools
more_modules='|dm-thin-pool|zfs'

add_files ()
{
  local version modules
  cp build-deps/kernel/kernel/boot/vmlinuz-* "$1/boot/"
  cp -r build-deps/kernel/kernel/lib/modules "$1/lib/"
  version=$(ls "$1/lib/modules")
  modules=$1/lib/modules/$version/kernel
  cp build-deps/zfs/modules/*.ko "$modules/"
  # zfs-build.sh gives the symbols of spl.ko no versions.
  objcopy -R __versions "$modules/zfs.ko"
  chroot "$1" depmod "$version"
  tar -c -C build-deps/zfs/packages . |
    tar -x -C "$1" --keep-directory-symlink --skip-old-files
  chroot "$1" ldconfig
  cp replicator/duetctl/setup/prepare.sh "$packages"/nbdkit-plugin-duet_*.deb \
    "$1/root/"
}
