#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# docs/by-hand.md with a kernel as the client: what it does with /dev/nbd0 on
# gamma works as it stands there, while alpha loses its power.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh
. tests/e2e/lib/guide-functions.sh

require_command dpkg-buildpackage dh psktool base64

# put_in_guest FILE FOLDER
put_in_guest ()
{
  in_guest "mkdir -p $2 && echo $(base64 -w 0 "$1") | base64 -d > $2/${1##*/}"
}

# What the units of gamma have started, in the guest instead.
move_proxy_to_guest ()
{
  local root=/proc/${init[gamma]}/root name command
  on_machine gamma systemctl stop duetproxy@disk.service
  root_disk=(-drive "file=$GUEST/root.img,format=raw,if=virtio,snapshot=on")
  guest_words=rw
  at gamma boot_guest
  in_guest 'ip route add default via 10.0.2.2'
  for name in disk.conf disk.nbd.psk; do
    put_in_guest "$root/etc/duet/$name" /etc/duet
  done
  command=$(on_machine gamma /usr/libexec/duet/duet-start --print proxy disk)
  [[ $command = 'duetproxy -f '* ]] || fail "$command"
  # There is no systemd that would start duet-attach@disk.
  in_guest 'duetctl () { attach_or_run "$@"; }'
  in_guest 'mkdir -p /run/duetproxy /var/lib/duetproxy'
  in_guest "start_server_of /duet/duetproxy proxy ${command#duetproxy -f }"
}

# Each of its commands by itself, all in one shell.
run_kernel_block ()
{
  local line command=
  [ -n "${qemu:-}" ] || move_proxy_to_guest
  while IFS= read -r line; do
    command+=$line$'\n'
    bash -n <<< "$command" 2> /dev/null || continue
    patience_s=200 in_guest "$(echo 'eval "$(echo' \
      "$(base64 -w 0 <<< "$command") | base64 -d)\"")"
    printf '%s\n%s\n' "$command" "$said"
    command=
  done < "$1"
  [ -z "$command" ] || fail "no end: $command"
}

# The loop was at work.
after_cut ()
{
  in_guest '[ "$(wc -l < /srv/disk/log)" -lt 150 ]'
}

after_return () { :; }
after_newer () { :; }

blocks_of_guide "$dir/guide"
# Seen by test-guide; the proxy is not gamma's here.
for block in "$dir"/guide/*.at; do
  grep -qx alone "$block" ||
    grep -q 'stop duetproxy\|snapshot rollback' "${block%.at}" || continue
  rm "$block" "${block%.at}"
done
copy_sources
make_machines alpha beta gamma
make_scp
run_blocks "$dir/guide"

# The file system is still there.
in_guest 'duetctl attach disk'
in_guest 'mount /dev/duet/disk /srv/disk && [ -s /srv/disk/log ]'
in_guest 'umount /srv/disk && duetctl detach disk'

# The README's commands for nbd-client, with the socket of this proxy.
code_of README.md 'Two nodes and a proxy' | grep /dev/nbd0 > "$dir/nbd-client"
in_guest 'cd /run/duetproxy'
run_kernel_block "$dir/nbd-client"
stop_guest
