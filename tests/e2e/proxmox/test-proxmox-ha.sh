#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# In a cluster of three hosts, the setup keeps highly available guests on the
# two hosts that have their disks: with a rule on Proxmox VE 9, and with a group
# on 8.  The user's own rules stay, and a wrong one is reported.
#
# If HA_SRC names a clone of pve-ha-manager, the hosts use its code and that in
# PVE_SRC, and its simulator shows where a guest is recovered.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

[ -z "${HA_SRC:-}" ] || [ -d "$HA_SRC/.git" ] ||
  fail "$HA_SRC is missing: clone it as docs/dev/testing.md shows"
start_three_hosts
cluster_has alpha beta gamma
perl=$hosts_dir/perl
# Of pve-ha-manager.  Proxmox VE 8.4 has its version 4.0.7.
commits=([8]=53d8e48 [9]=HEAD)

# ha_manager_of 8|9: the hosts get the HA manager of this release.
ha_manager_of ()
{
  local name root part
  rm -rf "$perl" "$pve"/ha/*.cfg
  mkdir -p "$perl/PVE/HA"
  if [ -n "${HA_SRC:-}" ]; then
    for part in common guest-common cluster storage; do
      cp -r "$PVE_SRC/pve-$part/src/PVE" "$perl"
    done
    git -C "$HA_SRC" archive "${commits[$1]}:src" | tar -x -C "$perl"
    cp -r tests/proxmox/{PVE,high-availability/PVE} \
      tests/proxmox/containers/PVE/Notify.pm "$perl"
    mv "$perl/Notify.pm" "$perl/PVE"
    # With this variable, it does not load qemu-server and pve-container.
    sed -i '1a BEGIN { $ENV{PVE_GENERATING_DOCS} = 1 }' "$perl/ha-manager"
  else
    cp tests/proxmox/stand-in/ha-manager "$perl"
    [ "$1" = 8 ] || touch "$perl/PVE/HA/Rules.pm"
  fi
  for name in alpha beta gamma; do
    root=$(root_of "$name")
    rm -rf "$root/usr/share/perl5/PVE/HA"
    cp -r "$perl/PVE" "$root/usr/share/perl5"
    install "$perl/ha-manager" "$root/usr/sbin"
  done
}

succeeds ()
{
  proxmox_at "$@" --yes || fail "$*: $(cat "$dir/says")"
}

ha ()
{
  on_machine alpha ha-manager "$@" > "$dir/says" 2>&1 ||
    fail "ha-manager $*: $(cat "$dir/says")"
}

# guest vm|ct ID LINE...: creates or changes the configuration of a guest.
guest ()
{
  local folder=$pve/nodes/alpha/qemu-server
  [ "$1" = vm ] || folder=${folder%/*}/lxc
  mkdir -p "$folder"
  printf '%s\n' "${@:3}" > "$folder/$2.conf"
}

# timer_runs NAME: returns the exit status of the timer's service.
timer_runs ()
{
  on_machine "$1" systemctl start duet-ha-rule 2> /dev/null
}

# value_of FILE ID KEY: prints the words of a line in a section, sorted.
value_of ()
{
  [ -e "$pve/ha/$1.cfg" ] || return 0
  sed -n "/^[a-z-]*: $2\$/,/^\$/s/^\t$3 //p" "$pve/ha/$1.cfg" |
    tr , '\n' | sort | xargs
}

# confines HOSTS GUESTS: duet's rule or group is strict, and has exactly these.
confines ()
{
  local found
  if [ "$release" = 9 ]; then
    found="$(value_of rules duet strict), $(value_of rules duet nodes),"
    found+=" $(value_of rules duet resources)"
  else
    found="$(value_of groups duet restricted), $(value_of groups duet nodes),"
    found+=" $(awk '/^[a-z]/ { id = $1 $2 } /group duet$/ { print id }' \
      "$pve/ha/resources.cfg" | sort | xargs)"
  fi
  [ "$found" = "1, $1, $2" ] || fail "$release: $found: $(cat "$pve"/ha/*.cfg)"
}

# is_recovered_on HOST: in the simulator of Proxmox VE, alpha fails with vm:100.
# beta has more guests than gamma.
is_recovered_on ()
{
  local case=$dir/case group
  [ -n "${HA_SRC:-}" ] || return 0
  rm -rf "$case"
  mkdir "$case"
  group=$(value_of resources 100 group)
  jq -n '{alpha: 0, beta: 0, gamma: 0} |
    map_values({power: "off", network: "off"})' > "$case/hardware_status"
  jq -n --arg group "$group" '{"vm:900": {node: "beta", state: "started"},
    "vm:100": ({node: "alpha", state: "started"} +
               if $group == "" then {} else {$group} end)}' \
    > "$case/service_config"
  jq -n '[["power alpha on", "power beta on", "power gamma on"],
    ["network alpha off"]]' > "$case/cmdlist"
  echo {} > "$case/manager_status"
  cat "$pve/ha/rules.cfg" > "$case/rules_config" 2> /dev/null || true
  cat "$pve/ha/groups.cfg" > "$case/groups" 2> /dev/null || true
  perl -I"$perl" "$perl/pve-ha-tester" "$case" > "$dir/says" 2>&1
  grep -q "recover service 'vm:100' .* to node '$1'" "$dir/says" ||
    fail "$release: not recovered on $1: $(tail -n 30 "$dir/says")"
}

# in_maintenance NAME...: the HA manager has these hosts in maintenance mode.
in_maintenance ()
{
  jq -n '{node_status: ({alpha: "online", beta: "online", gamma: "online"} +
    ($ARGS.positional | map({(.): "maintenance"}) | add))}' --args "$@" \
    > "$pve/ha/manager_status"
}

# logged COUNT PATTERN: so many lines of the cluster's log match, for each
# release so far.  The real module also writes them to the journal.
logged ()
{
  local log=$pve/.log
  if [ -n "${HA_SRC:-}" ]; then
    on_machine alpha journalctl --sync
    on_machine alpha journalctl -o cat | grep '<root@pam>' > "$log" || true
  fi
  [ "$(grep -c "$2" "$log")" = $(($1 * (10 - release))) ] ||
    fail "$release: '$2' in the cluster's log: $(cat "$log")"
}

for release in 9 8; do
  ha_manager_of $release
  guest vm 100 'scsi0: duet:vm-100-disk-0,size=1G'
  guest vm 101 '#scsi1: duet:note' 'scsi0: not-duet:vm-101-disk-0' \
    'unused0: duet:vm-101-disk-1' '[old]' 'scsi1: duet:vm-101-disk-1'
  guest ct 102 'rootfs: size=1G,volume=duet:vm-102-disk-0'
  guest vm 103 'scsi0: duet:vm-103-disk-0'
  ha add vm:100
  ha add vm:101
  is_recovered_on gamma

  succeeds alpha setup --peer=beta --witness=none
  grep -q 'keep highly available guests.* on alpha and beta' "$dir/says" ||
    fail "the plan: $(cat "$dir/says")"
  confines 'alpha beta' vm:100
  is_recovered_on beta
  for name in alpha beta; do
    on_machine $name systemctl -q is-active duet-ha-rule.timer &&
      on_machine $name systemctl -q is-enabled duet-ha-rule.timer ||
      fail "$name has no timer"
    # From here on, the test decides when it runs.
    on_machine $name systemctl stop duet-ha-rule.{timer,service}
  done

  # The rule follows the guests and their disks.  The user's priorities stay.
  if [ $release = 9 ]; then
    ha rules set node-affinity duet --nodes alpha:2,beta
  else
    ha groupset duet --nodes alpha:2,beta
  fi
  ha add ct:102
  guest vm 101 'scsi0: local:vm-101-disk-0' '[PENDING]' 'sata0: duet:vm-101-new'
  timer_runs beta
  confines 'alpha:2 beta' 'ct:102 vm:100 vm:101'
  guest vm 101 'scsi0: local:vm-101-disk-0'
  mv "$pve/nodes/alpha/lxc/102.conf" "$dir"
  timer_runs alpha
  confines 'alpha:2 beta' 'ct:102 vm:100'
  mv "$dir/102.conf" "$pve/nodes/alpha/lxc"

  # The user's own rule stays.  If it allows gamma, the cluster's log says so
  # once.
  ha add vm:103
  if [ $release = 9 ]; then
    ha rules add node-affinity mine --resources vm:103 --nodes alpha
    make_strict=(rules set node-affinity mine --strict 1)
  else
    ha groupadd mine --nodes alpha
    ha set vm:103 --group mine
    make_strict=(groupset mine --restricted 1)
  fi
  for name in alpha beta alpha; do
    ! timer_runs $name || fail "$name accepts the rule"
  done
  logged 1 'may move vm:103 to gamma.* "mine" strictly to alpha and beta'
  confines 'alpha:2 beta' 'ct:102 vm:100'
  ha "${make_strict[@]}"
  timer_runs alpha
  sed -i 's/nodes alpha$/nodes alpha,left/' "$pve"/ha/*.cfg
  ! timer_runs alpha || fail 'a rule with a former host is accepted'
  logged 1 'cannot move vm:103 to beta'
  sed -i 's/nodes alpha,left/nodes alpha/' "$pve"/ha/*.cfg

  # A disabled rule of the user gets its guests too.
  if [ $release = 9 ]; then
    ha rules add node-affinity later --resources ct:102 --nodes beta \
      --strict 1 --disable 1
    ! timer_runs alpha || fail 'ct:102 counts as protected'
    confines 'alpha:2 beta' vm:100
    ha rules set node-affinity later --delete disable
    timer_runs alpha
    ha rules remove later
    timer_runs alpha
  fi

  # gamma is a host of another pair, and the user adds it to this pair's rule.
  printf 'duet: far\n\tnodes delta,gamma\n\n' >> "$pve/storage.cfg"
  sed -i 's/nodes .*alpha:2.*/&,gamma/' "$pve"/ha/*.cfg
  timer_runs gamma
  confines 'alpha:2 beta gamma' 'ct:102 vm:100'
  timer_runs beta
  confines 'alpha beta' 'ct:102 vm:100'
  sed -i '/nodes delta/d' "$pve/storage.cfg"
  ! timer_runs alpha || fail 'a storage for all hosts is accepted'
  logged 1 'pvesm set far --nodes'
  sed -i '/^duet: far/d' "$pve/storage.cfg"

  # duet follows the maintenance mode.  A refusal is reported.
  in_maintenance beta
  timer_runs beta
  on_machine alpha duetctl list | grep 'beta is in maintenance'
  in_maintenance alpha beta
  ! timer_runs alpha || fail 'both hosts are in maintenance'
  logged 1 'maintenance mode of alpha: beta is in maintenance'
  in_maintenance
  timer_runs beta
  ! on_machine alpha duetctl list | grep maintenance || fail 'it has not ended'

  # Success is checked.
  guest vm 101 'scsi0: duet:vm-101-disk-0'
  cp /bin/true "$(root_of alpha)/usr/sbin/ha-manager"
  succeeds alpha setup
  grep -q 'may move vm:101 to gamma' "$dir/says" || fail "$(cat "$dir/says")"
  cp "$perl/ha-manager" "$(root_of alpha)/usr/sbin"

  # A successor takes the place of beta in the rule.
  sed -i 's/nodes alpha,beta/nodes alpha,gamma/' "$pve/storage.cfg"
  timer_runs beta
  confines 'alpha beta' 'ct:102 vm:100'
  timer_runs alpha
  confines 'alpha gamma' 'ct:102 vm:100 vm:101'
  sed -i 's/nodes alpha,gamma/nodes alpha,beta/' "$pve/storage.cfg"

  succeeds beta remove
  ! grep duet "$pve"/ha/*.cfg || fail "$release: the rule remains"
  grep -q mine "$pve"/ha/*.cfg || fail "$release: the user's rule is gone"
  for name in alpha beta; do
    ! on_machine $name systemctl -q is-enabled duet-ha-rule.timer ||
      fail "the timer of $name remains"
  done
done
