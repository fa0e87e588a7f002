#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# repository.sh KEY FOLDER SUITE=PACKAGES...: adds the .deb files in each folder
# PACKAGES to the apt repository in FOLDER, and signs it with the gpg key KEY.
# `make repository` runs this script.
#
# Builds for different Debian releases have the same file names, so each suite
# has its own pool.  Earlier packages stay.  The script prepares everything in a
# temporary folder, and changes FOLDER only after the signatures are verified.
set -euo pipefail
shopt -s nullglob

fail ()
{
  echo "make repository: $*" >&2
  exit 1
}

# Prints the fingerprint of KEY.  gpg would accept a part of a name, and use the
# first key that matches.
find_key ()
{
  local found
  [ -n "$1" ] ||
    fail 'KEY= is missing.  Give a fingerprint from gpg --list-secret-keys.'
  found=$(gpg --list-secret-keys --with-colons -- "$1" 2> /dev/null |
            awk -F : '$1 == "fpr" && previous == "sec" { print $10 }
                      { previous = $1 }') || true
  [ "$(wc -w <<< "$found")" = 1 ] ||
    fail "KEY=$1 matches $(wc -w <<< "$found") secret keys." \
      'Give a fingerprint from gpg --list-secret-keys.'
  echo "$found"
}

# add_packages SUITE PACKAGES
add_packages ()
{
  local packages=("$2"/*.deb) pool=$stage/pool/$1 package name
  [[ $1 = bookworm || $1 = trixie ]] ||
    fail "$1 is not a supported Debian release." \
      'Give PACKAGES="bookworm=FOLDER trixie=FOLDER", or one of the two.'
  [ ${#packages[@]} -gt 0 ] ||
    fail "$2 has no packages.  Run make deb on $1 first."
  mkdir -p "$pool"
  for package in "${packages[@]}"; do
    dpkg-deb --fsys-tarfile "$package" > /dev/null ||
      fail "$package is damaged.  Build or copy it again."
    name=$(dpkg-deb --show \
             --showformat='${Package}_${Version}_${Architecture}' "$package")
    # Hosts with this version would never get the new content.
    [ ! -e "$pool/$name.deb" ] || cmp -s "$package" "$pool/$name.deb" ||
      fail "$1 already has $name with other content." \
        'Build a later commit, which gets a higher version.'
    [ -e "$pool/$name.deb" ] || cp "$package" "$pool/$name.deb"
  done
}

# index_suite SUITE: runs in the temporary folder.
index_suite ()
{
  local dist=dists/$1 architectures architecture index field fields=()
  architectures=$(find "pool/$1" -name '*.deb' ! -name '*_all.deb' |
                    sed 's/.*_//; s/\.deb$//' | sort -u | paste -sd ' ')
  [ -n "$architectures" ] ||
    fail "$1 has no package with programs.  Give all packages of make deb."
  for architecture in $architectures; do
    index=$dist/main/binary-$architecture/Packages
    mkdir -p "${index%/*}"
    apt-ftparchive --arch "$architecture" packages "pool/$1" > "$index"
    gzip --keep --no-name "$index"
  done
  for field in {Origin,Label}=duet {Suite,Codename}="$1" Components=main \
               "Architectures=$architectures"; do
    fields+=(-o "APT::FTPArchive::Release::$field")
  done
  apt-ftparchive "${fields[@]}" release "$dist" > Release
  gpg --local-user "$key" --digest-algo SHA512 --clearsign \
    --output "$dist/InRelease" Release &&
    gpgv --quiet --keyring "$stage/duet.gpg" "$dist/InRelease" 2> /dev/null ||
    fail "gpg cannot sign with the key $key." \
      'Check its passphrase, and that it has not expired.'
}

key=$(find_key "$1")
folder=$2
[ -n "$folder" ] || fail 'REPOSITORY= is empty.  Give a folder.'
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
# apt and web servers read the files as other users.
umask 022

[ ! -d "$folder/pool" ] || cp -R "$folder/pool" "$stage"
for argument in "${@:3}"; do
  add_packages "${argument%%=*}" "${argument#*=}"
done
pools=("$stage"/pool/*)
[ ${#pools[@]} -gt 0 ] || fail 'PACKAGES= is empty.  Give bookworm=FOLDER.'
gpg --export --export-options export-minimal "$key" > "$stage/duet.gpg"
for suite in "${pools[@]##*/}"; do
  (cd "$stage"; index_suite "$suite")
done

# Packages first, so that no index names a missing file.  Each is renamed into
# place, because the next run would sign a file that was copied in part.
while IFS= read -r file; do
  ! cmp -s "$stage/$file" "$folder/$file" || continue
  install -D -m 644 "$stage/$file" "$folder/$file.new"
  mv "$folder/$file.new" "$folder/$file"
done < <(cd "$stage" && find pool duet.gpg dists/*/{main,InRelease} -type f)
echo "$folder has ${pools[*]##*/}, signed with the key $key"
