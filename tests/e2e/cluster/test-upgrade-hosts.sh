#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl upgrade --hosts" gives each node, proxy and member of etcd the
# installed program, while a guest writes.  It stops at the first failure.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# Replaces the files as dpkg does.
install_again ()
{
  local name
  for name in "${hosts[@]}"; do
    on_machine "$name" bash -ec 'for file in /usr/bin/{duetproxy,etcd} \
        /usr/lib/*/nbdkit/plugins/nbdkit-duet-plugin.so; do
      cp -p "$file" "$file.new"
      mv "$file.new" "$file"
    done'
  done
}

# Prints the programs of HOST that run a replaced file.
outdated ()
{
  on_machine "$1" sh -c 'grep -hs " (deleted)$" /proc/[0-9]*/maps |
    grep -o "duetproxy \|bin/etcd \|duet-plugin" | sort -u | xargs'
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
succeeds alpha create one 4M --to=alpha,beta
succeeds alpha create two 4M --to=beta,gamma
/usr/bin/python3 -c "
import nbd, os, time
h = nbd.NBD()
h.connect_uri('$(uri alpha two)')
count = 0
while not os.path.exists('$dir/stop'):
    count += 1
    h.pwrite(b'%512d' % count, 0)
    h.flush()
    assert int(h.pread(512, 0)) == count
    open('$dir/writes', 'w').close()
    time.sleep(0.05)" &
guest=$!
tracked+=("$guest")
wait_for 30 "[ -e $dir/writes ]"
install_again
everything='bin/etcd duet-plugin duetproxy'
[ "$(outdated alpha)" = "$everything" ] || fail "$(outdated alpha)"

echo 'A host cannot be reached'
on_machine gamma systemctl stop ssh.service
refused_at 3 'nothing was changed' alpha upgrade --hosts
on_machine gamma systemctl start ssh.service
[ "$(outdated alpha)" = "$everything" ] || fail "$(outdated alpha)"

echo 'Another member of etcd is down'
on_machine gamma systemctl kill --signal=STOP 'duet-witness-*'
refused_at 1 'etcd is not restarted' alpha upgrade --hosts
on_machine gamma systemctl kill --signal=CONT 'duet-witness-*'
[ "$(outdated alpha)" = bin/etcd ] || fail "$(outdated alpha)"
[[ $(outdated beta) = *duet-plugin* ]] || fail 'the upgrade has continued'

as_documented install alpha 'duetctl upgrade --hosts'
said '^All hosts run'
for name in "${hosts[@]}"; do
  wait_for 10 "[ -z \"\$(outdated $name)\" ]" || fail "$(outdated "$name")"
done
touch "$dir/stop"
wait "$guest" || fail 'the guest has had an error'
succeeds beta upgrade --hosts
! grep restart "$dir/says" || fail 'a second run has restarted something'
succeeds gamma host
said "^alpha .* $("$DUETCTL" --version | sed 's/.* //')"
