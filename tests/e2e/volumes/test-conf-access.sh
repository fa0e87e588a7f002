#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Before a node stops, check and apply find a file that the services cannot use,
# and a setting in the wrong file.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

node_pids ()
{
  on_machine alpha pgrep nbdkit
  on_machine beta pgrep nbdkit
}

start_blank_hosts alpha beta
succeeds alpha setup root@beta --yes
succeeds alpha create vm1 8M
before=$(node_pids)
on_machine alpha sed -i s/cache=none/cache=default/ /etc/duet/pair.conf

for place in alpha:pair.conf beta:vm1.conf beta:pair.nbd.psk; do
  host=${place%:*} file=/etc/duet/${place#*:}
  on_machine "$host" chown root:root "$file"
  refused_at 1 "duet cannot read $file" "$host" check vm1
  repair=$(grep -o 'chgrp .*' "$dir/says")
  ! duetctl_at alpha apply --yes || fail "$(cat "$dir/says")"
  said "duet cannot read $file"
  on_machine "$host" sh -ec "$repair"
done

# is_refused FILE LINE MESSAGE: check and apply refuse LINE in that file.
is_refused ()
{
  echo "$2" >> "$(root_of alpha)/etc/duet/$1.conf"
  refused_at 1 "$3" alpha check
  ! duetctl_at alpha apply --yes || fail "$2: $(cat "$dir/says")"
  said "$3"
  on_machine alpha sed -i '$d' "/etc/duet/$1.conf"
}

is_refused pair local-socket=/run/duet/vm1/socket 'move the line to VOLUME.conf'
is_refused vm1 'peer-via=ssh -p 2222' 'move the line to pair.conf'
is_refused vm1 proxy-state=/srv/vm1.state 'duetproxy@vm1.service cannot write'
on_machine alpha install -m 644 /etc/duet/pair.psk /tmp/key
is_refused vm1 tls-psk=/tmp/key 'duet@vm1.service cannot read /tmp/key'
on_machine alpha sh -ec 'mv /etc/duet/vm1.conf /var/tmp
  ln -s /var/tmp/vm1.conf /etc/duet'
refused_at 1 'vm1.conf is a link into a folder' alpha check
! duetctl_at alpha apply --yes || fail "$(cat "$dir/says")"
on_machine alpha mv /var/tmp/vm1.conf /etc/duet/vm1.conf
[ "$(node_pids)" = "$before" ] || fail 'a node was restarted'

# A drop-in makes the path possible.
on_machine alpha sh -ec 'install -d -o duet /srv/own
  mkdir -p /etc/systemd/system/duet@vm1.service.d
  printf "[Service]\nReadWritePaths=/srv/own\n" \
    > /etc/systemd/system/duet@vm1.service.d/own.conf
  systemctl daemon-reload
  echo resync-queue=/srv/own/queue >> /etc/duet/vm1.conf'
succeeds alpha check
succeeds alpha apply --yes
succeeds alpha wait insync vm1 --timeout=60
