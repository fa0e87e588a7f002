#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The mirror's random test with a cluster of four hosts: every state at the
# mirror is right, while copies are moved and rebuilt.
. "$(dirname "$0")/../lib/functions.sh"

[ -z "$SAN" ] || skip 'the installed units cannot load a sanitized plugin'
require_root
require_command etcd faketime vde_switch wirefilter /lib/systemd/systemd \
  /usr/sbin/sshd
[ -c /dev/net/tun ] || skip 'no /dev/net/tun here'
findmnt -t cgroup2 > /dev/null || skip 'no cgroup2 here'

export BUILD
tests/mirror/run.py --cluster --seed=2 --plan move_in_round rebuild \
  move_both_copies promote_and_return disasters
