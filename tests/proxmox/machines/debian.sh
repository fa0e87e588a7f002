#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# debian.sh ROOT: installs Debian 13 in the folder ROOT, with the packages that
# a host for virtual machines needs.  A complete ROOT is used again.
set -euo pipefail
export LC_ALL=C DEBIAN_FRONTEND=noninteractive PATH=$PATH:/usr/sbin:/sbin
root=$1

packages=(systemd systemd-sysv dbus iproute2 procps psmisc kmod e2fsprogs file
  openssh-server fuse3 nbdkit libnbd-bin gnutls-bin libcurl3t64-gnutls
  etcd-server qemu-system-x86 qemu-utils ovmf swtpm swtpm-tools genisoimage
  socat libisal2 libjansson4 libnl-genl-3-200 libmicrohttpd12t64 liburcu8t64)
for name in anyevent class-methodmaker clone crypt-openssl-{random,rsa} \
            devel-cycle digest-hmac file-chdir filesys-df http-daemon \
            io-{multiplex,stringy} json json-xs linux-inotify2 mime-base32 \
            net-{dbus,ip,ssleay} netaddr-ip posix-strptime rrds \
            string-shellquote timedate uuid www xml-libxml yaml-libyaml; do
  packages+=("lib$name-perl")
done

[ "$(cat "$root.complete" 2> /dev/null)" != "${packages[*]}" ] || exit 0
rm -rf --one-file-system "$root" "$root.complete"
mkdir -p "$root"
unshare --mount --pid --fork --kill-child --mount-proc bash -e -c '
  debootstrap --variant=minbase trixie "$1" "$2"
  mount -t proc proc "$1/proc"
  printf "#!/bin/sh\nexit 101\n" > "$1/usr/sbin/policy-rc.d"
  chmod +x "$1/usr/sbin/policy-rc.d"
  chroot "$1" apt-get -q update
  chroot "$1" apt-get install -y -q --no-install-recommends \
    -o Dpkg::Options::=--force-unsafe-io "${@:3}"
  chroot "$1" apt-get clean
' - "$root" "${MIRROR:-http://deb.debian.org/debian}" "${packages[@]}" \
  > "$root.log" 2>&1 < /dev/null ||
  { echo "debian.sh: cannot install Debian 13: see $root.log" >&2; exit 1; }
echo "${packages[*]}" > "$root.complete"
