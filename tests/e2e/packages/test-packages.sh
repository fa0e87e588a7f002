#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The Debian packages are built, lintian has no warning for them, and from a
# scratch root that they were unpacked into, the command lines of the units
# start a pair and a proxy, which say when they are ready; a file system's
# worth of requests goes through, and a node is killed.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/tls-functions.sh
. tests/e2e/lib/guide-functions.sh

[ -z "$SAN" ] || skip 'the packages are not sanitized'
require_command dpkg-buildpackage dh lintian socat systemd-analyze

copy_sources
in_copy make deb > "$dir/deb.out" 2>&1 || fail "$(tail -n 20 "$dir/deb.out")"
lintian --fail-on error,warning "$dir"/duet/build/deb/*.deb \
  > "$dir/lintian.out" 2>&1 || fail "$(cat "$dir/lintian.out")"
cat "$dir/lintian.out"

# The maintainer is the person who builds.
mkdir "$dir/named"
cp -a replicator/packaging/debian "$BUILD/version" "$dir/named"
(cd "$dir/named"
 DEBFULLNAME='A & B/C' DEBEMAIL=a@example.org \
   "$OLDPWD/replicator/packaging/maintainer.sh"
 grep -x 'Maintainer: A & B/C <a@example.org>' debian/control
 [ "$(dpkg-parsechangelog -S Maintainer)" = 'A & B/C <a@example.org>' ]
 ! grep -r malformed-contact debian) || fail 'the builder is not the maintainer'
for found in "$dir"/duet/build/deb/*.deb; do
  dpkg-deb -x "$found" "$dir/root"
done
units=$dir/root/usr/lib/systemd/system
[ -s "$dir/root/usr/lib/sysusers.d/duet.conf" ] || fail 'no sysusers'
[ -s "$dir/root/usr/lib/tmpfiles.d/duet.conf" ] || fail 'no tmpfiles'
[ -s "$dir/root/usr/lib/udev/rules.d/60-duet.rules" ] || fail 'no udev rules'
[ -x "$dir/root/usr/bin/duetctl" ] || fail 'no duetctl'
cmp replicator/packaging/duetctl.bash-completion \
  "$dir/root/usr/share/bash-completion/completions/duetctl"
for page in docs/man/*.pod; do
  ls "$dir"/root/usr/share/man/man?/"$(basename "$page" .pod)".?.gz > /dev/null
done
cmp replicator/proxmox/DuetPlugin.pm \
  "$dir/root/usr/share/perl5/PVE/Storage/Custom/DuetPlugin.pm"
[ -x "$dir/root/usr/sbin/duet-proxmox" ] || fail 'no duet-proxmox'
examples=$dir/root/usr/share/doc/nbdkit-plugin-duet/examples
ls "$examples"/{duet.rules.yml,duet-dashboard.json,volume.conf} > /dev/null

# systemd knows every word of them; the program is not where they say.
for unit in duet@.service duetproxy@.service duetproxy@.socket \
            duet-attach@.service; do
  cp "$units/$unit" "$dir/${unit/@/@disk}"
done
systemd-analyze verify --man=no "$dir"/duet*@disk.* 2>&1 |
  grep 'duet.*@disk' |
  grep -v 'is not executable: No such file' > "$dir/verify.out" || true
[ ! -s "$dir/verify.out" ] || fail "$(cat "$dir/verify.out")"

systemd-analyze verify --man=no "$units"/duet-{monitor,verify}.* 2>&1 |
  grep -E 'duet-(monitor|verify)' |
  grep -v 'is not executable: No such file' > "$dir/verify.out" || true
[ ! -s "$dir/verify.out" ] || fail "$(cat "$dir/verify.out")"

# How much of the machine they can reach, by systemd's own scale: all of it
# would be 10.0, which the option calls 100.
for unit in duet@disk.service duetproxy@disk.service; do
  systemd-analyze security --offline=true --threshold=25 "$dir/$unit" \
    > "$dir/security.out" 2>&1 || fail "$(tail -n 1 "$dir/security.out")"
done

# A boot without a node would wait for nbd-client's unit, and so for ever.
! grep '^Wants=.*remote-fs-pre.target' "$units"/duet*@.service ||
  fail 'it holds up the boot'

# The examples are what the programs that read them take.
examples=$dir/root/usr/share/doc/nbdkit-plugin-duet/examples
/usr/bin/python3 -c 'import sys, xml.dom.minidom as m; m.parse (sys.argv[1])' \
  "$examples/libvirt-disk.xml"

# So is the line for /etc/fstab.
sed -n 's|^    \(/dev/duet/.* 0 2\)$|\1|p' docs/clients.md > "$dir/fstab"
findmnt --verify --tab-file "$dir/fstab" > "$dir/fstab.out" 2>&1 ||
  grep -q '^0 parse errors' "$dir/fstab.out" || fail "$(cat "$dir/fstab.out")"
SYSTEMD_FSTAB=$dir/fstab \
  /lib/systemd/system-generators/systemd-fstab-generator "$dir" "$dir" "$dir"
grep -qx 'After=duet-attach@disk.service' "$dir/srv-disk.mount" ||
  fail "$(cat "$dir/srv-disk.mount")"
grep -qx 'JobRunningTimeoutSec=0' "$dir"/dev-duet-disk.device.d/*.conf ||
  fail 'a boot waits for the device, and gives it up'
systemd-analyze verify --man=no "$dir"/duet*@disk.* "$dir/srv-disk.mount" \
  2>&1 | grep -E 'duet-attach@|srv-disk|cycle' |
  grep -v 'is not executable: No such file' > "$dir/verify.out" || true
[ ! -s "$dir/verify.out" ] || fail "$(cat "$dir/verify.out")"

# What ends nbd-client's unit: a file system in use keeps its device, but not
# when the machine is shut down.
mkdir "$dir/stand-ins" "$dir/a disk"
echo 'echo "$SYSTEM"' > "$dir/stand-ins/systemctl"
echo 'echo "$@"' > "$dir/stand-ins/nbd-client"
chmod +x "$dir"/stand-ins/*
truncate -s 16M "$dir/ext4"
mke2fs -q -t ext4 "$dir/ext4"
if [ "$(id -u)" = 0 ] && loop=$(losetup -f --show "$dir/ext4"); then
  at_exit 'umount "$dir/a disk" 2> /dev/null; losetup -d "$loop"'
  mount "$loop" "$dir/a disk"
  sleep 1000 > "$dir/a disk/open" &
  tracked+=("$!")
  # detach SYSTEM [--unmount]: that is what it does.
  detach ()
  {
    SYSTEM=$1 PATH=$dir/stand-ins:$PATH \
      "$dir/root/usr/libexec/duet/duet-detach" "${@:2}" "$loop" \
      > "$dir/detach.out" 2>&1
  }
  ! detach running || fail "$(cat "$dir/detach.out")"
  grep 'stays, because it is in use: unmount .*/a disk' "$dir/detach.out"
  mountpoint "$dir/a disk"
  detach stopping || fail "$(cat "$dir/detach.out")"
  grep -x -- "-d $loop" "$dir/detach.out"
  ! mountpoint "$dir/a disk" || fail 'still mounted'

  # And what ends a proxy's: whatever is still mounted then.
  grep -F 'ExecStop=+nsenter -t 1 -m sh' "$units/duetproxy@.service"
  mount "$loop" "$dir/a disk"
  detach running --unmount
  mountpoint "$dir/a disk"
  detach stopping --unmount
  [ ! -s "$dir/detach.out" ] || fail "$(cat "$dir/detach.out")"
  ! mountpoint "$dir/a disk" || fail 'still mounted'
else
  echo 'skip: duet-detach needs root and loop devices'
fi

# nbdkit with the plugins of the scratch root.  (That of duet-nbdkit looks for
# them where they are installed: test-guide has it.)
rm -rf "$dir/root/usr/lib/duet"
plugins=$(echo "$dir"/root/usr/lib/*/nbdkit/plugins)
mkdir -p "$dir/bin"
cat > "$dir/bin/nbdkit" << END
#!/usr/bin/env bash
for arg; do
  case \$arg in
    duet) arg=$plugins/nbdkit-duet-plugin.so ;;
  esac
  args+=("\$arg")
done
exec "$NBDKIT" "\${args[@]}"
END
chmod +x "$dir/bin/nbdkit"
ln -s "$dir/root/usr/bin/duetproxy" "$dir/bin/duetproxy"

# One file for all, but for what two nodes on one machine cannot share.
new_psk "$dir/link.psk"
new_psk "$dir/nbd.psk"
for name in a b; do
  mkdir "$dir/conf-$name"
  sed -e 's/^node=alpha .*/node=alpha 127.0.0.1/' \
      -e 's/^node=beta .*/node=beta 127.0.0.2/' \
      -e "s|^tls-psk=.*|tls-psk=$dir/link.psk|" \
      -e "s|^nbd-tls-psk=.*|nbd-tls-psk=$dir/nbd.psk|" \
      -e "s/^size=.*/size=$SIZE/" \
      "$dir/root/usr/share/doc/nbdkit-plugin-duet/examples/volume.conf" \
      > "$dir/conf-$name/disk.conf"
  cat >> "$dir/conf-$name/disk.conf" << END
file=$dir/$name.img
control=$dir/$name.ctl
link-port=${link_port[a]}
nbd-port=${nbd_port[a]}
proxy-state=$dir/proxy.state
END
done

# start_unit NAME UNIT NODE [COMMAND...]: the unit's command line, by COMMAND;
# returns when it has told the socket in NOTIFY_SOCKET that it is ready.
start_unit ()
{
  local name=$1 line
  line=$(sed -n 's/^ExecStart=//p' "$units/$2" | sed 's/%i/disk/')
  [ "${line%% *}" = /usr/libexec/duet/duet-start ] || fail "$2: $line"
  read -r -a line <<< "$dir/root$line"
  rm -f "$dir/$name.notify"
  socat -u UNIX-RECV:"$dir/$name.notify" \
    OPEN:"$dir/$name.ready",creat,append 2> "$dir/socat.err" &
  tracked+=("$!")
  wait_for 10 "[ -S '$dir/$name.notify' ]"
  : > "$dir/$name.ready"
  env PATH="$dir/bin:$PATH" DUET_CONF_DIR="$dir/conf-${4:-a}" DUET_NODE="$3" \
    NOTIFY_SOCKET="$dir/$name.notify" "${@:5}" "${line[@]}" \
    < /dev/null >> "$dir/$name.log" 2>&1 &
  pid[$name]=$!
  wait_for 20 "grep -q READY=1 '$dir/$name.ready' || ! is_alive ${pid[$name]}"
  grep -q READY=1 "$dir/$name.ready" || fail "$name is not ready"
}

# What systemd does with a socket unit: it is open as number 3.
cat > "$dir/bin/with-socket" << 'END'
import os, socket, sys
s = socket.socket (socket.AF_UNIX)
s.bind (sys.argv[1])
s.listen (16)
os.dup2 (s.fileno (), 3)
os.set_inheritable (3, True)
os.environ["LISTEN_FDS"] = "1"
os.environ["LISTEN_PID"] = str (os.getpid ())
os.execvp (sys.argv[2], sys.argv[2:])
END

start_unit a duet@.service alpha a
start_unit b duet@.service beta.example.org b
wait_insync
[ "$(node_status a .link.tls)" = psk ] || fail 'no TLS on the link'
start_unit proxy duetproxy@.service client a /usr/bin/python3 \
  "$dir/bin/with-socket" "$dir/proxy.sock"
nbdsh "$proxy_uri" "h.pwrite (b'packaged' * 4096, 12345)"
identical
# systemctl reload
MAINPID=${pid[proxy]} bash -c \
  "$dir/root$(sed -n 's/^ExecReload=//p' "$units/duetproxy@.service")"
nbdsh "$proxy_uri" "assert h.pread (32768, 12345) == b'packaged' * 4096"
"$dir/root/usr/bin/duetctl" -s "$dir/a.ctl" status > /dev/null
wait_primary
case $first in a) host=alpha ;; b) host=beta ;; esac
kill_nbdkit "$first"
nbdsh "$proxy_uri" "assert h.pread (32768, 12345) == b'packaged' * 4096
h.pwrite (b'killed--' * 4096, 12345)"
start_unit "$first" duet@.service $host "$first"
wait_insync
identical
stop_nbdkit proxy
stop_nbdkit a
stop_nbdkit b
