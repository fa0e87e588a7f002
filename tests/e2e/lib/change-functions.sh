# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# change-functions.sh: stops a change of a cluster's hosts in a chosen phase.
# Sourced after functions.sh.  The cluster has the volume "data".

. tests/e2e/lib/cluster-functions.sh

# hold HOST LOCK: keeps the file /run/LOCK.lock locked, until "release HOST".
hold ()
{
  on_machine "$1" systemd-run -q -u hold flock "/run/$2.lock" \
    sh -c 'touch /run/held; exec sleep infinity'
  wait_for 60 "[ -e $(root_of "$1")/run/held ]"
}

release ()
{
  on_machine "$1" sh -c 'systemctl stop hold; rm /run/held'
}

# change_prints HOST PATTERN
change_prints ()
{
  local output
  output=$(root_of "$1")/run/change
  wait_for 120 "grep -qs '$2' $output" || fail "$(cat "$output")"
}

# stop_at PHASE HOST OTHER ARGUMENT...: starts duetctl on HOST as the unit
# "change", and returns while the command waits in PHASE.  A lock on OTHER keeps
# it there.  For the phases "nodes" and "applying", OTHER must be HOST.
stop_at ()
{
  local phase=$1 host=$2 other=$3
  case $phase in
    installing | frozen) hold "$other" duet-witness ;;
    nodes | applying) hold "$other" duetctl-data ;;
  esac
  rm -f "$(root_of "$host")/run/change"
  on_machine "$host" systemd-run -q -G -u change \
    -p StandardOutput=file:/run/change duetctl "${@:4}" --yes
  case $phase in
    installing | frozen) change_prints "$host" "Installing etcd on $other" ;;
    nodes | applying) change_prints "$host" '^\[./.\] data' ;;
  esac
  [ "$phase" = frozen ] || return 0
  hold "$host" duetctl-.cluster
  release "$other"
  change_prints "$host" 'waiting for .* to follow'
}

kill_change ()
{
  on_machine "$1" systemctl kill -s KILL change
}
