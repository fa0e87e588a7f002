#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# install-deps.sh PACKAGE...: install those of these Debian packages that are
# missing.  Without root, print the command to run.  Some packages contain
# servers that only tests or benchmarks use.  Their services are not started,
# neither now nor at the next boot.
set -euo pipefail

keyring=/usr/share/keyrings/debian-archive-trixie-stable.gpg

missing=()
installed=$(dpkg-query -W -f '${Package} ${db:Status-Status}\n' "$@" \
              2> /dev/null | sed -n 's/ installed$//p') || true
for package; do
  # The keyring of a Debian 12 that was never updated does not know Debian
  # 13's key, and then counts as missing.
  if ! grep -qx -- "$package" <<< "$installed" ||
     { [ "$package" = debian-archive-keyring ] && [ ! -e "$keyring" ]; }; then
    missing+=("$package")
  fi
done
[ ${#missing[@]} -gt 0 ] || exit 0

# This script runs as root.
install='
  set -e
  export DEBIAN_FRONTEND=noninteractive
  policy=/usr/sbin/policy-rc.d
  if [ ! -e $policy ]; then
    trap "rm -f $policy" EXIT
    printf "#!/bin/sh\nexit 101\n" > $policy
    chmod 755 $policy
  fi
  apt-get -q update
  apt-get install -y -q --no-install-recommends "$@"
  for package; do
    case $package in
      etcd-server | haproxy)
        systemctl disable "${package%-server}" > /dev/null 2>&1 || true ;;
      ceph-mon | ceph-osd)
        systemctl disable "$package.target" ceph-crash > /dev/null 2>&1 ||
          true ;;
      openssh-server) systemctl disable ssh > /dev/null 2>&1 || true ;;
    esac
  done'

if [ "$(id -u)" = 0 ]; then
  sudo=()
elif sudo -n true 2> /dev/null; then
  sudo=(sudo)
else
  echo "run as root: apt-get update &&" \
    "apt-get install -y --no-install-recommends ${missing[*]}" >&2
  exit 1
fi
echo "installing ${missing[*]}"
"${sudo[@]}" sh -c "$install" sh "${missing[@]}" < /dev/null
