#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# On two hosts with systemd, the monthly verify compares each volume once, and
# its results arrive by mail.  A running verify and a hanging sendmail do not
# block a shutdown.  test-guide checks that the packages enable the timers.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

require_command curl
start_hosts http=127.0.0.1:7180
root=$(root_of alpha)

# drop_in UNIT LINE...: changes UNIT on alpha.
drop_in ()
{
  mkdir -p "$root/etc/systemd/system/$1.d"
  printf '%s\n' "${@:2}" > "$root/etc/systemd/system/$1.d/test.conf"
  on_machine alpha systemctl daemon-reload
}

# log_of HOST UNIT
log_of ()
{
  on_machine "$1" journalctl --sync
  journal_of "$1" -o cat -u "$2"
}

# expect_mail SUBJECT: one run of the monitor on alpha sends this mail.
expect_mail ()
{
  : > "$root/root/mail"
  on_machine alpha systemctl start duet-monitor
  wait_for 20 "grep -xF 'Subject: duet on alpha: $1' $root/root/mail" ||
    fail "$(cat "$root/root/mail"; log_of alpha duet-monitor)"
}

# run_verify HOST: runs the monthly verify up to its end.
run_verify ()
{
  on_machine "$1" systemctl restart duet-verify
  wait_for 60 "! on_machine $1 systemctl is-active duet-verify"
}

# compared HOST: prints the volumes that HOST has compared.
compared ()
{
  log_of "$1" duet-verify | sed -n 's/: comparing$//p' | paste -sd ' '
}

is_comparing ()
{
  on_machine alpha duetctl status --json four | jq -e .verify.active
}

# get PATH: asks the HTTP server of the first volume on alpha.
get ()
{
  on_machine alpha curl -sf -m 20 --noproxy '*' -u "$(page_login alpha)" \
    "http://127.0.0.1:7180/$1"
}

# expect_metric VALUE: "" means that the metric is missing.
expect_metric ()
{
  get metrics > "$dir/metrics"
  [ "$(sed -n 's/^duet_host_problems //p' "$dir/metrics")" = "$1" ] ||
    fail "duet_host_problems is not '$1': $(get host.json)"
}

for volume in one two three; do
  duetctl_at alpha create $volume 4M --peer-via=ssh || fail "$(cat "$dir/says")"
done
duetctl_at alpha switchover --all --to=this
duetctl_at alpha switchover two --to=peer

echo 'a healthy host logs nothing, and new volumes are not compared'
printf '%s\n' delay=0 full=100 sendmail=/root/sendmail \
  > "$root/etc/duet/monitor.rc"
on_machine alpha systemctl start duet-monitor
[ -z "$(log_of alpha duet-monitor)" ] || fail "$(log_of alpha duet-monitor)"
run_verify alpha
[ -z "$(compared alpha)" ] || fail "$(compared alpha)"

echo 'each volume is compared once'
printf x | on_host_input beta dd of=/var/lib/duet/one.img conv=notrunc \
  status=none
for name in alpha beta; do
  on_machine $name touch -d '15 days ago' /etc/duet/{one,two,three}.conf
  run_verify $name
  run_verify $name
done
[ "$(compared alpha), $(compared beta)" = 'one three, two' ] ||
  fail "$(compared alpha), $(compared beta)"

echo 'the mail about the difference is sent when there is a sendmail'
on_machine alpha systemctl start duet-monitor
log_of alpha duet-monitor > "$dir/says"
grep -q 'Install a mail transport agent' "$dir/says" ||
  fail "$(cat "$dir/says")"
# Like exim, this sendmail delivers after its main process has ended.
cat > "$root/root/sendmail" << 'END'
#!/bin/sh
mail=$(cat)
{ sleep 0.3; printf '%s\n' "$mail" >> /root/mail; } &
END
chmod +x "$root/root/sendmail"
expect_mail 'copies differ (1)'
refused_at 5 'verify has failed for 1 of 3' alpha verify --all
refused_at 5 'sent again' alpha verify --repair --from=alpha one
expect_mail 'all problems are resolved'

echo 'a volume that cannot be compared'
drop_in duet-verify.service '[Unit]' StartLimitBurst=20
duetctl_at alpha create four 4M --peer-via=ssh
duetctl_at alpha switchover --all --to=this
on_machine alpha touch -d '15 days ago' /etc/duet/four.conf
duetctl_at alpha pause four
run_verify alpha
# Its only copy is read, but not again when the service is repeated.
run_verify alpha
[ "$(log_of alpha duet-verify | grep -c '^four: checking the only')" = 1 ] ||
  fail "$(log_of alpha duet-verify)"
duetctl_at alpha resume four
duetctl_at alpha wait insync four --timeout=60
expect_mail 'not verified (1)'
expect_metric 1
get host.json | jq -e '.problems[0].subject == "four"'
run_verify alpha
expect_mail 'all problems are resolved'
expect_metric 0
# A result that is not from the last minutes is ignored.
on_machine alpha sed -i 's/"monitor":{"clock_ms":/&99/' /run/duet-world.json
expect_metric ''

echo 'stopping the unit stops the comparison'
# A verify skips holes, so it needs allocated blocks to take time.
on_machine beta dd if=/dev/zero of=/var/lib/duet/four.img bs=4M count=1 \
  conv=notrunc status=none
drop_in duet-verify.service '[Unit]' StartLimitBurst=20 '[Service]' ExecStart= \
  'ExecStart=/usr/bin/duetctl verify --all --rate=200K'
on_machine alpha systemctl start duet-verify
wait_for 20 is_comparing
on_machine alpha systemctl stop duet-verify
! is_comparing > /dev/null || fail 'the comparison continues'

echo 'the timer reports a stopped node, and its return after a reboot'
on_machine alpha systemctl stop duet@one
: > "$root/root/mail"
drop_in duet-monitor.timer '[Timer]' OnActiveSec=1ms AccuracySec=1ms
on_machine alpha systemctl start duet-monitor.timer
wait_for 30 "grep 'Subject: .*node down (1)' $root/root/mail" ||
  fail "$(log_of alpha duet-monitor)"
on_machine alpha systemctl stop duet-monitor.timer
on_machine alpha systemctl start duet-verify
wait_for 20 is_comparing
printf '#!/bin/sh\ntouch /root/hangs\nexec sleep 1000\n' > "$dir/hanging"
mv "$root/root/sendmail" "$root/root/working"
install "$dir/hanging" "$root/root/sendmail"
on_machine alpha systemctl stop duet@two
on_machine alpha systemctl start --no-block duet-monitor
wait_for 20 "[ -e $root/root/hangs ]"
shut_down alpha
! journal_of alpha -u duet-monitor -u duet-verify | grep 'timed out' ||
  fail 'a unit has delayed the shutdown'
give_power alpha
root=$(root_of alpha)
mv "$root/root/working" "$root/root/sendmail"
for volume in one two three four; do
  duetctl_at alpha wait insync $volume --timeout=60
done
expect_mail 'all problems are resolved'
grep -qx '  node down: one' "$root/root/mail" || fail "$(cat "$root/root/mail")"

# reports TEXT: both the monitor and the list of alpha have TEXT.
reports ()
{
  local command
  for command in monitor list; do
    duetctl_at alpha $command
    grep -qF "$1" "$dir/says" || fail "$command: $(cat "$dir/says")"
  done
}

echo 'a renamed host, and a lost configuration file'
on_machine alpha hostname other
line=$(grep -n '^node=alpha' "$root/etc/duet/pair.conf")
reports "pair.conf:${line%%:*}: this machine is other"
reports '"node=other 192.0.2.1"'
on_machine alpha hostname alpha
mv "$root/etc/duet/one.conf" "$root/etc/duet/one.saved"
reports 'one.conf is missing'
mv "$root/etc/duet/one.saved" "$root/etc/duet/one.conf"
cp "$root/etc/duet/one.conf" "$dir/one.conf"
echo tls-psk=/etc/duet/lost.psk >> "$root/etc/duet/one.conf"
reports 'lost.psk: this key file is missing'
cp "$dir/one.conf" "$root/etc/duet/one.conf"

echo 'a node is expected to be down only while a command works on it'
on_machine alpha systemctl stop duet@one
on_machine alpha flock /run/duetctl-one.lock duetctl list --json |
  jq -e 'all(.problems == [])' || fail 'an expected problem is listed'
reports 'does not run'

echo 'a command ends while the list waits for a slow node'
on_machine alpha systemctl kill --signal=STOP duet@two
on_machine alpha bash -ec 'exec 9> /run/duetctl-one.lock; flock 9
  duetctl list --json 9>&- &
  while [ -e /proc/$! ] && ! ls -l /proc/$!/fd/[3-9] | grep -q socket; do
    sleep 0.01
  done 2> /dev/null
  flock --unlock 9
  systemctl kill --signal=CONT duet@two
  wait $!' > "$dir/list"
jq -e 'any(.volume == "one" and .problems == [])' "$dir/list" ||
  fail 'a problem from the time of the command is listed'
