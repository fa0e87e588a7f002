# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# proxmox-functions.sh: two hosts with the storage plugin for Proxmox VE, and
# with the stand-in for Proxmox VE's modules.  Sourced after functions.sh.

. tests/e2e/lib/hosts-functions.sh

require_command perl qemu-io
perl -MJSON -e 1 2> /dev/null || skip 'no JSON for Perl (libjson-perl)'

pve=$hosts_dir/pve # /etc/pve of both hosts

# start_cluster [LINE...]: boots both hosts.  Each LINE is added to pair.conf.
# The host $third is booted too, but is not in the cluster.
# shellcheck disable=SC2120 # tests pass the lines
start_cluster ()
{
  local name
  mkdir -p "$pve"/{ha,priv}
  ln -s nodes/alpha "$pve/local"
  start_these_hosts "alpha beta ${third:-}" "$@"
  cluster_has alpha beta
  for name in alpha beta; do
    install_proxmox "$name"
  done
}

# install_proxmox NAME: the host gets the stand-in, and the files of the package
# duet-proxmox.
install_proxmox ()
{
  local root unit from=replicator/proxmox
  root=$(root_of "$1")
  cp -r tests/proxmox/stand-in/PVE "$root/usr/share/perl5/"
  install -D -t "$root/usr/share/perl5/PVE/Storage/Custom" $from/DuetPlugin.pm
  install tests/proxmox/stand-in/pvesm $from/duet-proxmox "$root/usr/sbin"
  install -D -t "$root/usr/libexec" $from/duet-ha-rule
  cp $from/duet-ha-rule.{service,timer} "$root/usr/lib/systemd/system"
  install tests/tools/call-plugin.pl "$root/usr/sbin/call-plugin"
  for unit in duet duetproxy duet-attach; do
    install -D -m 644 -t "$root/etc/systemd/system/$unit@.service.d" \
      $from/proxmox.conf
  done
  sync_disks "$1"
}

# cluster_has NAME...: the effect of "pvecm add" and "pvecm delnode".
cluster_has ()
{
  local name
  for name; do
    mkdir -p "$pve/nodes/$name/qemu-server"
    echo "$name $(cat "$hosts_dir/key.pub")" \
      > "$pve/nodes/$name/ssh_known_hosts"
    echo "$name ${address[$name]}"
  done > "$pve/members"
}

# start_three_hosts: all three have duet and the stand-in, but no pair.conf.
# The cluster has alpha and beta, and its firewall is on.
start_three_hosts ()
{
  local name
  third=gamma start_cluster
  install_proxmox gamma
  mkdir "$pve/firewall"
  printf '%s\n' '[OPTIONS]' 'enable: 1' > "$pve/firewall/cluster.fw"
  cp "$hosts_dir/key.pub" "$pve/priv/authorized_keys"
  for name in alpha beta gamma; do
    on_machine "$name" rm /etc/duet/pair.conf
    on_machine "$name" ln -sf /etc/pve/priv/authorized_keys .ssh/
  done
  sync_disks alpha beta gamma
}

# proxmox_at NAME ARGUMENT...: runs duet-proxmox.  Its output is in $dir/says.
proxmox_at ()
{
  on_machine "$1" duet-proxmox "${@:2}" > "$dir/says" 2>&1
}

# belongs VMID HOST: moves the guest's configuration to HOST.
belongs ()
{
  rm -f "$pve"/nodes/*/qemu-server/"$1".conf
  touch "$pve/nodes/$2/qemu-server/$1.conf"
}

# cluster_sees HOST online|offline: the other host is online.
cluster_sees ()
{
  echo "{\"node_status\": {\"$1\": \"$2\"}}" > "$pve/ha/manager_status"
}

# cut_replication: beta drops all packets of duet's ports.  ssh still works.
cut_replication ()
{
  on_host_input beta nft -f - << 'END' || skip 'no packet filter here'
table ip replication {
  chain input {
    type filter hook input priority 0
    ip saddr 192.0.2.1 tcp dport { 7100-8099, 10809-11808 } drop
    ip saddr 192.0.2.1 tcp sport { 7100-8099, 10809-11808 } drop
  }
}
END
}

repair_replication ()
{
  on_machine beta nft delete table ip replication
}

# has_status HOST VOLUME CONDITION: the node's status fulfills a jq CONDITION.
has_status ()
{
  on_machine "$1" duetctl status --json "$2" | jq -e "$3" > /dev/null
}

# await_status HOST VOLUME CONDITION
await_status ()
{
  wait_for 30 "has_status $(printf '%q ' "$@")" ||
    fail "$(on_machine "$1" duetctl status "$2" 2>&1)"
}

# start_guest HOST VOLUME: opens VOLUME in a process that stays connected.
start_guest ()
{
  local socket=/run/guest-$2
  on_machine "$1" systemd-run --quiet --collect --unit="guest-$2" \
    qemu-nbd --persistent --format=raw --socket="$socket" \
    "nbd:unix:/run/duetproxy/$2.sock"
  guest_does "$1" "$2" 'read 0 512'
}

# guest_does HOST VOLUME COMMAND: the guest runs the qemu-io COMMAND.
guest_does ()
{
  wait_for 20 "[ -S $(root_of "$1")/run/guest-$2 ]"
  run_io "$1" "nbd:unix:/run/guest-$2" "$3"
}

# stop_guest HOST VOLUME
stop_guest ()
{
  on_machine "$1" systemctl stop "guest-$2"
}

# run_io HOST PATH COMMAND: $format is the image format, raw by default.
run_io ()
{
  on_machine "$1" timeout 60 qemu-io -f "${format:-raw}" -c "$3" "$2" \
    > "$dir/out" 2>&1 ||
    fail "$1: $3: $(cat "$dir/out")"
  ! grep -i 'fail\|error' "$dir/out" || fail "$1: $3"
}

# plugin HOST METHOD WORD...: calls METHOD.  The result is in $dir/returned.
plugin ()
{
  on_machine "$1" call-plugin "${@:2}" > "$dir/returned" 2> "$dir/says"
}

# does HOST METHOD WORD...: METHOD must succeed.  If $warning is set, it must
# print this warning; otherwise nothing.
does ()
{
  plugin "$@" || fail "$*: $(cat "$dir/says")"
  if [ -n "${warning:-}" ]; then
    grep -q -e "$warning" "$dir/says"
  else
    says_nothing
  fi || fail "$* says: $(cat "$dir/says")"
}

# returns JSON HOST METHOD WORD...
returns ()
{
  does "${@:2}"
  [ "$(cat "$dir/returned")" = "$1" ] || fail "${*:2}: $(cat "$dir/returned")"
}

# refuses PART HOST METHOD WORD...
refuses ()
{
  ! plugin "${@:2}" || fail "${*:2}: $(cat "$dir/returned")"
  grep -q -e "$1" "$dir/says" || fail "'$1' is not in: $(cat "$dir/says")"
}

# use HOST VOLUME COMMAND: activates VOLUME on HOST, and runs the qemu-io
# COMMAND on it.
use ()
{
  does "$1" activate_volume shop conf "$2"
  warning='' does "$1" path conf "$2" shop
  run_io "$1" "$(jq -r '.[0]' "$dir/returned")" "$3"
}
