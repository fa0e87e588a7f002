#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A cluster of release 0.6 has a superseded copy and an interrupted move.  It is
# upgraded one host at a time, while guests write.  Snapshots and moves work
# meanwhile.  Afterwards, members of etcd are replaced, and each volume has
# exactly two equal copies.  ETCD=PROGRAM gives the hosts another version of
# etcd; ETCD_ON="beta delta" limits that to some hosts.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-random-functions.sh
. tests/e2e/lib/release-functions.sh

build_older_packages 0.6
read -ra hosts <<< "${ETCD_ON:-alpha beta gamma delta}"
run_cluster --seed="${SEED:-1}" --upgrade-from="$older/deb" \
  --etcd="${ETCD:-}" --etcd-on "${hosts[@]}"
