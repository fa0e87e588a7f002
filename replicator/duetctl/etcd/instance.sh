#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# instance.sh: manages one etcd instance on the witness machine.  duetctl
# contains this script, and sends it to bash by ssh.
#
#   install ID ADDRESS  prints the URL and the credentials of a new instance
#   start ID            prints "running", or "missing" if etcd cannot start
#   upgrade ID [restart]  prints "outdated" if etcd runs a replaced program
#   remove ID
#
# The instance of a cluster has a member on several hosts.  Its steps are:
#
#   prepare ID              installs etcd; prints the first of two free ports
#   certify ID ADDRESSES    prints the credentials of the client and the members
#   join ID NAME URLS PEER-URLS MEMBERS   starts a member with $credentials
#
# A further member gets "prepare", and these steps:
#
#   extend ID ADDRESSES     on a member: prints its credentials, if possible
#   clear ID [PORT]         deletes a former member; prints two ports' first
#   add ID NAME URLS PEER-URLS MEMBERS    like join
#
# An instance has its own unit, port, data and certificate authority.  If the
# script succeeds, all its changes are durable.
set -euo pipefail
export LC_ALL=C PATH=/usr/sbin:/usr/bin:/sbin:/bin
umask 077

fail ()
{
  echo "$HOSTNAME: $*" >&2
  exit 1
}

# Shows the output only after a failure.  The command does not write to ssh, so
# a lost connection cannot interrupt dpkg.
quietly ()
{
  local output
  output=$("$@" 2>&1 9>&-) || fail "$1 has failed: $output"
}

apt_install ()
{
  local install=(apt-get install -y -q --no-install-recommends
                 -o DPkg::Lock::Timeout=120
                 -o DPkg::Options::=--refuse-unsafe-io "$@")
  export DEBIAN_FRONTEND=noninteractive
  umask 022
  "${install[@]}" || {
    # A power cut may have stopped dpkg.
    dpkg --configure -a || true
    apt-get update -q
    "${install[@]}"
  }
}

# The package starts an etcd without access control.  That service stays off,
# unless the machine had it before.  After an interruption, it stays masked.
install_etcd ()
{
  local status=0
  if systemctl cat etcd.service; then
    apt_install etcd-server
    return
  fi
  systemctl mask etcd.service
  sync -f /etc
  apt_install etcd-server || status=$?
  systemctl unmask etcd.service
  systemctl disable --now etcd.service
  return $status
}

# The package takes a service that was masked during its installation for an
# enabled one, and would start it at the next update.
record_disabled_etcd ()
{
  [ "$(systemctl is-enabled etcd.service 2> /dev/null)" != disabled ] ||
    DPKG_MAINTSCRIPT_PACKAGE=etcd-server \
      deb-systemd-helper update-state etcd.service
}

# certify NAME OPTION...: creates NAME.key and NAME.pem.  The dates allow any
# clock, because a small machine may start without the correct time.
certify ()
{
  quietly openssl req -config openssl.cnf -new -nodes -newkey ec \
    -pkeyopt ec_paramgen_curve:P-256 -subj "/CN=duet witness $id $1" \
    -keyout "$1.key" -out "$1.csr"
  quietly openssl ca -config openssl.cnf -batch -notext -rand_serial \
    -keyfile authority.key -extensions "$1" -startdate 19700101000000Z \
    -enddate 99991231235959Z -in "$1.csr" -out "$1.pem" "${@:2}"
}

# Works in the current folder.  etcd's HTTP gateway is a client of etcd itself,
# so the server's certificate needs clientAuth too.
prepare_signing ()
{
  local address kind names=
  for address in ${1//,/ }; do
    kind=DNS
    [[ $address != *:* && $address == *[!0-9.]* ]] || kind=IP
    names+=,$kind:$address
  done
  cat > openssl.cnf << END
[req]
distinguished_name = names
[names]
commonName = supplied
[ca]
default_ca = signing
[signing]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
policy = names
[authority]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign
[server]
keyUsage = critical, digitalSignature
extendedKeyUsage = serverAuth, clientAuth
subjectAltName = ${names#,}
[client]
keyUsage = critical, digitalSignature
extendedKeyUsage = clientAuth
END
  touch index
}

make_certificates ()
{
  prepare_signing "$1"
  certify authority -selfsign
  certify server -cert authority.pem
  certify client -cert authority.pem
}

is_taken ()
{
  [ -n "$(ss -Hltn "sport = $1")" ] ||
    grep -qs ":$1 " /etc/systemd/system/duet-witness-*.service
}

# free_port [1 [FIRST]]: with the argument, the next port is free too.
free_port ()
{
  local port=${2:-2390}
  while is_taken $port || is_taken $((port + ${1:-0})); do
    port=$((port + 1))
  done
  echo $port
}

# An old database could let an outdated node take over, whereas an empty one
# lets no node take over.  So etcd never starts with a copy of its database.  A
# copy has another time of creation.  btrfs can lose that time in a power cut,
# but it gives a copy another inode.
write_guard ()
{
  cat > "$folder/guard" << 'END'
identity=%w
[ "$(stat -f -c %T .)" != btrfs ] || identity="$(stat -f -c %i .) %i"
now=$(TZ=UTC stat -c "$identity" data/member/snap/db 2> /dev/null)
[ -d data ] && [ "$now" != "$(cat created 2> /dev/null)" ] || exit 0
if [ "$1" = record ]; then
  echo "$now" > created
else
  echo 'The database was replaced, and is not used:' \
    'duetctl witness replace HOST'
  rm -rf data.unused
  mv -T data data.unused || exit
fi
sync -f .
END
}

# write_unit URLS OPTIONS LINES: the last two are for etcd and for systemd.
# Without compaction, etcd would reach its quota and refuse writes.  At lower
# log levels, etcd logs each request that has a client certificate.
write_unit ()
{
  local architecture
  architecture=$(etcd_architecture)
  install -m 644 /dev/stdin "$unit_file" << END
# Written by duetctl.  If duet is installed here, its drop-in overrides a part.
[Unit]
Description=duet: witness $id
After=network.target
StartLimitIntervalSec=0

[Service]
$3
User=etcd
WorkingDirectory=$folder
Environment=GOGC=50 ETCD_UNSUPPORTED_ARCH=$architecture
# The members reach each other without the host's web proxy.
UnsetEnvironment=http_proxy https_proxy all_proxy
UnsetEnvironment=HTTP_PROXY HTTPS_PROXY ALL_PROXY
ExecStart=/usr/bin/etcd $2 --data-dir=data \\
  --listen-client-urls=https://0.0.0.0:${1##*:} --advertise-client-urls=$1 \\
  --trusted-ca-file=authority.pem \\
  --client-cert-auth --cert-file=server.pem --key-file=server.key \\
  --snapshot-count=1000 --logger=zap --log-level=error
Restart=always
RestartSec=5s
# Without a quorum, etcd 3.5 may never stop.  A kill loses no data.
TimeoutStopSec=10s
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=yes
ReadWritePaths=$folder

[Install]
WantedBy=multi-user.target
END
}

# On some architectures, etcd starts only if it is given Go's name for them.
etcd_architecture ()
{
  /usr/bin/etcd --version 2>&1 |
    sed -n 's/.*ETCD_UNSUPPORTED_ARCH=\([a-z0-9]*\).*/\1/p' || true
}

start_unit ()
{
  systemctl enable --quiet --now "$unit" ||
    fail "etcd does not start: $(journalctl -q -n 10 -u "$unit")"
}

install_programs ()
{
  ! lslocks -nro PATH 2> /dev/null | grep -qx /var/lib/dpkg/lock-frontend ||
    echo "$HOSTNAME may have to wait for dpkg, which another program uses" >&2
  [ -x /usr/bin/etcd ] || quietly install_etcd
  (umask 022; quietly record_disabled_etcd)
  command -v openssl > /dev/null || quietly apt_install openssl
  command -v ss > /dev/null || quietly apt_install iproute2
}

install_instance ()
{
  local host=$1 url
  # duetctl has just stored this file on both hosts.
  [ ! -e "/etc/duet/witness-$id.pem" ] ||
    fail 'this is a host of the pair.  Give a third machine.'
  [[ $host != *:* ]] || host="[$host]"
  install_programs
  url=https://$host:$(free_port)
  install -d -m 755 "${folder%/*}"
  mkdir "$folder" "$folder/new"
  cd "$folder/new"
  make_certificates "$1"
  mv authority.pem server.pem server.key ..
  echo "etcd=$url"
  cat client.key client.pem ../authority.pem
  # Without the authority's key, nobody can create further certificates.
  cd /
  rm -r "$folder/new"
  write_guard
  chown -R etcd: "$folder"
  # The only member needs no peer port, so it gets a unix socket.
  write_unit "$url" "--name=witness --listen-peer-urls=unix://peer:0 \
--quota-backend-bytes=67108864 --auto-compaction-retention=1" 'Type=notify
ExecStartPre=/bin/sh guard check
ExecStartPost=/bin/sh guard record
MemoryHigh=96M
MemoryMax=128M'
  systemctl daemon-reload
  start_unit
}

prepare_instance ()
{
  install_programs
  free_port 1
}

enter_scratch ()
{
  scratch=$(mktemp -d -p /run)
  trap 'rm -r "$scratch"' EXIT
  cd "$scratch"
}

# Each member has the authority's key, so that it can certify a successor.
print_credentials ()
{
  tar -c authority.{pem,key} server.{pem,key} | base64 -w 0
  echo
}

certify_instance ()
{
  enter_scratch
  make_certificates "$1"
  print_credentials
  cat client.key client.pem authority.pem
}

extend_instance ()
{
  [ -e "$folder/authority.key" ] || return 0
  enter_scratch
  cp "$folder"/authority.{pem,key} .
  prepare_signing "$1"
  certify server -cert authority.pem
  print_credentials
}

clear_instance ()
{
  remove_instance
  free_port 1 "$@"
}

# A member is not ready before it has a quorum, so the boot does not wait for
# it.  It needs no guard, because the other members refuse one with old data.  A
# host may send from another address than its certificate names.  duet-etcd
# renames that option for the installed etcd.
join_instance ()
{
  local options=(--name="$1" --initial-cluster-token="$id" --pre-vote
    --initial-advertise-peer-urls="$3" --initial-cluster="$4"
    --listen-peer-urls="https://0.0.0.0:${3##*:}" --peer-client-cert-auth
    --experimental-peer-skip-client-san-verification
    --peer-trusted-ca-file=authority.pem --peer-cert-file=server.pem
    --peer-key-file=server.key --auto-compaction-retention=2m "${@:5}")
  install -d -m 755 "${folder%/*}"
  mkdir "$folder"
  touch "$folder/member-of-cluster"
  base64 -d <<< "${credentials:?}" | tar -x -m -C "$folder"
  chown -R etcd: "$folder"
  chown root: "$folder/authority.key"
  write_unit "$2" "${options[*]}" $'Type=exec\nOOMScoreAdjust=-900'
  systemctl daemon-reload
  start_unit
}

# The option is only for the first start.  With it, a member that has lost its
# data could join again, and would have forgotten its votes.
add_instance ()
{
  local option=--initial-cluster-state=existing end=$((SECONDS + 30))
  join_instance "$@" $option
  until [ -d "$folder/data/member/wal" ]; do
    ((SECONDS < end)) ||
      fail "etcd does not join: $(journalctl -q -n 3 -u "$unit")"
    sleep 0.2
  done
  sed -i "s/ $option//" "$unit_file"
  systemctl daemon-reload
}

start_instance ()
{
  (umask 022; quietly record_disabled_etcd)
  if [ -e "$unit_file" ] && [ -d "$folder/data/member" ] && (start_unit); then
    echo running
  else
    echo missing
  fi
}

upgrade_instance ()
{
  local program
  program=$(readlink "/proc/$(systemctl show -P MainPID "$unit")/exe") || true
  [[ $program = *' (deleted)' ]] || return 0
  [ "${1:-}" != restart ] || systemctl restart "$unit" ||
    fail "etcd does not start: $(journalctl -q -n 10 -u "$unit")"
  echo outdated
}

remove_instance ()
{
  [ ! -e "$unit_file" ] || systemctl disable --quiet --now "$unit"
  systemctl reset-failed "$unit" 2> /dev/null || true
  rm -rf "$unit_file" "$folder"
  rmdir "${folder%/*}" 2> /dev/null || true
  systemctl daemon-reload
}

main ()
{
  id=$2 unit=duet-witness-$2.service folder=/var/lib/duet-witness/$2
  unit_file=/etc/systemd/system/$unit
  [ "$UID" = 0 ] || fail 'the witness needs root.  Give root@HOST.'
  [ -d /run/systemd/system ] && command -v apt-get > /dev/null ||
    fail 'the witness needs Debian with systemd.  Give another machine.'
  # The script of an interrupted command may still run.
  exec 9> /run/duet-witness.lock
  flock -w 2 9 || echo "$HOSTNAME waits for an earlier command" >&2
  flock 9
  "$1_instance" "${@:3}"
  sync -f /etc /usr /var/lib
}

# bash reads this script from standard input, so the commands must not.
main "$@" < /dev/null
