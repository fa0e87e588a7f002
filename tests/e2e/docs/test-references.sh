#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Links between the pages, the sections that messages and man pages name, and
# the tests that the pages in docs/dev give as proofs exist.
. "$(dirname "$0")/../lib/functions.sh"

cat > "$dir/wrong.md" << 'END'
# Here
[right](#here), [wrong](#there), [wrong](missing.md)
END
cat > "$dir/wrong.c" << 'END'
"see \"No whole copy\" in docs/problems.md", "see \"No such "
"section\" in docs/problems.md"
END
[ "$(tests/tools/references.py "$dir"/wrong.{md,c} | wc -l)" = 3 ] ||
  fail 'references.py does not find the three wrong references'

mapfile -t sources < <(find replicator nbdkit-plugin -name '*.[ch]')
wrong=$(tests/tools/references.py README.md docs/{.,dev}/*.md docs/man/*.pod \
          {bench,tests/*}/README.md "${sources[@]}")
[ -z "$wrong" ] || fail "$wrong"

names=$(sed -n '/^## Tests of each failure/,/^## Two/p' docs/dev/testing.md |
          grep -oP '\b(test|check)-[a-z0-9-]+'
        grep -oP '\b(test|long)-[a-z0-9-]+' docs/dev/coverage.md)
for name in $names; do
  compgen -G "tests/e2e/*/$name.sh" > /dev/null ||
    [ -e "tests/unit/$name.c" ] ||
    fail "there is no test $name"
done
