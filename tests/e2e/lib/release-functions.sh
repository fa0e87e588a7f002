# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# release-functions.sh: the programs of the previous release, which must work
# beside those of this build.  Sourced after functions.sh.

require_command git make /usr/bin/gcc
[ -z "$SAN" ] || skip 'older releases are built without sanitizers'

# release_commit RELEASE: prints the commit of a release such as 0.8, from the
# table in docs/NEWS.md.  Fails if the table does not have the release.
release_commit ()
{
  sed -nE "s/^\| ${1//./\\.} \| \`.*\` \| ([0-9a-f]{12}) \|$/\1/p" \
    docs/NEWS.md | grep .
}

# build_older RELEASE PROGRAM...: build these programs from the git history, or
# use those of an earlier run.  They are in $older, and survive `make clean`.
build_older ()
{
  local commit sources lock
  commit=$(release_commit "$1") || fail "docs/NEWS.md has no release $1"
  sources=$PWD/build-deps/releases/$commit
  git cat-file -e "$commit^{commit}" 2> /dev/null ||
    skip "this folder has no git history with the release $1"
  # Several tests may need the same release at the same time.
  mkdir -p build-deps/releases
  exec {lock}> "$sources.lock"
  flock "$lock"
  if [ ! -e "$sources" ]; then
    mkdir "$dir/$1"
    git archive "$commit" | tar -x -C "$dir/$1"
    mv "$dir/$1" "$sources"
  fi
  older=$sources/build
  # Only programs: the target "all" would replace the nbdkit in build-deps.
  # Earlier releases were written for Debian's GCC.
  PATH=/usr/bin:$PATH make -j2 -C "$sources" CC=gcc CFLAGS=-O0 "${@:2}" \
    > "$dir/make.out" 2>&1 ||
    fail "$1 is not built: $(tail -n 20 "$dir/make.out")"
  exec {lock}>&-
}

start_older_node ()
{
  DUET=$older/nbdkit-duet-plugin.so start_node "$@"
}

# build_older_packages RELEASE: the packages of that release are in $older/deb.
# They contain the nbdkit of this build, which is not compiled again.
build_older_packages ()
{
  local packages_lock
  build_older "$1" build/duetctl
  # A second build would delete the packages while another test uses them.
  exec {packages_lock}> "$older/packages.lock"
  flock "$packages_lock"
  if [ ! -e "$older/deb/duet-proxmox" ]; then
    touch -c -d 2000-01-01 "$older/../replicator/packaging/build-nbdkit.sh"
    ln -sfn "$(realpath "$BUILD/nbdkit")" "$older/nbdkit"
    build_older "$1" installed
    # dpkg-shlibdeps must not find the libraries of another GCC first.
    LD_LIBRARY_PATH=/usr/lib/$(dpkg-architecture -q DEB_HOST_MULTIARCH) \
      DEB_BUILD_OPTIONS=noautodbgsym build_older "$1" deb-built PREBUILT=yes
  fi
  exec {packages_lock}>&-
}
