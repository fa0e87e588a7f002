#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A deleted volume comes back with its size, pool, settings and snapshots, or
# is purged.  The commands are the same in a pair and in a cluster.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# try HOST: the commands run there.  The copies are on alpha and beta.
try ()
{
  local at=$1 to=${2:-}
  succeeds alpha create vm4 4M --pool=slow $to
  succeeds alpha set vm4 snapshots=none --yes
  succeeds alpha set vm4 when-full=drop-snapshots --yes
  does alpha vm4 'write -P 1 0 64k'
  succeeds alpha snapshot create one vm4
  succeeds alpha resize 6M vm4
  does alpha vm4 'write -P 2 5M 64k'
  refused_at 1 'exists, and is not deleted' "$at" undelete vm4
  refused_at 1 'no data of a deleted volume' "$at" purge vm4 --yes
  succeeds "$at" delete vm4 --force --yes

  as_documented operate "$at" 'duetctl list --deleted'
  said '^vm4 *slow *6 MiB .* alpha,beta *0 min ago$'
  refused_at 1 'duetctl undelete vm4' "$at" create vm4 4M --pool=slow
  as_documented operate "$at" 'duetctl undelete vm4'
  does "$at" vm4 'read -P 2 5M 64k'
  succeeds "$at" wait insync vm4 --snapshots --timeout=60
  succeeds "$at" snapshot list vm4
  said ' one$'
  for name in alpha beta; do
    succeeds $name set vm4
    said '^snapshots=none$'
    said '^when-full=drop-snapshots$'
  done
  succeeds "$at" list --deleted
  said 'No data'

  echo 'A new volume in another pool has the name'
  succeeds "$at" delete vm4 --force --yes
  succeeds "$at" create vm4 1M
  does "$at" vm4 'write -P 3 0 64k'
  refused_at 1 'another volume has this name' "$at" undelete vm4
  refused_at 1 'nothing was changed' "$at" purge vm4
  as_documented operate "$at" 'duetctl purge vm4 --yes'
  for name in alpha beta; do
    ! on_machine $name find /srv/slow -name 'vm4*' | grep . || fail 'it stays'
  done
  does "$at" vm4 'read -P 3 0 64k'
  succeeds "$at" delete vm4 --data --force --yes
}

start_blank_hosts alpha beta gamma
for name in alpha beta gamma; do
  mount_pool $name /srv/slow 64
done
succeeds alpha setup beta --yes
succeeds alpha pool add slow /srv/slow
try beta

echo 'A volume that has lost its file on one host is not deleted'
succeeds alpha create vm5 1M
on_machine beta mv /etc/duet/vm5.conf /root
refused_at 1 'no data of a deleted volume' beta purge vm5 --yes
on_machine beta mv /root/vm5.conf /etc/duet

echo 'The other copy may be newer'
succeeds alpha delete vm5 --force --yes
on_machine beta systemctl stop ssh.service
refused_at 3 'beta cannot be asked' alpha undelete vm5
refused_at 3 'beta cannot be asked' alpha purge vm5 --yes
on_machine beta systemctl start ssh.service
succeeds alpha purge vm5 --yes
no_trace_of vm5

succeeds alpha host add gamma --yes
try gamma --to=alpha,beta
