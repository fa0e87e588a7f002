#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# prepare.sh FUNCTION [ARGUMENT...]: the steps of "duetctl setup" on one host.
# duetctl contains this script, because the other host may not have duet yet.
# Each step can be repeated, and its changes are durable when it succeeds.
set -euo pipefail
shopt -s inherit_errexit
export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin LVM_SUPPRESS_FD_WARNINGS=1
umask 022
data=/var/lib/duet

fail ()
{
  echo "duetctl: $HOSTNAME: $*" >&2
  exit 1
}

# Shows the output only after a failure.  The command does not write to ssh, so
# a lost connection cannot interrupt it.
quietly ()
{
  local output
  output=$("$@" 2>&1 < /dev/null 9>&-) || fail "$1 has failed: $output"
}

# append FILE LINE
append ()
{
  [ ! -s "$1" ] || [ -z "$(tail -c 1 "$1")" ] || echo >> "$1"
  echo "$2" >> "$1"
}

# --------------------------------------------------------------------- network

# For IPv4, -temporary would also hide a second address in the same network.
address_in ()
{
  local flags=()
  [[ $1 != *:* ]] || flags=(-temporary)
  ip -o address show to "$1" "${flags[@]}" 2> /dev/null |
    sed -En '1s/.* inet6? ([0-9a-f.:]+).*/\1/p' || true
}

# is_in NETWORK ADDRESS: is this one of the host's addresses in NETWORK?
is_in ()
{
  [[ $(ip -o address show to "$1" 2> /dev/null) = *" $2"[/\ ]* ]]
}

# networks_of ADDRESSES NETWORK: see prepare_find_networks.
networks_of ()
{
  local address found=$2 addresses=$1
  if [ -n "$2" ]; then
    addresses=
    [[ $1 != *,* ]] || ! is_in "$2" "${1%%,*}" || addresses=${1#*,}
  fi
  for address in ${addresses//,/ }; do
    address=$(ip -o address show to "$address" 2> /dev/null |
      sed -En '1s/.* inet6? ([0-9a-f.:/]+).*/\1/p' || true)
    [ -z "$address" ] || found+=${found:+,}$address
  done
  printf %s "$found"
}

# paths_with NETWORK ADDRESSES SSH-ADDRESS: see prepare_find_paths.
paths_with ()
{
  local first
  first=$(address_in "$1")
  if is_in "$1" "${2%%,*}"; then
    printf %s "$2"
  elif [[ -z $first || $first = "$3" ]]; then
    printf %s "$first"
  else
    printf %s "$first,$3"
  fi
}

# own_sshd ADDRESS PORT: prints the address and the port at which sshd listens,
# as similar to these as possible.
own_sshd ()
{
  sshd -T 2> /dev/null | tr -d '][' | awk -v address="$1" -v port="$2" '
    $1 == "listenaddress" {
      at = p = $2; sub (/:[0-9]+$/, "", at); sub (/.*:/, "", p)
      if (at == "0.0.0.0" || at == "::") at = address
      rank = 1 + 2 * (at == address) + (p == port)
      if (rank > best && at !~ /^127\.|^::1$/) { best = rank; found = at " " p }
    }
    END { print best ? found : address " " port }' || true
}

# describe NETWORKS [ADDRESS PORT]: prints the fields of struct setup_host.  The
# host gets a path in each of the NETWORKS in which it has an address, and needs
# the first one.  If it has only one path, the network of ssh is the second.
# ADDRESS is this host's end of the ssh connection, and PORT is the other end's.
# The other host reads them from sshd.
describe ()
{
  local client server port paths second network address wanted=${1%%,*}
  read -r client _ server port <<< "${SSH_CONNECTION:-}"
  second=$(address_in "${2-$server}")
  paths=$(address_in "${wanted:-$second}")
  [ -n "$paths" ] || fail "this host has no address in ${wanted:-the network \
of the ssh connection}.  Select the network for replication with" \
    "--network=CIDR."
  server=${second:-$paths} port=${port:-22}
  (($# < 3)) || read -r server port < <(own_sshd "$server" "$3")
  for network in ${1//,/ }; do
    address=$(address_in "$network")
    [[ -z $address || ,$paths, = *,"$address",* ]] || paths+=,$address
  done
  [[ $paths = *,* || ${second:-$paths} = "$paths" ]] || paths+=,$second
  printf '%s\n' "${HOSTNAME%%.*}" "$paths" "$client" \
    "$server" "$port" "$(system)" "$(installed)"
}

# ------------------------------------------------------------------------- ssh

# check_ssh_port NAME ADDRESSES PORT: one of the addresses must answer.
check_ssh_port ()
{
  local address
  for address in ${2//,/ }; do
    ! timeout 10 bash -c ': < "/dev/tcp/$1/$2"' - "$address" "$3" \
      2> /dev/null || return 0
  done
  fail "$1 cannot be reached at ${2%%,*}, port $3.  Allow ssh between all" \
    "hosts."
}

# Prints a default key of root that needs no passphrase, and then the host keys.
public_keys ()
{
  local key
  install -d -m 700 ~root/.ssh
  for key in ~root/.ssh/id_{rsa,ed25519,ecdsa}; do
    if [ ! -e "$key" ] && [[ $key != *_rsa ]]; then
      ssh-keygen -q -t "${key##*_}" -N '' -f "$scratch/key"
      cp "$scratch/key.pub" "$key.pub"
      install -m 600 "$scratch/key" "$key.new"
      sync "$key".{pub,new}
      mv "$key.new" "$key"
    fi
    ssh-keygen -y -P '' -f "$key" 2> /dev/null || continue
    cat /etc/ssh/ssh_host_*_key.pub
    return
  done
  fail 'all ssh keys of root have a passphrase.  duet needs one without.'
}

# trust NAME ADDRESSES PORT: reads the public_keys of the host NAME.  A key that
# is authorized already keeps its restrictions.
trust ()
{
  local kind key names=$1,$2
  [ "$3" = 22 ] || names="[${names//,/]:$3,[}]:$3"
  install -d -m 700 ~root/.ssh
  cd ~root/.ssh
  read -r kind key _
  grep -qs "^[^#]*$key" authorized_keys ||
    append authorized_keys "$kind $key root@$1"
  while read -r kind key _; do
    grep -qsxF "$names $kind $key" known_hosts ||
      append known_hosts "$names $kind $key"
  done
  sync -f .
}

# -------------------------------------------------------------------- packages

system ()
{
  echo "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release) on $(uname -m)"
}

# Prints NAME=VERSION for each installed package of duet, on one line.
installed ()
{
  dpkg-query -W -f '${db:Status-Status} ${Package}=${Version}\n' \
    nbdkit-plugin-duet duet-{tools,nbdkit,proxmox} 2> /dev/null |
    sed -En 's/^(installed|triggers-[a-z]+) //p' | paste -sd ' ' || true
}

# needed SYSTEM INSTALLED: prints the packages of the first host that are
# missing or older here.
needed ()
{
  local package own names=()
  if [ "$1" != "$(system)" ] || [ -z "$2" ]; then
    [ -z "$2" ] ||
      echo "duetctl: $HOSTNAME cannot use the packages for $1." >&2
    command -v duetctl > /dev/null || fail 'duet is missing.  Install it there.'
    return
  fi
  for package in $2; do
    own=$(installed | sed -En "s/.*${package%=*}=([^ ]*).*/\1/p")
    [[ $package != duet-proxmox=* || -n $own ||
       -e /usr/share/perl5/PVE/Storage.pm ]] || continue
    dpkg --compare-versions "$own" ge "${package#*=}" ||
      names+=("${package%=*}")
  done
  printf %s "${names[*]}"
}

# pack NAMES: prints an archive of these packages.  They are made from the
# installed files, because years later the original ones may be lost.
pack ()
{
  local name file
  cd "$scratch"
  for name in $1; do
    mkdir -p "$name/DEBIAN"
    dpkg-query -L "$name" | sed -n 's,^/,,p' |
      tar -c -C / --no-recursion --ignore-failed-read \
        --warning=no-failed-read -T - | tar -x -C "$name"
    for file in $(dpkg-query --control-list "$name"); do
      cp "$(dpkg-query --control-path "$name" "$file")" "$name/DEBIAN/$file"
    done
    dpkg-query -s "$name" | grep -vE '^(Status|Config-Version|Triggers-\w+):' \
      > "$name/DEBIAN/control"
    quietly dpkg-deb -Zgzip -z1 -b "$name"
  done
  tar -c ./*.deb | base64
}

report_dpkg_lock ()
{
  local holder
  holder=$(lslocks -nro COMMAND,PID,PATH 2> /dev/null |
    sed -n 's, /var/lib/dpkg/lock-frontend$,,p') || true
  [ -z "$holder" ] || echo "  $HOSTNAME waits for dpkg, which another program" \
    "uses (${holder/ /, process })" >&2
}

# Installs the output of pack.
install_packages ()
{
  # Some images set force-unsafe-io.  A power cut then leaves damaged programs.
  local apt=(apt-get install -y -q -o DPkg::Lock::Timeout=600
    -o DPkg::Options::=--refuse-unsafe-io)
  export DEBIAN_FRONTEND=noninteractive
  base64 -d | tar -x -C "$scratch"
  report_dpkg_lock
  (quietly "${apt[@]}" "$scratch"/*.deb) 2> /dev/null || {
    echo "  $HOSTNAME updates its package lists, and tries again" >&2
    # A power cut may have stopped dpkg, and a new host has no package lists.
    dpkg --configure -a &> /dev/null || true
    apt-get update &> /dev/null || true
    quietly "${apt[@]}" "$scratch"/*.deb
  }
  sync -f /usr /etc /var/lib
}

# ----------------------------------------------------------------------- space

list_pools ()
{
  { lvs --noheadings -o lv_full_name -S segtype=thin-pool || true
    zpool list -H -o name || true; } 2> /dev/null | tr -d ' ' | paste -sd ' '
}

# choose_pool [POOL]: the default is the pool from the installer of Proxmox VE,
# or else the only one.  Only the name of a thin pool has a slash.
choose_pool ()
{
  local all pool
  all=$(list_pools)
  [ -n "$all" ] || fail "--size needs a thin pool of LVM or a ZFS pool.  Omit" \
    "the option, and mount a file system at $data."
  (($# > 0)) || set -- pve/data rpool "$all"
  for pool; do
    [[ $pool != *' '* && " $all " = *" $pool "* ]] && echo "$pool" && return
  done
  fail "select one of these with --from=POOL: $all"
}

# plan_space SIZE [POOL]: prints what make_space will do.  SIZE may be empty.
# Sets $pool if there is something to do.
plan_space ()
{
  local mount listed
  pool=
  mount=$(findmnt -nfo TARGET -T $data || findmnt -nfo TARGET -T /var/lib)
  listed=$(findmnt -nfo SOURCE --fstab -M $data 2> /dev/null || true)
  if [ "$mount" = $data ]; then
    echo "keep the file system at $data${1:+; --size does not change it}"
    return
  fi
  [ -z "$1" ] || pool=$(choose_pool "${@:2}")
  [ -z "$listed" ] || [ "$listed" = "/dev/${pool%/*}/duet" ] ||
    fail "$data is in /etc/fstab, but not mounted.  Mount it."
  if [ -z "$1" ] && [ "$mount" = / ]; then
    echo "store volumes in $data, on the ROOT file system, except for a margin"
    if [ -n "$(list_pools)" ] && [ -z "$(ls -A $data/ 2> /dev/null)" ]; then
      echo '    (--size=500G would give them a file system of their own)'
    else
      echo '    (for a file system of their own, mount one there first)'
    fi
  elif [ -z "$1" ]; then
    echo "store volumes in $data, on the file system $mount"
  elif [ -n "$(ls -A $data/ 2> /dev/null)" ]; then
    fail "a new file system would hide the files in $data.  Omit --size."
  elif has_space; then
    echo "mount the existing ${pool%/*}/duet at $data"
  else
    echo "create ${pool%/*}/duet with $1 in $pool, and mount it at $data"
  fi
}

has_space ()
{
  if [[ $pool = */* ]]; then
    lvs "${pool%/*}/duet"
  else
    zfs list "$pool/duet"
  fi &> /dev/null
}

# bytes_per_inode DEVICE: a volume or a snapshot has at most three files, so
# one inode for each MiB is enough.  A small file system gets 65,536 inodes, or
# the usual one for 16 KiB if that gives fewer.
bytes_per_inode ()
{
  local bytes=$(($(blockdev --getsize64 "$1") / 65536))
  echo $((bytes < 16384 ? 16384 : bytes > 1048576 ? 1048576 : bytes))
}

# The volume gets its name after mkfs, so an existing one is never formatted.
make_thin_volume ()
{
  local group=${pool%/*} new=duet-unformatted
  # The host must boot without the pool.  old-pools.c has the same options.
  local options=discard,nofail,x-systemd.device-timeout=60s
  if ! has_space; then
    lvs "$group/$new" &> /dev/null ||
      quietly lvcreate -V "$1" -T "$pool" -n $new
    quietly lvchange -ay "$group/$new"
    quietly mkfs.ext4 -F -i "$(bytes_per_inode "/dev/$group/$new")" \
      "/dev/$group/$new"
    quietly lvrename "$group" $new duet
  fi
  quietly lvchange -ay "$group/duet"
  [[ $(blkid "/dev/$group/duet") = *' TYPE="ext4"'* ]] ||
    fail "$group/duet exists, and has no ext4.  Rename it, or mount it."
  findmnt --fstab -M $data &> /dev/null ||
    append /etc/fstab "/dev/$group/duet $data ext4 $options 0 2"
  mkdir -p $data
  sync -f /etc $data
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
  findmnt -M $data > /dev/null || quietly mount $data
}

# make_space SIZE [POOL]
make_space ()
{
  plan_space "$@" > /dev/null
  if [ -z "$pool" ]; then
    return
  elif [[ $pool = */* ]]; then
    make_thin_volume "$1"
  elif has_space; then
    [ "$(zfs get -Ho value mountpoint "$pool/duet")" = $data ] ||
      fail "$pool/duet exists, and has another mountpoint.  Rename it, or" \
        "run: zfs set mountpoint=$data $pool/duet"
    quietly zfs mount "$pool/duet"
  else
    # With an inherited sync=disabled, flushes would not be durable.
    quietly zfs create -o "quota=$1" -o recordsize=16K -o mountpoint=$data \
      -o sync=standard "$pool/duet"
  fi
  findmnt -M $data > /dev/null ||
    fail "${pool%/*}/duet is not mounted at $data."
}

# Keeps duet from using $data while its file system is not mounted.
guard_space ()
{
  local output
  output=$(exec -a duet-start duetctl --after-install 2>&1 < /dev/null 9>&-) ||
    fail "$output"
}

[ $UID = 0 ] || fail 'the setup needs root on both hosts.'
# A step of an interrupted setup may still run.
exec 9> /run/duet-setup.lock
flock -w 2 9 || echo "  $HOSTNAME waits for a step of an earlier setup" >&2
flock -w 600 9 || fail 'an earlier setup still runs.'
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
# If bash reads this script from its input, the rest is for the function.
"$@"; exit
