#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A move, a removal and a rebuild are jobs.  Each outlasts its command, and any
# host shows and cancels it.  A guest writes meanwhile.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/rebalance-functions.sh

# job_shows HOST KIND CONDITION: waits until the newest job of KIND fulfills a
# jq CONDITION, and sets $job to its number.
job_shows ()
{
  local filter="map(select(.kind == \"$2\")) | max_by(.id) | select($3) | .id"
  wait_for 120 "duetctl_at $1 jobs --json &&
    jq -e '$filter' '$dir/says' > '$dir/job' || ! sleep 1" ||
    fail "$2, $3: $(cat "$dir/says")"
  job=$(cat "$dir/job")
}

# begin HOST WORD...: runs duetctl until kill_command.
begin ()
{
  on_machine "$1" systemd-run -q -G -u command duetctl "${@:2}"
}

kill_command ()
{
  on_machine "$1" systemctl kill -s KILL command
}

is_receiving ()
{
  wait_for 60 "files_of $1 | grep -q incoming" || fail "$1 receives no copy"
}

# set_rate HOST [RATE]: limits the next move from there.
set_rate ()
{
  local conf
  conf=$(root_of "$1")/etc/duet/data.conf
  sed -i /^resync-rate=/d "$conf"
  [ $# -eq 1 ] || echo "resync-rate=$2" >> "$conf"
}

all=(alpha beta gamma)
start_blank_hosts "${all[@]}"
succeeds alpha setup beta gamma --yes
succeeds beta jobs
said 'no job so far'
succeeds alpha set dead=4s --yes
succeeds alpha create data 16M --to=alpha,beta
does alpha data 'write -P 1 4M 12M'
start_guest alpha data

echo 'A move is cancelled from another host, and undone'
set_rate beta 100K
begin alpha move data --from=beta --to=gamma
is_receiving gamma
kill_command alpha
job_shows gamma move '.state == "running" and .moves[0].to == "gamma"'
refused_at 1 "duetctl jobs cancel $job" gamma move data --from=alpha
refused_at 2 'not the number of a job' gamma jobs cancel data
succeeds gamma jobs cancel "$job"
refused_at 1 "job $job has ended" gamma jobs cancel "$job"
all_is_well "${all[@]}"
is_on data alpha,beta

echo 'A move outlasts its command, and a restart of the host that sends it'
begin alpha move data --from=beta --to=gamma
is_receiving gamma
kill_command alpha
job_shows alpha move '.state == "running"'
set_rate beta
sync_disks beta
cut_power beta
give_power beta
job_shows alpha move ".id == $job and .done_moves == 1"
is_on data alpha,gamma

echo 'A cancelled removal keeps its host'
set_rate gamma 100K
begin beta host remove gamma --yes
is_receiving beta
kill_command beta
job_shows alpha removal '.leaving == ["gamma"]'
succeeds alpha jobs
said "^job $job, removal: running, .* duetctl host remove gamma"
succeeds alpha jobs cancel "$job"
set_rate gamma
all_is_well "${all[@]}"
succeeds beta host
said '^gamma  *up  *1'

echo 'A cancelled rebuild is a problem, whose advice rebuilds the copy'
for name in "${all[@]}"; do
  echo rebuild-after=1s >> "$(root_of "$name")/etc/duet/pair.conf"
done
on_machine alpha systemctl mask -q --runtime duet-move@.service
cut_power gamma
job_shows beta rebuild '.moves[0].from == "gamma"'
succeeds beta jobs cancel "$job"
said 'WARNING: .* keeps one copy'
on_machine alpha systemctl unmask -q --runtime duet-move@.service
wait_for 60 "! duetctl_at beta health &&
  grep -q 'job $job was cancelled' '$dir/says' || ! sleep 1" ||
  fail "$(cat "$dir/says")"
said 'duetctl move data --to=beta'
[ "$(hosts_of beta data)" = alpha,gamma ] || fail 'the rebuild has begun'
succeeds beta move data --to=beta
said 'its copies on alpha and beta are in sync'
job_shows beta rebuild '.moves == []'
stop_guest data
succeeds beta switchover data --to=this
does beta data 'read -P 1 4M 12M'
