# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# hardened-functions.sh: hosts as hardening guides leave them, and the page of
# their cluster.  Sourced after cluster-functions.sh.

# harden NAME...: sshd forwards nothing, and the firewall drops by default.  It
# allows ssh in the first network only, and the ports of a pair.  Each host also
# gets an address in 198.51.100.0/24, for replication.
harden ()
{
  local name
  for name; do
    printf '%s no\n' AllowTcpForwarding AllowStreamLocalForwarding \
      >> "$(root_of "$name")/etc/ssh/sshd_config"
    on_machine "$name" systemctl reload ssh
    ip -n "$net-$name" addr add "198.51.100.${address[$name]##*.}/24" dev eth0
    within "$name" nft -f - << 'END'
table inet wall {
  set open { type inet_service; flags interval; elements = { 7100-8099 }; }
  chain in {
    type filter hook input priority 0; policy drop;
    iif lo accept
    ct state established,related accept
    ip saddr 192.0.2.0/24 tcp dport 22 accept
    tcp dport 10809-11808 accept
    tcp dport @open accept
  }
}
END
  done
  sync_disks "$@"
}

# etcd_ports add|delete NAME...: opens or closes them for new connections.
etcd_ports ()
{
  local name
  for name in "${@:2}"; do
    within "$name" nft "$1" element inet wall open '{ 2390-2419 }'
  done
}

# page_of NAME PATH
page_of ()
{
  within "$1" curl -sS --noproxy '*' --max-time 30 -u "$(page_login "$1")" \
    "http://127.0.0.1:17099/$2"
}

# page_shows NAME CONDITION: waits until the overview fulfills a jq CONDITION.
page_shows ()
{
  wait_for 60 "page_of $1 cluster.json > '$dir/page' 2>&1 &&
    jq -e '$2' '$dir/page' > /dev/null || ! sleep 1" ||
    fail "$2: $(cat "$dir/page")"
}
