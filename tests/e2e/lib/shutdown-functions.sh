# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# shutdown-functions.sh: hosts of a cluster that shut down at the same time.
# Sourced after cluster-functions.sh.

# start_slow_guest HOST VOLUME: the guest delays the shutdown of HOST until
# end_slow_guest.
start_slow_guest ()
{
  cat > "$(root_of "$1")/run/systemd/system/libvirt-guests.service" << END
[Service]
Type=oneshot
RemainAfterExit=yes
TimeoutStopSec=infinity
ExecStart=qemu-nbd --fork -t -f raw -k /run/guest \
  nbd:unix:/run/duetproxy/$2.sock
ExecStop=sh -c 'until [ -e /run/guest-ends ]; do sleep 0.5; done'
END
  succeeds "$1" attach --proxy "$2"
  on_machine "$1" systemctl daemon-reload
  on_machine "$1" systemctl start libvirt-guests
  guest_writes "$1" 255
}

# guest_writes HOST BYTE: the slow guest fills its first MiB, and flushes it.
guest_writes ()
{
  on_machine "$1" timeout 120 qemu-io -f raw -c "write -P $2 0 1M" -c flush \
    nbd:unix:/run/guest || fail "the guest on $1 cannot write"
}

end_slow_guest ()
{
  touch "$(root_of "$1")/run/guest-ends"
}

# limit_shutdown TIME HOST...: at their next shutdown, they wait only so long.
limit_shutdown ()
{
  local name folder
  for name in "${@:2}"; do
    folder=$(root_of "$name")/run/systemd/system/duet-shutdown.service.d
    mkdir "$folder"
    printf '%s\n' '[Service]' "TimeoutStopSec=$1" > "$folder/limit.conf"
    on_machine "$name" systemctl daemon-reload
  done
}

# begin_shutdown HOST...
begin_shutdown ()
{
  local name
  for name; do
    wait_for 30 "on_machine $name systemctl is-active duet-shutdown"
  done
  for name; do
    on_machine "$name" systemctl --no-block start poweroff.target
  done
}

# await_off HOST...
await_off ()
{
  local name
  for name; do
    wait_for 60 "! is_alive ${pid[$name]}" ||
      fail "$name stays on: $(on_machine "$name" systemctl list-jobs)"
    wait_nbdkit "$name" || true
    ip -n "$net-$name" link set dev eth0 down
  done
}
