# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# cluster-random-functions.sh: runs tests/cluster/run.py with the packages of
# this build.  Sourced after functions.sh.

. tests/e2e/lib/setup-functions.sh

require_root
require_command etcd etcdctl nbdcopy psktool ip mkfs.ext4 fsfreeze \
  /lib/systemd/systemd /usr/sbin/sshd
findmnt -t cgroup2 > /dev/null || skip 'no cgroup2 here'
[ -c /dev/fuse ] && [ -c /dev/loop-control ] || skip 'needs FUSE and loop'

# run_cluster ARGUMENT...
run_cluster ()
{
  make_packages
  export BUILD
  tests/cluster/run.py "$dir/duet/build/deb" --logs="$BUILD/cluster" "$@"
}
