#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl accepts each command that a message suggests, also on a host with many
# volumes.  Each unit that a message names exists.
. "$(dirname "$0")/../lib/functions.sh"

# check FILE...
check ()
{
  tests/tools/suggestions.py "$BUILD/tests/tool-parse" "$@" > "$dir/found"
}

cat > "$dir/planted.c" << 'END'
/* Not a message: "duetctl nonsense". */
#define REPAIR "duetctl host " "repiar"
f ("See duetctl status %s, or duetctl list there.", "duetctl move cannot run");
f ("Run: duetctl " "status", "duetctl list --force shows it", "duetctl move");
f ("duetctl pool list %s.  See journalctl -u duet@%s, or systemctl stop duet");
END
cat > "$dir/planted.sh" << 'END'
duetctl "$command"
echo 'If it fails, run duetctl' \
  "stats $1."
END
check "$dir"/planted.{c,sh}
sed 's/ [^:]*: / /; s/: .*//' "$dir/found" | diff - <(cat << 'END'
wrong duetctl host repiar
ok duetctl status VALUE
ok duetctl list
wrong duetctl status
wrong duetctl list --force
wrong duetctl move
wrong duetctl pool list VALUE
ok unit duet@VALUE
wrong unit duet
wrong duetctl stats VALUE
END
) || fail 'the planted mistakes are not found'

mapfile -t sources < <(grep -rlE 'ctl|#define' replicator nbdkit-plugin \
                         --exclude='*.md' --exclude='*.mk' | sort)
check "${sources[@]}"
! grep '^wrong' "$dir/found" || fail 'these suggestions do not work'
commands=$(grep -c ': duetctl ' "$dir/found")
units=$(grep -c ': unit ' "$dir/found")
echo "$commands commands and $units units"
((commands >= 300 && units >= 30)) || fail 'too few suggestions were found'
