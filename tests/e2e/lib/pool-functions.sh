# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# pool-functions.sh: hosts with a pool whose disk can die, hang or be replaced.
# Sourced after functions.sh.

. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/slow-disk-functions.sh

declare -A guest=() # volume -> the process of its writer
volumes=()
disk=

# mount_new_disk HOST FOLDER ext4|xfs: $disk is its name for fail_disk.
mount_new_disk ()
{
  disk=disk${#disk_device[@]}
  create_device "$disk" 1G
  case $3 in
    ext4) mkfs.ext4 -q -b 4096 -E nodiscard "${disk_device[$disk]}" ;;
    xfs) mkfs.xfs -q -K "${disk_device[$disk]}" ;;
  esac
  on_machine "$1" mount --mkdir "${disk_device[$disk]}" "$2"
}

# create_volumes OPTION...: four, or twenty, each with data and a snapshot.
create_volumes ()
{
  local i
  for ((i = 1; i <= $(short_or_long 4 20); i++)); do
    volumes+=("vm$i")
    succeeds alpha create "vm$i" 8M "$@"
    does "$(host_of_guest "$i")" "vm$i" "write -P $i 4M 2M"
    succeeds alpha snapshot create first "vm$i"
    does "$(host_of_guest "$i")" "vm$i" "write -P $((i + 100)) 5M 2M"
  done
}

# host_of_guest NUMBER
host_of_guest ()
{
  if (($1 % 4 < 2)); then echo beta; else echo alpha; fi
}

# Half of the volumes get a guest that checks its data.
start_guests ()
{
  local i
  for ((i = 1; i <= ${#volumes[@]}; i += 2)); do
    "$BUILD/tests/tool-writer" run "$(uri "$(host_of_guest $i)" "vm$i")" \
      "$dir/vm$i.state" area=4194304 connections=1 depth=2 rate=10 \
      patience=120 > "$dir/vm$i.log" 2>&1 &
    guest[vm$i]=$!
    tracked+=("$!")
    wait_for 20 "(($(printf '$(%q count %q)' "$BUILD/tests/tool-writer" \
                       "$dir/vm$i.state") > 0))"
  done
}

stop_guests ()
{
  local name
  for name in "${!guest[@]}"; do
    kill -TERM "${guest[$name]}" && wait "${guest[$name]}" ||
      fail "the guest of $name: $(tail -n 6 "$dir/$name.log")"
    echo "$name: $(tail -n 1 "$dir/$name.log")"
  done
  guest=()
}

# members_on HOST: prints how many of its nodes are in sync.
members_on ()
{
  on_machine "$1" duetctl list --json |
    jq '[.[] | select(.peer.connected and
                      (.state == "primary" or .state == "backup"))] | length'
}

# alone_on HOST: the same for its nodes that serve, or can serve, alone.
alone_on ()
{
  on_machine "$1" duetctl list --json |
    jq '[.[] | select(.state == "solo" or .state == "candidate")] | length'
}

# pool_is HOST POOL STATE: waits for that result of the timer's check.
pool_is ()
{
  wait_for 30 "on_machine $1 duetctl pool --json --peer-via=none |
    jq -e '.[] | select(.pool == \"$2\").hosts[0].state == \"$3\"' ||
    ! sleep 1" || fail "$(on_machine "$1" duetctl pool)"
}

# check_pools HOST: does not wait for the timer.
check_pools ()
{
  on_machine "$1" systemctl start duet-pool-check.service
}

# have_two_copies FOLDER: alpha and beta store the same data and snapshots of
# all volumes there.
have_two_copies ()
{
  local i host
  for ((i = 1; i <= ${#volumes[@]}; i++)); do
    cmp "$(root_of alpha)$1/vm$i.img" "$(root_of beta)$1/vm$i.img"
    for host in alpha beta; do
      cp -a "$(root_of $host)$1/vm$i.img"* "$dir"
      "$NBDKIT" -U - "$BUILD/nbdkit-duet-plugin.so" file="$dir/vm$i.img" \
        peer=none moved=yes --run "qemu-io -r -f raw -c 'read -P $i 4M 2M' \
          \"nbd+unix:///snapshot/first?socket=\$unixsocket\"" ||
        fail "the snapshot of vm$i on $host is wrong"
      rm -r "$dir/vm$i.img"*
    done
  done
}

# replace_dead_disk POOL MOUNT ext4|xfs: beta's $disk dies while guests write,
# and is replaced by the steps of the manual.
replace_dead_disk ()
{
  local pool=$1 mount=$2 began=$SECONDS
  local places="s,/var/lib/duet,$mount,; s/default/$pool/"
  fail_disk "$disk"
  pool_is beta "$pool" failed
  wait_for 20 '[ "$(alone_on alpha)" = ${#volumes[@]} ]' ||
    fail "$(on_machine alpha duetctl list)"
  echo "no copy counts after $((SECONDS - began)) s"
  # By now, the file system may have shut down.
  check_pools beta
  pool_is beta "$pool" failed
  succeeds beta list
  [ "$(grep -c "^warning: pool $pool on beta: " "$dir/says")" = 1 ] ||
    fail "$(cat "$dir/says")"
  succeeds beta monitor
  jq -e '.monitor.value | [.causes, .findings[].kind] == [1, "pool failed"]' \
    "$(root_of beta)/run/duet-world.json" ||
    fail "$(cat "$(root_of beta)/run/duet-world.json")"

  as_documented operate beta 'duetctl pool replace default' "$places"
  said "Unmount $mount"
  as_documented operate beta 'umount /var/lib/duet' "$places"
  succeeds beta pool replace "$pool"
  said 'mount a new file system'
  mount_new_disk beta "$mount" "$3"
  as_documented operate beta 'duetctl pool replace default' "$places"
  said 'the replacement is complete'
  [ "$(grep -c 'in sync, with all snapshots' "$dir/says")" = ${#volumes[@]} ] ||
    fail "$(cat "$dir/says")"
  succeeds beta list
  ! grep 'replacement of its disk' "$dir/says" || fail 'an outdated problem'
}
