#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# boot-build.sh SUITE PACKAGES GUEST [VARIANT]: builds the virtual machine that
# boot.sh boots, in the folder GUEST.  It has the Debian release SUITE with
# systemd, its own kernel, nbd-client and the packages from the folder PACKAGES.
# The script VARIANT is sourced.  It can set $variant, $more_packages and
# $more_modules, and define add_files.
#
#   GUEST/vmlinux    the kernel, uncompressed so that it boots seconds faster
#   GUEST/initrd     mounts the root file system
#   GUEST/root.img   the root file system (ext4)
#   GUEST/missing    only if the guest cannot be built: the reason, in one line
#
# debootstrap builds the base system without duet's packages once, below
# build-deps/machines.  That needs root and the network.  The guest has one
# additional service.  Like kernel-init.sh, it runs the commands that the test
# sends over the second serial port.
set -eu -o pipefail
export LC_ALL=C DEBIAN_FRONTEND=noninteractive PATH=$PATH:/usr/sbin:/sbin

[ $# -ge 3 ] || { echo "usage: $0 SUITE PACKAGES GUEST [VARIANT]" >&2; exit 2; }
suite=$1
packages=$(cd "$2" && pwd)
mkdir -p "$3" build-deps/machines
guest=$(cd "$3" && pwd)
cache=$PWD/build-deps/machines
mirror=${MIRROR:-http://deb.debian.org/debian}
kernel=linux-image-cloud-amd64
system=systemd,systemd-sysv,dbus,udev,kmod,ifupdown,iproute2,nbd-client,$kernel
system+=,e2fsprogs,busybox-static,lz4,zstd
variant='' more_packages='' more_modules=''
# add_files ROOT: changes the guest's files, after the packages are installed.
add_files () { :; }
# shellcheck source=/dev/null
[ $# -eq 3 ] || . "$4"
base=$cache/$suite${variant:+-$variant}

die ()
{
  echo "$*" > "$guest/missing"
  echo "boot-build: $*" >&2
  exit 1
}

[ "$(id -u)" = 0 ] || die 'root is needed to build the guest'
[ "$(uname -m)" = x86_64 ] || die 'the guest is for x86_64 only'
command -v debootstrap > /dev/null || die 'debootstrap is not installed'

# in_system ROOT COMMAND: runs COMMAND in a chroot at ROOT, in new PID and mount
# namespaces.
in_system ()
{
  unshare --mount --pid --fork --kill-child --propagation private bash -e -c '
    mount -t proc proc "$1/proc"
    mount --rbind /dev "$1/dev"
    mount -t tmpfs tmpfs "$1/run"
    mkdir "$1/run/packages"
    mount --bind "$2" "$1/run/packages"
    exec chroot "$1" bash -e -c "$3"' - "$1" "$packages" "$2" < /dev/null
}

# Builds the base system.  duet's packages are installed to pull in their
# dependencies, and then removed again.
make_system ()
{
  # An interrupted build may have left /proc mounted there.
  rm -rf --one-file-system "${base:?}"
  debootstrap --variant=minbase --include="$system" \
    "$suite" "$base" "$mirror"
  in_system "$base" '
    apt-get -q update
    apt-get install -y -q --no-install-recommends '"${more_packages//,/ }"'
    apt-get install -y -q /run/packages/*.deb
    apt-get purge -y -q nbdkit-plugin-duet duet-tools
    apt-get clean
    rm -rf /var/lib/apt/lists/*'
  echo "$system$more_packages" > "$base.complete"
}

exec 9> "$base.lock"
flock 9
if [ "$(cat "$base.complete" 2> /dev/null)" != "$system$more_packages" ]; then
  set +e
  (set -e; make_system) > "$base.log" 2>&1
  rc=$?
  set -e
  [ "$rc" -eq 0 ] || die "cannot build Debian $suite, see $base.log"
fi

# ------------------------------------------------------------ the machine

new=$(mktemp -d "$guest/new.XXXXXX")
mkdir "$new"/{upper,work,root}
trap 'cd /; umount "$new/root" 2> /dev/null; rm -rf "$new"' EXIT
mount -t overlay overlay "$new/root" \
  -o "lowerdir=$base,upperdir=$new/upper,workdir=$new/work"
in_system "$new/root" 'dpkg -i --force-unsafe-io /run/packages/*.deb' \
  > "$guest/log" 2>&1 || die "packages cannot be installed: $guest/log"
add_files "$new/root"

cd "$new/root"
echo '/dev/vda / ext4 errors=remount-ro 0 0' > etc/fstab
printf '%s\n' 'auto lo' 'iface lo inet loopback' 'auto eth0' \
  'iface eth0 inet static' ' address 10.77.0.21/24' \
  > etc/network/interfaces
mkdir -p var/log/journal etc/systemd/system/sysinit.target.wants
# Mask units that the test does not need.  They take seconds under emulation.
for name in e2scrub_reap.service getty.target serial-getty@ttyS0.service \
            systemd-{binfmt,random-seed,sysctl,sysusers}.service \
            systemd-update-utmp{,-runlevel}.service kmod-static-nodes.service \
            modprobe@{configfs,drm,efi_pstore,fuse,dm_mod,loop}.service \
            dev-{hugepages,mqueue}.mount \
            sys-kernel-{config,debug,tracing}.mount \
            apt-daily{,-upgrade}.timer dpkg-db-backup.timer fstrim.timer \
            e2scrub_all.timer; do
  ln -sf /dev/null "etc/systemd/system/$name"
done
cat > usr/local/sbin/listen-to-test << 'END'
#!/bin/bash
cd /root
exec 3<> /dev/ttyS1
stty raw -echo <&3
echo 'guest is ready' >&3
while read -r number command <&3; do
  eval "$command" > /run/answer 2>&1 3>&-
  status=$?
  grep '' /run/answer | sed 's/^/|/' >&3 # grep ends the last line
  echo "$number $status" >&3
done
END
chmod +x usr/local/sbin/listen-to-test
# The service runs from early in the boot until the end of the shutdown.
cat > etc/systemd/system/listen-to-test.service << 'END'
[Unit]
DefaultDependencies=no
After=systemd-remount-fs.service
[Service]
ExecStart=/usr/local/sbin/listen-to-test
Environment=HOME=/root LC_ALL=C
END
ln -s ../listen-to-test.service etc/systemd/system/sysinit.target.wants/

# little_endian OFFSET: prints the 32-bit number at OFFSET in the kernel image.
little_endian ()
{
  od -A n -t u4 -j "$1" -N 4 boot/vmlinuz-* | tr -d ' '
}

# The header of a bzImage (Documentation/x86/boot.rst of Linux) has the offset
# and length of the compressed kernel.  The last four bytes of that range are
# the uncompressed size, and are left out.
make_kernel ()
{
  local offset length sectors unpack
  sectors=$(od -A n -t u1 -j $((0x1f1)) -N 1 boot/vmlinuz-*)
  offset=$(((sectors + 1) * 512 + $(little_endian $((0x248)))))
  length=$(($(little_endian $((0x24c))) - 4))
  case $(little_endian "$offset") in
    $((0x184c2102))) unpack=lz4 ;;
    $((0xfd2fb528))) unpack=zstd ;;
    *) cp boot/vmlinuz-* "$guest/vmlinux"; return ;;
  esac
  tail -c +$((offset + 1)) boot/vmlinuz-* | head -c "$length" > run/packed ||
    true
  chroot . $unpack -dc /run/packed > "$guest/vmlinux"
  rm run/packed
}

# Keeps only the kernel modules that the test needs.  Loading all modules that
# an emulated machine could use takes a minute.
keep_modules ()
{
  local modules=$1 wanted file
  wanted='ext4|virtio_(pci|blk|net)|virtio-rng|nbd|autofs4'$more_modules
  for file in $(sed -nE "s/^(.*\\/($wanted)\\.ko[^:]*):/\\1/p" \
                "$modules/modules.dep"); do
    mkdir -p "$new/kept/${file%/*}"
    cp "$modules/$file" "$new/kept/$file"
  done
  find "$new/kept" -name '*.xz' -exec xz -d {} +
  rm -rf "$modules/kernel"
  cp -r "$new/kept/kernel" "$modules/"
  chroot . depmod "${modules##*/}"
}

make_initrd ()
{
  local first=$new/first modules
  modules=lib/modules/$(ls lib/modules)
  keep_modules "$modules"
  mkdir -p "$first"/{bin,dev,mnt,"$modules"}
  cp bin/busybox "$first/bin/"
  cp -r "$modules" "$first/lib/modules/"
  cat > "$first/init" << 'END'
#!/bin/busybox sh
busybox mount -t devtmpfs dev /dev
for module in virtio_pci virtio_blk ext4; do
  busybox modprobe -q $module
done
until busybox mount -t ext4 -o ro /dev/vda /mnt; do busybox usleep 20000; done
busybox mount --move /dev /mnt/dev
exec busybox switch_root /mnt /sbin/init
END
  chmod +x "$first/init"
  (cd "$first" && find . | bin/busybox cpio -o -H newc 2> /dev/null) \
    > "$guest/initrd"
}

make_kernel
make_initrd
mib=$(($(du -sm . | cut -f 1) * 12 / 10 + 200))
rm -f "$guest/root.img"
mke2fs -q -t ext4 -E lazy_itable_init=0 -d . "$guest/root.img" "${mib}M"
cd /
rm -f "$guest/missing"
touch "$guest/complete"
