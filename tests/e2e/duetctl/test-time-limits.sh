#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The Perl programs have the limits of time-limits.h.
. "$(dirname "$0")/../lib/functions.sh"

# has PROGRAM TEXT NAME [DIVISOR]: each TEXT is followed by the limit NAME.
has ()
{
  local wanted found
  wanted=$(sed -En "s/^  LIMIT_$3 = ([0-9]+),.*/\1/p" \
    replicator/shared/net/time-limits.h)
  found=$(grep -oP -e "$2\K[0-9]+" "replicator/proxmox/$1" | sort -u)
  [ "$found" = $((wanted / ${4:-1})) ] || fail "$1: $2$found, not LIMIT_$3"
}

has duet-proxmox ConnectTimeout= SSH_CONNECT_S
has duet-proxmox ServerAliveInterval= SSH_INTERVAL_S
has duet-proxmox ServerAliveCountMax= SSH_PROBES
has DuetPlugin.pm ServerAliveInterval= SSH_PLUGIN_INTERVAL_S
has DuetPlugin.pm ServerAliveCountMax= SSH_PLUGIN_PROBES
has DuetPlugin.pm 'SILENT => ' SILENT_MS 1000
