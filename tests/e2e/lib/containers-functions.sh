# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# containers-functions.sh: two virtual machines, alpha and beta, as a cluster of
# Proxmox VE that can run containers.  Sourced after functions.sh, with $GUEST
# built from tests/proxmox/containers/guest.sh.  Both mount the folder $pve as
# /etc/pve.

. tests/e2e/lib/kernel-functions.sh
. tests/e2e/lib/etcd-functions.sh

require_command ip nsenter qemu-img
guest_cpus=1
guest_mib=1024
pve=$dir/pve
declare -A number=([alpha]=1 [beta]=2) machine=()
# boot_guest runs with a folder for each host, and may end the test.
at_exit "dir=$dir"

# select_host NAME: the functions of kernel-functions.sh then use this host.
select_host ()
{
  read -r qemu to_guest from_guest <<< "${machine[$1]}"
}

# try_on NAME SCRIPT: runs SCRIPT up to its first failure.  $said is its output.
try_on ()
{
  local began=$SECONDS status=0
  select_host "$1"
  try_guest 300 "bash -e -o pipefail -c \
    \"\$(echo $(base64 -w 0 <<< "$2") | base64 -d)\" < /dev/null" || status=$?
  printf '%s\n' "$1# $2" "$said" "($((SECONDS - began)) s)" \
    >> "$dir/commands.log"
  return $status
}

on ()
{
  try_on "$@" || fail "$1: $2: $said"
}

# Serves $pve to the host NAME, with the program from the guest's own system.
share_pve ()
{
  local system=$PWD/build-deps/machines/trixie-containers
  local libraries=$system/usr/lib/x86_64-linux-gnu
  rm -f "$dir/$1/pve.sock"
  "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries" \
    "$system/usr/libexec/virtiofsd" --socket-path="$dir/$1/pve.sock" \
    --shared-dir="$pve" --cache=never > "$dir/$1/virtiofsd.log" 2>&1 &
  tracked+=($!)
  wait_for 20 "[ -S $dir/$1/pve.sock ]" || fail "$(< "$dir/$1/virtiofsd.log")"
}

# Emulation is faster with an older processor model, and with norandmaps and
# init_on_alloc=0.
power_on ()
{
  local own=$dir/$1
  share_pve "$1"
  root_disk=(-drive "file=$own/root.qcow2,if=virtio,cache=unsafe")
  guest_words="root=/dev/vda rw net.ifnames=0 norandmaps init_on_alloc=0 \
systemd.hostname=$1 systemd.default_timeout_start_sec=900"
  guest_net=tap,ifname=$1,script=no,downscript=no
  dir=$own at switch boot_guest -cpu Westmere \
    -global "virtio-net-pci.mac=52:54:00:00:00:0${number[$1]}" \
    -object "memory-backend-memfd,id=memory,size=${guest_mib}M,share=on" \
    -machine memory-backend=memory \
    -chardev "socket,id=pve,path=$own/pve.sock" \
    -device vhost-user-fs-pci,chardev=pve,tag=pve
  machine[$1]="$qemu $to_guest $from_guest"
}

await_boot ()
{
  on "$1" 'systemctl start multi-user.target
    systemd-run --quiet --unit=pve-commands pve-commands.pl'
}

# try_pve NAME pct|vzdump WORDS: runs the command, after the shell of that host
# has expanded WORDS.
try_pve ()
{
  try_on "$1" "echo ${*:2} > /run/pve/request
    read -r status < /run/pve/status; cat /run/pve/output; [ \$status = 0 ]"
}

# The host loses its caches, but its disks lose no write.
cut_power ()
{
  select_host "$1"
  kill -KILL "$qemu"
  wait "$qemu" 2> /dev/null || true
}

# cluster_sees NAME online|offline: the other host is online.
cluster_sees ()
{
  echo "{\"node_status\": {\"$1\": \"$2\"}}" > "$pve/ha/manager_status"
}

create_host ()
{
  mkdir -p "$dir/$1" "$pve/nodes/$1"/{lxc,qemu-server}
  ln -s "$1/guest.log" "$dir/$1.log"
  qemu-img create -q -f qcow2 -F raw -b "$(realpath "$GUEST/root.img")" \
    "$dir/$1/root.qcow2" 3G
  ip -n "$net-switch" tuntap add "$1" mode tap
  ip -n "$net-switch" link set dev "$1" master sw up
  power_on "$1"
}

configure_host ()
{
  await_boot "$1"
  on "$1" "
    printf '%s\n' '127.0.0.1 localhost' '192.0.2.1 alpha' '192.0.2.2 beta' \
      > /etc/hosts
    sed -i s/10.77.0.21/192.0.2.${number[$1]}/ /etc/network/interfaces
    ip address flush eth0
    ip address add 192.0.2.${number[$1]}/24 dev eth0
    echo 'pve /etc/pve virtiofs defaults' >> /etc/fstab
    mount /etc/pve
    resize2fs /dev/vda
    ln -s /etc/pve/nodes/$1 /etc/pve-local
    echo $1 \$(< /etc/ssh/ssh_host_ed25519_key.pub) \
      > /etc/pve/local/ssh_known_hosts
    sync"
}

show_journals ()
{
  local name
  [ "$status" -ne 0 ] || return 0
  for name in "${!machine[@]}"; do
    select_host "$name"
    ! is_alive "$qemu" || (
      patience=1
      try_guest 60 'journalctl -b -n 40 -o short-monotonic'
      printf '%s\n' "--- $name" "$said")
  done
}

# The plugin's calls from alpha then share this connection.  Their own ones time
# out after six seconds, which is too early for an emulated host under load.
keep_ssh_open ()
{
  on alpha 'ssh -fNM -oControlPath=/run/duet-ssh-%C -oHostKeyAlias=beta \
    -oUserKnownHostsFile=/etc/pve/nodes/beta/ssh_known_hosts 192.0.2.2 \
    > /dev/null 2>&1'
}

# Boots both hosts, and adds the storage "duet" as a user does.  Emulated nodes
# and proxies need longer timeouts.
start_cluster ()
{
  before_kills show_journals
  make_switch
  mkdir -p "$pve"/{ha,priv}
  ln -s /etc/pve-local "$pve/local"
  ln -s local/lxc "$pve/lxc"
  create_host alpha
  create_host beta
  configure_host alpha
  configure_host beta
  on alpha 'duet-proxmox setup --yes'
  on alpha 'printf "%s\n" beat=2000 dead=20000 proxy-timeout=20000 \
      >> /etc/duet/pair.conf
    duetctl apply --yes'
  keep_ssh_open
}
