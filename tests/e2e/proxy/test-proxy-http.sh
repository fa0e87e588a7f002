#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A proxy tells over HTTP which node it is at, how often it has moved, what it
# sent again and how long its clients waited: through a failover with
# requests under way, and while no node serves.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/http-functions.sh

LOCAL='' DURABILITY=write # it counts TCP connections and repeated requests
require_command curl

start_nodes
choose_primary a
start_proxy "$(http_of proxy)" timeout=1000
nbdsh "$proxy_uri" 'h.pwrite (b"x" * 5000, 0)
h.pread (700, 0)
h.flush ()
try: h.pread (512, 1 << 40)
except nbd.Error: pass'
[ "$(http_status proxy healthz)" = 200 ]
health_says proxy "^session [0-9]* with $(node_uri a);"
status () { http_get proxy status.json | jq -r "$1"; }
[ "$(status '.healthy, .live, .reconnects, .unanswered' | xargs)" = \
  'true true 0 0' ] || fail "$(status .)"
[ "$(status '.nodes[] | select (.current) | .uri')" = "$(node_uri a)" ]
[ "$(status .size_bytes)" = $((64 << 20)) ]
[ "$(status '.requests.write | .count, .bytes' | xargs)" = '1 5000' ]
[ "$(status '.requests.read | .count, .bytes' | xargs)" = '1 700' ]
[ "$(status .generation.id)" = "$(node_status a .generation.id)" ]
[ "$(metric proxy "duetproxy_node_current{node=\"$(node_uri a)\"}")" = 1 ]
[ "$(metric proxy "duetproxy_node_current{node=\"$(node_uri b)\"}")" = 0 ]
[ "$(metric proxy 'duetproxy_request_bytes_total{kind="write"}')" = 5000 ]
diff <(documented 'duetproxy\|process') <(metric_names proxy) ||
  fail 'the manual has other names'
# The manual's list of keys.  Nobody holds this volume: "holder" is null.
promised=$(sed -n '/^=head1 STATUS OF A PROXY/,/^=head/p' \
             docs/man/duet-api.pod |
           sed -n 's/^ \([a-z][A-Za-z0-9_.]*\)\( .*\)*$/\1/p' |
           sed 's/^holder\..*/holder/' | sort -u)
diff <(echo "$promised") \
     <(status '[paths (. == [] or (type != "array" and type != "object"))
                | map (if type == "number" then empty else . end)
                | if .[0] == "requests" then .[1] = "KIND" else . end
                | join (".")] | unique | .[]' | sort -u) ||
  fail 'the manual has other keys'

# It has one connection until its clients need more.  Two connections are enough
# for 32 small requests.  For 64 large ones, it opens as many as it may.
[ "$(status .connections)" = 1 ] || fail "$(status .)"
# connections_after COUNT SIZE: after COUNT reads at the same time.
connections_after ()
{
  nbdsh "$proxy_uri" "buffers = [nbd.Buffer ($2) for _ in range ($1)]
for _ in range (5):
    cookies = [h.aio_pread (buffer, 0) for buffer in buffers]
    while h.aio_in_flight () > 0: h.poll (-1)"
  status .connections
}
wait_for 30 '[ "$(connections_after 32 16384)" -gt 1 ]' || fail "$(status .)"
[ "$(connections_after 32 16384)" -le 2 ] || fail "$(status .)"
wait_for 30 '[ "$(connections_after 64 262144)" = 16 ]' || fail "$(status .)"

# A write is under way when its node stops, and is sent again to the other.
# The client connects first, because an idle proxy opens a new session for it.
mkfifo "$dir/go"
nbdsh "$proxy_uri" "h.pread (512, 0)
open ('$dir/go').readline ()
h.pwrite (b'y' * 5000, 0)" &
tracked+=("$!")
client=$!
{ kill_node a STOP; echo; } > "$dir/go"
wait_for 10 '[ "$(status .unanswered)" -ge 1 ]'
[ "$(status '.pause_us > 0')" = true ]
wait_for 10 '[ "$(http_status proxy healthz)" = 503 ] ||
             [ "$(status .reconnects)" -ge 1 ]'
kill_node a
wait "$client" || fail 'the write has failed'
[ "$(status '.healthy, .live, .unanswered, .pause_us' | xargs)" = \
  'true true 0 0' ] || fail "$(status .)"
[ "$(status '.reconnects >= 1 and .replays >= 1')" = true ] ||
  fail "$(status .)"
[ "$(status '.longest_pause_us >= .requests.write.max_us - 100000
             and .longest_pause_us > 10000')" = true ] || fail "$(status .)"
[ "$(status '.nodes[] | select (.current) | .uri')" = "$(node_uri b)" ]
[ "$(metric proxy duetproxy_reconnects_total)" = "$(status .reconnects)" ]

# No node at all: it says so, and what each of them says.
kill_node b
wait_for 20 '[ "$(status .live)" = false ]'
[ "$(http_status proxy healthz)" = 503 ]
health_says proxy '^no node serves this proxy'
wait_for 20 'status "[.nodes[].problem | strings] | length == 2" | grep true'
[ "$(metric proxy duetproxy_session_live)" = 0 ]
[ "$(http_status proxy nothing) $(http_status proxy '')" = '404 200' ]
stop_nbdkit proxy
