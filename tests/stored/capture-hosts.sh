#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# capture-hosts.sh RELEASE pair|cluster: creates RELEASE/pair.tar.xz or
# cluster.tar.xz on three hosts with the packages of that release.
# test-stored-pairs and test-stored-clusters expect this content.
. "$(dirname "$0")/../e2e/lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh
. tests/e2e/lib/release-functions.sh
. tests/e2e/lib/stored-functions.sh

release=$1 kind=$2

runs ()
{
  on_machine "$1" bash -e -c "$2" > "$dir/says" 2>&1 ||
    fail "$1: $2: $(cat "$dir/says")"
}

set_up_by_hand ()
{
  runs alpha 'cd /etc/duet
    psktool -u duet -p pair.psk
    psktool -u duet -p pair.nbd.psk
    printf "%s\n" "node=alpha 192.0.2.1" "node=beta 192.0.2.2" \
      tls-psk=/etc/duet/pair.psk nbd-tls-psk=/etc/duet/pair.nbd.psk > pair.conf
    chgrp duet pair.*
    chmod 640 pair.*
    tar -c pair.* | ssh beta tar -x -C /etc/duet'
}

# make_volume NAME OPTION...: it has the pattern 1 in its snapshot, and then 2.
make_volume ()
{
  succeeds alpha create "$1" 4M "${@:2}"
  io alpha "$1" 'write -P 1 0 1M'
  succeeds alpha snapshot create first "$1"
  io alpha "$1" 'write -P 2 0 1M'
  succeeds alpha wait insync "$1" --timeout=60
}

# vm1 has a state with the pattern 2, and one with 3.  vm2 has just returned
# with the pattern 4.  vm3 is promoted, and has the pattern 5 only there.
make_mirror ()
{
  mkdir "$(root_of alpha)/run/systemd/system/duet-mirror@.service.d"
  printf '%s\n' '[Unit]' ConditionPathExists=/root/scheduled \
    > "$(root_of alpha)/run/systemd/system/duet-mirror@.service.d/test.conf"
  cp -r "$(root_of alpha)/run/systemd/system/duet-mirror@.service.d" \
    "$(root_of beta)/run/systemd/system"
  make_volume vm-100-disk-0 --peer-via=ssh
  succeeds alpha mirror add offsite --to=gamma
  succeeds alpha mirror sync offsite
  ! is_since 0.5 || succeeds gamma mirror hold offsite
  new_state 3
  succeeds gamma mirror promote offsite --volumes=vm2
  io gamma vm2 'write -P 4 0 1M'
  succeeds gamma mirror return offsite --to=alpha --yes
  succeeds gamma mirror promote offsite --volumes=vm3
  io gamma vm3 'write -P 5 0 1M'
}

make_pair ()
{
  local volume
  if is_since 0.5; then
    succeeds alpha setup root@beta --yes
  else
    set_up_by_hand
  fi
  for volume in vm1 vm2 vm3; do
    make_volume $volume --peer-via=ssh
  done
  ! is_since 0.4 || make_mirror
}

make_cluster ()
{
  succeeds alpha setup root@beta root@gamma --yes
  make_volume vm1 --to=alpha,beta
  make_volume vm2 --to=alpha,beta
  succeeds alpha move vm2 --from=beta --to=gamma
}

build_older_packages "$release"
mkdir -p "$hosts_dir/pve/nodes/beta/qemu-server"
echo 'memory: 512' > "$hosts_dir/pve/nodes/beta/qemu-server/100.conf"
make_machines alpha beta gamma
for name in alpha beta gamma; do
  cp "$older"/deb/{duet-nbdkit,duet-tools,nbdkit-plugin-duet}_*.deb \
    "$(root_of $name)/root"
  runs $name 'dpkg -i --no-triggers ./*.deb'
done
"make_$kind"
for name in alpha beta gamma; do
  stop_duet $name
done
for name in alpha beta gamma; do
  mkdir -p "$dir/stored/$name"
  # The reserves of a mirror are random bytes, and the next round creates them.
  on_machine $name bash -c "shopt -s nullglob; cd /
    grep duet-mirror root/.ssh/authorized_keys > root/mirror-logins
    tar -c --sparse --format=posix --exclude='reserve[01]' \
      --exclude=lost+found etc/machine-id root/mirror-logins $STORED_PATHS" \
    > "$dir/stored/$name/files.tar"
done
store_files "$kind" -C "$dir/stored" alpha beta gamma
