#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# stand-in-ssh.sh ADDRESS COMMAND...: a minimal ssh for duetctl, on the machines
# of tests/e2e/guide-functions.sh.  Options -o are ignored.
#
# If called as "sshd", the script serves one connection that socat has accepted.
# libvirt calls the script with options that end with --.  The script then
# connects it to libvirt on the other machine, through port 23.
if [ "${0##*/}" = sshd ]; then
  read -r command
  bash -c "$command" 2>&1 < /dev/null
  echo "status $?"
  exit 0
fi
while [ "${1#-o}" != "$1" ]; do
  [ "$1" != -o ] || shift
  shift
done
if [ "${1#-}" != "$1" ]; then
  while [ "$1" != -- ]; do
    shift
  done
  exec socat - "TCP:$2:23"
fi
address=$1
shift
output=$(echo "$*" | socat -t 300 - "TCP:$address:22") || exit 255
sed '$d' <<< "$output"
exit "${output##*status }"
