#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A pair with a witness grows while a client writes.  Then a host loses its
# power, and a second one its disk.  The first returns, and a fourth host
# replaces the second.  The client sees no error, and loses no write.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma delta
succeeds alpha setup root@beta --witness=root@gamma --yes
succeeds alpha create data 64M
succeeds alpha create idle 8M
does alpha idle 'write -P 5 0 1M'
succeeds alpha snapshot create first idle
start_paced_writer "$(uri alpha data)"

echo 'The pair grows'
refused_at 1 'this is a pair' alpha move data
refused_at 1 'nothing was changed' alpha host add root@gamma
[ -z "$(ls "$(root_of gamma)/etc/duet")" ] || fail 'the refusal has left files'
as_documented operate alpha 'duetctl host add root@gamma'
set_in_pair gamma rebuild-after=5s
wait_written 100
stop_writer
start_paced_writer "$(uri gamma data)"
all_is_well alpha beta gamma

echo 'alpha loses its power'
cut_power alpha
is_on data beta,gamma
is_on idle beta,gamma

echo 'beta loses its disk'
on_machine beta sh -c 'systemctl mask -q --runtime duet@data duet@idle
  systemctl kill -s KILL "duet@*"; rm -r /var/lib/duet/*'
wait_written 100
does gamma idle 'read -P 5 0 1M'
lists gamma 'not rebuilt.*alpha is away'
refused_at 1 'nothing was changed' beta host remove gamma alpha --yes

echo 'alpha returns'
give_power alpha
is_on data alpha,gamma
is_on idle alpha,gamma
all_is_well alpha gamma

echo 'delta replaces alpha'
as_documented operate gamma 'duetctl host add root@delta'
on_machine beta systemctl unmask -q --runtime duet@data duet@idle
all_is_well beta
on_machine gamma qemu-nbd --fork -r -f raw -k /run/guest \
  nbd:unix:/run/duetproxy/data.sock
refused_at 1 'gamma uses data' beta host remove gamma --yes
refused_at 1 'is for lost hosts' beta host remove alpha --force --yes
on_machine alpha systemctl start duetproxy@idle
# While the keys change, a host without a copy has writes that are not flushed.
succeeds beta create far 8M --to=gamma,delta
"$BUILD/bench/load" "$(uri beta far)" seconds=3600 every=20000 &
far_writer=$!
tracked+=("$far_writer")
as_documented operate gamma 'duetctl host remove alpha'
kill "$far_writer"
wait "$far_writer"
[ -z "$(files_of alpha)" ] || fail "$(files_of alpha)"
! on_machine alpha systemctl is-active duetproxy@{data,idle} ||
  fail 'a proxy still tries its old key'
refused_at 3 retired alpha create other 8M
succeeds alpha teardown --peer-via=none --yes
[ -z "$(ls "$(root_of alpha)/etc/duet")" ] || fail 'alpha has files'
all_is_well beta gamma delta
succeeds delta host
[ "$(grep -c 'up .* member' "$dir/says")" = 3 ] || fail "$(cat "$dir/says")"
wait_written 100
stop_writer
succeeds delta verify data
succeeds delta backup first /root/first.qcow2 idle
on_machine delta qemu-io -c 'read -P 5 0 1M' /root/first.qcow2
