# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# setup-functions.sh: hosts as a user has them before "duetctl setup".  Sourced
# after functions.sh.

. tests/e2e/lib/hosts-functions.sh

make_packages ()
{
  [ -z "$SAN" ] || skip 'the packages are not sanitized'
  require_command dpkg-buildpackage dh
  copy_sources
  in_copy make deb > "$dir/deb.out" 2>&1 || fail "$(tail "$dir/deb.out")"
}

# start_new_hosts NAME...: no host has duet, and alpha has the files of the
# packages.
start_new_hosts ()
{
  make_machines "$@"
  install -D -t "$(root_of alpha)/root/build/deb" "$dir"/duet/build/deb/*.deb
  reset_logins
}

# alpha can log in on the other hosts by their names, and beta nowhere.
reset_logins ()
{
  echo "beta,gamma $(cat "$hosts_dir/key.pub")" \
    > "$(root_of alpha)/root/.ssh/known_hosts"
  rm -f "$(root_of alpha)"/root/.ssh/authorized_keys \
    "$(root_of beta)"/root/.ssh/{id_*,known_hosts}
  sync_disks alpha beta
}

# reinstall NAME: the host returns with new disks, and can log in nowhere.
reinstall ()
{
  local folder=$hosts_dir/$1
  cut_power "$1"
  tests/proxmox/disks.py remove "$folder"
  tests/proxmox/disks.py create "$folder" 1024 ext4
  tests/proxmox/prepare-host.sh create "$folder"
  echo "$1" > "$folder/upper/name-of-machine"
  rm "$folder"/home/.ssh/id_*
  give_power "$1"
}
