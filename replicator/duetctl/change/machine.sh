#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# machine.sh FUNCTION [ARGUMENT...]: the survey and the steps of a change on one
# machine.  duetctl contains this script, because the machine may have an older
# duet, or none.  Each step can be repeated, and is durable when it succeeds.
set -euo pipefail
shopt -s inherit_errexit nullglob nocasematch
export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin
folder=${DUET_CONF_DIR:-/etc/duet}
logins=~root/.ssh/authorized_keys
machine=
read -r machine 2> /dev/null < /etc/machine-id || true

fail ()
{
  echo "duetctl: $HOSTNAME: $*" >&2
  exit 1
}

# ---------------------------------------------------------------------- survey

# The same key may be stored with other line ends, or in another encoding.
describe_key ()
{
  local path=${2%"${2##*[^[:blank:]]}"}
  [ ! -r "$path" ] || echo "$1 $(tr -cd '!-~' < "$path" | sha256sum)"
}

describe_pair ()
{
  local line text
  local pattern="^[[:blank:]]*([a-z-]+)[[:blank:]]*=[ \"']*([^\"'#]*)"
  text=$(tr -cd '\t\n -~' < "$folder/pair.conf")
  echo "conf $(cksum <<< "$text")"
  while IFS= read -r line; do
    [[ $line =~ $pattern ]] || continue
    case ${BASH_REMATCH[1]} in
      node | etcd-prefix) echo "node $line" ;;
      tls-psk) describe_key link "${BASH_REMATCH[2]}" ;;
      nbd-tls-psk) describe_key nbd "${BASH_REMATCH[2]}" ;;
      etcd-ca) [[ ! $line =~ /witness-([0-9a-f]{8})\.pem ]] ||
        echo "witness ${BASH_REMATCH[1]}" ;;
    esac
  done <<< "$text"
}

stamp ()
{
  [[ ! -e $folder/pair.conf || ! -e $folder/pair.json ]] ||
    cksum < "$folder/pair.json"
}

# A cluster of Proxmox VE manages the logins of its hosts itself.
describe_logins ()
{
  local file key
  for file in ~root/.ssh/id_{rsa,ed25519,ecdsa}; do
    [ ! -e "$file" ] || [ -e "$file.pub" ] ||
      ssh-keygen -y -P '' -f "$file" 2> /dev/null |
      sed -E 's/^[^ ]* ([^ ]*).*/key \1/' || true
  done
  for file in ~root/.ssh/*.pub; do
    read -r _ key _ < "$file" || true
    echo "key $key"
  done
  [ ! -r $logins ] || [[ -L $logins && $(realpath $logins) = /etc/pve/* ]] ||
    sed -En 's/^([^#]*[ "])?(ssh|ecdsa)-[^ ]+ +(AAAA[^ ]+) */login \3 /p' \
      $logins
}

# describe [REQUEST...]: prints the lines that facts.c reads.  The first REQUEST
# that duetctl knows lists the copies.  Each one has several words.
describe ()
{
  local id bound boot file request
  # The nodes are asked meanwhile.
  # shellcheck disable=SC2086
  exec 3< <(exec 2> /dev/null < /dev/null
    for request; do echo '{}' | duetctl $request && break; done)
  echo "name ${DUET_NODE:-$HOSTNAME}"
  # A clone differs in the first, and a container in the second.
  read -r boot < /proc/sys/kernel/random/boot_id
  echo "token $boot $(readlink /proc/self/ns/net) $HOSTNAME $folder"
  ! read -r id bound 2> /dev/null < "$folder/host.id" ||
    [ "$bound" != "$machine" ] || echo "id $id"
  ip -o address show 2> /dev/null | sed -En '/scope host| fe80:/d
    s/.* inet6? ([0-9a-f.:]+).*/address \1/p' || true
  for file in /var/lib/duet-witness/*; do
    echo "instance ${file##*/}"
  done
  (($# == 0)) || duetctl --version 2> /dev/null < /dev/null || true
  describe_logins
  echo "stamp $(stamp)"
  if [ -e "$folder/pair.conf" ]; then
    describe_pair
    [ ! -e "$folder/pair.json" ] || sed 's/^/record /' "$folder/pair.json"
  fi
  sed 's/^/copies /' <&3
}

# ----------------------------------------------------------------------- steps

# replace FILE TEXT: nodes may read the file.
replace ()
{
  umask 027
  printf '%s\n' "$2" > "$1.new"
  chgrp --reference="$folder" "$1.new"
  sync "$1.new"
  mv "$1.new" "$1"
  sync "$folder"
}

# identify ID
identify ()
{
  replace "$folder/host.id" "$1 $machine"
}

# store_record STAMP: fails if the record has changed since the survey.
store_record ()
{
  local text
  text=$(cat)
  [[ $text = *'}' ]] || fail 'the record has arrived incomplete.'
  exec 9< "$folder"
  flock 9
  [ "$(stamp)" = "$1" ] ||
    fail "another command has changed $folder/pair.json.  Run this one again."
  replace "$folder/pair.json" "$text"
}

# Reads keys, and turns their lines into comments.
revoke ()
{
  local file key
  file=$(realpath $logins)
  while read -r key; do
    sed -i "\\,^[^#]* $key,s/^/# removed by duet: /" "$file"
  done
  sync -f "$file"
}

stop_timer ()
{
  [ ! -L /etc/systemd/system/timers.target.wants/duet-cluster.timer ] ||
    systemctl disable -q --now duet-cluster.timer duet-cluster.service
}

# Ends this host's timer, its status page and its member of etcd.
leave_cluster ()
{
  local file unit
  stop_timer
  for file in /var/lib/duet-witness/*/member-of-cluster; do
    file=${file%/*} unit=duet-witness-${file##*/}.service
    systemctl disable -q --now "$unit" || true
    rm -rf "/etc/systemd/system/$unit" "$file"
  done
  systemctl stop duet-status.service 2> /dev/null || true
  rm -f /run/duet-{world,report,members}.json
}

# Only proxies are left of these volumes.
forget_cluster ()
{
  local file name
  leave_cluster
  for file in *.conf; do
    grep -qs '^placement=' "./$file" || continue
    name=${file%.conf}
    systemctl disable -q --now "duetproxy@$name".{socket,service}
    rm -f "/var/lib/duetproxy/$name".state{,.turn} \
      "./$name".{placing,node,conf}
  done
  rm -f cluster{,-logins,-left}.json witness-*.pem.members
  sync -f /etc
}

# Reads names of volumes.  duet-start keeps their units from starting again.
stop ()
{
  sed 's/.*/duet@&.service/' | xargs -r systemctl stop
  if [ -e "$folder/cluster.json" ]; then
    # A host leaves without clients.  Its proxies would keep connecting.
    systemctl stop 'duetproxy@*.service'
    # Its member of etcd votes until the volumes have left that etcd.
    stop_timer
  else
    leave_cluster
  fi
}

# Reads the paths of the pair's witness files, and deletes other unused ones.
drop_witnesses ()
{
  local file known
  known=$(cat)
  cd "$folder"
  for file in witness-*.pem; do
    [[ $known = *"/$file"* ]] || grep -qsF "/$file" ./*.conf /dev/null ||
      rm -f "$file"{.members,}
  done
  sync .
}

# Reads keys like revoke.  A volume with other nodes may use a file of the pair.
forget ()
{
  local file
  [ ! -e $logins ] || revoke
  cd "$folder" 2> /dev/null || return 0
  [ ! -e cluster.json ] || forget_cluster
  rm -f maintenance.json pool-*.replacing
  for file in pair.{psk,nbd.psk} witness-*.pem; do
    grep -qsF --exclude=pair.conf "/$file" ./*.conf /dev/null || rm -f "$file"
  done
  # A task for a host that was away would block a volume of the next pair.
  for file in *.deleting *.renaming; do
    [ -e "${file%.*}.conf" ] || rm -f "./$file"
  done
  sync .
  rm -f pair.{applied,applying,installing,pooling,conf,json}{,.new} host.id
  sync .
}

# --------------------------------------------------------------------- network

# listen ADDRESSES PORTS: accepts connections on those that are free, because a
# closed port cannot be told from a firewall that rejects.  Prints the process.
listen ()
{
  perl -MIO::Socket::IP -e '
    my @open = map { my $address = $_; map { IO::Socket::IP->new (Listen => 99,
      LocalHost => $address, LocalPort => $_, ReuseAddr => 1) } split (/ /,
      $ARGV[1]) } split (/,/, $ARGV[0]);
    if (my $child = fork ()) { print $child; exit }
    close (STDOUT); close (STDERR); sleep (60)' -- "$@" < /dev/null
}

# range_of PORT: the first port of the volumes, or an end of the range of etcd.
range_of ()
{
  case $1 in
    2390 | 2419) echo '2390 to 2419, for etcd' ;;
    *) echo "$1 to $(($1 + 999))" ;;
  esac
}

# check_ports NAME ADDRESSES PORTS SECONDS: the host NAME must accept each
# connection in that time.  pve-firewall loads new rules only every ten seconds.
check_ports ()
{
  local address port waits='' end=$((SECONDS + $4))
  for address in ${2//,/ }; do
    for port in $3; do
      until timeout 3 bash -c ': < "/dev/tcp/$1/$2"' - "$address" "$port" \
              2> /dev/null; do
        ((SECONDS < end)) ||
          fail "$1 cannot be reached at $address, port $port.  Check the" \
            "network, and allow TCP ports $(range_of "$port")."
        [ -n "$waits" ] || echo "  $HOSTNAME waits up to $4 seconds for port" \
          "$port of $1 ($address)" >&2
        waits=yes
        sleep 0.5
      done
    done
  done
}

# If bash reads this script from its input, the rest is for the function.
"$@"; exit
