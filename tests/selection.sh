# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# selection.sh: which tests boot whole hosts, which of these a change can
# affect, and what CI runs.  Sourced by run.sh and .ci/run.

# A changed file, and the tests with hosts that it selects, as patterns below
# tests/e2e.  The first matching line counts.  A file without a line selects all
# tests, so that a new folder is never left out.  A test also selects itself.
affected='
  replicator/duetctl/attach/*    volumes/test-attach-* */test-proxmox-devices*
  replicator/duetctl/backup/*    docs/* */test-other-host* */test-proxmox.*
  replicator/duetctl/cluster/*   cluster/*
  replicator/duetctl/commands/host-*    cluster/*
  replicator/duetctl/*/rebalance.*      cluster/*
  replicator/duetctl/commands/jobs.c    cluster/*
  replicator/duetctl/commands/move.c    cluster/*
  replicator/duetctl/commands/mirror/*  mirror/* */test-cluster-mirror*
  replicator/duetctl/decide/pl*  cluster/*
  replicator/duetctl/decide/room*       cluster/*
  replicator/duetctl/mirror/*    mirror/* */test-cluster-mirror*
  replicator/duetctl/monitor/*   monitoring/* */test-cluster-volumes*
  replicator/duetctl/*/pool*     */test-pool* */test-cluster-pools*
  replicator/duetctl/migrate/*   */test-stored-* */test-pool-missing*
  replicator/duetctl/pair/*      failover/* duetctl/* */test-proxmox-fenced*
  replicator/duetctl/status/*    duetctl/* */test-*volumes.*
  replicator/duetctl/volume/*    volumes/* */test-cluster-volumes*
  replicator/duetctl/witness/*   etcd/* cluster/*
  replicator/node/*              local/* */test-hosts.*
  replicator/proxy/*             local/* proxy/* write-back/* */test-hosts.*
  replicator/shared/format/*     local/* */test-hosts.*
  replicator/shared/health/*     monitoring/* */test-health* */*-cluster-vol*
  replicator/proxmox/*           proxmox/* */test-cluster-proxmox*
  nbdkit-plugin/*                local/* packages/*
  include/*                      local/* */test-hosts.*
  docs/mirror.md                 */test-mirror-docs* docs/*
  docs/clients.md                holder/* docs/*
  docs/install.md                packages/* */test-ha.sh docs/*
  docs/operate.md                */test-volumes.sh docs/*
  docs/problems.md               */test-recovery-page* */test-ha.sh docs/*
  tests/stored/*                 */test-stored-*
  docs/*                         docs/*
  README.md                      docs/* packages/*
  tests/hosts/*                  */test-hosts*
  tests/cluster/*
  tests/cluster-sim/*
  tests/mirror/*                 mirror/*
  tests/e2e/*/test-*.sh
  tests/e2e/*/long-*.sh
  tests/daily/*
  tests/fuzz/*
  tests/linear/*
  tests/sim/*
  tests/unit/*
  bench/*
  tests/lint-exempt.txt
  tests/tidy.sh
  .ci/*
'

# Estimates of the processor seconds that a test with hosts needs.  The first
# matching line counts.  After a run, $BUILD/logs/times has the real figures.
costs='
  */test-hosts.sh     130
  */*-no-alarm.sh     280
  */*-cluster-rooms*  200
  */test-stored-pa*   170
  cluster/*           100
  packages/*           60
  docs/*               60
  *                    30
'

# Files whose change can break duet on only one release of Debian.
release_files='replicator/packaging/* replicator/proxmox/* replicator/*.sh
  replicator/*.mk nbdkit-plugin/*.mk Makefile tests/e2e/fresh.sh
  tests/tools/install-deps.sh'

# How much a change concerns a test.
rank_changed=1 rank_named=2 rank_unknown=3 rank_none=4

# has_hosts SCRIPT
has_hosts ()
{
  local libraries='cluster|guide|hosts|mirror|pool|proxmox|setup|witness'
  [[ $(< "$1") =~ /($libraries)-functions|tests/(hosts|mirror)/run ]]
}

# Prints the files that differ from the commit SINCE, by default the last one.
changed_files ()
{
  git diff --name-only --no-renames "${SINCE:-HEAD}" -- &&
    git ls-files --others --exclude-standard
}

# matches TEXT PATTERNS
matches ()
{
  local pattern patterns
  read -r -d '' -a patterns <<< "$2" || true
  for pattern in "${patterns[@]}"; do
    # shellcheck disable=SC2053 # a pattern
    [[ $1 != $pattern ]] || return 0
  done
  return 1
}

# selected_by FILES: prints the patterns of these files' lines in the table, and
# "unknown" if a file has no line.
selected_by ()
{
  local file pattern tests
  while read -r file; do
    [ -n "$file" ] || continue
    while read -r pattern tests; do
      # shellcheck disable=SC2053 # a pattern
      [[ $file != $pattern ]] || { echo "$tests"; continue 2; }
    done <<< "$affected"
    echo unknown
  done <<< "$1" | sort -u
}

# rank_of SCRIPT FILES PATTERNS: PATTERNS is the result of selected_by FILES.
rank_of ()
{
  if [[ $'\n'$2$'\n' = *$'\n'$1$'\n'* ]]; then
    echo $rank_changed
  elif matches "${1#tests/e2e/}" "$3"; then
    echo $rank_named
  elif matches unknown "$3"; then
    echo $rank_unknown
  else
    echo $rank_none
  fi
}

# named_tests NAMES TEST...: prints the TESTs without hosts, and the others that
# match one of NAMES.
named_tests ()
{
  local test script name
  for test in "${@:2}"; do
    script=${test/%.sh@*/.sh} name=${script##*/}
    if [[ $script != *.sh ]] || matches "${name%.sh}" "$1" ||
       ! has_hosts "$script"; then
      echo "$test"
    fi
  done
}

# quick_tests TEST...: prints those that `make check-quick` runs.
quick_tests ()
{
  local test script changed patterns
  changed=$(changed_files) || return
  patterns=$(selected_by "$changed")
  for test; do
    script=${test/%.sh@*/.sh}
    if [[ $script != *.sh ]] || ! has_hosts "$script" ||
       (($(rank_of "$script" "$changed" "$patterns") != rank_none)); then
      echo "$test"
    fi
  done
}

# ---------------------------------------------------------------------- CI

# Prints the files that the commits after SINCE have changed.  If SINCE is not a
# commit, these are the commits of the 24 hours up to the last one.
committed_changes ()
{
  local base time
  time=$(git log -1 --format=%ct) || return
  base=$(git rev-parse -q --verify "${SINCE:-}^{commit}" 2> /dev/null) ||
    base=$(git rev-list -1 --first-parent --before=$((time - 86400)) HEAD)
  if [ -n "$base" ]; then
    git diff --name-only --no-renames "$base" HEAD --
  else
    git ls-files
  fi
}

# needs_other_release FILES
needs_other_release ()
{
  local file
  while read -r file; do
    ! matches "$file" "$release_files" || return 0
  done <<< "$1"
  return 1
}

# rotate DAY: prints the lines of the input in an order that depends only on DAY
# and on each line itself.
rotate ()
{
  local line
  while read -r line; do
    echo "$(md5sum <<< "$1 $line" | cut -c -16) $line"
  done | LC_ALL=C sort | cut -d ' ' -f 2-
}

cost_of ()
{
  local pattern seconds
  while read -r pattern seconds; do
    [[ -z $pattern || $1 != tests/e2e/$pattern ]] || break
  done <<< "$costs"
  echo "$seconds"
}

# plan_hosts FILES DAY BUDGET SCRIPT...: prints "run" or "omit", the rank and
# the name of each SCRIPT with hosts.  The costs of those that run are at most
# BUDGET.
plan_hosts ()
{
  local left=$3 patterns script rank cost verdict
  patterns=$(selected_by "$1")
  printf '%s\n' "${@:4}" | rotate "$2" | while read -r script; do
    ! has_hosts "$script" ||
      echo "$(rank_of "$script" "$1" "$patterns") $script"
  done | sort -s -n -k 1,1 | while read -r rank script; do
    cost=$(cost_of "$script") verdict=omit
    ((cost > left)) || verdict=run left=$((left - cost))
    echo "$verdict $rank $(basename "$script" .sh)"
  done
}

# sample_mutants DAY FIELD COUNT: prints COUNT of the mutants that have FIELD.
sample_mutants ()
{
  awk -v field="$2" '$1 == "mutant" { name = $2 }
                     /^[a-z]/ && $1 == field { print name }' \
    tests/sim/mutants.txt | rotate "$1" | sed -n "1,$3p"
}
