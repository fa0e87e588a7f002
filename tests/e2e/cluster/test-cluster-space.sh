#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# In a cluster, the storage of Proxmox VE has room as long as two hosts have.
. "$(dirname "$0")/../lib/functions.sh"
require_command perl

# space_is 'TOTAL FREE USED' FREE/TOTAL...: this host is the first one.
space_is ()
{
  local found
  found=$(perl -I tests/proxmox/stand-in -e '
    require "./replicator/proxmox/DuetPlugin.pm";
    print join " ", PVE::Storage::Custom::DuetPlugin::cluster_space(
      map { my %host; @host{qw(free_bytes total_bytes)} = split "/"; \%host }
        @ARGV)' "${@:2}")
  [ "$found" = "$1" ] || fail "${*:2}: $found instead of $1"
}

space_is '200 70 130' 0/100 70/200 90/100
space_is '200 70 130' 90/100 0/100 70/200
space_is '100 0 100' 90/100 0/100 0/100
# A host that is away, or lacks the pool, has no figures.
space_is '100 60 40' / 60/100 90/100
space_is '100 60 40' 60/100 / /
space_is '0 0 0' / / /
