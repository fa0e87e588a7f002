#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# fetch-program.sh NAME [PACKAGE]: unpacks the program NAME from Debian's
# package NAME into build-deps/NAME, unless it is there or installed.  If no
# package has this name, PACKAGE is used.  Nothing is installed, so no server
# starts on this machine.
set -euo pipefail
export LC_ALL=C

[ $# -ge 1 ] || { echo "usage: $0 NAME [PACKAGE]" >&2; exit 2; }
name=$1 package=$1 cache=$(dirname "$0")/../../build-deps/$1
! command -v "$name" > /dev/null || exit 0
[ ! -x "$cache/$name" ] || exit 0
mkdir -p "$cache"
cd "$cache"
rm -rf fetched
mkdir fetched
[ $# -eq 1 ] || apt-cache show "$name" > /dev/null 2>&1 || package=$2
# Without the sandbox: the folder may be private.
(cd fetched && apt-get -q -o APT::Sandbox::User=root \
   -o Acquire::Retries=2 -o Acquire::http::Timeout=20 download "$package")
dpkg-deb -x fetched/*.deb fetched/root
mv "fetched/root/usr/bin/$name" .
rm -rf fetched
