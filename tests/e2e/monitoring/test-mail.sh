#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl monitor sends one mail for the lasting problems of a host, and one
# more when they are over.  Short outages, flapping, reboots, a full disk and a
# failing sendmail neither multiply nor lose mails.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_root
require_command unshare
SIZE=16M
pool=$dir/$'pool "$(reboot)" %s ä'
mkdir "$dir"/{bin,conf,run,lib,pool} "$pool"
mount -t tmpfs -o size=20M none "$pool" 2> /dev/null || skip 'no mount here'
at_exit 'umount "$pool"'
mount -t tmpfs -o size=64K none "$dir/lib"
at_exit 'umount "$dir/lib"'

cat > "$dir/bin/sendmail" << END
#!/bin/sh
[ ! -e '$dir/refuse' ] || exit 75
{ echo "Arguments: \$*"; cat; } >> '$dir/mail'
END
echo "[ ! -e '$dir/disabled' ]" > "$dir/bin/systemctl"
chmod +x "$dir"/bin/*

# configure [LINE...]: writes monitor.rc.
configure ()
{
  printf '%s\n' "sendmail=$dir/bin/sendmail" "$@" > "$dir/conf/monitor.rc"
}

# add_volume VOLUME NODE: NODE is the volume's node on the host.
add_volume ()
{
  printf '%s\n' 'node=here 127.0.0.1' 'node=there 127.0.0.2' insecure=yes \
    size=$SIZE "control=$dir/$2.ctl" "file=$dir/pool/$1.img" \
    > "$dir/conf/$1.conf"
}

# monitor [OPTION]: runs duetctl monitor with its own /run and /var/lib.
monitor ()
{
  : > "$dir/mail"
  PATH=$dir/bin:$PATH DUET_CONF_DIR=$dir/conf DUET_NODE=here \
    unshare --mount --propagation private sh -ec '
      mount -n --bind "$0/lib" /var/lib
      mount -n --bind "$0/run" /run
      exec "$@"' "$dir" "$DUETCTL" monitor "$@" > "$dir/says" 2>&1
}

# pass MINUTES: moves the times in the state into the past.
pass ()
{
  local file=$dir/run/duet-monitor/state.json state
  [ "$1" = 0 ] || {
    # gojq would change the order of the alerts.
    state=$(command jq "(.mail_ms // empty,
              .alerts[][\"since_ms\", \"seen_ms\"]) -= $1 * 60000" "$file")
    echo "$state" > "$file"
  }
}

# after MINUTES [SUBJECT]: the next run sends this mail, or none.
after ()
{
  pass "$1"
  monitor || fail "$(cat "$dir/says")"
  [ "$(sed -n 's/^Subject: duet on [^:]*: //p' "$dir/mail")" = "${2:-}" ] ||
    fail "line ${BASH_LINENO[0]}: $(cat "$dir/mail" "$dir/says")"
}

# has FILE TEXT...: $dir/FILE contains each TEXT.
has ()
{
  local text
  for text in "${@:2}"; do
    grep -qF -e "$text" "$dir/$1" || fail "no '$text' in: $(cat "$dir/$1")"
  done
}

# fails STATUS TEXT [OPTION]
fails ()
{
  local status=0
  monitor "${@:3}" || status=$?
  [ "$status" = "$1" ] || fail "status $status: $(cat "$dir/says")"
  has says "$2"
}

reboot_host ()
{
  rm -r "$dir/run/duet-monitor"
}

forget_all ()
{
  rm -rf "$dir"/{run,lib}/duet-monitor
}

peer_leaves ()
{
  stop_node b
  nbdsh "$(node_uri a)" 'h.pwrite(b"w", 0)'
  wait_state a solo
}

peer_returns ()
{
  start_node b takeover=any
  wait_insync
  ctl b status
  ! grep -E 'behind|^resync.*%|^problem' "$dir/says" || fail 'the resync stays'
}

over='all problems are resolved'

echo 'a test mail, and the settings'
configure
monitor --test
has mail 'Arguments: -t -i' 'To: root' ': test mail'
configure '# A comment' '' ' mail-to = "a@example.org, b@example.org" # both' \
  $'mail-from=duet@example.org\r'
monitor --test
has mail 'To: a@example.org, b@example.org' 'From: duet@example.org' \
  'Arguments: -t -i -f duet@example.org'
configure '; A comment' Mail-To=a@example.org mail-to=b@example.org full=80 \
  full=85
monitor --test
has mail 'To: a@example.org, b@example.org'
has says 'full= more than once'
configure "sendmail=$dir/none"
fails 3 'Install a mail transport agent' --test
for line in delay=soon full=200 mailto=root mail-to= root; do
  configure "$line"
  fails 1 'monitor.rc:2: ' --test
done
after 0
after 5 'configuration error (1)'
forget_all
configure mail=no full=200
after 0
after 5
configure
forget_all

echo 'a short outage, and a long one with two volumes'
add_volume one a
add_volume two a
start_nodes takeover=any
choose_primary a
after 0
has says 'This host has no problems.'
peer_leaves
after 1
has says 'degraded: one: '
after 3
peer_returns
after 1
after 5
peer_leaves
after 1
after 5 'degraded (2)'
has mail 'degraded: one' 'degraded: two' "$(node_status a .reason)"
after 600
reboot_host
after 0
after 10
# Only the last volume that recovers causes a mail.
rm "$dir/conf/two.conf"
after 10
peer_returns
after 1
after 4 "$over"
has mail Resolved: 'degraded: one' 'degraded: two'
reboot_host
after 0
after 10

echo 'a node that stops again and again'
forget_all
add_volume two missing
after 0
after 5 'node down (1)'
has mail 'systemctl status duet@two'
touch "$dir/disabled"
after 5 "$over"
rm "$dir/disabled"
after 1
after 5 'node down (1)'
for _ in 1 2 3; do
  touch "$dir/disabled"
  after 10
  rm "$dir/disabled"
  after 1
  after 10
done
touch "$dir/disabled"
after 20 "$over"
rm "$dir/disabled"

echo 'sendmail fails, and the disk for the state is full'
forget_all
touch "$dir/refuse"
after 0
pass 5
fails 3 'has failed with status 75'
has says 'mail to root was not sent: node down (1)'
after 1
rm "$dir/refuse"
cat /dev/zero > "$dir/lib/filler" 2> /dev/null || true
after 4 'node down (1)'
has says 'No space left on device'
after 10
rm "$dir/lib/filler" "$dir/conf/two.conf"
after 5 "$over"

echo 'a problem that ends before sendmail works'
add_volume three missing
touch "$dir/refuse"
after 0
pass 5
fails 3 'not sent: node down (1)'
rm "$dir/conf/three.conf"
pass 5
fails 3 "not sent: $over"
rm "$dir/refuse"
reboot_host
after 0 "$over"
has mail 'node down: three'

echo 'copies that differ, and copies that have diverged'
# A region that was never written has no checksums that could decide.
printf x | dd of="$dir/b.img" bs=1 seek=$(($(stat -c %s "$dir/b.img") - 1)) \
  conv=notrunc status=none
ctl a verify || [ $? = 5 ]
after 5 'copies differ (1)'
has mail '4 KiB differ'
ctl a switchover
after 10
ctl b switchover
ctl a verify --repair --from=this || [ $? = 5 ]
after 5 "$over"
kill_node b
nbdsh "$(node_uri a)" 'h.pwrite(b"a" * 4096, 0)'
kill_node a STOP
start_node b takeover=any
nbdsh "$(node_uri b)" 'h.pwrite(b"b" * 4096, 0)'
kill_node a CONT
wait_state a diverged
after 5 'diverged (1)'
stop_node b
stop_node a
after 1
after 5 'diverged (1), node down (1)'

echo 'a file that cannot be read resolves nothing'
mv "$dir/conf/one.conf" "$dir"
ln -s missing "$dir/conf/one.conf"
after 1
after 5 'diverged (1), node down (1), configuration error (1)'
mv "$dir/one.conf" "$dir/conf"
after 5 'diverged (1), node down (1)'

echo 'an arbiter that does not answer'
forget_all
free_port closed
etcd=(arbiter=etcd "etcd=http://127.0.0.1:$closed" clients=one)
start_node a file="$dir/etcd-a.img" "${etcd[@]}"
start_node b file="$dir/etcd-b.img" "${etcd[@]}"
wait_for 20 '[ "$(node_status a .arbiter.reason)" != null ]'
after 0
has says 'etcd down: one: '
stop_node a
stop_node b

echo 'a full pool with an odd name, and a lost snapshot'
forget_all
printf '%s\n' 'node=here 127.0.0.1' size=$SIZE "control=$dir/a.ctl" \
  insecure=yes "file=$pool/a.img" > "$dir/conf/one.conf"
start_node a peer=none file="$pool/a.img"
nbdsh "$(node_uri a)" 'h.pwrite(b"1" * (12 << 20), 0)'
ctl a snapshot create first
nbdsh "$(node_uri a)" 'h.pwrite(b"2" * (12 << 20), 0)'
wait_for 20 '[ "$(node_status a .snapshots.lost)" = 1 ]'
after 0
after 5 'snapshots lost (1)'
ctl a snapshot delete first
after 5 "$over"

# use PERCENT: fills the pool up to PERCENT and a half.
use ()
{
  rm -f "$pool/filler"
  head -c $(((20 << 20) * (2 * $1 + 1) / 200 -
             $(df -B 1 --output=used "$pool" | tail -n 1))) /dev/zero \
    > "$pool/filler"
}
use 89
after 1
after 5
use 90
after 1
after 5 'nearly full (1)'
has mail "nearly full: $pool" '90 % of the file system'
use 88
after 10
configure full=95%
after 5 "$over"

echo 'a configuration file with bytes that are not text'
printf 'node=here 127.0.0.1\nsize=\033[2J\377\n' > "$dir/conf/bad.conf"
after 1
after 5 'configuration error (1)'
has mail bad.conf:2
! grep -q $'[\033\377]' "$dir/mail" || fail "$(cat -v "$dir/mail")"
rm "$dir/conf/bad.conf"

echo 'the only node that serves fails'
forget_all
truncate -s 1M "$pool/a.img"
wait_state a failed
after 0
after 5 'node down (1)'
has mail "it has failed ($(node_status a .reason)"
