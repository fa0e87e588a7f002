#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The package's unit runs the members of etcd: behind a web proxy, with the unit
# file of an earlier release, and after etcd has renamed an option.  The setup
# checks each member.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

member ()
{
  on_machine "$1" sh -c \
    'cd /etc/systemd/system; systemctl "$@" duet-witness-*.service' - "${@:2}"
}

echo 'All services have a web proxy that does not answer'
start_blank_hosts alpha beta gamma
proxy=http://127.0.0.1:9
for name in alpha beta gamma; do
  on_machine $name systemctl set-environment \
    {http,https,all}_proxy=$proxy {HTTP,HTTPS,ALL}_PROXY=$proxy
done

echo 'The setup notices a member that does not start'
on_machine beta mv /usr/bin/etcd /usr/bin/etcd.real
install -m 755 /dev/stdin "$(root_of beta)/usr/bin/etcd" << 'END'
#!/bin/sh
echo 'etcd 3.4 on ARM prints a warning before its version'
[ "$1" = --version ] || [ ! -e /etc/etcd-is-broken ] || exit 1
exec /usr/bin/etcd.real "$@"
END
on_machine beta touch /etc/etcd-is-broken
refused_at 1 'the member of etcd on beta does not answer' alpha \
  setup root@beta root@gamma --yes
on_machine beta rm /etc/etcd-is-broken
succeeds alpha setup root@beta root@gamma --yes
succeeds alpha create data 8M --to=alpha,beta

echo 'The unit file is that of an earlier release'
for name in beta gamma; do
  on_machine $name sh -c 'sed -i /^UnsetEnvironment/d \
    /etc/systemd/system/duet-witness-*.service; systemctl daemon-reload'
done
member beta restart
! on_machine beta grep -qi _proxy= \
  "/proc/$(member beta show -P MainPID)/environ" || fail 'etcd has the proxy'
# The wait for takeovers at a shutdown takes up to 20 s.
[ "$(member beta show -P TimeoutStopUSec)" = 45s ]

echo 'etcd knows no experimental option, like 3.7'
on_machine gamma mv /usr/bin/etcd /usr/bin/etcd.real
install -m 755 /dev/stdin "$(root_of gamma)/usr/bin/etcd" << 'END'
#!/bin/bash
[ "$1" != --version ] || exec echo 'etcd Version: 3.7.0'
[[ $* != *--experimental-* && $* = *--peer-skip-client-san* ]] || exit 2
exec /usr/bin/etcd.real "${@/#--peer-skip/--experimental-peer-skip}"
END
member gamma restart

echo 'These two members are a quorum'
member alpha stop
wait_for 60 'duetctl_at beta host' || fail "$(cat "$dir/says")"
on_machine alpha systemctl stop duet@data
does beta data 'write -P 1 0 1M'
await beta data '.state == "solo"'

echo 'A member that hangs is killed before the limit of its unit'
member gamma kill -s STOP
began=$SECONDS
member gamma stop
((SECONDS - began < 40)) || fail "the stop took $((SECONDS - began)) s"
