#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each commit in the table of releases has the version that the table shows.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/release-functions.sh

! release_commit 0.0 || fail 'a release that does not exist has a commit'
first=$(release_commit 0.1) || fail 'the table has no release 0.1'
git cat-file -e "$first^{commit}" 2> /dev/null ||
  skip 'this folder has no git history'

while read -r _ release _ shown _; do
  commit=$(release_commit "$release") || fail "release $release has no commit"
  version=$(git show "$commit:include/version.h" |
              sed -n 's/^#define DUET_VERSION "\(.*\)"$/\1/p')
  # The first release shows no time.
  [ "$commit" = "$first" ] ||
    version+=+$(TZ=UTC git log -1 --format=%cd \
                  --date=format-local:%Y%m%d.%H%M%S "$commit")
  [ "$shown" = "\`$version\`" ] ||
    fail "the table has $shown for release $release, but $commit is $version"
done < <(sed -n '/^| release | version/,/^$/p' docs/NEWS.md |
           grep '^| [0-9]')
[ -n "${version:-}" ] || fail 'the table of releases was not found'
