#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl setup" retires a host while a client writes.  The old host returns,
# is refused, and says why.  Later it succeeds its own successor.  "duetctl
# teardown" leaves nothing of the pair.
. "$(dirname "$0")/../lib/functions.sh"
# Both files define cut_power.  This test needs the one for hosts.
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/hosts-functions.sh

require_command curl socat

succeeds ()
{
  duetctl_at "$@" || fail "$(cat "$dir/says")"
  cat "$dir/says"
}

# logs_in FROM TO
logs_in ()
{
  on_machine "$1" ssh -oBatchMode=yes "${address[$2]}" true 2> /dev/null
}

# opens NAME: can the host NAME open vm on alpha with its own key?
opens ()
{
  local key=/etc/duet/pair.nbd.psk user
  IFS=: read -r user _ < "$(root_of "$1")$key"
  on_machine "$1" nbdinfo --size \
    "nbds://$user@${address[alpha]}/?tls-psk-file=$key"
}

# Prints what a refused command must not change.
state ()
{
  local name
  for name; do
    on_machine "$name" sh -c 'grep -r "" /etc/duet /root/.ssh/authorized_keys'
  done | sort
}

# refused PART NAME ARGUMENT...
refused ()
{
  state "${running[@]}" > "$dir/before"
  refused_at 1 "$@"
  state "${running[@]}" | diff "$dir/before" - || fail "$*: it has changed that"
}

count_logins ()
{
  on_machine "$1" journalctl --sync
  on_machine "$1" journalctl -u ssh -o cat | grep -c '^Accepted' || true
}

running=(alpha beta gamma)
start_these_hosts "${running[*]}"
for name in "${running[@]}"; do
  on_machine "$name" sh -c 'rm /etc/duet/pair.conf .ssh/id_* .ssh/authorized*
    ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519'
done
refused_at 1 'add the line from ~/.ssh/id_ed25519.pub' alpha setup beta --yes
for name in beta gamma; do
  cp "$(root_of alpha)/root/.ssh/id_ed25519.pub" \
    "$(root_of $name)/root/.ssh/authorized_keys"
done

echo '--- a firewall that rejects; then the setup'
on_machine beta nft 'add table ip wall
  add chain ip wall input { type filter hook input priority 0; }
  add set ip wall closed { type inet_service; flags timeout; }
  add element ip wall closed { 7100 timeout 6s }
  add rule ip wall input tcp dport @closed reject with tcp reset'
on_host_input alpha duetctl setup beta <<< y > "$dir/says" 2>&1 ||
  fail "$(cat "$dir/says")"
cat "$dir/says"
grep 'waits up to 30 seconds for port 7100 of beta' "$dir/says"
page=$(grep -o 'http://.*' "$dir/says")
# One login for the command, and one that tests root's key.
[ "$(count_logins beta)" = 2 ] || fail "$(count_logins beta) logins"
pair_confs=({"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.conf)
# Only the first volume gets a page of its own.
printf 'dead=3s\nhttp=127.0.0.1:17100\n' | tee -a "${pair_confs[@]}"
succeeds alpha create vm 64M
sed -i '$d' "${pair_confs[@]}"
[ "$(count_logins beta)" = 3 ] || fail "$(count_logins beta) logins"
succeeds beta create old 16M
cmp {"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.json
jq -e '[.hosts, .volumes | length] == [2, 2]' \
  "$(root_of beta)/etc/duet/pair.json"

echo '--- the status page and the metrics, at the address that the setup prints'
for name in alpha beta; do
  get=(on_machine "$name" curl -fsS -u "$(page_login "$name")")
  ! on_machine "$name" curl -fsS "$page" || fail "$name needs no password"
  "${get[@]}" "$page" | grep '<title>duet' ||
    fail "$name has no page at $page"
  "${get[@]}" "${page}metrics" | grep '^duet_volume_size_bytes{name="vm"}' ||
    fail "$name has no metrics at $page"
done

echo '--- the ports of the user duet, and the access of other users'
on_machine alpha sh -c 'ss -Hltne | grep "uid:$(id -u duet) "' |
  awk '{ print $4 }' | sort |
  diff - <({ printf "${address[alpha]}:%s\n" 10809 10810 7100 7101
             printf '127.0.0.1:%s\n' 17099 17100; } | sort) ||
  fail 'other ports are open'
for file in /etc/duet/pair.{,nbd.}psk /var/lib/duet/vm.img \
            /run/duet/vm/{control,local} /run/duetproxy/vm.sock; do
  on_machine alpha test -e "$file" || fail "$file is missing"
  on_machine alpha setpriv --reuid=65534 --regid=65534 --clear-groups \
    sh -c '[ ! -r "$0" ] && [ ! -w "$0" ]' "$file" || fail "$file is open"
done

echo '--- the same command on both hosts at once'
on_machine alpha duetctl setup beta --yes > "$dir/first" 2>&1 &
succeeds beta setup "${address[alpha]}" --yes
wait $! || fail "$(cat "$dir/first")"
uri="nbd+unix:///?socket=$(root_of alpha)/run/duetproxy/vm.sock"
start_paced_writer "$uri" connections=1 depth=2 max=8192
wait_written 20

echo '--- gamma replaces beta'
refused 'still connected' alpha setup gamma --yes
refused 'still has volumes' alpha teardown --yes
cut_power beta
wait_for 20 'on_machine alpha duetctl list --json |
  jq -e "all (.peer.connected == false)"' || fail 'alpha is still connected'
succeeds alpha delete old --data --yes
# A program with the port of the status page must not keep the volume away.
on_machine gamma systemd-run socat TCP-LISTEN:17100,fork /dev/null
wait_for 10 'on_machine gamma ss -Hltn | grep :17100'
succeeds alpha setup gamma --yes
grep 'RETIRE the machine that has been beta' "$dir/says"
[ ! -e "$(root_of alpha)/etc/duet/old.deleting" ] || fail 'a task still waits'
wait_written 20
# The monitor is silent, unless the record shows that the keys have stayed.
record=$(root_of alpha)/etc/duet/pair.json
! on_machine alpha duetctl monitor | grep 'retired host' || fail 'a false alarm'
cp "$record" "$dir/record"
jq '.key = .retired[0].secrets[0]' "$dir/record" > "$record"
duetctl_at alpha monitor || true
grep 'retired host beta still has' "$dir/says"
cp "$dir/record" "$record"

echo '--- beta returns'
give_power beta
wait_for 30 'on_machine beta duetctl status vm | grep "this one is retired"' ||
  fail "$(on_machine beta duetctl status vm)"
! logs_in beta alpha || fail 'the retired host can log in'
logs_in gamma alpha
opens gamma
! opens beta || fail 'the retired host can open the volume'
succeeds alpha wait insync vm --timeout=1
[ -s "$(root_of beta)/var/lib/duet/vm.img" ] || fail 'its data is gone'
# The hosts of a Proxmox VE cluster can always log in.
cat "$(root_of beta)/root/.ssh/id_ed25519.pub" \
  >> "$(root_of alpha)/root/.ssh/authorized_keys"
refused 'the calling host is retired' beta delete vm --data --yes
refused 'this host is retired' beta setup alpha --yes

echo '--- beta replaces gamma, whose nodes have failed'
on_machine gamma systemctl stop duet@vm
for name in old vm; do
  refused "has an old copy of $name" alpha setup beta --yes
  succeeds beta delete $name --data --yes --peer-via=none
  grep 'unless this host is retired' "$dir/says"
done
old_witness=$(root_of beta)/etc/duet/witness-0123abcd.pem
echo ssh=gamma > "$old_witness"
# As in duet-proxmox, this option leads only to the successor.
succeeds alpha setup beta --yes --peer-via='ssh -oHostName=192.0.2.2'
[ ! -e "$old_witness" ] || fail 'beta keeps the key of an earlier witness'
! logs_in gamma alpha || fail 'the retired host can log in'
on_machine gamma duetctl list | grep 'this host is retired'
! on_machine gamma systemctl start duet@vm || fail 'a retired node starts'
wait_written 20
stop_writer
cmp "$hosts_dir"/{alpha,beta}/disk/vm.img
verify "$uri"

echo '--- the end of the pair'
succeeds gamma delete vm --data --yes --peer-via=none
! grep 'same command' "$dir/says" || fail 'that would delete the live volume'
succeeds gamma teardown --yes --peer-via=none
succeeds alpha delete vm --data --yes
succeeds alpha teardown --yes
for name in "${running[@]}"; do
  [ -z "$(ls "$(root_of "$name")/etc/duet")" ] || fail "$name keeps files"
done
! logs_in alpha beta && ! logs_in beta alpha || fail 'a login remains'
