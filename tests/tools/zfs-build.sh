#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# zfs-build.sh CACHE VERSION: build OpenZFS for the guest of the kernel tests,
# which runs Debian's kernel VERSION, such as 6.1.0-40-cloud-amd64.
#
#   CACHE/modules    spl.ko and zfs.ko, built from Debian's zfs-dkms
#   CACHE/packages   zpool, zfs, the tools of LVM and their libraries
#
# apt fetches the packages with lists of its own, and none is installed.
# The build takes about 13 minutes of one processor, once for each VERSION.
set -euo pipefail
# A module needs the compiler of Debian's kernel.
export LC_ALL=C PATH=/usr/bin:$PATH

[ $# -eq 2 ] || { echo "usage: $0 CACHE VERSION" >&2; exit 2; }
mkdir -p "$1"
cache=$(cd "$1" && pwd)
version=$2

mirror=${MIRROR:-http://deb.debian.org/debian}
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
# Debian 12 has OpenZFS 2.1, which is older than that of Proxmox VE 8.
[ "$suite" != bookworm ] || suite=bookworm-backports
tools='zfsutils-linux lvm2 thin-provisioning-tools'
headers=$cache/source/usr/src/linux-headers-$version

fetch ()
{
  local apt file kbuild
  rm -rf "$cache"/{apt,source,packages,modules}
  mkdir -p "$cache"/apt/{lists,cache/archives}/partial "$cache"/apt/sources
  mkdir -p "$cache"/{source,packages}
  cat /etc/apt/sources.list > "$cache/apt/sources.list" 2> /dev/null || :
  echo "deb [signed-by=$keyring] $mirror $suite main contrib" \
    >> "$cache/apt/sources.list"
  apt=(-q -o Dir::State::Lists="$cache/apt/lists"
       -o Dir::Cache="$cache/apt/cache"
       -o Dir::Etc::SourceList="$cache/apt/sources.list"
       -o APT::Sandbox::User=root
       -o APT::Update::Error-Mode=any
       -o Debug::NoLocking=1
       -o Acquire::Languages=none
       -o Acquire::Retries=2
       -o Acquire::http::Timeout=20)
  apt-get "${apt[@]}" update
  # shellcheck disable=SC2086  # a list, split on purpose
  apt-get "${apt[@]}" -y --no-install-recommends --download-only \
    --reinstall -t "$suite" install $tools
  for file in "$cache"/apt/cache/archives/*.deb; do
    dpkg-deb -x "$file" "$cache/packages"
  done
  kbuild=$(apt-cache "${apt[@]}" depends "linux-headers-$version" |
           sed -En 's/^ *Depends: *(linux-(headers|kbuild)-.*)/\1/p')
  # shellcheck disable=SC2086  # a list, split on purpose
  (cd "$cache/apt/sources" &&
     apt-get "${apt[@]}" download "zfs-dkms/$suite" \
       "linux-headers-$version" $kbuild)
  for file in "$cache"/apt/sources/*.deb; do
    dpkg-deb -x "$file" "$cache/source"
  done
  rm -rf "$cache/apt"
}

compile ()
{
  # The headers expect to be installed.
  sed -i "s, /usr/src/, $cache/source/usr/src/," "$headers/Makefile"
  # The build is faster without debug information, and with -O1.
  sed -i '/^CONFIG_DEBUG_INFO/d' "$headers/include/config/auto.conf"
  # Versions of symbols take long to compute; kernel-build.sh removes them.
  ln -sf /bin/true "$headers/scripts/genksyms/genksyms"
  export KCFLAGS=-O1 CCACHE_DISABLE=1
  cd "$cache"/source/usr/src/zfs-*
  # The tests use neither zstd nor vector instructions, which compile slowly.
  sed -i 's/^\(ZFS_ZSTD_FLAGS :=\) -O3/\1 -DZSTD_NO_INLINE/' module/Kbuild.in
  sed -Ei '/^#undef HAVE_(SSS?E|AVX)/d' zfs_config.h.in
  ./configure --with-config=kernel --disable-debuginfo \
    --with-linux="${headers%-cloud-amd64}-common" --with-linux-obj="$headers"
  make -j "$(nproc)" -C module
  mkdir "$cache/modules"
  cp module/{spl,zfs}.ko "$cache/modules/"
  rm -rf "$cache/source"
}

exec 9> "$cache/lock"
flock 9
wanted="$version $suite $tools"
[ "$(cat "$cache/complete" 2> /dev/null)" != "$wanted" ] || exit 0
echo "building OpenZFS for the guest, once (log: $cache/log)"
trap 'echo "zfs-build: OpenZFS was not built: see $cache/log" >&2' EXIT
rm -f "$cache/complete"
(fetch; compile) > "$cache/log" 2>&1 < /dev/null
echo "$wanted" > "$cache/complete"
trap - EXIT
