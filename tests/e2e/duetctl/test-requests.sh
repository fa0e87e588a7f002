#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host handles each request of the table, by its name and by the words of 0.8.
# It refuses an unknown or malformed request with a clear message.  A pair
# without a login gets the second copy of a volume from a printed command.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

# shellcheck disable=SC2119  # pair.conf has no peer-via=
start_hosts

# sends JSON WORD...: prints the exit status.  JSON is the standard input.
sends ()
{
  local status=0
  # shellcheck disable=SC2016  # for the shell on the host
  on_machine alpha sh -c 'printf %s "$0" | duetctl "$@"' "$@" \
    > "$dir/says" 2>&1 || status=$?
  echo "$status"
}

echo 'a person adds the second copy'
refused_at 0 '^  duetctl create data 4M --number=0$' alpha create data 4M
on_machine beta duetctl create data 4M --number=0
on_machine alpha duetctl wait insync data --timeout=60
refused_at 6 'is taken' beta create other 4M --number=0

echo 'wrong requests'
refused_at 2 '"elephant": no such request' alpha request elephant
refused_at 2 'no such request' alpha request
refused_at 1 'request delete: .* lacks a key' alpha request delete '{}'
refused_at 1 'request delete: .* no JSON' alpha request delete
refused_at 1 'alpha refuses this command of duet 0.8' \
  alpha delete data --yes --second
[ "$(sends '{"step": "commit"}' host --second)" = 1 ] || fail 'a step of 0.8'
grep -q 'refuses this command of duet 0.8' "$dir/says"
on_machine alpha duetctl wait insync data --timeout=60
! "$DUETCTL" --help --all | grep request ||
  fail 'the help shows the requests'

echo 'each row'
"${CC:-gcc}" -E -P '-DROW(id, name, way, type, handler, old)=name old@' \
  replicator/duetctl/run/request-table.h | tr -d '\n"' | tr @ '\n' |
  grep -v '^ *outdated ' > "$dir/rows"
[ "$(wc -l < "$dir/rows")" -ge 40 ] || fail "$(cat "$dir/rows")"
keys='"name":"none","host":"none","order":{},"state":"failed"'
while read -ru 3 name old; do
  for wrong in '[]' '{"name":'; do
    [ "$(sends "$wrong" request "$name" "$wrong")" = 1 ] &&
      grep -q "request $name: its argument" "$dir/says" ||
      fail "$name $wrong: $(cat "$dir/says")"
  done
  status=$(sends "{$keys}" request "$name" "{$keys}")
  [[ $status = [017] ]] && ! grep -q 'its argument' "$dir/says" ||
    fail "$name: $status: $(cat "$dir/says")"
  [ "$old" != NULL ] || continue
  mv "$dir/says" "$dir/by-name"
  words=${old% step=*} words=${words/NAME/none} words=${words/JSON/"{$keys}"}
  # shellcheck disable=SC2086  # several words
  [ "$(sends "{\"step\":\"${old#*step=}\",$keys}" $words)" = "$status" ] &&
    diff <(tr -d 0-9 < "$dir/by-name") <(tr -d 0-9 < "$dir/says") ||
    fail "$old: $(cat "$dir/says")"
done 3< "$dir/rows"
