#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The manual's commands for a witness work as they stand there: a pair gets a
# witness, a host loses its power, and then a host and the witness do.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

require_command etcd openssl qemu-io

# on_beta COMMAND: runs the qemu-io COMMAND on the volume.
on_beta ()
{
  on_machine beta timeout 60 qemu-io -f raw -c "$1" \
    nbd:unix:/run/duetproxy/disk.sock || fail "$1"
}

# If the witness is down too, the volume waits for the documented commands.
after_cut ()
{
  [ -z "${pid[gamma]:-}" ] || on_beta 'write -P 7 0 1M'
}

after_return () { on_beta 'read -P 7 0 1M'; }

blocks_of_sections "$dir/ha" 'install#A witness' \
  'problems#Replace the witness' 'problems#The current copy is lost' \
  'problems#If the witness and a host are down' 'install#Remove the witness'
start_these_hosts 'alpha beta gamma'
on_machine alpha duetctl create disk 16M --peer-via=ssh
run_blocks "$dir/ha"
on_beta 'read -P 7 0 1M'
same_images "$hosts_dir"/{alpha,beta}/disk/disk.img ||
  fail 'the data files differ'
