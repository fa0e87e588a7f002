#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# duet-start [--print] node|proxy VOLUME: start, as the systemd units do, a
# node of VOLUME or a proxy to it, as /etc/duet/VOLUME.conf says; see
# duet-start(1).  duetctl reads the file, and becomes that nbdkit when it is
# called by this name.
here=$(dirname "$(readlink -f "$0")")
# Where the system's nbdkit is not sound, one that is lies here.
PATH=$here/../../lib/duet/nbdkit:$PATH
for duetctl in "$here/../../bin/duetctl" \
    "${BUILD:-$here/../../../build}/duetctl"; do
  [ ! -x "$duetctl" ] || exec -a duet-start "$duetctl" "$@"
done
echo "duet-start: duetctl is not installed beside it ($here/../../bin)" >&2
exit 69
