#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# bash completes what duetctl takes: in a real shell, with tab, a command that
# then runs on a real node; and the same commands, options and states that
# duetctl has.
. "$(dirname "$0")/../lib/functions.sh"
require_command script

. replicator/packaging/duetctl.bash-completion

# offers WORD...: what tab offers for the last of these words, one a line.
# A user's shell goes on after errors.
offers ()
{
  (
    set +eE
    trap - ERR
    COMP_WORDS=("$DUETCTL" "$@")
    COMP_CWORD=$#
    COMPREPLY=()
    _duetctl
    printf '%s\n' "${COMPREPLY[@]}"
  )
}

# expect EXPECTED WORD...: it offers just these, in this order.
expect ()
{
  local found
  found=$(offers "${@:2}" | tr '\n' ' ')
  [ "${found% }" = "$1" ] || fail "for '${*:2}': '${found% }', not '$1'"
}

expect 'switchover' sw
expect 'resize restart restore resume resync' res
expect 'pause pool promote purge' -s "$dir/a.ctl" p
expect 'backup' wait b
expect '' wait backup ''
expect '--timeout=' wait --t
expect 'this peer other' switchover --to ''
expect 'peer' switchover --to = p
expect 'this peer other' switchover --to =
expect '--to=' switchover --to
expect '--full' resync --f
expect '' verify --full
expect '--rate= --repair' -s x verify --r
expect 'delete detach discard dump-meta' --socket = "$dir/a.ctl" d
expect '--json' dump-meta --j
mkdir "$dir/conf"
touch "$dir"/conf/{disk,data,other}.conf
DUET_CONF_DIR=$dir/conf expect 'data disk' check d

# The same commands, and for each the same options, as duetctl --help.
"$DUETCTL" --help --all | sed -n 's/^  \([a-z][a-z-]*\) .*/\1/p' | sort \
  > "$dir/commands"
[ "$(wc -l < "$dir/commands")" -ge 11 ] || fail "$(cat "$dir/commands")"
offers '' | sort | cmp - "$dir/commands" || fail "$(offers '')"
offers snapshot '' | sed 's/^/snapshot /' >> "$dir/commands"
while read -ra command; do
  [ "${command[*]}" != snapshot ] || continue # its help is that of all below
  "$DUETCTL" "${command[@]}" --help |
    sed -n 's/^      \(--[a-z-]*\)\([ =[]\).*/\1\2/p' | tr -d ' [' | sort \
    > "$dir/taken"
  offers "${command[@]}" -- | grep -vx -e --help -e --version -e --socket= |
    sort > "$dir/offered" || true
  cmp "$dir/offered" "$dir/taken" ||
    fail "${command[*]}: $(diff "$dir/offered" "$dir/taken")"
done < "$dir/commands"
{ "$DUETCTL" -s none wait nowhere 2>&1 || [ $? = 2 ]; } |
  sed -n 's/^ //p' | xargs -n 1 | sort > "$dir/states"
offers wait '' | sort | cmp - "$dir/states" || fail "states: $(offers wait '')"

# Sockets for -s and files for dump-meta, of what is there.
LOCAL='' start_node a
mkdir "$dir/folder"
expect "$dir/a.ctl" -s "$dir/a."
expect "$dir/folder" --socket = "$dir/fo"
expect "$dir/a.img.duet" dump-meta "$dir/a.img."

# A shell and a terminal of its own.
mkfifo "$dir/keys"
TERM=dumb script -qefc 'bash --norc --noprofile -i' "$dir/screen" \
  < "$dir/keys" > "$dir/script.out" 2>&1 &
tracked+=($!)
exec 3> "$dir/keys"
echo "PATH=$BUILD:\$PATH" >&3
echo ". replicator/packaging/duetctl.bash-completion; echo re''ady" >&3
wait_for 20 "grep -q 'ready' '$dir/screen'" || fail "$(cat "$dir/screen")"
printf 'duetctl -s %s/a.c\tstat\t--j\t\n' "$dir" >&3
wait_for 20 "grep -q '\"state\": \"waiting\"' '$dir/screen'" ||
  fail "$(cat "$dir/screen")"
printf 'duetctl dump-m\t%s/a.img.d\t\n' "$dir" >&3
wait_for 20 "grep -q 'in use by a running node' '$dir/screen'" ||
  fail "$(cat "$dir/screen")"
echo exit >&3
exec 3>&-
