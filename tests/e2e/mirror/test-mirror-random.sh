#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The short form of `make mirror`: after each fault, every state at the mirror
# equals what the volumes contained at its time.
. "$(dirname "$0")/../lib/functions.sh"

[ -z "$SAN" ] || skip 'the installed units cannot load a sanitized plugin'
require_root
require_command faketime vde_switch wirefilter /lib/systemd/systemd \
  /usr/sbin/sshd
[ -c /dev/net/tun ] || skip 'no /dev/net/tun here'
findmnt -t cgroup2 > /dev/null || skip 'no cgroup2 here'

export BUILD
tests/mirror/run.py --seed=1 --plan cut_after_round
[ -z "${LONG:-}" ] || tests/mirror/run.py --seed=2 --steps=8 --seconds=60
