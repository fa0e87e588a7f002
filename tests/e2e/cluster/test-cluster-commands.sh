#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each command of duetctl runs on the host of the primary, on the host of the
# backup, and on a host without a copy.  The outcome is the same everywhere, or
# the command names the host to use.  A refusal changes nothing.
#
# With LONG=yes, all that is repeated while a host is down, and during a
# rebuild.  Without it, only the host without a copy runs the slow commands.
#
# With SANITIZED_DUETCTL=FILE, the hosts use that program, and the commands run
# only on the host without a copy, which calls the others.
#
# The test fails if a form of a command in --help is missing from it.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
require_command nbdfuse

# ----------------------------------------------------- the table of commands

# A form is a command's name, and the option that selects its variant, if any.
mapfile -t forms < <(
  for name in $("$DUETCTL" --help --all |
                  sed -n 's/^  \([a-z][a-z-]*\) .*/\1/p'); do
    "$DUETCTL" "$name" --help | sed -En 's/^(Usage:| {6}) duetctl //p'
  done | sed -E 's/[ =][[A-Z].*//')
[ ${#forms[@]} -gt 70 ] || fail "too few commands: ${forms[*]}"
declare -A has_run=() first_status=()

# note_form ARGUMENT...: as in duetctl, the last form that fits counts.
note_form ()
{
  local one found
  for one in "${forms[@]}"; do
    [[ "$* " = "${one% --*} "* ]] || continue
    [[ $one != *--* || "$* " = *" --${one#* --}"[\ =]* ]] || continue
    found=$one
  done
  has_run[$at ${found:?}]=yes
}

# -------------------------------------------------------------- one command

# A wrong outcome does not end the test, so that one run shows all of them.
wrong ()
{
  echo "$state, on $at: duetctl $command: $1: $(cat "$dir/says")" |
    tee -a "$dir/wrong"
}

# Prints what a refused command must not change.
fingerprint ()
{
  local name socket root
  socket=$(root_of alpha)/run/duet/data/control
  for name in "${up[@]}"; do
    root=$(root_of "$name")
    cat "$root"/etc/duet/*.conf
    # Task files, and the mirrors.
    echo "$root"/etc/duet/*ing "$root"/var/lib/duet-mirror/*/settings.json
  done
  { "$DUETCTL" -s "$socket" status --json
    "$DUETCTL" -s "$socket" snapshot list --json
  } | grep -E '"(name|size_bytes|serving|paused|rollback)":' | sort -u
}

# run ARGUMENT...: runs duetctl on the host $at, and sets $result.
run ()
{
  local before
  command=$* result=0
  note_form "$@"
  before=$(fingerprint)
  on_machine "$at" timeout 200 duetctl "$@" > "$dir/says" 2>&1 || result=$?
  echo "$state $at: $*: $result"
  [ "$result" = 0 ] || sed 's/^/    /' "$dir/says"
  [[ $result = 0 || -n ${is_partial:-} ]] || [ "$(fingerprint)" = "$before" ] ||
    wrong 'it has failed, but has changed something'
}

expect_status ()
{
  [ "$result" = "$1" ] || wrong "status $result instead of $1"
}

# shows PATTERN: the last command has printed PATTERN.
shows ()
{
  grep -q -e "$1" "$dir/says" || wrong "'$1' is missing"
}

# works ARGUMENT...: the command succeeds on each host, in each state.
works ()
{
  run "$@"
  expect_status 0
}

# is_refused STATUS PATTERN ARGUMENT...: the same for a refusal.
is_refused ()
{
  run "${@:3}"
  expect_status "$1"
  shows "$2"
}

# works_if_healthy ARGUMENT...: in another state, the command may be refused,
# but then on each host.  Returns true if it has succeeded.
works_if_healthy ()
{
  run "$@"
  [ "$state" != healthy ] || first_status["$*"]=0
  expect_status "${first_status["$*"]:=$result}"
  [ "$result" = 0 ]
}

# needs_all_hosts ARGUMENT...: if a host is down, the refusal names it.
needs_all_hosts ()
{
  if [ "$state" = down ]; then
    never_works "$@"
    shows '^duetctl: .*beta'
  else
    works "$@"
  fi
}

# never_works ARGUMENT...: the status of the refusal may depend on the state.
never_works ()
{
  run "$@"
  [[ $result = [13] ]] || wrong "status $result is no refusal"
  expect_status "${first_status["$*"]:=$result}"
}

# acts_on_own_copies ARGUMENT...: the state of this host's copies may be a
# reason for a refusal.
acts_on_own_copies ()
{
  run "$@"
  [[ $state != healthy && $result = 1 ]] || expect_status 0
}

# needs_copy STATUS ARGUMENT...: the command means this host's copy, and ends
# with STATUS if that is healthy.
needs_copy ()
{
  run "${@:2}"
  if [[ $(hosts_of alpha data) != *$at* ]]; then
    expect_status 2
    shows 'no copy on this host.  Run the command on .*alpha'
  elif [[ $state = healthy || $result != [01] ]]; then
    expect_status "$1"
  fi
}

# ------------------------------------------------------------- all commands

restore_roles ()
{
  [ "$state" = healthy ] || return 0
  succeeds alpha wait insync data --snapshots --timeout=120
  succeeds alpha switchover data --to=this
}

# A node counts a proxy as a client for some time after its last one has left.
await_idle ()
{
  await "$1" "$2" '.connections == .idle_connections'
}

try_queries ()
{
  works status data
  works list
  shows '^data '
  works clients data
  works events data --once
  works top
  shows '^data '
  works history data
  works report "/root/report-$state.tar.gz"
  works_if_healthy wait insync data --timeout=1 || true
  works check data
  works host
  works pool
  works pool list
  works witness
  works finish
  works dump-meta /root/sample.duet
  works monitor
  run health
  [[ $state = healthy || $result = [12] ]] || wrong "status $result"
  shows '^[A-Z]*: .* volumes\? on 3 hosts'
}

try_snapshots ()
{
  does alpha data 'write -P 1 0 64k'
  works snapshot create one data
  does alpha data 'write -P 2 0 64k'
  works snapshot create two --volumes=data
  works snapshot data
  works snapshot --scheduled
  works backup --scheduled
  works restore --from=/srv
  works snapshot list data
  shows ' two$'
  works snapshot changes one two data
  shows '^0 65536$'
  works backup one /root/one.qcow2 data
  on_machine "$at" qemu-io -c 'read -P 1 0 64k' /root/one.qcow2
  on_machine "$at" rm /root/one.qcow2
  works attach --loop data one
  works detach --loop data one
  works detach --snapshots data
  try_rollback
  works snapshot release one data
  works snapshot release two --volumes=data
  works snapshot delete one data
  works snapshot delete two --volumes=data
  is_refused 1 'no snapshot "one"' snapshot delete one data
}

# hold_open HOST COMMAND...: runs COMMAND there until let_go.
hold_open ()
{
  rm -f "$dir/input"
  mkfifo "$dir/input"
  on_host_input "$@" < "$dir/input" > "$dir/held" &
  holder=$!
  exec {input}> "$dir/input"
  wait_for 30 "[ -s '$dir/held' ]" || fail "$*"
}

let_go ()
{
  exec {input}>&-
  wait "$holder"
}

try_rollback ()
{
  local other=alpha
  [ "$at" != alpha ] || other=gamma
  works snapshot rollback --dry-run one data
  hold_open alpha qemu-io -f raw nbd:unix:/run/duetproxy/data.sock
  is_refused 1 'clients are connected' snapshot rollback one data
  is_refused 1 'in use' delete data --data --yes
  let_go
  await_idle alpha data
  works snapshot rollback one data --no-undo
  does alpha data 'read -P 1 0 64k'
  # A rollback that runs on another host has this lock.
  hold_open $other flock /run/duetctl-data.lock sh -c 'echo locked; cat'
  is_refused 1 "changes this volume on $other" snapshot rollback --stop data
  let_go
  works snapshot rollback --stop data
}

try_verify_stop ()
{
  local slow
  if [ "$state" != healthy ]; then
    is_refused 1 'no comparison is running' verify --stop data
    return
  fi
  does alpha data 'write -P 6 4M 4M' # a verify skips holes
  on_machine alpha duetctl verify data --rate=64k > "$dir/slow" 2>&1 &
  slow=$!
  await alpha data .verify.active
  works verify --stop data
  [ "$result" = 0 ] || succeeds alpha verify --stop data
  ! wait $slow || fail "the comparison was not stopped: $(cat "$dir/slow")"
}

try_nodes ()
{
  run resize $((size += 1))M data
  [ "$state" != healthy ] || expect_status 0
  expect_status "${first_status[resize]:=$result}"
  works_if_healthy verify data || true
  works_if_healthy verify --accept data || true
  run verify --repair --from=alpha data
  [ "$state" != healthy ] || expect_status 0
  acts_on_own_copies verify --all
  works_if_healthy verify --hosts || true
  try_verify_stop
  works_if_healthy resync --full data --yes || true
  restore_roles
  works_if_healthy pause data || true
  works_if_healthy resume data || true
  restore_roles
  works_if_healthy switchover data || true
  restore_roles
  acts_on_own_copies switchover --all
  restore_roles
  needs_copy 0 restart data
  restore_roles
  acts_on_own_copies upgrade
  works_if_healthy upgrade --hosts || true
  needs_copy 1 promote data --force
  needs_copy 1 discard data --yes
  acts_on_own_copies discard --all --yes
  needs_copy 0 witness recover data --yes
  acts_on_own_copies witness recover --yes
}

try_clients ()
{
  works attach --proxy data
  # The tests in kernel/ have real devices.
  is_refused 2 'not an NBD device' attach data /dev/none
  is_refused 1 'not attached' detach data
  works take data
  works clients data
  shows "The holder is $at"
  works take --all
  shows 'data: skipped: this host is the holder already'
  works take --if-needed data
  works take --incoming data
  works take --other-host=online --writing data
  works take --refresh --other-host=online
  works release data
  works detach --proxy data
  works detach --all data
  works detach --from="$(printf '%s\n' "${up[@]}" | grep -vx -m 1 "$at")" data
  is_refused 2 'has no host' detach --from=nobody data
  restore_roles
}

try_volumes ()
{
  local from verb
  works create new 4M
  does "$at" new 'write -P 3 0 64k'
  from=$(hosts_of "$at" new)
  run move new --from="${from%,*}"
  expect_status "$([ "$state" = down ] && echo 1 || echo 0)"
  await_idle "$at" new
  works move new --pool=default
  works rename new renamed
  does "$at" renamed 'read -P 3 0 64k'
  works delete renamed --force --yes
  works list --deleted
  shows '^renamed '
  works_if_healthy undelete renamed && works delete renamed --force --yes
  works_if_healthy purge renamed --yes || true
  needs_all_hosts rebalance --dry-run
  works rebalance status
  # The unit of a move may start after its job has ended.
  works move --scheduled 0123456789abcdef
  works jobs
  is_refused 1 'job 1 does not exist' jobs cancel 1
  for verb in pause resume cancel; do
    is_refused 1 'the queue has no moves' rebalance $verb
  done
}

try_hosts ()
{
  needs_all_hosts pool add extra /srv/extra
  needs_all_hosts pool remove extra
  works pool --scheduled
  works pool replace default --stop
  needs_all_hosts apply --yes
  works set data
  needs_all_hosts set data write-back= --yes
  needs_all_hosts host maintenance beta
  works host maintenance --stop
  works host set beta --room=east
  works host set beta --room=
  if [ -n "${LONG:-}" ]; then
    needs_all_hosts host add --yes
    needs_all_hosts host repair --yes
  else
    never_works host add delta
    never_works host repair
  fi
  # Nobody confirms the next two plans.  Other tests add and remove hosts.
  never_works setup delta
  never_works host remove beta
  never_works teardown --yes
  never_works witness add delta --yes
  never_works witness replace delta --yes
  never_works witness remove --yes
}

try_mirror ()
{
  local pattern=$((size % 200 + 10)) name
  # "add" and "remove" take effect on the hosts that are up.
  is_partial=yes needs_all_hosts mirror add offsite --to=delta
  works mirror sync offsite
  works mirror
  works mirror list
  works mirror verify offsite
  # This command also verifies the mirror, which succeeds without the peer.
  is_partial=yes acts_on_own_copies verify --all
  shows "all its data equals"
  for name in states hold promote; do
    is_refused 1 'Run the command at the mirror' mirror $name offsite
  done
  succeeds delta mirror promote offsite --yes
  does delta data "write -P $pattern 1M 64k"
  works mirror return offsite --from=delta --yes
  does alpha data "read -P $pattern 1M 64k"
  is_partial=yes needs_all_hosts mirror remove offsite --yes
  restore_roles
}

# try_all STATE HOST...: the first host is that of the primary.
try_all ()
{
  local at one groups
  state=$1 up=("${@:2}") has_run=() first_status=()
  for at in "${up[@]}"; do
    [ -z "${SANITIZED_DUETCTL:-}" ] || [ "$at" = gamma ] || continue
    groups=(queries snapshots clients)
    [ -z "${LONG:-}" ] && [ "$at" = alpha ] || groups+=(nodes)
    [ -z "${LONG:-}" ] && [ "$at" != gamma ] || groups+=(volumes hosts mirror)
    for one in "${groups[@]}"; do
      "try_$one"
    done
  done
  for one in "${forms[@]}"; do
    [ -n "${has_run[gamma $one]:-}" ] || fail "this test lacks: duetctl $one"
  done
}

# ---------------------------------------------------------------- the states

# Each further volume would make the commands slower.
remove_extras ()
{
  local name
  for name in taken former small; do
    succeeds alpha delete $name --data --yes
  done
  on_machine beta rm /srv/extra/filler
  on_machine gamma rm /srv/extra/filler
  succeeds alpha pool remove extra
}

try_with_host_down ()
{
  does alpha data 'write -P 5 2M 30M'
  cut_power beta
  await alpha data '.state == "solo"'
  try_all down alpha gamma
}

# gamma gets the new copy, and beta returns as the host without one.  At this
# rate, the rebuild would need two hours.
try_during_rebuild ()
{
  echo resync-rate=4k >> "$(root_of alpha)/etc/duet/data.conf"
  on_machine alpha systemctl restart duet@data
  await alpha data '.state == "solo"'
  on_machine alpha systemd-run --unit=rebuild duetctl move data --from=beta
  await gamma data '.state == "syncing"'
  on_machine alpha systemctl stop rebuild
  give_power beta
  wait_for 60 '[ "$(hosts_of beta data)" = alpha,gamma ]'
  try_all rebuild alpha gamma beta
  finish_rebuild
}

finish_rebuild ()
{
  await gamma data '.state == "syncing"'
  sed -i /^resync-rate=/d "$(root_of alpha)/etc/duet/data.conf"
  on_machine alpha systemctl restart duet@data
  is_on data alpha,gamma
  succeeds beta verify data
  does beta data 'read -P 5 2M 30M'
}

# Fails if there is no report.
sanitizer_reports ()
{
  local name
  for name in alpha beta gamma delta; do
    cat "$(root_of $name)"/var/log/duet-sanitizer/* 2> /dev/null || true
  done | grep .
}

# These would override the options in the sanitized program.
unset ASAN_OPTIONS UBSAN_OPTIONS
start_blank_hosts alpha beta gamma delta
for name in alpha beta gamma delta; do
  # The test starts each round of the mirror itself.
  unit=$(root_of $name)/etc/systemd/system/duet-mirror@.service.d
  mkdir "$unit"
  printf '%s\n' '[Unit]' ConditionPathExists=/root/scheduled > "$unit/test.conf"
  printf '%s\n' '#!/bin/sh' 'cat >> /root/mails' |
    install /dev/stdin "$(root_of $name)/usr/sbin/sendmail"
  mkdir -m 1777 "$(root_of $name)/var/log/duet-sanitizer"
  [ -z "${SANITIZED_DUETCTL:-}" ] ||
    install "$SANITIZED_DUETCTL" "$(root_of $name)/usr/bin/duetctl"
  sync_disks $name
done
before_kills 'sanitizer_reports || true'
mount_pool alpha /srv/extra 16
mount_pool gamma /srv/extra 16
succeeds alpha setup beta gamma --yes
# On a busy machine, a failover would change the outcome of a command.
for name in alpha beta gamma; do
  printf '%s\n' dead=8s proxy-timeout=8s \
    >> "$(root_of $name)/etc/duet/pair.conf"
done
size=32
# beta is first, so that a search for a node begins at the host that fails.
succeeds alpha create data ${size}M --to=beta,alpha
for name in alpha beta gamma; do
  cp "$(root_of alpha)/var/lib/duet/data.img.duet" \
    "$(root_of $name)/root/sample.duet"
done
sync_disks beta
state=healthy
restore_roles
try_all healthy alpha beta gamma

echo 'A name has passed to another volume while a host could not be reached'
at=gamma
succeeds gamma create taken 4M --to=gamma,alpha
succeeds gamma snapshot create blank taken
does gamma taken 'write -P 4 0 64k'
succeeds gamma release taken
succeeds gamma switchover taken --to=this
on_machine gamma systemctl stop duet-cluster.timer duet-cluster.service \
  ssh.service
succeeds alpha rename taken former
succeeds alpha create taken 4M --to=alpha,beta
duetctl_at gamma snapshot rollback blank taken && wrong 'the wrong volume'
shows 'no snapshot "blank"'
on_machine gamma systemctl start duet-cluster.timer ssh.service
does alpha former 'read -P 4 0 64k'

echo 'A rollback needs room only on the hosts with a copy'
mount_pool beta /srv/extra 16
succeeds alpha pool add extra /srv/extra
succeeds alpha create small 4M --pool=extra --to=alpha,beta
does alpha small 'write -P 1 0 4M'
succeeds alpha snapshot create old small
does alpha small 'write -P 2 0 4M'
on_machine gamma fallocate -l 15M /srv/extra/filler
works snapshot rollback --dry-run old small
on_machine beta fallocate -l 6M /srv/extra/filler
wait_for 30 '! duetctl_at gamma snapshot rollback --dry-run old small'
shows 'beta has space for'

echo 'The last host refuses the change of a pool'
mount_pool beta /srv/other 16
is_refused 1 'folder on beta cannot change' pool add extra beta:/srv/other

if [ -n "${LONG:-}" ]; then
  remove_extras
  try_with_host_down
  try_during_rebuild
fi
! sanitizer_reports > /dev/null || fail 'a sanitizer has reported an error'
[ ! -s "$dir/wrong" ] || fail "$(cat "$dir/wrong")"
