#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A switch begins to drop large packets while the pair is in sync.  The link
# continues with smaller packets, writes end, and the status has a problem.
#
# Without arguments, the test runs each case below.  The arguments of a case are
# the number of paths, the MTU of the hosts, and that of the switch.  With a
# fourth one, the switch also drops small segments that TCP has bundled.
if [ $# = 0 ]; then
  # The nodes' handshake passes only the switch with an MTU of 4000.
  for case in '1 1500 1300' '1 9000 4000' '2 9000 1500' '2 9000 4000' \
    '1 9000 1500 bundled'; do
    echo "case $case"
    # shellcheck disable=SC2086 # several words
    "$0" $case || exit
  done
  exit 0
fi
# shellcheck source=tests/e2e/lib/paths-functions.sh
. "$(dirname "$0")/../lib/paths-functions.sh"
. tests/e2e/lib/volume-functions.sh
require_command nft
SIZE=16M
silence_ms=$((1000 * patience))

# Prints the kinds of both nodes' problems.
problems ()
{
  node_status a '.problems[].kind'
  node_status b '.problems[].kind'
}

lay_cables
# A bridge does not check the size of a packet that is segmented later.
bundle=1
[ $# = 3 ] || bundle=64
ip link set near1 mtu "$2" gso_max_segs $bundle
there ip link set far1 mtu "$2" gso_max_segs $bundle
in_switch ip link set near1 mtu "$2"
in_switch ip link set far1 mtu "$2"
write_conf insecure=yes
[ "$1" = 2 ] || sed -i 's/, *10\.9\.2\..//' "$dir/disk.conf"
start_configured_node a
start_configured_node b
wait_insync
start_proxy_to proxy "nbd://10.9.1.1:${nbd_port[b]}" -- timeout=$silence_ms
nbdsh "$proxy_uri" 'h.pwrite (os.urandom (65536), 0)'
wait_insync
[[ $(problems) != *MTU* ]] || fail 'a good network has a wrong MTU'

# The bridge drops the packets of a.  Those of b fail at b's own interface.
if [ $# = 3 ]; then
  in_switch ip link set far1 mtu "$3"
else
  in_switch nft "add table bridge loss
    add chain bridge loss large { type filter hook forward priority 0; }
    add rule bridge loss large meta length > $3 drop"
fi
nbdsh "$proxy_uri" "
while not os.path.exists ('$dir/enough'):
    h.pwrite (os.urandom (65536), 0)
    time.sleep (0.2)" &
writer=$!
tracked+=("$writer")
at_exit 'touch "$dir/enough"'
wait_for 30 '[[ $(problems) = *"wrong MTU"* ]]' || fail "problems: $(problems)"
touch "$dir/enough"
wait_for 30 "! is_alive $writer" || fail 'the write does not end'
wait "$writer"
wait_insync
[ "$1" = 1 ] || wait_paths 'up* up'
nbdsh "$proxy_uri" 'h.pwrite (os.urandom (1 << 20), 0); h.flush ()'
wait_insync
identical
[[ $(node_status a .warnings; node_status b .warnings) = *'the same MTU'* ]] ||
  fail 'the advice is missing'
