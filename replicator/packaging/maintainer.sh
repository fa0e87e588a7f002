#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# maintainer.sh: writes debian/changelog, and the maintainer in debian/control.
# `make deb` runs this script in its copy of the sources.
#
# The project has no mail address.  As with Debian's tools, the person who
# builds sets DEBFULLNAME and DEBEMAIL, which may also be "NAME <ADDRESS>".
set -euo pipefail

name=${DEBFULLNAME:-} address=${DEBEMAIL:-}
if [[ $address =~ ^(.*[^ ])\ *\<(.*)\>$ ]]; then
  name=${name:-${BASH_REMATCH[1]}} address=${BASH_REMATCH[2]}
fi
maintainer="${name:-The duet authors} <$address>"

cat > debian/changelog << END
duet ($(cat version)) unstable; urgency=medium

  * Upgrading: docs/install.md

 -- $maintainer  $("$(dirname "$0")/version.sh" --date)
END
MAINTAINER=$maintainer perl -pi -e 's/^Maintainer: \K.*/$ENV{MAINTAINER}/' \
  debian/control

[ -z "$address" ] || exit 0
for file in debian/*.lintian-overrides; do
  printf '%s\n' '# Built without DEBEMAIL, and the project has no address.' \
    malformed-contact bogus-mail-host-in-debian-changelog >> "$file"
done
