#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A return on a host without a copy also works while neither node is primary.
# An interrupted return can leave such a new volume on other hosts.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma delta
succeeds alpha setup beta gamma --yes
succeeds alpha create vm1 8M
does alpha vm1 'write -P 1 0 1M'
succeeds alpha mirror add offsite --to=delta
succeeds alpha mirror sync offsite
for name in alpha beta gamma; do
  on_machine $name systemctl stop duet-mirror@offsite.timer
done
succeeds delta mirror promote offsite --yes
does delta vm1 'write -P 2 0 64k'
succeeds alpha delete vm1 --data --yes

# The first client makes a node primary.  "create" is one, if it has a proxy.
on_machine beta bash -ec 'cd /etc/systemd/system
  mkdir -p duetproxy@vm1.{socket,service}.d
  printf "%s\n" [Socket] ListenStream= ListenStream=/run/unused.sock \
    > duetproxy@vm1.socket.d/test.conf
  printf "%s\n" [Service] ExecCondition=false \
    > duetproxy@vm1.service.d/test.conf
  systemctl daemon-reload'
succeeds beta create vm1 8M --to=beta,gamma
for name in beta gamma; do
  succeeds $name status vm1 --json
  jq -e '.state == "backup"' "$dir/says" || fail "$(cat "$dir/says")"
done
lists alpha '^vm1 .*beta,gamma'
succeeds alpha mirror return offsite --from=delta --yes
does alpha vm1 'read -P 2 0 64k'
does alpha vm1 'read -P 1 64k 960k'
