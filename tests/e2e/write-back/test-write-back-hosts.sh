#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl set" turns write-back on and off while a guest writes, on a cluster
# of whole hosts.  The setting follows the copies.  No answered write is lost in
# situations from public reports about other systems.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma
succeeds alpha setup root@beta root@gamma --yes
succeeds alpha create vm 64M --to=alpha,beta
succeeds alpha create other 8M --to=alpha,beta

# start_guest HOST: it sends no flush of its own, and reconnects like a machine.
start_guest ()
{
  on_machine "$1" systemd-run --quiet --collect --unit=guest qemu-nbd -t -e 4 \
    -k /run/guest --image-opts "driver=raw,file.driver=nbd,\
file.server.type=unix,\
file.server.path=/run/duetproxy/vm.sock,file.reconnect-delay=60"
  wait_for 20 "[ -S $(root_of "$1")/run/guest ]"
}

# end_guest HOST: it does not close the volume.
end_guest ()
{
  on_machine "$1" systemctl kill -s KILL guest
  wait_for 20 "! on_machine $1 systemctl is-active guest"
  on_machine "$1" rm /run/guest
}

# guest HOST CODE: runs Python with the handle h.
guest ()
{
  timeout 60 /usr/bin/python3 -c "
import nbd
h = nbd.NBD()
h.connect_unix('$(root_of "$1")/run/guest')
$2"
}

signal_nodes ()
{
  on_machine alpha systemctl kill -s "$1" duet@vm
  on_machine beta systemctl kill -s "$1" duet@vm
}

# has_grant HOST: the proxy asks for it at a write after a flush.  The primary
# follows the guest if that host has a copy.
has_grant ()
{
  local host
  guest "$1" 'h.flush(); h.pwrite(bytes(4096), 4096); h.flush()'
  for host in ${1/gamma/alpha beta}; do
    on_machine "$host" duetctl status vm --json |
      jq -e '.write_back_active and .state == "primary"' && return
  done
  return 1
}

# writes_early HOST BYTE: both nodes are frozen, and stay so.
writes_early ()
{
  wait_for 30 "has_grant $1" || fail 'the proxy gets no grant'
  signal_nodes STOP
  guest "$1" "h.pwrite(bytes([$2]) * 4096, 0)" || fail 'no early answer'
}

# has_setting yes|no HOST...
has_setting ()
{
  local host
  for host in "${@:2}"; do
    await "$host" vm ".write_back == (\"$1\" == \"yes\")"
  done
}

echo 'Settings that are refused'
refused_at 2 'do you mean write-back=' alpha set vm writeback=yes
refused_at 2 'cannot change for one volume' alpha set vm durability=write
refused_at 2 'KEY=VALUE' alpha set vm write-back
refused_at 1 'write-back=maybe' alpha set vm write-back=maybe --yes
refused_at 1 'no volume vn' alpha set vn write-back=yes --yes
refused_at 1 'nothing was changed' alpha set vm write-back=yes

echo 'The setting changes while a guest writes'
start_guest alpha
guest alpha '
import os
n = 0
while not os.path.exists("'"$dir"'/enough"):
    n += 1
    h.pwrite(n.to_bytes(4096, "little"), n % 100 * 4096)
    assert int.from_bytes(h.pread(4096, n % 100 * 4096), "little") == n
    if n % 10 == 0:
        h.flush()' &
writer=$!
tracked+=("$writer")
succeeds gamma set vm write-back=yes --yes
touch "$dir/enough"
wait $writer || fail 'the guest has got an error'
has_setting yes alpha beta
await alpha other '.write_back == false'

echo 'Another host reads what was just written (sheepdog 64)'
writes_early alpha 1
signal_nodes CONT
does gamma vm 'read -P 1 0 4k'

echo 'The setting is off when the cache is restarted (ydb-platform/nbs 4711)'
writes_early alpha 2
on_machine alpha systemctl mask -q --runtime duetproxy@vm
on_machine alpha systemctl kill -s KILL duetproxy@vm
signal_nodes KILL
for host in alpha beta; do
  on_machine $host sed -i /write-back/d /etc/duet/vm.conf
  on_machine $host systemctl restart duet@vm
done
on_machine alpha systemctl unmask -q --runtime duetproxy@vm
on_machine alpha systemctl start duetproxy@vm.socket duetproxy@vm
guest alpha 'assert h.pread(4096, 0) == bytes([2]) * 4096'
succeeds alpha set vm write-back=yes --yes

echo 'The guest migrates without a flush (propolis 884)'
succeeds beta take --incoming vm
writes_early alpha 3
start_guest beta &
signal_nodes CONT
wait $!
guest beta 'assert h.pread(4096, 0) == bytes([3]) * 4096
h.pwrite(b"moved", 8192)'
end_guest alpha

echo 'A snapshot, and a rollback below the cache (ceph 6126)'
writes_early beta 4
signal_nodes CONT
succeeds alpha snapshot create monday vm
writes_early beta 5
end_guest beta
signal_nodes CONT
wait_for 30 'duetctl_at alpha snapshot rollback monday vm' ||
  fail "$(cat "$dir/says")"
does beta vm 'read -P 4 0 4k'

echo 'The host shuts down just after a write (rapiddisk 69)'
start_guest gamma
writes_early gamma 6
end_guest gamma
shut_down gamma &
sleep 2
signal_nodes CONT
wait $!
does alpha vm 'read -P 6 0 4k'
wait_nbdkit gamma || true
give_power gamma

echo 'A host that was cut off has lost a write, and health says so'
all_is_well alpha beta gamma
start_guest gamma
writes_early gamma 7
end_guest gamma
on_machine gamma systemctl kill -s STOP duetproxy@vm
signal_nodes KILL
wait_for 60 'duetctl_at alpha take vm' || fail "$(cat "$dir/says")"
on_machine gamma systemctl kill -s CONT duetproxy@vm
wait_for 30 'duetctl_at gamma health
  grep "writes not stored.*has lost" "$dir/says"' || fail "$(cat "$dir/says")"
on_machine gamma systemctl restart duetproxy@vm

echo 'The setting follows a move and a rebuild'
all_is_well alpha beta gamma
succeeds alpha move vm --from=beta --to=gamma
is_on vm alpha,gamma
has_setting yes alpha gamma
set_in_pair alpha rebuild-after=5s
cut_power gamma
is_on vm alpha,beta
has_setting yes alpha beta
give_power gamma
all_is_well alpha beta gamma
succeeds beta set vm write-back= --yes
has_setting no alpha beta
