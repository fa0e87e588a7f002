#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With clients=one, a write by the client with the newest turn (fencing token)
# fences all older clients.  This holds for open connections, after a restart of
# both nodes, and when only one node is left.  A client that only reads fences
# no other client.
. "$(dirname "$0")/../lib/functions.sh"

# hosts STEP...: simulates the proxies of two hosts.  They use the proxy's
# handshake, but have none of its other logic.  Each host has a state file, and
# stays connected until the last step.  Each STEP is Python code that uses the
# objects alpha and beta.
hosts ()
{
  /usr/bin/python3 - "$dir" "$(node_uri a)" "$(node_uri b)" "$@" << 'END' ||
import json, nbd, os, sys
from typing import Any

folder, uris = sys.argv[1], {"a": sys.argv[2], "b": sys.argv[3]}


class Host:
    def __init__ (self, name: str) -> None:
        self.name, self.path = name, "%s/%s.state" % (folder, name)
        self.state = {"session": 0, "turn": 0, "shown": "0." + 16 * "0"}
        if os.path.exists (self.path):
            self.state = json.load (open (self.path))

    def save (self, **changed: Any) -> None:
        self.state.update (changed)
        json.dump (self.state, open (self.path, "w"))

    # Returns None on success, or the node's reason for the refusal.
    def open (self, node: str, claim: str = "") -> str | None:
        self.save (session=self.state["session"] + 1)
        name = "duet/1:%016x:%d:%s:turn=%d%s:host=%s" % (
            ord (self.name[0]), self.state["session"], self.state["shown"],
            self.state["turn"], claim, self.name)
        self.nbd = nbd.NBD ()
        self.nbd.set_full_info (True)
        self.nbd.set_opt_mode (True)
        self.nbd.connect_uri (uris[node])
        self.nbd.set_export_name (name)
        try:
            self.nbd.opt_go ()
        except nbd.Error:
            seen: list[str] = []
            self.nbd.opt_list (lambda name, text: seen.append (text) or 0)
            return seen[0]
        words = self.nbd.get_export_description ().split (" ")
        told = dict (word.split ("=") for word in words if "=" in word)
        self.save (turn=int (told["turn"]), shown=told["generation"])
        return None

    def write (self, block: int) -> bool:
        try:
            self.nbd.pwrite (self.name[:1].encode () * 4096, block * 4096)
            return True
        except nbd.Error:
            return False

    def reads (self, block: int, host: str) -> bool:
        return self.nbd.pread (4096, block * 4096) == host[:1].encode () * 4096


alpha, beta = Host ("alpha"), Host ("beta")
for step in sys.argv[4:]:
    exec (step)
END
    fail "hosts: $*"
}

# holder HOST [FENCED]: waits until both nodes report this holder and this
# fenced host.
holder ()
{
  local node
  for node in a b; do
    wait_for 10 "[ \"\$(node_status $node '.holder.host + \" \" +
                       .holder.fenced')\" = '$1 ${2:-}' ]" ||
      fail "$node: $(node_status "$node" .holder)"
  done
}

start_node a clients=one
start_node b clients=one
wait_insync
hosts 'assert alpha.open ("a") is None' 'assert alpha.write (1)' \
  'assert beta.open ("a") is None' 'assert beta.reads (1, "alpha")' \
  'assert alpha.write (2)'
holder alpha

# As in a live migration, the first write on the new host fences the old host.
hosts 'assert alpha.open ("a") is None' 'assert alpha.write (3)' \
  'assert beta.open ("a") is None' 'assert beta.write (4)' \
  'assert not alpha.write (4)' 'assert beta.reads (4, "beta")' \
  'why = alpha.open ("a")' 'assert " fenced " in why, why' \
  'assert "held_by_beta_since" in why, why'
holder beta alpha

# The fence survives a restart of both nodes, and the loss of one node.
stop_node a
stop_node b
start_node a clients=one
start_node b clients=one
wait_insync
hosts 'assert " fenced " in alpha.open ("a")' 'assert beta.open ("a") is None' \
  'assert beta.write (5)'
kill_node a
wait_state b candidate
hosts 'assert " fenced " in alpha.open ("b")' 'alpha.save (turn=0)' \
  'why = alpha.open ("b")' 'assert "may_serve_the_client" in why, why' \
  'assert " fenced " not in why' 'assert beta.open ("b") is None' \
  'assert beta.write (6)' 'assert alpha.open ("b") is None' \
  'assert alpha.reads (6, "beta")' 'assert beta.open ("b") is None' \
  'assert beta.write (7)'

# Node a returns as a resync target, and learns the current holder.
hosts 'assert beta.open ("b") is None' 'assert beta.write (8)' \
  'assert alpha.open ("b", ":take") is None' 'assert not beta.write (9)'
start_node a clients=one
wait_insync
holder alpha beta

# A client that takes the volume also fences a client that connected after it.
hosts 'beta.save (turn=0)' 'assert beta.open ("b") is None' \
  'assert alpha.open ("b", ":take") is None' 'assert not beta.write (9)'

# The holder can release the volume, even if it has a newer turn by then.
hosts 'alpha.save (turn=0)' 'assert alpha.open ("b", ":release") is None' \
  'assert " fenced " in beta.open ("b")'
wait_for 10 '[ "$(node_status a .holder.host)" = null ]'
identical
