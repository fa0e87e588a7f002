#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl setup": its refusals, a replication network behind a slow firewall, a
# witness, a reinstalled host, and a newer version.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/setup-functions.sh

require_command etcd openssl ss
make_packages
start_new_hosts alpha beta gamma
on_machine alpha bash -c 'dpkg -i build/deb/*.deb && rm -r build'
echo 'echo Welcome' > "$(root_of beta)/root/.bashrc"

# succeeds PART OPTION...
succeeds ()
{
  duetctl_at alpha setup beta --yes "${@:2}" && grep -q -e "$1" "$dir/says" ||
    fail "$*: $(cat "$dir/says")"
  cat "$dir/says"
}

echo '--- refusals change nothing'
refused_at 2 'at least 64M' alpha setup beta --size=500
refused_at 2 'and --size' alpha setup beta --from=tank
refused_at 2 'flush or write' alpha setup beta --durability=never
refused_at 1 'no address in' alpha setup beta --network='$(touch /typed); "'
on_machine beta umount /var/lib/duet
refused_at 1 'on the ROOT file system' alpha setup beta
refused_at 1 'beta: --size needs a thin pool' alpha setup beta --size=1G --yes
on_machine beta hostname alpha
refused_at 1 'different names' alpha setup beta --yes
on_machine beta hostname beta
printf '%s\n' 'node=beta 192.0.2.2' 'node=gamma 192.0.2.3' |
  install -D /dev/stdin "$(root_of beta)/etc/duet/pair.conf"
refused_at 1 'host of another pair' alpha setup beta --yes
on_machine beta sed -i 's/gamma.*/alpha 192.0.2.1/' /etc/duet/pair.conf
refused_at 1 'Run the command on beta' alpha setup beta --yes
on_machine beta rm -r /etc/duet

echo '--- the firewall of alpha is closed, and then opens during the setup'
network=--network=198.51.100.0/24
ip -n "$net-alpha" addr add 198.51.100.1/24 dev eth0
ip -n "$net-beta" addr add 198.51.100.2/24 dev eth0
on_host_input alpha nft -f - << 'END'
table ip firewall {
  set closed { type inet_service; flags timeout; elements = { 10809 } }
  chain input { type filter hook input priority 0; tcp dport @closed drop; }
}
END
refused_at 1 'alpha cannot be reached at 198.51.100.1, port 10809' alpha \
  setup beta $network --yes
for file in "$(root_of alpha)"/{etc/duet/pair.psk,root/.ssh/authorized_keys} \
            "$(root_of beta)"/{typed,usr/bin/duetctl}; do
  [ ! -e "$file" ] || fail "a refused setup has created $file"
done
on_machine alpha nft 'flush set ip firewall closed
  add element ip firewall closed { 10809 timeout 10s }'
# sshd does not listen on that network, and has another port on each host.
on_machine alpha sh -c \
  'echo ListenAddress 192.0.2.1:2222 >> /etc/ssh/sshd_config
  systemctl restart ssh'
on_machine beta sh -c 'echo ListenAddress 192.0.2.2 >> /etc/ssh/sshd_config
  systemctl restart ssh'
refused_at 1 'a host and the witness' alpha setup beta --witness=beta --yes
succeeds 'duetctl create' $network --witness=gamma
on_machine beta grep -x 'node=beta 198.51.100.2,192.0.2.2' /etc/duet/pair.conf
on_machine beta duetctl create vm 16M
on_machine alpha qemu-io -f raw -c 'write -P 7 0 1M' \
  nbd:unix:/run/duetproxy/vm.sock
on_machine beta duetctl status vm --json | jq -e .arbiter.reached

echo '--- a second run keeps all, also what the user has changed'
on_machine alpha sed -i 's/^when-full=.*/when-full=drop-snapshots # mine/' \
  /etc/duet/pair.conf
print_files='cat /etc/duet/pair.{conf,*psk} .ssh/{known_hosts,authorized_keys}'
on_machine alpha bash -c "$print_files" > "$dir/before"
succeeds 'Volumes in sync: 1'
on_machine alpha bash -c "$print_files" | diff "$dir/before" -

echo '--- beta is reinstalled'
reinstall beta
refused_at 1 'gamma would be a host and the witness' alpha setup gamma --yes
ip -n "$net-beta" addr del 198.51.100.2/24 dev eth0
refused_at 1 'beta does not have the address 198.51.100.2' \
  alpha setup beta --yes
ip -n "$net-beta" addr add 198.51.100.2/24 dev eth0
secrets='cd /etc/duet; sha256sum ./*.psk ./*.pem'
on_machine alpha sh -c "$secrets" > "$dir/secrets"
succeeds 'copy data and snapshots from alpha to beta'
! on_machine alpha sh -c "$secrets" | grep -xFf "$dir/secrets" ||
  fail 'the earlier system has a key of the pair'
on_machine alpha duetctl monitor | grep 'no problems'
cmp "$hosts_dir"/{alpha,beta}/disk/vm.img

echo '--- beta is reinstalled again, and the witness is lost too'
reinstall beta
on_machine gamma sh -c 'systemctl stop "duet-witness-*"
  rm -r /var/lib/duet-witness/*'
on_machine alpha sh -c "$secrets" > "$dir/secrets"
ln -s /bin/false "$(root_of beta)/usr/local/bin/apt-get"
refused_at 1 'not complete' alpha setup beta --yes --witness=none
! grep 'no witness\.' "$dir/says" || fail 'the setup has continued'
rm "$(root_of beta)/usr/local/bin/apt-get"
succeeds 'is ready' --witness=gamma
! on_machine alpha sh -c "$secrets" | grep -xFf "$dir/secrets" ||
  fail 'the earlier system has a key of the pair'
cmp "$hosts_dir"/{alpha,beta}/disk/vm.img
on_machine beta duetctl delete vm --yes --data
no_trace_of vm

echo '--- the newer version wins'
make_newer
cp "$dir"/duet/build/deb/*.deb "$(root_of beta)/root"
on_machine beta bash -c 'dpkg -i ./*.deb'
succeeds 'is ready' --witness=none

echo '--- a remaining copy is confirmed only if the plan has named it'
on_machine alpha duetctl create vm 16M
cut_power alpha
rm "$hosts_dir"/alpha/disk/vm.img*
give_power alpha
wait_for 30 'on_machine alpha duetctl status vm'
refused_at 1 'vm: not in sync' beta setup ssh://192.0.2.1:2222 --yes
on_machine beta duetctl setup ssh://192.0.2.1:2222 --yes |
  grep 'vm: copy data and snapshots from beta to alpha'
for name in alpha beta; do
  on_machine $name dpkg-query -W duet-tools | grep '\.1$' || fail "$name is old"
done
