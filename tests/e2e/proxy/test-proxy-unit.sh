#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The proxy's units under systemd: a reload keeps the clients, needrestart is
# told to reload, no client loses a race with the exit of an idle proxy, and the
# socket survives a wrong or missing VOLUME.conf.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

require_command qemu-io qemu-nbd
start_hosts
duetctl_at alpha create vm 16M --peer-via=ssh || fail "$(cat "$dir/says")"
root=$(root_of alpha)

# reads SOCKET
reads ()
{
  on_machine alpha timeout 60 qemu-io -f raw -c 'read 0 4k' "nbd:unix:$1" |
    grep -q '^read 4096/4096'
}

failed_starts ()
{
  journal_of alpha -t duet-start | grep -c 'vm.conf' || true
}

# qemu-nbd does not reconnect.
on_machine alpha systemd-run --quiet --unit=client qemu-nbd --persistent \
  --format=raw --socket=/run/client nbd:unix:/run/duetproxy/vm.sock
wait_for 20 'reads /run/client'
on_machine alpha systemctl reload duetproxy@vm || fail 'the reload has failed'
reads /run/client || fail 'the client has lost its connection'

# needrestart evaluates the rules, and then runs the link with the unit's name.
commands=/etc/needrestart/restart.d
mkdir -p "$root$commands"
ln -s /usr/libexec/duet/duet-reload "$root$commands/duetproxy@deleted.service"
on_machine alpha perl -Mstrict -w -e 'our %nrconf = (restart_d => $ARGV[0]);
  eval `cat /etc/needrestart/conf.d/duet.conf`; die $@ if $@' $commands
[ "$(cd "$root$commands" && echo duet*)" = duetproxy@vm.service ] ||
  fail "needrestart's commands: $(ls "$root$commands")"
on_machine alpha $commands/duetproxy@vm.service
wait_for 20 '[ "$(journal_of alpha | grep -c "Reloaded duetproxy@vm")" = 2 ]'
reads /run/client || fail 'needrestart has disconnected the client'
on_machine alpha duetctl detach --proxy vm
reads /run/client || fail 'the proxy has exited although it had a client'
on_machine alpha systemctl stop client

on_machine alpha duetctl detach --proxy vm
wait_for 10 \
  '[ "$(on_machine alpha systemctl is-active duetproxy@vm)" = inactive ]' ||
  fail "the idle proxy has not exited: $(journal_of alpha -n 20)"

exits ()
{
  journal_of alpha | grep -c 'duetproxy@vm.service: Deactivated successfully'
}

on_machine alpha systemd-run --quiet --unit=detacher sh -c \
  'while duetctl detach --proxy vm; do :; done'
for ((i = 0; i < 40 || $(exits) < 10; i++)); do
  [ $i -lt 400 ] || fail 'the proxy does not exit between its clients'
  reads /run/duetproxy/vm.sock || fail "client $i has lost against the exit"
  sleep 0.0$((i % 10))
done
on_machine alpha systemctl stop detacher

# Of the other units, needrestart may restart only the servers.
restarted=$(on_machine alpha perl -le 'our %nrconf = (restart_d => "/tmp");
  eval `cat /etc/needrestart/conf.d/duet.conf`;
  for my $unit (map { s/.*\///r } glob "/lib/systemd/system/duet*.service") {
    print $unit if !grep { $unit =~ $_ } keys %{ $nrconf{override_rc} };
  }' | sort | xargs)
[ "$restarted" = 'duet-status.service duet@.service duetproxy@.service' ] ||
  fail "needrestart would restart: $restarted"

# A client waits until the file is corrected.
cp -p "$root/etc/duet/vm.conf" "$dir/vm.conf"
for damage in 'echo nonsense=1 >>' rm; do
  on_machine alpha systemctl stop duetproxy@vm.service
  on_machine alpha bash -c "$damage /etc/duet/vm.conf"
  before=$(failed_starts)
  reads /run/duetproxy/vm.sock &
  client=$!
  tracked+=("$client")
  wait_for 30 '[ "$(failed_starts)" -ge $((before + 2)) ]'
  cp -p "$dir/vm.conf" "$root/etc/duet/vm.conf"
  wait "$client" || fail "$damage: the client was not served"
done

on_machine alpha systemctl stop duetproxy@vm.socket
[ ! -e "$root/run/duetproxy/vm.sock" ] || fail 'the socket file has stayed'
