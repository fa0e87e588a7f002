#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# install.sh DEBIAN ROOT: copies Proxmox VE's scripts from $PVE_SRC, and the
# stand-ins, into ROOT.  A test host sees ROOT over the folder DEBIAN.
set -euo pipefail
umask 022
debian=$1 root=$2 here=$(dirname "$0")
perl=$root/usr/share/perl5 qemu=$PVE_SRC/qemu-server/src
ha=$PVE_SRC/pve-ha-manager manager=$PVE_SRC/pve-manager

mkdir -p "$perl" "$root"/{etc/tmpfiles.d,var/log/pve/tasks,var/lib/vz}
for part in common guest-common cluster storage container; do
  cp -r "$PVE_SRC/pve-$part/src/PVE" "$perl"
done
# The HA manager's modules replace their stand-ins for containers.
for folder in "$here"/../{PVE,containers/{PVE,Proxmox},high-availability/PVE} \
              "$here/StandIn" "$qemu/PVE" "$ha/src/PVE"; do
  cp -r "$folder" "$perl"
done
echo 'require StandIn::Locks;' >> "$perl/PVE/IPCC.pm"
(cd "$manager" && cp --parents PVE/{,API2/,CLI/}[Vv][Zz][Dd]ump.pm \
  PVE/API2Tools.pm "$perl")
printf 'require StandIn::%s;\n' Monitor Backup >> "$perl/PVE/QMPClient.pm"
# These modules are loaded, but a guest without a network does not use them.
for name in API2/Firewall/VM Network/SDN/{Vnets,Zones} RS/NVML; do
  echo "package PVE::${name//\//::}; use base 'PVE::RESTHandler'; 1;" |
    install -D -m 644 /dev/stdin "$perl/PVE/$name.pm"
done

install -D -t "$root/usr/sbin" "$qemu"/bin/{qm,qmrestore} \
  "$PVE_SRC/pve-storage/src/bin/pvesm" "$ha"/src/{ha-manager,pve-ha-{crm,lrm}} \
  "$here"/bin/{qmeventd,watchdog-mux}
install -D -t "$root/usr/bin" "$here"/bin/{kvm,qemu-img,pvesh,pvestatd,vma} \
  "$manager/bin/vzdump"
# vzdump requires these programs, but the test's backups do not use them.
for name in sendmail rsync cstream lv{create,s,remove} \
            lxc-{start,stop,freeze,unfreeze}; do
  ln -s /bin/false "$root/usr/sbin/$name"
done
install -D -t "$root/usr/lib" "$debian/usr/bin/qemu-img"
install -D -m 644 -t "$root/usr/lib/systemd/system" "$ha"/debian/*.service \
  "$qemu/qmeventd/qmeventd.service" \
  "$manager"/services/pve{{statd,-guests}.service,-storage.target}
install -D -m 644 -t "$root/usr/share/qemu-server" "$qemu"/usr/*.{cfg,jpg}
# As in Proxmox VE, a trigger of dpkg makes the services load a new plugin.
control=$root/opt/pve-triggers/DEBIAN
mkdir -p "$control"
printf '%s\n' 'Package: pve-triggers' 'Version: 1' 'Architecture: all' \
  'Maintainer: none' 'Description: stand-in' > "$control/control"
cp "$ha/debian/pve-ha-manager.triggers" "$control/triggers"
printf '%s\n' '#!/bin/sh' 'systemctl try-restart pvestatd pve-ha-lrm' |
  install /dev/stdin "$control/postinst"
dpkg-deb --build "$root/opt/pve-triggers" > /dev/null
ln -sf true "$root/usr/bin/udevadm" # a test host has no udev
ln -sfn OVMF "$root/usr/share/pve-edk2-firmware"
printf 'd /run/%s\n' pve qemu-server{,/efidisk} \
  > "$root/etc/tmpfiles.d/pve.conf"
