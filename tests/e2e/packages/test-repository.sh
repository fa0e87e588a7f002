#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host installs and upgrades duet from the result of `make repository`, with
# the commands of docs/install.md.  apt refuses a changed package, a changed
# index and another key.  A refused `make repository` changes nothing.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/setup-functions.sh
. tests/e2e/lib/repository-functions.sh

checksums ()
{
  find "$repository" -type f -exec sha256sum {} + | sort
}

# refused MESSAGE VARIABLE=VALUE...
refused ()
{
  local before
  before=$(checksums)
  ! publish "${@:2}" || fail "accepted: ${*:2}"
  grep -q "$1" "$dir/says" || fail "${*:2}: $(cat "$dir/says")"
  [ "$(checksums)" = "$before" ] || fail "${*:2} has changed the repository"
}

on_host ()
{
  on_machine alpha bash -e -c "$1" > "$dir/says" 2>&1
}

# apt_refuses MESSAGE: on a host that has no index yet.
apt_refuses ()
{
  ! on_host "rm -rf /var/lib/apt/lists/*; $documented" ||
    fail "apt has accepted it: $(cat "$dir/says")"
  grep -qE "$1" "$dir/says" || fail "no '$1' in: $(cat "$dir/says")"
  ! on_host 'command -v duetctl' || fail "$1: duet was installed"
}

installed_version ()
{
  on_machine alpha dpkg-query -W -f '${Version}' nbdkit-plugin-duet
}

make_packages
packages=$dir/duet/build/deb
version=$(cat "$BUILD/version")
# The files must be readable for apt, whatever the umask is.
(umask 077 && publish) || fail "$(cat "$dir/says")"
[ -z "$(find "$repository" ! -perm -004)" ] || fail 'files are not readable'
publish || fail "the same packages again: $(cat "$dir/says")"

mkdir "$dir/rebuilt" "$dir/damaged"
dpkg-deb -R "$packages"/duet-proxmox_*.deb "$dir/unpacked"
touch "$dir/unpacked/new-file"
dpkg-deb -Znone -b "$dir/unpacked" "$dir/rebuilt"
head -c 50000 "$packages"/duet-tools_*.deb > "$dir/damaged/part.deb"
refused 'KEY= is missing' KEY=
refused 'matches 0 secret keys' KEY=unknown
refused 'matches 2 secret keys' KEY='test key'
refused 'not a supported Debian release' PACKAGES="buster=$packages"
refused 'has no packages' PACKAGES="$other=$packages $suite=$dir/missing"
refused 'is damaged' PACKAGES="$other=$dir/damaged"
refused 'with other content' PACKAGES="$suite=$dir/rebuilt"
refused 'no package with programs' PACKAGES="$other=$dir/rebuilt"

# The other suite gets a higher version, which this host must not install.
make_machines alpha
make_newer
publish PACKAGES="$other=$packages" || fail "$(cat "$dir/says")"

documented=$(upgrading_commands 'Install with apt')

upload alpha
printf changed | dd of="$(echo "$copy/pool/$suite"/duet-tools_*.deb)" \
  bs=1 seek=50000 conv=notrunc status=none
apt_refuses 'Hash Sum mismatch'

upload alpha
index=$(echo "$copy/dists/$suite"/main/binary-*/Packages)
sed -i 's/^Priority: optional/Priority: required/' "$index"
gzip --keep --force "$index"
apt_refuses 'Hash Sum mismatch|File has unexpected size'

upload alpha
sed -i 's/^Label: duet/Label: else/' "$copy/dists/$suite/InRelease"
apt_refuses 'is not signed'

upload alpha
publish KEY='test key two' REPOSITORY="$copy" PACKAGES="$other=$packages" ||
  fail "$(cat "$dir/says")"
apt_refuses 'is not signed'

upload alpha
on_host "$documented" || fail "$(cat "$dir/says")"
! grep '^[WE]: ' "$dir/says" || fail 'apt has complained'
[ "$(installed_version)" = "$version" ] || fail "$(installed_version)"
on_machine alpha duetctl --version | grep -F "$version"

# A new version is installed as an upgrade, and the previous one stays.
publish || fail "$(cat "$dir/says")"
upload alpha
on_host 'apt-get update && apt-get upgrade -y' || fail "$(cat "$dir/says")"
[ "$(installed_version)" = "$version.1" ] || fail "$(installed_version)"
on_host "apt-get download duet-tools=$version" || fail "$(cat "$dir/says")"
