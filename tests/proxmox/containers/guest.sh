# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034
#
# guest.sh: a variant for boot-build.sh.  The guest becomes a host of Proxmox VE
# for containers: it gets Debian's LXC, and Proxmox VE's code from $PVE_SRC.

variant=containers
more_packages=,lxc,apparmor,uidmap,openssh-server,rsync,file,procps,virtiofsd
more_packages+=,fuse3,libnbd-bin,gnutls-bin,qemu-utils
for name in anyevent clone crypt-openssl-rsa devel-cycle digest-hmac \
            file-chdir filesys-df http-daemon io-stringy json json-xs \
            linux-inotify2 mime-base32 net-dbus net-ip net-ssleay netaddr-ip \
            posix-strptime rrds string-shellquote timedate uuid www \
            xml-libxml yaml-libyaml; do
  more_packages+=,lib$name-perl
done
more_modules='|virtiofs|loop|fuse'

# Puts Proxmox VE's code where its packages would, and the stand-ins over it.
add_proxmox ()
{
  local from=$PVE_SRC/pve-container/src perl=$1/usr/share/perl5 part
  local lxc=$1/usr/share/lxc manager=$PVE_SRC/pve-manager
  for part in common guest-common cluster storage container; do
    cp -r "$PVE_SRC/pve-$part/src/PVE" "$perl"
  done
  (cd "$manager" && cp --parents PVE/{,API2/,CLI/}[Vv][Zz][Dd]ump.pm \
    PVE/API2Tools.pm "$perl")
  cp -r tests/proxmox/PVE tests/proxmox/containers/{PVE,Proxmox} "$perl"
  install -t "$1/usr/sbin" "$PVE_SRC/pve-storage/src/bin/pvesm" \
    tests/proxmox/containers/pve-commands.pl
  install -t "$lxc" "$from/pve-container-stop-wrapper"
  install -t "$lxc/hooks" "$from"/lxc-pve-*-hook
  install -D -m 644 "$from/lxc-pve.conf" "$lxc/config/common.conf.d/01-pve.conf"
  install -D -m 644 "$from/lxc-pve-userns.conf" \
    "$lxc/config/userns.conf.d/01-pve.conf"
  cp "$from/pve-container@.service" "$1/usr/lib/systemd/system"
  # vzdump requires these programs, but the test's backups do not use them.
  for part in sendmail cstream lvcreate lvs lvremove; do
    ln -s /bin/false "$1/usr/sbin/$part"
  done
  # An emulated host needs more time for a new disk, and for the cluster's lock.
  sed -i 's/CREATE => 25,/CREATE => 600,/; s/alarm(60)/alarm(900)/' \
    "$perl"/PVE/{Storage/Custom/DuetPlugin,Cluster}.pm
  echo root:100000:65536 | tee -a "$1/etc/subuid" >> "$1/etc/subgid"
  printf '%s\n' 'd /run/pve' 'p /run/pve/'{request,status} \
    > "$1/etc/tmpfiles.d/pve.conf"
  mkdir -p "$1"/{etc/pve,var/log/pve/tasks,var/lib/duet}
}

# The template of the containers has only busybox.
add_template ()
{
  local files=$1/tmp/template name
  mkdir -p "$files"/{bin,sbin,etc,dev,proc,sys,tmp}
  cp "$1/bin/busybox" "$files/bin"
  for name in bin/{sh,head,mkdir,rm,sha256sum,sync} sbin/init; do
    ln -s /bin/busybox "$files/$name"
  done
  echo '::sysinit:/bin/sync' > "$files/etc/inittab"
  tar -C "$files" -czf "$1/root/busybox.tar.gz" .
  rm -r "$files"
}

# Both hosts have the same key, for root and for sshd.
add_ssh ()
{
  mkdir -p "$1/root/.ssh"
  cp "$1/etc/ssh/ssh_host_ed25519_key" "$1/root/.ssh/id_ed25519"
  cp "$1/etc/ssh/ssh_host_ed25519_key.pub" "$1/root/.ssh/authorized_keys"
  # The defaults need more processor time.
  printf '%s\n' 'KexAlgorithms curve25519-sha256' 'UsePAM no' \
    > "$1/etc/ssh/sshd_config.d/test.conf"
  # Without PAM, sshd refuses a locked account.
  sed -i 's/^root:[^:]*:/root:*:/' "$1/etc/shadow"
}

add_files ()
{
  local name
  add_proxmox "$1"
  add_template "$1"
  add_ssh "$1"
  # The test does not need these units, which are slow under emulation.
  for name in lxc lxc-net ldconfig sshd-keygen ifupdown-pre \
              systemd-{logind,udev-trigger,hwdb-update,update-done,pstore} \
              systemd-{journal-catalog-update,tmpfiles-setup-dev-early} \
              systemd-{udev-load-credentials,machine-id-commit}; do
    ln -sf /dev/null "$1/etc/systemd/system/$name.service"
  done
  find "$1/usr/lib/systemd/system-generators" ! -type d \
    ! -name systemd-fstab-generator -delete
  printf '%s\n' virtio_net virtio-rng virtiofs fuse loop \
    > "$1/etc/modules-load.d/test.conf"
  # Compiling the profiles of other programs would slow down the boot.
  find "$1/etc/apparmor.d" -maxdepth 1 -type f ! -name '*lxc-start' -delete
}
