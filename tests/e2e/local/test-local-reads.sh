#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The proxy reads the local copy without its node, and the node counts these
# reads.  The proxy cannot write the file, and closes it with the session.  The
# permit of a frozen node ends before its peer takes over.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/local-functions.sh

for cache in none default; do
  start_patient_pair cache=$cache
  start_proxy timeout=600s
  reads_without a
  [ "$(node_status a .requests.read.count)" -ge 102 ] ||
    fail "the node misses reads: $(node_status a .requests.read)"
  has_open proxy "$dir/a.img" || fail 'the proxy does not have the file'
  ! find "/proc/${pid[proxy]}/fd" -lname '*/a.img' -perm /222 | grep . ||
    fail 'the proxy can write the file'
  ctl a switchover || fail "$(< "$dir/says")"
  reads_without b
  stop_node a
  stop_node b
  for name in a b; do
    wait_for 10 "! has_open proxy $dir/$name.img" ||
      fail "the proxy keeps the file of $name open"
  done
  kill_nbdkit proxy
  rm -r "$dir"/[ab].img*
done

echo 'a connection that has not read does not get the permit'
start_patient_pair
start_proxy timeout=600s
client "
other = nbd.NBD()
other.set_export_name('duet/1:00000000000000aa:1:0.0000000000000000:turn=0')
other.connect_unix('$dir/a.local')
$(python_stop "${pid[a]}")
assert read(at) == data"
kill_nbdkit proxy
kill_nodes
rm -r "$dir"/[ab].img*

start_nodes
choose_primary a
start_proxy
start_proxy_to remote "$(node_uri a)" "$(node_uri b)"
client "
h.flush()
remote = nbd.NBD()
remote.connect_uri('$(proxy_uri_of remote)')
assert remote.pread(4096, at) == read(at) == data
$(python_stop "${pid[a]}")
new = os.urandom(4096)
remote.pwrite(new, at)
assert read(at) == new, 'the proxy has read the outdated copy'"
kill_node a
