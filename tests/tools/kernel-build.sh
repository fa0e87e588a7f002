#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# kernel-build.sh CACHE BUILD [SUITE]: make BUILD/guest, what tests/kernel-*.sh
# boot in a virtual machine, from Debian's packages and from what BUILD holds.
# With SUITE, as trixie, it is BUILD/guest-SUITE, with the kernel of that
# release of Debian.  With GUEST_DISKS=yes, it is BUILD/guest-disks, which also
# has OpenZFS (zfs-build.sh) and LVM.
#
#   BUILD/guest/vmlinux     Debian's kernel for virtual machines, unpacked
#                           where we can: it starts seconds earlier then
#   BUILD/guest/initrd      busybox and the modules that find the root
#   BUILD/guest/root.img    ext4: nbd-client, file systems' tools, fio,
#                           sqlite3, DRBD's tools, an NFS server,
#                           integritysetup, cryptsetup, nbdkit, our plugin,
#                           kernel-init.sh
#   BUILD/guest/missing     only if there is no guest: why, in one line
#
# Packages are fetched once, into CACHE, by apt with lists of its own, and
# unpacked there; none is installed and the boot of this machine is not
# touched.  What `make deps` has installed here is copied from here.
set -euo pipefail
export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin

[ $# -ge 2 ] || { echo "usage: $0 CACHE BUILD [SUITE]" >&2; exit 2; }
suite=${3:-}
disks=${GUEST_DISKS:-}
folder=guest${suite:+-$suite}${disks:+-disks}
mkdir -p "$1${suite:+-$suite}" "$2/$folder"
cache=$(cd "$1${suite:+-$suite}" && pwd)
build=$(cd "$2" && pwd)
guest=$build/$folder
here=$(cd "$(dirname "$0")" && pwd)

mirror=${MIRROR:-http://deb.debian.org/debian}
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
kernel=linux-image-cloud-amd64
# With what they need and this machine has not.
packages='busybox-static nbd-client xfsprogs sqlite3 dmsetup fuse3 lz4 zstd
          drbd-utils nfs-kernel-server cryptsetup-bin'
# From the packages, or from this machine.
programs='nbd-client mkfs.xfs xfs_repair xfs_growfs sqlite3 fusermount3
          mkfs.ext4 e2fsck resize2fs fio nbdfuse drbdmeta drbdsetup-84
          xfs_quota rpc.nfsd rpc.mountd exportfs mount.nfs4 integritysetup
          cryptsetup'
modules='virtio_pci virtio_blk virtio_net virtio-rng nbd xfs loop fuse
         drbd nfsd nfsv4 dm-integrity dm-crypt xts ecb algif_skcipher
         crc32c_generic crc32c-intel'
first_modules='virtio_pci virtio_blk ext4'
libs=usr/lib/x86_64-linux-gnu
zfs=${cache%/*}/zfs
prepare=$here/../../replicator/duetctl/setup/prepare.sh
# The folders with unpacked packages.
unpacked=("$cache/packages" ${disks:+"$zfs/packages"})

die ()
{
  echo "$*" > "$guest/missing"
  echo "kernel-build: $*" >&2
  exit 1
}

# ------------------------------------------------------------- packages

fetch ()
{
  local apt image
  rm -rf "$cache"/{apt,kernel,packages}
  mkdir -p "$cache"/apt/{lists,cache/archives}/partial
  mkdir -p "$cache"/{kernel,packages}
  # Sandbox::User: the lists lie below a folder that may be private.
  apt=(-q -o Dir::State::Lists="$cache/apt/lists"
       -o Dir::Cache="$cache/apt/cache"
       -o APT::Sandbox::User=root
       -o APT::Update::Error-Mode=any
       -o Debug::NoLocking=1
       -o Acquire::Languages=none
       -o Acquire::Retries=2
       -o Acquire::http::Timeout=20)
  apt-get "${apt[@]}" update
  # shellcheck disable=SC2086  # a list, split on purpose
  apt-get "${apt[@]}" -y --no-install-recommends --download-only \
    --reinstall install $packages
  if [ -n "$suite" ]; then
    echo "deb [signed-by=$keyring] $mirror $suite main" \
      > "$cache/apt/suite.list"
    apt+=(-o Dir::Etc::SourceList="$cache/apt/suite.list"
          -o Dir::Etc::SourceParts=/dev/null)
    apt-get "${apt[@]}" update
  fi
  image=$(apt-cache "${apt[@]}" depends $kernel |
          sed -n 's/^ *Depends: *\(linux-image-[0-9].*\)/\1/p')
  (cd "$cache/apt" && apt-get "${apt[@]}" download "$image")
  dpkg-deb -x "$cache"/apt/linux-image-*.deb "$cache/kernel"
  for image in "$cache"/apt/cache/archives/*.deb; do
    dpkg-deb -x "$image" "$cache/packages"
  done
  rm -rf "$cache/apt"
  echo "$kernel $packages" > "$cache/complete"
}

# ----------------------------------------------------------------- files

# find_program NAME: its file, in the packages or here.
find_program ()
{
  local top place
  for top in "${unpacked[@]}"; do
    for place in "$top"/{usr/,}{{s,}bin,lib/drbd}; do
      if [ -x "$place/$1" ]; then
        echo "$place/$1"
        return
      fi
    done
  done
  command -v "$1" || die "no $1 here"
}

# add FILE FOLDER: a program or a plugin, and the libraries it needs.
add ()
{
  local file top path=
  for top in "${unpacked[@]}"; do
    path+=${path:+:}$top/$libs:$top/${libs#usr/}
  done
  # Or it would be written into busybox, where that has an applet of the name.
  cp -L --remove-destination "$1" "$root/$2/"
  LD_LIBRARY_PATH=$path \
    ldd "$1" | sed -n 's/^[^/]*\(\/[^ ]*\) (0x[0-9a-f]*)$/\1/p' |
    while read -r file; do
      case $file in
        */ld-linux*) cp -Ln "$file" "$root/usr/lib64/" ;;
        *) cp -Ln "$file" "$root/$libs/" ;;
      esac
    done
}

# add_modules FOLDER NAME...: modules and those that they need: each line
# of modules.dep has all of them.
add_modules ()
{
  local to=$1/usr/lib/modules/$version name file
  local from=$cache/kernel/lib/modules/$version
  shift
  mkdir -p "$to"
  cp "$from/modules.dep" "$to/"
  for name; do
    name=${name//[-_]/[-_]}
    for file in $(sed -n "s,^\(.*/$name\.ko[^:]*\):,\1,p" \
                  "$from/modules.dep"); do
      mkdir -p "$to/${file%/*}"
      cp -n "$from/$file" "$to/$file"
    done
  done
}

busybox_in ()
{
  mkdir -p "$1"/usr/bin "$1"/{proc,sys,dev,run,tmp,mnt,root}
  ln -s usr/bin "$1/bin"
  ln -s usr/bin "$1/sbin"
  ln -s bin "$1/usr/sbin"
  ln -s usr/lib "$1/lib"
  cp "$busybox" "$1/usr/bin/busybox"
  for applet in $("$busybox" --list); do
    [ "$applet" = busybox ] || ln -s busybox "$1/usr/bin/$applet"
  done
  cp "$here/kernel-init.sh" "$1/init"
  chmod 755 "$1/init"
}

add_zfs_and_lvm ()
{
  local name
  for name in zpool zfs lvm pdata_tools dmsetup setpriv bash blkid findmnt \
              flock; do
    add "$(find_program $name)" usr/bin
  done
  for name in {pv,vg,lv}create {vg,lv}change lvextend lvrename lvs; do
    ln -s lvm "$root/usr/bin/$name"
  done
  ln -s pdata_tools "$root/usr/bin/thin_check"
  cp "$prepare" "$root/duet/"
  # A node refuses to create its files below /run.
  rm "$root/var"
  mkdir "$root/var"
  ln -s /run/fstab "$root/etc/fstab"
  ln -s /run/lvm.conf.d "$root/etc/lvm"
  cp "$zfs"/modules/*.ko "$root/usr/lib/modules/"
  # zfs-build.sh gives the symbols of spl.ko no versions.  The kernel refuses a
  # module with an incomplete list of versions, but accepts one without a list.
  objcopy -R __versions "$root/usr/lib/modules/zfs.ko"
  add_modules "$root" dm-thin-pool zlib_deflate zlib_inflate
}

make_root ()
{
  local root=$new/root name mib
  mkdir -p "$root"
  busybox_in "$root"
  mkdir -p "$root"/{etc,usr/lib64,$libs,duet}
  ln -s usr/lib64 "$root/lib64"
  ln -s /proc/mounts "$root/etc/mtab"
  ln -s run "$root/var"
  echo root:x:0:0:root:/root:/bin/sh > "$root/etc/passwd"
  echo root:x:0: > "$root/etc/group"
  touch "$root/etc/exports"
  for name in $programs; do
    add "$(find_program "$name")" usr/bin
  done
  add "$(realpath "$build/nbdkit")" usr/bin
  for name in nbdkit-duet-plugin.so duetctl \
              duetproxy tests/tool-pause; do
    add "$build/$name" duet
  done
  # duetctl loads it at its first use.
  add "/$libs/libnbd.so.0" "$libs"
  name=$("$build/nbdkit" --dump-config | sed -n 's/^plugindir=//p')
  add "$name/nbdkit-file-plugin.so" duet
  # shellcheck disable=SC2086  # a list, split on purpose
  add_modules "$root" $modules
  [ -z "$disks" ] || add_zfs_and_lvm
  mib=$(($(du -sm "$root" | cut -f 1) * 11 / 10 + 96))
  mke2fs -q -t ext4 -E root_owner=0:0,lazy_itable_init=0 -d "$root" \
    "$new/root.img" "${mib}M"
  rm -rf "$root"
}

make_initrd ()
{
  local first=$new/first
  busybox_in "$first"
  # shellcheck disable=SC2086  # a list, split on purpose
  add_modules "$first" $first_modules
  touch "$first/initrd"
  (cd "$first" && find . | "$busybox" cpio -o -H newc 2> /dev/null) \
    > "$new/initrd"
  rm -rf "$first"
}

# little_endian OFFSET BYTES: a number in vmlinuz.
little_endian ()
{
  od -A n -t "u$2" -j "$1" -N "$2" "$vmlinuz" | tr -d ' '
}

# The header of a bzImage (Documentation/x86/boot.rst of Linux) says where
# the compressed kernel lies.
make_kernel ()
{
  local vmlinuz=$cache/kernel/boot/vmlinuz-$version offset length unpack
  offset=$((($(little_endian $((0x1f1)) 1) + 1) * 512 +
            $(little_endian $((0x248)) 4)))
  length=$(little_endian $((0x24c)) 4)
  # Behind the data lies its length.
  case $(little_endian "$offset" 4) in
    $((0x184c2102))) unpack=lz4 ;;
    $((0xfd2fb528))) unpack=zstd ;;
    *) cp "$vmlinuz" "$new/vmlinux"; return ;;
  esac
  head -c $((offset + length - 4)) "$vmlinuz" | tail -c +$((offset + 1)) |
    "$(find_program $unpack)" -dc > "$new/vmlinux"
}

# ------------------------------------------------------------------ main

rm -f "$guest/missing"
[ "$(uname -m)" = x86_64 ] || die 'the guest is for x86_64 only'
command -v qemu-system-x86_64 > /dev/null || die 'no qemu-system-x86_64 here'
command -v apt-get > /dev/null || die 'no apt-get here'

exec 9> "$cache/lock"
flock 9
if [ "$(cat "$cache/complete" 2> /dev/null)" != "$kernel $packages" ]; then
  echo "fetching the guest's packages (log: $cache/log)"
  # Not in a condition: bash would ignore set -e inside it.
  set +e
  (set -e; fetch) > "$cache/log" 2>&1 < /dev/null
  rc=$?
  set -e
  [ "$rc" -eq 0 ] || die "packages of the guest cannot be had: $cache/log"
fi

# Debian 13 has them in /usr/lib, and packed.
[ -e "$cache/kernel/lib" ] || ln -s usr/lib "$cache/kernel/lib"
version=$(basename "$cache"/kernel/lib/modules/*)
if [ -n "$disks" ]; then
  # Other guests can be built meanwhile.
  flock -u 9
  "$here/zfs-build.sh" "$zfs" "$version" || die "no OpenZFS: $zfs/log"
  flock 9
fi

for file in "$0" "$here/kernel-init.sh" "$cache/complete" "$build"/*.so \
            ${disks:+"$zfs/complete" "$prepare"} \
            "$build"/{nbdkit,duetctl,duetproxy,tests/tool-pause}; do
  if [ "$file" -nt "$guest/complete" ]; then
    stale=$file
  fi
done
[ -n "${stale:-}" ] || exit 0

busybox=$(find_program busybox)
if [ ! -e "$cache/kernel/lib/modules/$version/modules.dep" ]; then
  find "$cache/kernel/lib/modules/" -name '*.ko.xz' -exec xz -d {} +
  "$busybox" depmod -b "$cache/kernel" "$version"
fi
new=$guest/new
rm -rf "$guest"
mkdir -p "$new"
make_root
make_initrd
make_kernel
mv "$new"/* "$guest/"
rmdir "$new"
touch "$guest/complete"
