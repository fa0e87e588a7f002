#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# duet-start [--print] node|proxy VOLUME: start, as the systemd units do, a
# node of VOLUME or a proxy to it, as /etc/duet/VOLUME.conf says; see
# duet-start(1).  duetctl reads the file, and becomes that nbdkit when it is
# called by this name.
here=$(dirname "$(readlink -f "$0")")
# duet's own nbdkit is used only while the system's has the bug that
# build-nbdkit.sh describes.  An upgrade of the system can end that.
own=$here/../../lib/duet/nbdkit
if [ -d "$own" ] && ! grep -aqs nbdkit_disconnect /usr/bin/nbdkit; then
  PATH=$own:$PATH
fi
for duetctl in "$here/../../bin/duetctl" \
    "${BUILD:-$here/../../../build}/duetctl"; do
  [ ! -x "$duetctl" ] || exec -a duet-start "$duetctl" "$@"
done
echo "duet-start: duetctl is not installed beside it ($here/../../bin)" >&2
exit 69
