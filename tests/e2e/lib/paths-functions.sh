# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# paths-functions.sh: two machines with two cables.  Node a and the proxy are in
# the test's own network namespace, and node b is in a second one.  Source this
# file first.
#
#   10.9.N.1 nearN -- bridge switchN -- farN 10.9.N.2      N is 1 or 2

# shellcheck source=tests/e2e/lib/net-functions.sh
. "$(dirname "$0")/../lib/net-functions.sh"
. tests/e2e/lib/writer-functions.sh

# new_namespace VARIABLE: sets it to a process in a new network namespace.
new_namespace ()
{
  unshare -n sleep infinity > /dev/null &
  tracked+=("$!")
  printf -v "$1" %s "$!"
  wait_for 10 "[ ! /proc/$!/ns/net -ef /proc/$$/ns/net ]"
}

in_switch ()
{
  nsenter -t "$switch" -n "$@"
}

lay_cables ()
{
  local n end
  require_command ss
  new_namespace far_end
  new_namespace switch
  there ip link set lo up
  for n in 1 2; do
    in_switch ip link add "switch$n" up type bridge || skip 'no bridges here'
    ip link add "near$n" type veth peer name "near$n" netns "$switch" ||
      skip 'no veth here'
    there ip link add "far$n" type veth peer name "far$n" netns "$switch"
    for end in near far; do
      in_switch ip link set "$end$n" master "switch$n" up
    done
    ip addr add "10.9.$n.1/24" dev "near$n"
    there ip addr add "10.9.$n.2/24" dev "far$n"
    ip link set "near$n" up
    there ip link set "far$n" up
  done
}

# pull_cable N: b loses the carrier.  For a, the packets just vanish.
pull_cable ()
{
  in_switch ip link set "far$1" down
}

plug_cable ()
{
  in_switch ip link set "far$1" up
}

# write_conf LINE...: writes the configuration of the volume "disk".  The
# proxy uses TCP, because its paths are tested too.
write_conf ()
{
  export DUET_CONF_DIR=$dir
  link_port[a]=${link_port[b]}
  printf '%s\n' 'node=a 10.9.1.1,10.9.2.1' 'node=b 10.9.1.2, 10.9.2.2' \
    link-port="${link_port[b]}" nbd-port="${nbd_port[b]}" size="$SIZE" \
    proxy-state="$dir/proxy.state" dead=$silence_ms \
    ${DURABILITY:+durability="$DURABILITY"} ${CACHE:+cache="$CACHE"} \
    proxy-timeout=$silence_ms "$@" > "$dir/disk.conf"
  [[ " $*" = *" clients="* ]] || echo "clients=$CLIENTS" >> "$dir/disk.conf"
  ln -s "$DUETCTL" "$dir/duet-start"
}

# words_of node|proxy: prints the arguments that the unit would use, after -f.
words_of ()
{
  "$dir/duet-start" --print "$1" disk | cut -d ' ' -f 3-
}

# start_configured_node NAME [PARAMETER...]
start_configured_node ()
{
  local name=$1 run_in=() words
  [ "$name" = a ] || run_in=(nsenter -t "$far_end" -n)
  eval "words=($(DUET_NODE=$name words_of node |
    sed -E "s#(^| )duet # $DUET #; s#/var/lib/duet/disk#$dir/$name#
            s#/run/duet/disk/control#$dir/$name.ctl#"))"
  start_nbdkit "$name" "${words[@]}" "${@:2}"
}

# Starts the proxy and a writer.  b is primary, so the writes use a cable twice.
start_writing_to_b ()
{
  local words
  wait_insync
  eval "words=($(LISTEN_FDS=1 words_of proxy))"
  start_duetproxy proxy -U "$dir/proxy.sock" "${words[@]}"
  start_paced_writer connections=2 depth=4 max=8192
  wait_primary
  # A switchover is refused while the nodes are still creating the volume.
  [ "$first" = b ] || wait_for 20 'ctl a switchover' ||
    fail "$(cat "$dir/says")"
  wait_state b primary
  wait_insync
  wait_written 100
  wait_paths 'up* up'
  wait_proxy_path 1
  generation=$(node_status b .generation.id)
}

# paths_of NAME: prints the states of its paths.  "*" marks the one in use.
paths_of ()
{
  node_status "$1" '.peer.paths | map ((if .up then "up" else "down" end)
    + (if .current then "*" else "" end)) | join (" ")'
}

# wait_paths STATES: waits until both nodes report these states.
wait_paths ()
{
  wait_for 30 "[ \"\$(paths_of a), \$(paths_of b)\" = '$1, $1' ]" ||
    fail "a has '$(paths_of a)' and b has '$(paths_of b)', not '$1'"
}

# Prints the addresses of b to which the proxy is connected.
proxy_addresses ()
{
  ss -Htn state established "dport = ${nbd_port[b]}" |
    grep -o '10\.9\..\.2' | sort -u
}

wait_proxy_path ()
{
  wait_for 30 "[ \"\$(proxy_addresses)\" = 10.9.$1.2 ]" ||
    fail "the proxy is connected to '$(proxy_addresses)', not by cable $1"
}

# A takeover, or a node that goes on alone, would create a generation.
check_no_failover ()
{
  local name
  wait_written 100
  wait_insync
  for name in a b; do
    [ "$(node_status "$name" .generation.id)" = "$generation" ] ||
      fail "$name has a new generation"
  done
}
