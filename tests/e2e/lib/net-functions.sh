# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# net-functions.sh: a private network for the test.  Source this file first.  It
# restarts the test in new network and mount namespaces, where the test may
# change addresses and host names.

if [ -z "${DUET_OWN_NET:-}" ]; then
  [ "$(id -u)" = 0 ] || { echo 'skip: needs root'; exit 77; }
  unshare -mn true 2> /dev/null || { echo 'skip: no namespaces here'; exit 77; }
  DUET_OWN_NET=1 exec unshare -mn "$0" "$@"
fi
ip link set lo up
# shellcheck source=tests/e2e/lib/functions.sh
. "$(dirname "$0")/../lib/functions.sh"

# Use a tmpfs, so that a busy disk does not distort the network timing.
mount_dir

# own_names LINE...: replaces /etc/hosts, for this test only.
own_names ()
{
  printf '%s\n' '127.0.0.1 localhost' "$@" > "$dir/hosts"
  mountpoint -q /etc/hosts || mount --bind "$dir/hosts" /etc/hosts
}

# Empties /etc/resolv.conf, so that DNS queries fail.
no_name_server ()
{
  : > "$dir/resolv.conf"
  mount --bind "$dir/resolv.conf" /etc/resolv.conf
}

# ------------------------------------------------- an emulated network link
#
#   a: here, 10.9.0.1 -- vde_switch -- wirefilter -- 10.9.0.2, namespace: b

# open_line OPTION...: creates the network link, with these options of
# wirefilter(1).  `there COMMAND` runs COMMAND at the far end.
open_line ()
{
  require_command vde_switch wirefilter socat
  [ -c /dev/net/tun ] || skip 'no /dev/net/tun here'
  # vde_switch and wirefilter exit when their standard input is closed.
  mkfifo "$dir/open"
  exec {open}<> "$dir/open"
  unshare -n sleep infinity > /dev/null &
  far_end=$!
  tracked+=("$far_end")
  vde_switch --hub --tap near --sock "$dir/switch" <&"$open" \
    > "$dir/switch.out" 2>&1 &
  tracked+=("$!")
  wait_for 10 "[ -S '$dir/switch/ctl' ] && ip link show near" ||
    skip "no tap devices here: $(cat "$dir/switch.out")"
  wirefilter -v "$dir/switch:tap://far" -M "$dir/line" "$@" \
    <&"$open" > "$dir/line.out" 2>&1 &
  tracked+=("$!")
  wait_for 10 "[ -S '$dir/line' ] && ip link show far" ||
    fail "wirefilter did not start: $(cat "$dir/line.out")"
  exec {line}> >(exec socat -u - "UNIX-CONNECT:$dir/line" > /dev/null 2>&1)
  ip link set far netns "$far_end"
  there ip link set lo up
  ip addr add 10.9.0.1/24 dev near
  there ip addr add 10.9.0.2/24 dev far
  ip link set near up
  there ip link set far up
  ip neigh replace 10.9.0.2 dev near nud permanent \
    lladdr "$(there ip -br link show far | awk '{ print $3 }')"
  there ip neigh replace 10.9.0.1 dev far nud permanent \
    lladdr "$(ip -br link show near | awk '{ print $3 }')"
}

there ()
{
  nsenter -t "$far_end" -n "$@"
}

# line COMMAND...: changes a wirefilter setting at run time: line loss 100
line ()
{
  echo "$*" >&"$line"
}

# start_distant NAME [PARAMETER...]: starts node a at the near end of the
# network link, or node b at the far end.
start_distant ()
{
  local name=$1 address=10.9.0.1 other=10.9.0.2 run_in=()
  if [ "$name" = b ]; then
    address=10.9.0.2 other=10.9.0.1
    run_in=(nsenter -t "$far_end" -n)
  fi
  start_node "$name" --ip-addr="$address" insecure=yes \
    listen="$address:${link_port[$name]}" \
    peer="$other:${link_port[$(peer_of "$name")]}" "${@:2}"
}

# start_distant_pair OPTION...: creates the network link with these options and
# starts both nodes.  On return they are in sync, a is primary, and $uri is the
# URI of a proxy at the near end.
start_distant_pair ()
{
  open_line "$@"
  start_distant a
  start_distant b
  wait_insync
  start_proxy_to proxy "nbd://10.9.0.1:${nbd_port[a]}" \
    "nbd://10.9.0.2:${nbd_port[b]}"
  uri=$(proxy_uri_of proxy)
  nbdsh "$uri" 'h.pwrite (b"x" * 4096, 0)'
  wait_state a primary
}

# Prints how many times the nodes have logged that their link was closed.
lost ()
{
  cat "$dir/a.log" "$dir/b.log" | grep -c 'closed: ' || true
}
