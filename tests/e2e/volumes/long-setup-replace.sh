#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl setup" replaces a host of the pair by one with another name, but only
# after the old one is off.  sshd listens on another port than 22.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

LOCAL='' DURABILITY='' CACHE='' # a pair that was made by hand

start_these_hosts 'alpha beta gamma'
for name in alpha beta gamma; do
  on_machine $name bash -e -c 'rm /etc/duet/pair.conf
    echo Port 2222 >> /etc/ssh/sshd_config
    systemctl restart ssh'
done
echo "[beta]:2222,[gamma]:2222 $(cat "$hosts_dir/key.pub")" \
  > "$(root_of alpha)/root/.ssh/known_hosts"
rm {"$(root_of beta)","$(root_of gamma)"}/root/.ssh/known_hosts

on_machine alpha duetctl setup ssh://root@beta:2222 --yes
on_machine beta duetctl create vm 16M
on_machine alpha qemu-io -f raw -c 'write -P 7 0 1M' \
  nbd:unix:/run/duetproxy/vm.sock

refused_at 1 'still connected' alpha setup gamma --yes
cmp {"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.conf
cut_power beta
wait_for 20 'on_machine alpha duetctl status vm --json |
  jq -e ".peer.connected == false"' || fail 'alpha is still connected'
on_machine alpha duetctl setup gamma --yes
cmp "$hosts_dir"/{alpha,gamma}/disk/vm.img
on_machine gamma duetctl create new 16M
