# SPDX-License-Identifier: BSD-3-Clause
#
# Makefile: the targets that people type.  The included files have the rules.
# `make help` prints the comments that begin with "##".
#
#   make check                  plain build, below build/
#   make check SAN=address      ASan, UBSan and LSan, below build-address/
#   make check SAN=thread       TSan, below build-thread/
#   make CC=clang-22            below build-clang/
#
# Every build folder is complete in itself; build-deps/ is shared by all
# and survives `make clean`.

.DEFAULT_GOAL := all
.DELETE_ON_ERROR:
.SUFFIXES:
MAKEFLAGS += --no-builtin-rules --no-print-directory

# Each included file adds its C files.
SOURCES :=

include replicator/compile.mk
include replicator/replicator.mk
include nbdkit-plugin/plugin.mk
include docs/docs.mk
include bench/bench.mk
include tests/tests.mk
include tests/e2e/disks/disks.mk
include replicator/packaging/deps.mk
include replicator/packaging/install.mk
include replicator/packaging/deb.mk

-include $(patsubst %.c,$(BUILD)/obj/%.d,$(SOURCES))
-include $(patsubst %.c,$(BUILD)/obj-check/%.d,$(SOURCES))

# Most targets first install their dependencies.  make has read its files by
# then, so a second make does the work.  Its target is called NAME-built.

# Compile on all processors, unless make was called with -j.
all_processors = $(if $(findstring -j,$(MAKEFLAGS)),,-j$(shell nproc))

# ------------------------------------------------------ build and install

.PHONY: all demo install uninstall deb repository clean distclean help

## make all            plugins, duetctl, build/nbdkit, man pages
##   V=1               show the commands
all: $(PLUGIN) $(BUILD)/duetctl $(BUILD)/duetproxy $(BUILD)/nbdkit $(MAN)

## make deps           install what is missing (apt-get, as root)
## make deps-check     also what the tests need
## make deps-page      also a browser, for the test of the page
## make deps-dev       also what CC=clang-22 needs

## make demo           build, then demonstrate a failover
demo: deps
	@$(MAKE) $(all_processors) demo-built

## make install        DESTDIR= prefix= plugindir= unitdir= completiondir=
install: install-files

## make uninstall      with the same variables; volumes and keys stay
uninstall: uninstall-files

## make deb            Debian packages, below build/deb
deb: deps-deb
	@$(MAKE) deb-built

## make repository     add the packages to a signed apt repository
##   KEY=              your gpg key
##   REPOSITORY=build/repository
##   PACKAGES="bookworm=FOLDER trixie=FOLDER"   default: those of make deb
REPOSITORY = $(BUILD)/repository
PACKAGES = $(shell . /etc/os-release && echo "$$VERSION_CODENAME")=$(DEB)
repository: export REPOSITORY := $(REPOSITORY)
repository: deps-repository
	@$(PACKAGING)/repository.sh "$$KEY" "$$REPOSITORY" $(PACKAGES)

## make clean          all but build-deps/; distclean: that too
clean:
	rm -rf build build-address build-thread build-clang build-fuzz

distclean: clean
	rm -rf build-deps

help:
	@sed -n 's/^## //p' Makefile

# ------------------------------------------------------------------ tests

.PHONY: check test tidy check-kernel check-network check-releases check-boot \
  check-quick check-all check-long check-proxmox check-containers \
  check-machines check-trixie

## make check          build; all tests without whole hosts, and one with hosts
##   SAN=address       the same under ASan, UBSan and LSan
##   SAN=thread        the same under TSan
##   E2E= , UNIT=      without end-to-end tests, without unit tests;
##                     the simulators, stories and fuzzers run always
##   ALSO=test-apply   also these tests with whole hosts
##   ONLY=release      only the tests that depend on the Debian release
##   JOBS=6 KEEP=1     tests at a time; keep their folders
check: deps-check
	@$(MAKE) deps-optional
	@$(MAKE) $(all_processors) check-built

## make check-all      the same with all tests with whole hosts
##   PVE_SRC=          and check-proxmox
check-all:
	@$(if $(PVE_SRC),$(MAKE) check-proxmox)
	@$(MAKE) check ALSO='*'

## make check-quick    of the tests with whole hosts, only those that the
##                     uncommitted changes can affect
##   SINCE=main        the changes since that commit instead
check-quick:
	@$(MAKE) check QUICK=yes

## make check-long     check-all with all repetitions and the long tests
check-long:
	@$(MAKE) check-all LONG=yes

## make check-commands each command of duetctl on whole hosts, under ASan; root
.PHONY: check-commands
check-commands: deps-check
	@$(MAKE) $(all_processors) check-commands-built

## make test T=pause   one test of any kind, by its name
test: deps-check
	@$(MAKE) test-built

## make tidy           formatting, linters, rules for the core
tidy: deps-tidy
	@$(MAKE) tidy-built

## make check-kernel   /dev/nbd0 and QEMU, in a virtual machine; JOBS=2
##   KERNEL=tests/e2e/kernel/test-kernel-x.sh   run only those
check-kernel: deps-kernel
	@$(if $(filter %/test-kernel-libvirt.sh,$(KERNEL)),\
	  $(MAKE) deps-libvirt || true)
	@$(MAKE) $(all_processors) check-kernel-built

## make check-disks    real ZFS and thin pools of LVM, in virtual machines; root
##   DISKS=tests/e2e/disks/zfs-space.sh   run only those
.PHONY: check-disks
check-disks: deps-releases
	@$(MAKE) $(all_processors) check-disks-built

## make check-network  a pair on links with low speed, latency or loss
check-network: deps
	@$(MAKE) all tests
	@BUILD=$(BUILD) tests/e2e/network.sh

## make check-trixie   demo, packages, and the tests that depend on the release,
##                     on a fresh Debian 13; root; tests the last commit
check-trixie: deps-releases
	@mkdir -p $(BUILD)
	@BUILD=$(BUILD) tests/e2e/fresh.sh trixie demo deb ONLY=release

## make check-releases tests and packages on Debian 12 and 13; root, hours
##   RELEASES=trixie   only that one
##   CHECK=no          only packages: minutes
##   CHECK_LIMIT=4h    for the tests
RELEASES ?= bookworm trixie
check-releases: deps-releases
	@$(MAKE) all
	@BUILD=$(BUILD) tests/e2e/releases.sh $(RELEASES)

## make check-boot     a machine that boots with a volume in its fstab
check-boot: deps-releases
	@$(MAKE) all deb
	@BUILD=$(BUILD) tests/e2e/boot.sh \
	  "$$(. /etc/os-release && echo "$$VERSION_CODENAME")" $(DEB)

## make check-proxmox  the plugin for Proxmox VE; root; PVE_SRC=its sources
check-proxmox: deps-proxmox
	@$(MAKE) all deb
	@tests/proxmox/acceptance.py $(DEB)
	@tests/proxmox/acceptance.py $(DEB) --three
	@BUILD=$(BUILD) HA_SRC='$(PVE_SRC)/pve-ha-manager' TIMEOUT=600 \
	  tests/run.sh tests/e2e/proxmox/test-proxmox-ha.sh

## make check-containers  pct and vzdump with LXC; root; PVE_SRC=their sources
check-containers: deps-releases
	@$(MAKE) all deb
	@BUILD=$(BUILD) tests/e2e/containers.sh $(DEB)

## make check-machines qm and the HA manager; root; PVE_SRC=their sources
##   STEPS=migration   only these steps
check-machines: deps-releases
	@$(MAKE) all deb
	@tests/proxmox/machines/run.py $(DEB) $(STEPS)

# -------------------------------------------- simulation and random tests

.PHONY: sim sim-mutants sim-coverage stories-update explore fuzz fuzz-corpus \
  linear daily hosts mirror

## make sim            the simulator, all modes, on all processors
##   SEEDS=20000 SEED=1  number of runs; first seed
##   SIM_FLAGS=...     more: build/sim --help
sim: deps
	@$(MAKE) sim-built

## make sim-mutants    does the simulator catch planted bugs?
##   MUTANTS=NAME...   only these of tests/sim/mutants.txt; JOBS=2
sim-mutants: deps-check
	@$(MAKE) sim-mutants-built

## make sim-coverage   branches of the core that no seed reaches
##   COVERAGE_SEEDS=5000, GCOV=
sim-coverage: deps
	@$(MAKE) sim-coverage-built

## make cluster-sim    duetctl's commands and timer in a simulated cluster
##   SEEDS=20000 SEED=1  number of runs, 20 in a second; first seed
.PHONY: cluster-sim cluster-sim-mutants cluster-sim-coverage
cluster-sim: deps
	@$(MAKE) cluster-sim-built

## make cluster-sim-mutants  does it catch planted bugs?  MUTANTS=NAME...
cluster-sim-mutants: deps
	@$(MAKE) cluster-sim-mutants-built

## make cluster-sim-coverage  the share of duetctl/cluster that it runs
##   COVERAGE_SEEDS=5000, GCOV=
cluster-sim-coverage: deps
	@$(MAKE) cluster-sim-coverage-built

## make stories-update rewrite the traces in tests/sim/stories; review the diff
stories-update: $(STORY)
	@$(STORY) --update

## make explore        each fault at each moment, minutes
explore: deps
	@$(MAKE) $(EXPLORE)
	$(EXPLORE) --all

## make fuzz           clang, libFuzzer: look for inputs that break it
##   SECONDS=60        for each target
##   TARGETS="core"    only these
fuzz: deps-dev
	@$(MAKE) fuzz-built

## make fuzz-corpus    rebuild the inputs that the fuzzers start with
fuzz-corpus: deps-dev
	@$(MAKE) fuzz-corpus-built

## make linear         check linearizability under random faults
##   SECONDS=600 SEED= duration; first seed
linear: deps-check
	@$(MAKE) linear-built

## make daily          snapshots, backups, crashes in random order
##   SECONDS=600 SEED= duration; first seed
daily: deps-check
	@$(MAKE) daily-built

## make hosts          two whole hosts: random steps, faults, changes; root
##   SECONDS=600 SEED= duration; seed
##   PVE_SRC=          with the storage code of Proxmox VE
##   TOUR=killed       instead, each change of the pair with 20 volumes,
##                     killed and repeated; or undisturbed, or both
hosts: $(if $(PVE_SRC),deps-proxmox,deps-kernel)
	@$(MAKE) hosts-built

## make mirror         a pair and its mirror: random steps and faults; root
##   SECONDS=600 SEED= duration; seed
mirror: deps-check
	@$(MAKE) mirror-built

# ---------------------------------------------------- benchmarks and docs

.PHONY: bench bench-docs bench-compare docs

## make bench          tables, plots and results.json in bench/out
##   BENCH=full        over an hour; quick: minutes; smoke: seconds
##   DIR=build         a folder on the disk to measure
##   PARTS="disk limits hosts commits jobs pauses slow figures growth counts
##          proxies processor lines idle snapshots snapshot_scale mirror
##          volumes cluster power harddisk features ceph drbd"
##   PVE_SRC=          features: also through the plugin for Proxmox VE
##   OUT=bench/out
bench: deps-bench
	@$(MAKE) bench-built

## make bench-docs     measure, and update the figures in the documentation
bench-docs: deps-bench
	@$(MAKE) bench-docs-built

## make bench-compare  speed relative to another build
##   WITH=../old/build ROUNDS=20 PARTS="jobs lines processor scattered"
bench-compare: deps-bench
	@$(MAKE) bench-compare-built

## make docs           update the generated lists of messages and options
docs: docs-update
