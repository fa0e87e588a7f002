#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# after-install.sh UNITS SYSUSERS TMPFILES LIBEXEC [OLD-VERSION]: runs after
# `make install` into these folders.  Like the installation of a Debian package,
# it creates the user duet and /etc/duet, keeps the defaults of OLD-VERSION for
# existing volumes, guards the pools, makes systemd load the units, and enables
# the timers.
# Without root, it only prints the commands.
set -euo pipefail

units=$1 sysusers=$2/duet.conf tmpfiles=$3/duet.conf

commands=("systemd-sysusers $sysusers" "systemd-tmpfiles --create $tmpfiles")
# systemd does not search a custom prefix, so link the units from /etc.
case $units in
  /usr/lib/systemd/system | /lib/systemd/system | /etc/systemd/system | \
    /usr/local/lib/systemd/system) ;;
  *)
    wants=multi-user.target.wants
    commands+=("ln -sf $units/duet*.* /etc/systemd/system/"
               "mkdir -p /etc/systemd/system/$wants"
               "ln -sf $units/$wants/duet* /etc/systemd/system/$wants/")
    ;;
esac
[ -z "${5:-}" ] || commands+=("$4/duet/duet-start --after-upgrade $5")
commands+=("$4/duet/duet-start --after-install")
[ ! -d /run/systemd/system ] || commands+=('systemctl daemon-reload')
# An etcd that runs already has not started the target.
[ ! -d /run/systemd/system ] ||
  commands+=('systemctl start --no-block duet-etcd.target')
[ ! -d /run/systemd/system ] ||
  commands+=('systemctl try-restart --no-block duet-status.service')
for timer in duet-{pool-check,snapshots,backups}.timer; do
  [ ! -d /run/systemd/system ] ||
    commands+=("systemctl start --no-block $timer")
done
for timer in duet-monitor.timer duet-verify.timer; do
  [ ! -d /run/systemd/system ] ||
    [ "$(systemctl is-enabled $timer 2> /dev/null)" = masked ] ||
    commands+=("systemctl enable --now $timer")
done
commands+=("sync -f /etc $units")

if [ "$(id -u)" = 0 ] && command -v systemd-sysusers > /dev/null; then
  for command in "${commands[@]}"; do
    echo "$command"
    $command
  done
else
  echo 'As root, so that "systemctl enable --now duet@VOLUME" works:'
  printf '  %s\n' "${commands[@]}"
fi
