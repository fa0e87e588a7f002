#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# fresh.sh SUITE [ARGUMENT...]: `make check-all` passes on a fresh
# installation of the Debian release SUITE, with the sources of the last commit,
# and skips no test.  The ARGUMENTs are for make.  `make check-trixie` and `make
# check-releases` run this script.
#
# debootstrap creates the root file system below build-deps/releases.  It is not
# deleted if a test fails.  The tests run in their own PID and mount namespaces,
# but with this machine's devices and network.  They create loop devices and
# network namespaces, which a container is not allowed to do.
. "$(dirname "$0")/lib/functions.sh"
suite=$1
limit=${CHECK_LIMIT:-4h}
root=$PWD/build-deps/releases/$suite.fresh
log=$BUILD/check-$suite.log

require_root
require_command debootstrap git unshare

rm -rf "$root"
mkdir -p "$root"
debootstrap "$suite" "$root" \
  "${MIRROR:-http://deb.debian.org/debian}" > "$log" 2>&1 ||
  fail "$suite: $(tail "$log")"
tests/tools/lend-gcc.sh "$root"
git clone -q "$(git rev-parse --git-common-dir)" "$root/root/duet"
git -C "$root/root/duet" checkout -q "$(git rev-parse HEAD)"

echo "$suite: make ${*:2}${2:+ }check-all, for at most $limit: $log"
status=0
timeout --foreground -s KILL "$limit" \
  unshare --mount --pid --fork --kill-child --propagation private bash -e -c '
    # "ip netns" needs a root that is a mount.
    mount --bind "$1" "$1"
    mount -t proc proc "$1/proc"
    mount --rbind /sys "$1/sys"
    mount --rbind /dev "$1/dev"
    mount -t tmpfs tmpfs "$1/run"
    # After a chroot, "nsenter --mount" would lead back to this machine.
    cd "$1"
    pivot_root . .
    umount -l .
    exec env -i -C /root HOME=/root DEBIAN_FRONTEND=noninteractive \
      ${JOBS:+JOBS=$JOBS} \
      PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
      bash -e -c "apt-get update -q
        apt-get install -y -q git make
        cd duet
        make $2 check-all"
  ' - "$root" "${*:2}" >> "$log" 2>&1 < /dev/null || status=$?
[ "$status" != 137 ] || fail "$suite: the tests take longer than $limit"
totals=$(grep -aE '^[0-9]+ passed, ' "$log" | tail -n 1) || true
if [ "$status" != 0 ] || [[ $totals != *' 0 skipped' ]]; then
  grep -aE -A 4 '^(FAIL|skip) |: skip: ' "$log" || tail -n 40 "$log"
  fail "$suite: the logs are in $root/root/duet/build/logs
$totals"
fi
rm -rf "$root"
echo "$totals"
