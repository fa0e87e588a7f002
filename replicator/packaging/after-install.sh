#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# after-install.sh UNITS SYSUSERS TMPFILES: runs after `make install` into these
# folders.  Like the installation of a Debian package, it creates the user duet
# and /etc/duet, and makes systemd load the units.  Without root, it only prints
# the commands.
set -euo pipefail

units=$1 sysusers=$2/duet.conf tmpfiles=$3/duet.conf

commands=("systemd-sysusers $sysusers" "systemd-tmpfiles --create $tmpfiles")
# systemd does not search a custom prefix, so link the units from /etc.
case $units in
  /usr/lib/systemd/system | /lib/systemd/system | /etc/systemd/system | \
    /usr/local/lib/systemd/system) ;;
  *) commands+=("ln -sf $units/duet@.service $units/duetproxy@.service \
$units/duetproxy@.socket $units/duet-attach@.service /etc/systemd/system/") ;;
esac
[ ! -d /run/systemd/system ] || commands+=('systemctl daemon-reload')

if [ "$(id -u)" = 0 ] && command -v systemd-sysusers > /dev/null; then
  for command in "${commands[@]}"; do
    echo "$command"
    $command
  done
else
  echo 'As root, so that "systemctl enable --now duet@VOLUME" works:'
  printf '  %s\n' "${commands[@]}"
fi
