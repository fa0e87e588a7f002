#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# tidy.sh: the house rules that a program can check.  `make tidy` runs it
# with SOURCES (every .c that the Makefile builds), MUTABLE (those that may have
# mutants), and the objects PURE (of the pure files), VERDICT and DUETCTL.  It
# says all that is wrong, not only the first, and changes nothing.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

columns_max=80

# What a pure object may import besides what other pure objects define:
# memory and strings, assertions, checksums.  No system calls, no clock,
# no threads, no output.
pure_imports='
  memcmp memcpy memmove memset memchr
  strchr strcmp strcpy strcspn strlen strncmp strnlen strrchr strspn strstr
  qsort bsearch calloc free
  __assert_fail abort
  __popcountdi2
  crc32_iscsi XXH[0-9A-Za-z_]*
  _GLOBAL_OFFSET_TABLE_ __stack_chk_fail
  __(asan|ubsan|tsan)_.*'
# Only these may also make text.
text_objects='wire exportname'
text_imports='snprintf __snprintf_chk'
# The verdict may also make text.  It knows no JSON.
verdict_imports='
  reallocarray vasprintf __vasprintf_chk stpcpy imaxabs
  textfile_make_printable values_human_size'

faults=0

complain ()
{
  echo "tidy: $*"
  faults=$((faults + 1))
}

# Complain about each line of the input.
complain_lines ()
{
  local line
  while IFS= read -r line; do
    complain "$line"
  done
}

mapfile -t c_files < <(find include replicator nbdkit-plugin tests bench \
                            -name '*.[ch]' | sort)
mapfile -t scripts < <(find replicator tests bench docs -name '*.sh' | sort
                       echo .ci/run)
mapfile -t python_files < <(find bench docs tests -name '*.py' | sort)
mapfile -t makefiles < <(find nbdkit-plugin replicator tests bench docs \
                              -name '*.mk' | sort
                         echo Makefile)
files=("${c_files[@]}" "${scripts[@]}" "${python_files[@]}" "${makefiles[@]}")

# ---------------------------------------------------------------- layout

complain_lines < <(
  printf '%s\0' "${c_files[@]}" |
    xargs -0 -n 40 -P 2 clang-format --dry-run -Werror 2>&1 |
    sed -n 's/^\([^: ]*\):[0-9]*:[0-9]*: error:.*/\1/p' | sort -u |
    sed 's/$/: clang-format -i would change it/')

complain_lines < <(
  awk -v max=$columns_max '
    length ($0) > max { print FILENAME ":" FNR ": " length ($0) " columns" }
    /[ \t]$/ { print FILENAME ":" FNR ": blanks at the end" }
    FILENAME !~ /^Makefile$|\.mk$/ && /\t/ { print FILENAME ":" FNR ": a tab" }
    /(TODO|FIXME|XXX)[: (]/ && FILENAME != "tests/tidy.sh" {
      print FILENAME ":" FNR ": unfinished business"
    }' "${files[@]}")

for file in "${files[@]}" .clang-format .gitignore; do
  head -n 2 "$file" | grep -q 'SPDX-License-Identifier: BSD-3-Clause' ||
    complain "$file: no SPDX line at the top"
done

for file in "${scripts[@]}"; do
  complain_lines < <(bash -n "$file" 2>&1)
done

# The test's status would be that of the trap's first command.
complain_lines < <(
  grep -snE '^ *trap .*EXIT' tests/e2e/*/{test,long}-*.sh /dev/null |
    sed 's/\(:[0-9]*\):.*/\1: a trap of its own: use at_exit, before_kills/')

# ----------------------------------------------------------------- rooms

# What a folder of replicator/ may include stands in its README.md, and no
# two of them may need each other.
declare -A room_of=([core.h]=core [wire.h]=format [exportname.h]=format
                    [engine.h]=engine [version.h]=base)
edges=
declare -A is_room
rooms=(replicator/{duetctl{,/attach},proxy{,/program},node/*,shared/*}/
       replicator/{cluster-page,packaging,proxmox}/)
for folder in "${rooms[@]}"; do
  is_room[$(basename "$folder")]=yes
done
for folder in "${rooms[@]}"; do
  room=$(basename "$folder")
  [ -e "$folder/README.md" ] ||
    { complain "$folder: no README.md that says what belongs there"; continue; }
  allowed=$(sed -n 's/^Includes: //p' "$folder/README.md")
  while IFS=: read -r file header; do
    other=${room_of[$header]:-${header%%/*}}
    [ "$other" != "$room" ] && [ -n "${is_room[$other]:-}" ] &&
      [ ! -e "$(dirname "$file")/$header" ] || continue
    edges+="$room $other"$'\n'
    [[ $allowed == *"\`$other/\`"* ]] ||
      complain "$file: $room/ may not include $other/ (${folder}README.md)"
  done < <(grep -roE '#include "[^"]+"' "$folder" --include='*.[ch]' |
             sed 's/#include "\(.*\)"/\1/')
done
complain_lines < <(
  find replicator{,/node,/shared} -maxdepth 1 -name '*.[ch]' |
    sed 's/$/: move it into the folder of its subject/')
tsort <<< "$edges" > /dev/null 2>&1 ||
  complain "replicator/: folders include each other in a circle:" \
    "$(tsort <<< "$edges" 2>&1 > /dev/null | tr '\n' ' ')"

# ---------------------------------------------------------------- owners

# An OWNED part of struct core is constant for every file but its owner: without
# such a cast the compiler lets nobody change it.
while read -r type owner; do
  complain_lines < <(
    grep -rnE "\((struct|enum) $type \*\)" replicator/node/core |
      grep -v "^[^:]*/$owner:" | sed "s|\$|: only $owner may do this|")
done < <(
  sed -nE 's,^ *OWNED (struct|enum) (\w+) .*/\* ([a-z-]+\.c).*,\2 \3,p' \
    replicator/node/core/internal.h)

# duetctl and the health code keep their facts in structs.  Only these files may
# use jansson, and they only parse or render.  The objects show the calls that
# a header hides.
renderers='health/(findings-json|overview-json|world-file)'
renderers+='|status/meta-dump-json'
complain_lines < <(
  {
    grep -rlE 'jansson|\bjson_[a-z_]+\b|-json\.h|json-[a-z]+\.h' \
      replicator/duetctl replicator/shared/health --include='*.[ch]'
    # shellcheck disable=SC2086  # lists, split on purpose
    nm -Au $VERDICT $DUETCTL | sed -n 's/: *U json_.*//p'
  } | grep -E '/(duetctl|health)/' | grep -vE "/($renderers)\.[cho]$" |
    sort -u | sed 's|$|: it uses jansson: use a struct and base/schema.h|')

# ---------------------------------------------------------------- layers

# shellcheck disable=SC2086  # a list, split on purpose
complain_lines < <(tests/tools/layers.py $PURE $DUETCTL 2>&1)
complain_lines < <(
  grep -rnE '(\{|^) *"ssh",' replicator/duetctl --include='*.c' |
    sed 's,$,: only run/remote.c builds a command line of ssh,')
complain_lines < <(
  grep -rlzP '"command",\s*"promote"' replicator/duetctl --exclude=ask.c |
    sed 's/$/: only ask_promote promotes by force/')

mapfile -t named < <(
  printf '%s\n' "${c_files[@]}" | grep -vxF -f tests/lint-exempt.txt |
    grep -E '^(replicator|nbdkit-plugin)/.*\.c$')
complain_lines < <(tests/tools/prefixes.py "${named[@]}" 2>&1)

# -------------------------------------------------------------- the past

# Only the migration, the news and the owners of stored formats may name a
# release whose programs no longer work beside these.
old='0\.[1-7](\.0)?(?![0-9]|\.[0-9]|\s*(s|ms|seconds|%|[KMG]i?B|of|times)\b)'
gap='[\s*#]+'
past="\b(releases?|duet|version|before|after|since|of|from|with|than)$gap$old"
past+="|\b$old${gap}(or|and)$gap(older|earlier)"
past+="|\bthe${gap}first${gap}releases?\b"
past+="|\b($(sed -nE 's/^\| 0\.[1-7] .* ([0-9a-f]{7})[0-9a-f]{5} \|$/\1/p' \
             docs/NEWS.md | paste -sd '|'))"
formats='^docs/(NEWS|dev/disk-format)\.md$|^replicator/(duetctl/migrate/'
formats+='|duetctl/backup/qcow2\.c|node/store/|node/snapshot/index\.c'
formats+='|proxy/proxystate\.c|shared/format/(meta|generation|fingerprint))'
complain_lines < <(
  grep -rlIzPi "$past" README.md docs include nbdkit-plugin replicator |
    grep -vE "$formats" |
    sed 's/$/: it names a release before 0.8; that belongs in docs\/NEWS.md/')

# --------------------------------------------------------------- linters

# Files older than these linters are exempt until they are rebuilt.
mapfile -t new_files < <(
  printf '%s\n' "${files[@]}" | grep -vxF -f tests/lint-exempt.txt)
while IFS= read -r file; do
  [ -e "$file" ] || complain "tests/lint-exempt.txt: there is no $file"
done < tests/lint-exempt.txt
mapfile -t new_c < <(printf '%s\n' "${new_files[@]}" | grep '\.c$')
mapfile -t new_scripts < <(printf '%s\n' "${new_files[@]}" | grep '\.sh$')
mapfile -t new_python < <(printf '%s\n' "${new_files[@]}" | grep '\.py$')

# cppcheck looks for no system header, and must know the loops of this one.  A
# fuzzer includes http.c, which is exempt.  POSIX defines NULL as a pointer, so
# it may end a list of arguments.  cppcheck cannot parse the macros of watch.h.
queue=$(gcc -E -M -x c - <<< '#include <sys/queue.h>' |
          grep -o '/[^ ]*/queue.h')
[ ${#new_c[@]} -eq 0 ] || complain_lines < <(
  cppcheck --quiet --std=c11 --language=c --inline-suppr -j 2 \
    --enable=warning,performance,portability \
    --suppress=missingInclude --suppress=unmatchedSuppression \
    --suppress='*:replicator/shared/http/http.c' --suppress=varFuncNullUB \
    --template='{file}:{line}: {message} ({id})' \
    --include="$queue" -D_GNU_SOURCE -DDUET_DUETCTL_WATCH_H \
    '-Djson_object_foreach(o,k,v)=while(next(o,&k,&v))' \
    -Iinclude -Ireplicator{,/node,/shared} -Itests "${new_c[@]}" 2>&1)
# Variables go to and from the functions that tests source, and wait_for.
[ ${#new_scripts[@]} -eq 0 ] || complain_lines < <(
  printf '%s\0' "${new_scripts[@]}" | xargs -0 -n 10 -P "$(nproc)" \
    shellcheck -x -f gcc --severity=warning -e SC2034,SC2154 2>&1)
[ ${#new_python[@]} -eq 0 ] || complain_lines < <(
  flake8 --max-line-length=$columns_max "${new_python[@]}" 2>&1)
# Imported files that are exempt are not checked.  Each pattern has its own
# call, because modules in different folders have the same names.
for pattern in '^(bench|docs)/' '^tests/daily/' \
    '/(missing-files|layers|prefixes|suggestions)\.py'; do
  mapfile -t typed < <(printf '%s\n' "${new_python[@]}" | grep -E "$pattern")
  [ ${#typed[@]} -eq 0 ] || complain_lines < <(
    mypy --strict --follow-imports=skip --no-error-summary \
      --cache-dir=/dev/null "${typed[@]}" 2>&1)
done

# ------------------------------------------------------------ dead files

for file in "${c_files[@]}"; do
  case $file in
    *.c)
      [[ " $SOURCES " == *" $file "* ]] ||
        complain "$file: make does not build it"
      ;;
    *.h)
      grep -qE "#include \"([^\"]*/)?$(basename "$file")\"" "${c_files[@]}" ||
        complain "$file: nobody includes it"
      ;;
  esac
done

complain_lines < <(tests/tools/missing-files.py 2>&1)

# run.sh names the log of a test after the file, without its folder.
complain_lines < <(
  find tests/e2e -regex '.*/\(test\|long\)-[^/]*\.sh' -printf '%f\n' |
    sort | uniq -d |
    sed 's/$/: two tests have this name/')
complain_lines < <(
  find tests/e2e -name 'test-*.sh' -o -name 'long-*.sh' |
    grep -vE '^tests/e2e/[^/]+/[^/]+$' |
    sed 's/$/: make check finds only tests in the folder of a subject/')

# --------------------------------------------------------- planted bugs

# shellcheck disable=SC2086  # a list, split on purpose
complain_lines < <(tests/sim/planted.py tests/sim/mutants.txt $MUTABLE)

# ----------------------------------------------------------------- pure

# check_imports OBJECT ALLOWED
check_imports ()
{
  complain_lines < <(
    nm -u "$1" | awk '{ print $NF }' |
      grep -vxE -f <(tr -s ' \n' '\n' <<< "$2" | grep .) |
      sed "s|^|$1: not pure: imports |")
}

# shellcheck disable=SC2086  # lists, split on purpose
own=$(nm --defined-only -g $PURE | awk 'NF == 3 { print $3 }')
for object in $PURE; do
  name=$(basename "$object" .o)
  allowed="$pure_imports $own"
  [[ " $text_objects " != *" $name "* ]] || allowed+=" $text_imports"
  check_imports "$object" "$allowed"
done
# shellcheck disable=SC2086
own+=" $(nm --defined-only -g $VERDICT | awk 'NF == 3 { print $3 }')"
for object in $VERDICT; do
  check_imports "$object" "$pure_imports $text_imports $verdict_imports $own"
done

[ $faults -gt 0 ] || exit 0
echo "tidy: $faults faults"
exit 1
