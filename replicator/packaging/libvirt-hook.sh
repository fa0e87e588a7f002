#!/bin/sh
# SPDX-License-Identifier: BSD-3-Clause
# /etc/libvirt/hooks/qemu.d/duet: takes a guest's volumes for this host when the
# guest starts (clients=one), or announces its live migration.  When the guest
# has stopped or migrated away, stops their unused proxies; the next client
# starts them again.  libvirt passes the guest's name and the operation as
# arguments, and its XML on standard input.
set -e
# The file stays if the package is removed without a purge.
command -v duetctl > /dev/null || exit 0
incoming=/run/duet-libvirt/$1.migrates

# Prints the volumes in the XML that are configured on this host.
volumes ()
{
  sed -nE "s|.*socket=[\"']/run/duetproxy/([A-Za-z0-9_.-]*)\.sock[\"'].*|\1|p" |
    while read -r name; do
      [ ! -e "/etc/duet/$name.conf" ] || echo "$name"
    done
}

# Prints the XML of the disks that the guest may write, without backing images.
written_disks ()
{
  awk '/<disk[ >]/ { disk = ""; skip = backing = 0 }
    /<readonly\/>|<shareable\/>|<transient[ \/]/ { skip = 1 }
    /<backingStore[ >]/ { backing = 1 }
    !backing { disk = disk $0 "\n" }
    /<\/disk>/ && !skip { printf "%s", disk }'
}

case $2 in
  migrate)
    # "prepare" follows at once, and cannot tell a migration from a start.
    mkdir -p "${incoming%/*}"
    touch "$incoming"
    ;;
  prepare)
    option=--if-needed
    # An older file is from a migration that has failed before this step.
    [ -z "$(find "$incoming" -mmin -2 2> /dev/null)" ] || option=--incoming
    rm -f "$incoming"
    for volume in $(written_disks | volumes); do
      duetctl take "$option" "$volume" > /dev/null
    done
    ;;
  release)
    rm -f "$incoming"
    for volume in $(volumes); do
      duetctl detach --proxy "$volume"
    done
    ;;
esac
