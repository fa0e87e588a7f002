# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# selection.sh: which tests boot whole hosts, and which of these a change can
# affect.  `make check-quick` leaves out the others.  Sourced by run.sh.

# A changed file, and the tests with hosts that it selects, as patterns below
# tests/e2e.  The first matching line counts.  A file without a line selects all
# tests, so that a new folder is never left out.
affected='
  replicator/duetctl/attach/*    volumes/test-attach-* */test-proxmox-devices*
  replicator/duetctl/backup/*    docs/* */test-other-host* */test-proxmox.*
  replicator/duetctl/cluster/*   cluster/*
  replicator/duetctl/decide/pl*  cluster/*
  replicator/duetctl/mirror/*    mirror/* */test-cluster-mirror*
  replicator/duetctl/monitor/*   monitoring/* */test-cluster-volumes*
  replicator/duetctl/pair/*      failover/* duetctl/* */test-proxmox-fenced*
  replicator/duetctl/status/*    duetctl/* */test-*volumes.*
  replicator/duetctl/volume/*    volumes/* */test-cluster-volumes*
  replicator/duetctl/witness/*   etcd/* cluster/*
  replicator/node/*              local/* */test-hosts.*
  replicator/proxy/*             local/* proxy/* */test-hosts.*
  replicator/shared/format/*     local/* */test-hosts.*
  replicator/shared/health/*     monitoring/* */test-cluster-volumes*
  replicator/proxmox/*           proxmox/* */test-cluster-proxmox*
  nbdkit-plugin/*                local/* packages/*
  include/*                      local/* */test-hosts.*
  docs/mirror.md                 */test-mirror-docs*
  docs/libvirt.md                holder/*
  docs/upgrading.md              packages/*
  docs/recovery.md               */test-recovery-page* docs/*
  docs/*                         docs/*
  README.md                      docs/* packages/*
  tests/hosts/*                  */test-hosts*
  tests/cluster/*
  tests/cluster-sim/*
  tests/mirror/*                 mirror/*
  tests/e2e/*/test-*.sh          itself
  tests/e2e/*/long-*.sh
  tests/daily/*
  tests/fuzz/*
  tests/linear/*
  tests/sim/*
  tests/unit/*
  bench/*
'

# has_hosts SCRIPT
has_hosts ()
{
  local libraries='cluster|guide|hosts|mirror|proxmox|setup|witness'
  [[ $(< "$1") =~ /($libraries)-functions|tests/(hosts|mirror)/run ]]
}

# Prints the files that differ from the commit SINCE, by default the last one.
changed_files ()
{
  git diff --name-only --no-renames "${SINCE:-HEAD}" -- &&
    git ls-files --others --exclude-standard
}

# selects FILE SCRIPT: can a change of FILE affect the test SCRIPT?
selects ()
{
  local words pattern
  while read -r -a words; do
    # shellcheck disable=SC2053 # patterns
    [[ ${#words[@]} -gt 0 && $1 = ${words[0]} ]] || continue
    for pattern in "${words[@]:1}"; do
      [[ $2 != tests/e2e/$pattern ]] || return 0
      [[ $pattern != itself || $1 != "$2" ]] || return 0
    done
    return 1
  done <<< "$affected"
}

# quick_tests TEST...: prints those that `make check-quick` runs.
quick_tests ()
{
  local test script file changed
  changed=$(changed_files) || return
  for test; do
    script=${test/%.sh@*/.sh}
    if [[ $script != *.sh ]] || ! has_hosts "$script"; then
      echo "$test"
      continue
    fi
    while read -r file; do
      if [ -n "$file" ] && selects "$file" "$script"; then
        echo "$test"
        break
      fi
    done <<< "$changed"
  done
}
