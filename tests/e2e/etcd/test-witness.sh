#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl witness" adds, replaces and removes a witness, also if it is killed
# and repeated.  Meanwhile a client writes, and sees no error.  Another etcd on
# the same machine keeps its data.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/witness-functions.sh

start_three_hosts
etc=$(root_of alpha)/etc/duet

# has_instances COUNT: each machine has the files of COUNT instances.
has_instances ()
{
  local place
  for place in {alpha,beta}':/etc/duet/witness-*.pem' \
      'gamma:/var/lib/duet-witness/*' 'gamma:/etc/systemd/system/duet-wit*'; do
    [ "$(compgen -G "$(root_of "${place%:*}")${place#*:}" | wc -l)" = "$1" ] ||
      fail "not $1 times $place: $(cat "$dir/says")"
  done
}

# killed_and_repeated ARGUMENT...
killed_and_repeated ()
{
  on_machine alpha sh -c 'echo $$ > /run/witness.pid; exec duetctl "$@"' \
    - witness "$@" --yes > "$dir/killed" 2>&1 &
  wait_for 20 "[ -s $(root_of alpha)/run/witness.pid ]"
  moment 4000
  on_machine alpha sh -c 'kill -9 "$(cat /run/witness.pid)"
    rm /run/witness.pid'
  wait $! || true
  echo "killed after: $(tail -n 1 "$dir/killed")"
  succeeds alpha witness "$@" --yes
  cmp "$etc/pair.conf" "$(root_of beta)/etc/duet/pair.conf"
  wait_written 20
}

other_etcd ()
{
  on_machine gamma env ETCDCTL_API=3 etcdctl "$@"
}

on_machine gamma systemctl start etcd
other_etcd put mine precious
start_paced_writer "$(uri alpha used)" connections=1 depth=2 max=8192

echo 'Refused commands change nothing'
cp "$etc/pair.conf" "$dir/pair.conf"
refused_at 1 'Give a third machine' alpha witness add beta --yes
refused_at 1 'give one host' alpha witness add 'gamma; true' --yes
refused_at 1 'nothing was changed' alpha witness add gamma
cut beta gamma
refused_at 1 'occurred on beta' alpha witness add gamma --yes
repair_network
on_machine beta systemctl stop duet@idle
await alpha idle '.peer.connected | not'
refused_at 1 'idle: .*nodes are connected' alpha witness add gamma --yes
! grep 'install etcd' "$dir/says" || fail 'the refusal comes too late'
on_machine beta systemctl start duet@idle
succeeds alpha wait insync idle --timeout=60
cmp "$dir/pair.conf" "$etc/pair.conf"
has_instances 0

echo 'Add'
killed_and_repeated add gamma
has_instances 1
all_have '.arbiter.reached'
succeeds beta witness
said 'etcd answers at https://gamma:239'
refused_at 1 'witness replace' alpha witness add root@192.0.2.3 --yes

echo 'Only the certificate of the pair has access'
read_keys=(curl -sSf --noproxy '*' -d '{"key": "AA==", "range_end": "AA=="}'
  "$(sed -n 's/^etcd=//p' "$etc/pair.conf")/v3/kv/range")
pem=$(sed -n 's/^etcd-ca=//p' "$etc/pair.conf")
[ "$(stat -c %a "$(root_of beta)$pem")" = 640 ] || fail 'the key is readable'
! on_machine beta "${read_keys[@]}" --cacert "$pem" || fail 'etcd is open'
on_machine beta "${read_keys[@]}" --cacert "$pem" --cert "$pem" |
  jq -e '.count == "2"' || fail 'the witness lacks a key'

echo 'An upgrade restarts an outdated witness, while no volume needs it'
witness_pid ()
{
  on_machine gamma systemctl show -P MainPID 'duet-witness-*.service'
}
first_pid=$(witness_pid)
succeeds alpha upgrade --hosts --peer-via=ssh
on_machine gamma bash -c 'cp -p /usr/bin/etcd{,.new}; mv /usr/bin/etcd{.new,}'
on_machine beta systemctl stop duet@idle
await alpha idle '.state == "solo"'
refused_at 1 'the witness is not restarted' alpha upgrade --hosts --peer-via=ssh
[ "$(witness_pid)" = "$first_pid" ] || fail 'the witness was restarted'
on_machine beta systemctl start duet@idle
succeeds alpha wait insync idle --timeout=60
succeeds alpha upgrade --hosts --peer-via=ssh
said 'The witness runs the installed etcd'
[ "$(witness_pid)" != "$first_pid" ] || fail 'the witness is outdated'

echo 'Replace a witness that works'
killed_and_repeated replace root@192.0.2.3
has_instances 1
[ ! -e "$(root_of alpha)$pem" ] || fail 'the first witness stays'
[ "$(other_etcd get --print-value-only mine)" = precious ] ||
  fail 'the other etcd has lost its data'

echo 'Replace a witness that has lost its database'
change_witness 'rm -r data'
refused_at 3 'witness replace root@192.0.2.3' alpha witness
succeeds alpha witness replace root@192.0.2.3 --yes
has_instances 1
all_have '.problems == []'

echo 'Replace a lost witness while a resync waits for it'
on_machine beta systemctl stop duet@idle
await alpha idle '.state == "solo"'
cut_power gamma
on_machine beta systemctl start duet@idle
await alpha idle '.reason | test("cannot become a member")'
refused_at 3 'etcd cannot be used' alpha witness
# The reinstalled machine lacks the package.  Its installation would start etcd.
rm -r "$hosts_dir"/gamma/upper/var/lib/duet-witness \
  "$hosts_dir"/gamma/upper/etc/systemd/system/{,*.wants/}duet-witness-*
give_power gamma
on_machine gamma bash -e -c 'mv /usr/bin/etcd /lib/systemd/system/etcd.service .
  systemctl daemon-reload
  cat > /usr/bin/apt-get << END
#!/bin/sh -e
mv /root/etcd /usr/bin
mv /root/etcd.service /lib/systemd/system
ln -s /lib/systemd/system/etcd.service \
  /etc/systemd/system/multi-user.target.wants
systemctl daemon-reload
systemctl start etcd || true
END'
killed_and_repeated replace root@192.0.2.3
has_instances 1
all_have '.arbiter.reached'
! on_machine gamma systemctl is-active etcd &&
  ! on_machine gamma systemctl is-enabled etcd || fail 'an open etcd runs'

echo 'Remove'
killed_and_repeated remove
said 'no witness'
has_instances 0
all_have '.arbiter.kind == "client"'

echo 'Remove a witness that does not answer'
succeeds beta witness add gamma --yes
cut_power gamma
# Without the witness, a restart of one node would stop the volume.
await beta idle '.arbiter.reason != null'
refused_at 1 'until etcd works again' beta restart idle
on_machine alpha sh -c 'echo beat=150 >> /etc/duet/pair.conf'
refused_at 1 'etcd cannot be used' alpha apply --yes
on_machine alpha sed -i /^beat=150/d /etc/duet/pair.conf
succeeds alpha witness remove --yes
said 'stays on gamma'
all_have '.arbiter.kind == "client"'
stop_writer
