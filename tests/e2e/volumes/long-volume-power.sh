#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Both hosts lose power in the middle of each kind of command.  After the boot,
# the command is complete or undone on both hosts.
#
# The cut follows every STRIDE-th fsync of the command on each host, and its
# end.  KINDS selects commands, and SEED repeats a run.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/power-functions.sh

require_command etcd openssl ss
stride=${STRIDE:-11}
seed=${SEED:-$RANDOM}
echo "SEED=$seed"
RANDOM=$seed
ssh=--peer-via=ssh

start_power_hosts 'alpha beta gamma'
succeeds alpha create one 16M $ssh
use one 'write -P 1 0 64k'
succeeds alpha snapshot create monday one
on_machine alpha sh -c 'head -c 64k /dev/zero | tr "\0" "\1" > image.raw'
sync_disks alpha

# undone: the command must not have reported success.
undone ()
{
  [ $interrupted = yes ] || fail 'a command that has succeeded is undone'
}

# is_gone VOLUME: a cut can leave the temporary file of a task that has not
# begun.  The last round has no interruption, and must delete that file too.
is_gone ()
{
  local left
  left=$(traces_of "$1")
  [ $interrupted = no ] || left=$(sed '\|:/etc/duet/.*ing\.new$|d' <<< "$left")
  [ -z "$left" ] || fail "files of $1 remain: $left"
}

# Each try_KIND HOST COUNT runs one command, and restores the previous state.

# try_new_volume IMAGE HOST COUNT
try_new_volume ()
{
  cut_during "$2" "$3" create vm 16M "--from=$1" $ssh
  if exists vm; then
    is_whole vm 1
    succeeds alpha delete vm --data --yes $ssh
  else
    undone
  fi
  is_gone vm
}

try_create () { try_new_volume /root/image.raw "$@"; }
try_clone () { try_new_volume snapshot/monday@one "$@"; }

try_delete ()
{
  succeeds alpha create vm 16M $ssh
  use vm 'write -P 2 0 64k'
  succeeds alpha snapshot create monday vm
  cut_during "$@" delete vm --data --yes $ssh
  if exists vm; then
    undone
    is_whole vm 2
    succeeds alpha delete vm --data --yes $ssh
  fi
  is_gone vm
}

try_rename ()
{
  cut_during "$@" rename one two $ssh
  if exists two; then
    is_gone one
    is_whole two 1
    succeeds alpha rename two one $ssh
  else
    undone
  fi
  is_gone two
}

try_pool ()
{
  cut_during "$@" pool add slow /srv/slow $ssh
  pair_has '^pool=' || { undone; succeeds alpha pool add slow /srv/slow $ssh; }
  cut_during "$@" pool remove slow $ssh
  ! pair_has '^pool=' || { undone; succeeds alpha pool remove slow $ssh; }
}

# The nodes connect only if both have the same durability.
try_apply ()
{
  local mode=flush root
  root=$(root_of alpha)
  ! pair_has durability=flush || mode='write'
  { grep -v ^durability= "$root/etc/duet/pair.conf"; echo durability=$mode; } \
    > "$root/run/wanted.conf"
  cut_during "$@" apply --from=/run/wanted.conf --yes
  pair_has durability=$mode || undone
}

# check_witnesses COUNT: gamma and both hosts have this many instances.
check_witnesses ()
{
  local found
  found=$(find {"$(root_of alpha)","$(root_of beta)"}/etc/duet \
            "$(root_of gamma)/etc/systemd/system" -maxdepth 1 \
            -name '*witness-*' ! -name '*.new')
  [ "$(wc -w <<< "$found")" = $((3 * $1)) ] || fail "witnesses: $found"
}

cut_witness ()
{
  cut_power gamma
  give_power gamma
}

try_witness ()
{
  cut_during "$@" witness add gamma --yes
  if pair_has '^etcd='; then
    cut_witness
    check_witnesses 1
    wait_for 30 'duetctl_at alpha witness' || fail "$(cat "$dir/says")"
    is_whole one 1
    succeeds alpha witness remove --yes
    cut_witness
  else
    undone
  fi
  check_witnesses 0
}

for kind in ${KINDS:-create clone delete rename pool apply witness}; do
  for host in alpha beta; do
    step=$stride
    # These commands sync only a few times.
    case $kind in pool | apply | witness) step=$(((stride + 2) / 3)) ;; esac
    count=$((1 + RANDOM % step)) interrupted=yes
    while [ $interrupted = yes ]; do
      echo "$kind: cut after fsync $count on $host"
      "try_$kind" $host $count
      is_whole one 1
      count=$((count + step))
    done
  done
done
