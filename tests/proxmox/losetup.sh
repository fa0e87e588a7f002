#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# losetup.sh: wraps losetup on a test host.  Loop devices belong to this
# machine's kernel, and outlive the host.  So each new one is recorded for
# disks.py, beside the journal, which survives a power cut.
set -eu

[[ $# -gt 1 && " $* " =~ \ (-f|--find)\  ]] || exec /usr/lib/losetup "$@"
device=$(/usr/lib/losetup --show "$@")
# Linux has this number since 5.15.
sequence=/sys/block/${device#/dev/}/diskseq
[ ! -e "$sequence" ] ||
  echo "${device#/dev/} $(< "$sequence")" >> /var/log/journal/loop-devices
[[ " $* " != *' --show '* ]] || echo "$device"
