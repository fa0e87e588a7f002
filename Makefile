# SPDX-License-Identifier: BSD-3-Clause
#
# duet: the whole build, in one file.  `make help` lists the targets.
#
#   make check                  plain build, below build/
#   make check SAN=address      ASan, UBSan and LSan, below build-address/
#   make check SAN=thread       TSan, below build-thread/
#   make CC=clang               below build-clang/
#
# Every build folder is complete in itself; build-deps/ is shared by all
# and survives `make clean`.

.DELETE_ON_ERROR:
.SUFFIXES:
MAKEFLAGS += --no-builtin-rules

ifeq ($(origin CC),default)
CC := gcc
endif
SAN ?=

# ------------------------------------------------------------- sources

# Pure: no system calls, clock, threads, allocation after start.
# `make tidy` looks at what these objects import.
PURE := $(sort $(wildcard $(foreach folder,\
  core core/* format nbd proxy/core,replicator/$(folder)/*.c)))

# Shells: the I/O layers that carry out the decisions of the pure parts.
SHELLS := $(sort $(wildcard $(foreach folder,\
  base engine store snapshot link arbiter admin proxy conf net kernel,\
    replicator/$(folder)/*.c)))

# Sources of the two plugins, duetctl and duetproxy.
BOTH_PLUGINS := $(addprefix nbdkit-plugin/,client-sockets.c connections.c \
  server-address.c)
DUET := $(addprefix nbdkit-plugin/,duet.c heap.c node-parameters.c) \
  $(BOTH_PLUGINS)
DUETPROXY := nbdkit-plugin/duetproxy.c $(BOTH_PLUGINS)
DUETCTL := $(sort $(wildcard replicator/duetctl/*.c replicator/duetctl/*/*.c))
PROGRAM := $(sort $(wildcard replicator/duetproxy/*.c))

# Tests are found by folder and name:
#
#   unit/check-NAME.c   a unit test program
#   sim/sim*.c          the simulator
#   sim/story*.c        runs scripted scenarios (stories) in the simulator
#   sim/explore*.c      the exhaustive search
#   tools/tool-NAME.c   a program that end-to-end tests call
#   e2e/*/test-NAME.sh  an end-to-end test
#   fuzz/fuzz-NAME.c    a fuzz target; with fuzz-main.c, also a test program
#   linear/linear*.c    the linearizability checker of tool-history
UNIT_SRC := $(sort $(wildcard tests/unit/check-*.c))
SIM_SRC := $(sort $(wildcard tests/sim/sim*.c))
STORY_SRC := $(sort $(wildcard tests/sim/story*.c))
# The simulator without its main program, for the stories.
WORLD_SRC := $(filter-out tests/sim/sim.c tests/sim/sim-runner.c,$(SIM_SRC))
EXPLORE_SRC := $(sort $(wildcard tests/sim/explore*.c))
LINEAR_SRC := $(sort $(wildcard tests/linear/linear*.c))
TOOL_SRC := $(sort $(wildcard tests/tools/tool-*.c))
# The load generator and the reference program of `make bench`.
BENCH_SRC := bench/load.c bench/floor.c
FUZZ_MAIN_SRC := tests/fuzz/fuzz-main.c
FUZZ_SRC := $(sort $(filter-out $(FUZZ_MAIN_SRC),\
  $(wildcard tests/fuzz/fuzz-*.c)))
MAN_SRC := $(sort $(wildcard docs/man/*.pod))

# Preloaded into nbdkit by tests of sanitizer builds.
SAN_FIRST_SRC := tests/tools/sanitizer-first.c
# Preloaded by tests of broken disks.
PRELOAD_SRC := $(sort $(wildcard tests/tools/preload-*.c))

LIBRARY := $(PURE) $(SHELLS)
SOURCES := $(LIBRARY) $(DUET) $(DUETPROXY) $(DUETCTL) $(PROGRAM) \
  $(UNIT_SRC) $(SIM_SRC) $(STORY_SRC) $(EXPLORE_SRC) $(LINEAR_SRC) \
  $(TOOL_SRC) $(FUZZ_SRC) $(FUZZ_MAIN_SRC) $(PRELOAD_SRC) $(SAN_FIRST_SRC) \
  $(BENCH_SRC) bench/samples.c

# --------------------------------------------------------------- flags

ifneq ($(filter-out address thread,$(SAN)),)
$(error SAN must be address or thread)
endif

is_clang := $(findstring clang,$(notdir $(CC)))
BUILD := build$(if $(is_clang),-clang)$(if $(SAN),-$(SAN))
CACHE := build-deps/nbdkit

CFLAGS ?= -O2 -g
CPPFLAGS_ALL = -D_GNU_SOURCE -Iinclude -Ireplicator $(CPPFLAGS)
CFLAGS_ALL = -std=c11 $(CFLAGS) -fPIC -fvisibility=hidden -pthread \
  -Wall -Wextra -Wshadow -Wvla -Wconversion -Wstrict-prototypes -Werror
LDFLAGS_ALL = -pthread -Wl,--as-needed $(LDFLAGS)
# Plugins find nbdkit_* in the server that loads them.
LDFLAGS_PLUGIN = -shared -Wl,-z,relro,-z,now

ifeq ($(SAN),address)
SAN_FLAGS := -fsanitize=address,undefined -fno-sanitize-recover=undefined
else ifeq ($(SAN),thread)
SAN_FLAGS := -fsanitize=thread
endif
ifneq ($(SAN),)
ifneq ($(is_clang),)
$(error SAN needs gcc: an nbdkit that is not sanitized has to preload the \
  runtime as a shared library)
endif
CFLAGS_ALL += $(SAN_FLAGS) -fno-omit-frame-pointer
LDFLAGS_ALL += $(SAN_FLAGS)
# A leak is reported after nbdkit has closed the plugin: keep it mapped,
# or the report has no names.
LDFLAGS_PLUGIN += -Wl,-z,nodelete
CPPFLAGS_ALL += -DDUET_CHECK=1
endif

# `make fuzz` calls make with FUZZ=1 and CC=clang: everything is
# sanitized, and libFuzzer replaces fuzz-main.c.
FUZZ ?=
ifneq ($(FUZZ),)
FUZZ_FLAGS := -fsanitize=fuzzer-no-link,address,undefined \
  -fno-sanitize-recover=undefined -fno-omit-frame-pointer \
  -fsanitize-ignorelist=tests/fuzz/fuzz-ignore.txt \
  -fsanitize-coverage-ignorelist=tests/fuzz/fuzz-ignore.txt
CFLAGS_ALL += $(FUZZ_FLAGS)
CPPFLAGS_ALL += -DFUZZ_MUTATOR=1
LDFLAGS_FUZZ := -fsanitize=fuzzer
endif

# pkg-config runs only when its result is first needed, so that `make deps` and
# `make clean` work before anything is installed.
pkg_once = $(eval $(1) := $$(shell pkg-config $(2)))$($(1))
CORE_PC := liburcu-bp liburcu-cds libisal libxxhash jansson libcurl gnutls \
  libmicrohttpd blkid libnl-genl-3.0
CFLAGS_PC = $(call pkg_once,CFLAGS_PC,--cflags $(CORE_PC) libnbd nbdkit)
LIBS_CORE = $(call pkg_once,LIBS_CORE,--libs $(CORE_PC))
LIBS_NBD = $(call pkg_once,LIBS_NBD,--libs libnbd)
LIBS_CHECK = $(call pkg_once,LIBS_CHECK,--libs check)

# Short lines unless V=1.
ifeq ($(V),)
Q := @
say = @printf '  %-4s %s\n' $(1) $@
endif

# ------------------------------------------------------------- outputs

obj = $(patsubst %.c,$(BUILD)/obj/%.o,$(1))
checkobj = $(patsubst %.c,$(BUILD)/obj-check/%.o,$(1))

PLUGINS := $(BUILD)/nbdkit-duet-plugin.so $(BUILD)/nbdkit-duetproxy-plugin.so
UNIT := $(UNIT_SRC:tests/unit/%.c=$(BUILD)/tests/%)
SIM := $(if $(SIM_SRC),$(BUILD)/sim)
STORY := $(BUILD)/story
EXPLORE := $(BUILD)/explore
TOOLS := $(TOOL_SRC:tests/tools/%.c=$(BUILD)/tests/%)
FUZZERS := $(FUZZ_SRC:tests/fuzz/%.c=$(BUILD)/tests/%)
BENCHES := $(BENCH_SRC:bench/%.c=$(BUILD)/bench/%)
PRELOAD := $(PRELOAD_SRC:tests/tools/%.c=$(BUILD)/tests/%.so)
SAN_FIRST := $(if $(SAN),$(BUILD)/sanitizer-first.so)
MAN := $(MAN_SRC:docs/man/%.pod=$(BUILD)/man/%.1)
# Tests in a virtual machine.  `make check` runs only test-kernel-short.
KERNEL := $(sort $(wildcard tests/e2e/kernel/test-kernel-*.sh))
# Sanitizers add nothing to the tests of mutants and kernel, so they skip them.
E2E := $(filter-out $(if $(SAN),tests/e2e/tools/test-sim-mutants.sh) \
  $(filter-out $(if $(SAN),,tests/e2e/kernel/test-kernel-short.sh),$(KERNEL)),\
  $(sort $(wildcard tests/e2e/*/test-*.sh)))
# Single-threaded programs, which are not run under TSan.
ONE_THREAD := $(STORY) $(SIM) $(EXPLORE) $(FUZZERS)

.PHONY: all
all: $(PLUGINS) $(BUILD)/duetctl $(BUILD)/duetproxy $(BUILD)/nbdkit $(MAN)

# The version is linked only into the installed programs, so that the tests
# need not be linked again after each commit.
.PHONY: version
version: ;
$(BUILD)/version: version
	@mkdir -p $(@D)
	@replicator/packaging/version.sh > $@.new
	@if cmp -s $@.new $@; then rm $@.new; else mv $@.new $@; fi

$(BUILD)/obj/version.o: $(BUILD)/version include/version.h
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)printf '#include "version.h"\nconst char duet_version[] = "%s";\n' \
	  "$$(cat $<)" | \
	  $(CC) $(CPPFLAGS_ALL) $(CFLAGS_ALL) -x c -c -o $@ -

.PHONY: tests
tests: $(UNIT) $(SIM) $(STORY) $(EXPLORE) $(FUZZERS) $(TOOLS) $(PRELOAD) \
  $(SAN_FIRST) $(BENCHES)

# Only tests and benchmarks may include the headers in tests/.
$(BUILD)/obj/tests/%.o $(BUILD)/obj-check/tests/%.o $(BUILD)/obj/bench/%.o: \
  CPPFLAGS_ALL += -Itests

$(BUILD)/obj/%.o: %.c Makefile
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(CPPFLAGS_ALL) $(CFLAGS_PC) $(CFLAGS_ALL) -MMD -MP -c -o $@ $<

# The status page, converted so that page.c can include it.
$(BUILD)/gen/page.inc: replicator/admin/page.pl replicator/admin/page.html
	@mkdir -p $(@D)
	$(call say,PAGE)
	$(Q)perl $^ > $@

$(call obj,replicator/admin/page.c) $(call checkobj,replicator/admin/page.c): \
  $(BUILD)/gen/page.inc
$(call obj,replicator/admin/page.c) $(call checkobj,replicator/admin/page.c): \
  CPPFLAGS_ALL += -I$(BUILD)/gen

# Objects for tests: the core checks its invariants after each step.
$(BUILD)/obj-check/%.o: %.c Makefile
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(CPPFLAGS_ALL) -DDUET_CHECK=1 $(CFLAGS_PC) $(CFLAGS_ALL) \
	  -MMD -MP -c -o $@ $<

# q instead of r: objects of different folders may have the same name.
$(BUILD)/libduet.a: $(call obj,$(LIBRARY))
	@rm -f $@
	$(call say,AR)
	$(Q)$(AR) qcs $@ $^

$(BUILD)/libduet-check.a: $(call checkobj,$(LIBRARY))
	@rm -f $@
	$(call say,AR)
	$(Q)$(AR) qcs $@ $^

$(BUILD)/nbdkit-duet-plugin.so: $(call obj,$(DUET)) $(BUILD)/obj/version.o \
    $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_PLUGIN) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)

$(BUILD)/nbdkit-duetproxy-plugin.so: $(call obj,$(DUETPROXY)) \
    $(BUILD)/obj/version.o $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_PLUGIN) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)

$(BUILD)/duetctl: $(call obj,$(DUETCTL)) $(BUILD)/obj/version.o \
    $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE) $(LIBS_NBD)

$(BUILD)/duetproxy: $(call obj,$(PROGRAM)) $(BUILD)/obj/version.o \
    $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)

$(UNIT): $(BUILD)/tests/%: $(BUILD)/obj-check/tests/unit/%.o \
    $(BUILD)/libduet-check.a
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CHECK) \
	  $(LIBS_NBD) $(LIBS_CORE)

$(BUILD)/sim: $(call checkobj,$(SIM_SRC)) $(BUILD)/libduet-check.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)

$(STORY): $(call checkobj,$(STORY_SRC) $(WORLD_SRC)) \
    $(BUILD)/libduet-check.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)

$(FUZZERS): $(BUILD)/tests/%: $(BUILD)/obj-check/tests/fuzz/%.o \
    $(if $(FUZZ),,$(call checkobj,$(FUZZ_MAIN_SRC))) \
    $(BUILD)/libduet-check.a
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) $(LDFLAGS_FUZZ) -o $@ $^ \
	  $(LIBS_NBD) $(LIBS_CORE)

# The search wraps calloc and free, so that it can copy the cores' memory.
$(EXPLORE): $(call checkobj,$(EXPLORE_SRC)) $(BUILD)/libduet-check.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -Wl,--wrap=calloc,--wrap=free \
	  -o $@ $^ $(LIBS_CORE)

$(BUILD)/tests/check-linear $(BUILD)/tests/check-linear-random: \
    $(call checkobj,$(LINEAR_SRC))
$(BUILD)/tests/tool-history: $(call obj,$(LINEAR_SRC))

$(TOOLS): $(BUILD)/tests/%: $(BUILD)/obj/tests/tools/%.o $(BUILD)/libduet.a
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_NBD) $(LIBS_CORE)

$(BENCHES): $(BUILD)/bench/%: $(BUILD)/obj/bench/%.o \
    $(BUILD)/obj/bench/samples.o
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_NBD)

$(PRELOAD): $(BUILD)/tests/%.so: $(BUILD)/obj/tests/tools/%.o
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) -shared $(LDFLAGS_ALL) -o $@ $^

$(BUILD)/sanitizer-first.so: $(call obj,$(SAN_FIRST_SRC))
	$(call say,LD)
	$(Q)$(CC) -shared -Wl,-z,initfirst $(LDFLAGS_ALL) -o $@ $^

$(BUILD)/man/%.1: docs/man/%.pod
	@mkdir -p $(@D)
	$(call say,MAN)
	$(Q)pod2man --section=1 --center=duet --release=duet \
	  --name=$(shell echo $* | tr a-z A-Z) $< $@

# The nbdkit that everything runs under.  If the system's nbdkit is unsuitable,
# the script builds one from Debian 13's source, once.
$(BUILD)/nbdkit: replicator/packaging/build-nbdkit.sh
	@replicator/packaging/build-nbdkit.sh $(CACHE) $@

# Kept, or make deletes them as intermediate files.
.SECONDARY:

# ---------------------------------------------------------------- deps

# To build, for the demo, and for the first steps of README and guide.  None of
# these packages starts a service.
DEPS := build-essential pkg-config nbdkit nbdkit-plugin-dev libnbd-dev \
  liburcu-dev libisal-dev libxxhash-dev libjansson-dev libgnutls28-dev \
  libcurl4-gnutls-dev libmicrohttpd-dev libblkid-dev libnl-genl-3-dev perl \
  debian-archive-keyring libnbd-bin gnutls-bin qemu-utils fio jq e2fsprogs
# For Debian packages.
DEPS_DEB := $(DEPS) debhelper
# For the tests.
DEPS_CHECK := $(DEPS_DEB) check lintian python3-libnbd iproute2 socat \
  btrfs-progs etcd-server etcd-client nftables curl python3-prometheus-client \
  vde2 libjson-perl strace systemd dbus openssh-server fuse3 ca-certificates \
  xfsprogs procps
# For `make tidy`, CC=clang and `make fuzz`.
DEPS_DEV := $(DEPS_CHECK) clang clang-format llvm libclang-rt-dev
# For `make tidy`.
DEPS_TIDY := $(DEPS_CHECK) clang-format cppcheck shellcheck flake8 mypy
# For `make bench`: gnuplot, and the servers that duet is compared with.
DEPS_BENCH := $(DEPS_CHECK) gnuplot-nox haproxy qemu-system-common
# For `make check-kernel`.  tests/tools/kernel-build.sh downloads the guest's
# packages without installing them.
DEPS_KERNEL := $(DEPS_CHECK) qemu-system-x86
# For test-kernel-libvirt alone.
DEPS_LIBVIRT := $(DEPS_KERNEL) libvirt-daemon libvirt-clients \
  libvirt-daemon-driver-qemu
# For `make check-proxmox`: what Proxmox VE's storage code needs.
DEPS_PROXMOX := $(DEPS_KERNEL) libnet-ip-perl \
  libnetaddr-ip-perl libfile-chdir-perl libposix-strptime-perl \
  liblinux-inotify2-perl libnet-dbus-perl libfilesys-df-perl \
  libnet-ssleay-perl libstring-shellquote-perl libdevel-cycle-perl \
  libclone-perl libanyevent-perl libtimedate-perl libhttp-daemon-perl \
  librrds-perl libcrypt-openssl-rsa-perl
# For the test of the status page.  The browser is large.
DEPS_PAGE := $(DEPS_CHECK) chromium
# For `make check-releases`.
DEPS_RELEASES := $(DEPS_KERNEL) debootstrap systemd-container

.PHONY: deps deps-deb deps-check deps-dev deps-tidy deps-bench deps-kernel \
  deps-libvirt deps-page deps-proxmox deps-releases
deps: WANTED := $(DEPS)
deps-deb: WANTED := $(DEPS_DEB)
deps-check: WANTED := $(DEPS_CHECK)
deps-dev: WANTED := $(DEPS_DEV)
deps-tidy: WANTED := $(DEPS_TIDY)
deps-bench: WANTED := $(DEPS_BENCH)
deps-kernel: WANTED := $(DEPS_KERNEL)
deps-libvirt: WANTED := $(DEPS_LIBVIRT)
deps-page: WANTED := $(DEPS_PAGE)
deps-proxmox: WANTED := $(DEPS_PROXMOX)
deps-releases: WANTED := $(DEPS_RELEASES)
deps deps-deb deps-check deps-dev deps-tidy deps-bench deps-kernel \
deps-libvirt deps-page deps-proxmox deps-releases:
	@tests/tools/install-deps.sh $(WANTED)

# --------------------------------------------------------------- tests

# Compile on all processors, unless make was called with -j.
all_processors = $(if $(findstring -j,$(MAKEFLAGS)),,-j$(shell nproc))

# make reads this file before the dependencies are installed, so a second make
# does the build.  If QEMU, the browser or promtool cannot be installed, the
# tests that need them are skipped.
.PHONY: check
check: deps-check
	@$(if $(filter $(KERNEL) %/test-volumes.sh %/test-hosts.sh,$(E2E)),\
	  $(MAKE) --no-print-directory deps-kernel || true)
	@$(if $(filter tests/e2e/monitoring/test-page.sh,$(E2E)),\
	  $(MAKE) --no-print-directory deps-page || true)
	@$(if $(filter %/test-metrics.sh %/test-alerts.sh,$(E2E)),\
	  tests/tools/promtool-fetch.sh build-deps/promtool || true)
	@$(if $(PVE_SRC),$(MAKE) --no-print-directory check-proxmox)
	@$(MAKE) --no-print-directory $(all_processors) check-built

.PHONY: check-built
check-built: all tests
	@BUILD=$(BUILD) SAN=$(SAN) CC='$(CC)' \
	  tests/run.sh $(UNIT) \
	  $(if $(filter thread,$(SAN)),,$(ONE_THREAD)) $(E2E)

# Runs one test of any kind.  T is its name, with or without the prefix.
T ?=
only = $(patsubst test-%,%,$(patsubst check-%,%,$(basename $(notdir $(T)))))
one_unit = $(filter %/check-$(only),$(UNIT))
one_program = $(filter %/$(only) %/fuzz-$(only),$(ONE_THREAD))
one_script = $(wildcard tests/e2e/*/test-$(only).sh)
one_story = $(wildcard tests/sim/stories/$(only).txt)
one = $(one_unit) $(one_program) $(one_script)

.PHONY: test
test: deps-check
	@[ -n '$(strip $(one) $(one_story))' ] || \
	  { echo "make test T=NAME: there is no test named '$(T)'"; exit 2; }
	@$(MAKE) --no-print-directory $(all_processors) $(one_unit) \
	  $(one_program) $(if $(one_script),all tests) $(if $(one_story),$(STORY))
	@$(if $(strip $(one)),BUILD=$(BUILD) SAN=$(SAN) CC='$(CC)' \
	  tests/run.sh $(one))
	@$(if $(one_story),$(STORY) $(one_story))

# Tests /dev/nbd0 and QEMU in a virtual machine.  This takes minutes.
.PHONY: check-kernel
check-kernel: deps-kernel
	@$(if $(filter tests/e2e/kernel/test-kernel-libvirt.sh,$(KERNEL)),\
	  $(MAKE) --no-print-directory deps-libvirt || true)
	@$(MAKE) --no-print-directory $(all_processors) check-kernel-built

.PHONY: check-kernel-built
check-kernel-built: all $(TOOLS)
	@BUILD=$(BUILD) JOBS=$(or $(JOBS),$(shell nproc)) \
	  TIMEOUT=$(or $(TIMEOUT),1800) tests/run.sh $(KERNEL)

# Runs all tests on Debian 12 and 13.  Then boots each release, and installs,
# upgrades and removes the packages.
RELEASES ?= bookworm trixie
.PHONY: check-releases
check-releases: deps-releases
	@$(MAKE) --no-print-directory all
	@BUILD=$(BUILD) tests/e2e/releases.sh $(RELEASES)

# Boots a client with a volume in /etc/fstab, on this machine's Debian release.
.PHONY: check-boot
check-boot: deps-releases
	@$(MAKE) --no-print-directory all deb
	@BUILD=$(BUILD) tests/e2e/boot.sh \
	  "$$(. /etc/os-release && echo "$$VERSION_CODENAME")" $(BUILD)/deb

# Tests the packages and the plugin with the storage code of Proxmox VE, whose
# sources are in PVE_SRC.  Needs root.
.PHONY: check-proxmox
check-proxmox: deps-proxmox
	@$(MAKE) --no-print-directory all deb
	@tests/proxmox/acceptance.py $(BUILD)/deb

# Rewrite the traces of the stories; look at the difference before commit.
.PHONY: stories-update
stories-update: $(STORY)
	@$(STORY) --update

# Seeds are shared evenly by the modes.
SEEDS ?= 20000
SIM_FLAGS ?=

.PHONY: sim
sim: deps
	@$(MAKE) --no-print-directory sim-built

.PHONY: sim-built
sim-built: $(BUILD)/sim
	$(BUILD)/sim --seeds $(SEEDS) --seed $(or $(SEED),1) $(SIM_FLAGS)

# Planted bugs that the simulator must catch; MUTANTS: only these.
MUTANTS ?=
# A mutated source is compiled in another folder, but needs the same headers.
own_folders = $(addprefix -I,$(sort $(dir $(PURE))))
mutants_env = BUILD=$(BUILD) OBJECTS='$(call checkobj,$(SIM_SRC))' \
  STORY_OBJECTS='$(call checkobj,$(STORY_SRC) $(WORLD_SRC))' \
  SOURCES='$(PURE)' \
  LIBS='$(BUILD)/libduet-check.a $(LIBS_CORE) $(LIBS_CHECK)' \
  COMPILE='$(CC) $(CPPFLAGS_ALL) $(own_folders) -DDUET_CHECK=1 \
  $(CFLAGS_PC) $(CFLAGS_ALL)' \
  LINK='$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL)'

# Tests a pair on links with low speed, latency or loss.  This takes minutes.
.PHONY: check-network
check-network: deps
	@$(MAKE) --no-print-directory all tests
	@BUILD=$(BUILD) tests/e2e/network.sh

.PHONY: sim-mutants
sim-mutants: deps-check
	@$(MAKE) --no-print-directory sim-mutants-built

.PHONY: sim-mutants-built
sim-mutants-built: $(BUILD)/sim $(STORY) $(UNIT)
	@$(mutants_env) tests/sim/sim-mutants.sh $(MUTANTS)

GCOV ?= $(if $(is_clang),llvm-cov gcov,gcov)
COVERAGE_SEEDS ?= 5000

.PHONY: sim-coverage
sim-coverage: deps
	@BUILD=$(BUILD) GCOV='$(GCOV)' SEEDS=$(COVERAGE_SEEDS) \
	  SOURCES='$(filter-out %/invariants.c %/meta.c %/exportname.c,$(PURE))' \
	  COMPILE='$(CC) $(CPPFLAGS_ALL) $(CFLAGS_PC) $(CFLAGS_ALL)' \
	  SIM_SOURCES='$(SIM_SRC) replicator/core/invariants.c' LIBS='$(LIBS_CORE)' \
	  tests/sim/sim-coverage.sh

# Each target for SECONDS, from tests/fuzz/corpus/NAME; TARGETS= chooses some.
TARGETS ?= $(FUZZ_SRC:tests/fuzz/fuzz-%.c=%)
make_fuzzers = $(MAKE) --no-print-directory CC=clang BUILD=build-fuzz FUZZ=1 \
  fuzzers
.PHONY: fuzz fuzz-corpus fuzzers
fuzz: deps-dev
	@$(make_fuzzers)
	@tests/fuzz/fuzz.sh run build-fuzz $(or $(SECONDS),60) $(TARGETS)

# Rebuilds tests/fuzz/corpus from recorded sessions, the present corpus, and the
# inputs that `make fuzz` has found.
fuzz-corpus: deps-dev all $(BUILD)/tests/tool-record
	@$(make_fuzzers)
	@rm -rf build-fuzz/recorded
	@BUILD=$(BUILD) tests/fuzz/record-corpus.sh build-fuzz/recorded
	@tests/fuzz/fuzz.sh merge build-fuzz 8192 $(TARGETS)

fuzzers: $(FUZZERS)

# Tries every order of events, within bounds.  This takes minutes.
.PHONY: explore
explore: deps
	@$(MAKE) --no-print-directory $(EXPLORE)
	$(EXPLORE) --all

# Random faults for SECONDS, from SEED on.
.PHONY: linear
linear: deps-check
	@$(MAKE) --no-print-directory linear-built

.PHONY: linear-built
linear-built: all tests
	@BUILD=$(BUILD) SAN=$(SAN) CC='$(CC)' \
	  tests/linear/linear.sh $(or $(SECONDS),600) $(SEED)

# Daily operation in random order for SECONDS, compared with a model.
.PHONY: daily
daily: deps-check
	@$(MAKE) --no-print-directory all tests
	@BUILD=$(BUILD) SAN=$(SAN) CC='$(CC)' RUN_SECONDS=$(or $(SECONDS),600) \
	  SEED=$(SEED) tests/e2e/snapshot/test-daily.sh

# Two whole hosts with random steps and faults for SECONDS.  Needs root.
.PHONY: hosts
hosts: $(if $(PVE_SRC),deps-proxmox,deps-kernel)
	@$(MAKE) --no-print-directory all deb
	@tests/hosts/run.py $(DEB) --seconds $(or $(SECONDS),600) \
	  $(if $(SEED),--seed $(SEED)) --logs $(BUILD)/hosts $(HOSTS_FLAGS)

# The benchmarks.  bench/run.py explains BENCH, DIR, OUT and PARTS.
BENCH ?= full
.PHONY: bench
bench: deps-bench
	@$(MAKE) --no-print-directory bench-built

.PHONY: bench-built
bench-built: all $(BENCHES) $(BUILD)/tests/preload-sync-delay.so
	@BUILD=$(BUILD) BENCH='$(BENCH)' DIR='$(DIR)' OUT='$(OUT)' \
	  PARTS='$(PARTS)' bench/run.py

.PHONY: bench-compare bench-compare-built
bench-compare: deps-bench
	@$(MAKE) --no-print-directory bench-compare-built

bench-compare-built: all $(BENCHES)
	@BUILD=$(BUILD) BENCH='$(BENCH)' DIR='$(DIR)' WITH='$(WITH)' \
	  ROUNDS='$(ROUNDS)' PARTS='$(PARTS)' bench/compare.py

.PHONY: demo
demo: deps
	@$(MAKE) --no-print-directory demo-built

.PHONY: demo-built
demo-built: all $(TOOLS)
	@BUILD=$(BUILD) tests/e2e/demo.sh

.PHONY: docs
docs: $(PLUGINS) $(BUILD)/nbdkit
	docs/update-messages.py replicator/format/reason-table.h docs/recovery.md
	docs/update-options.sh $(BUILD) duet docs/man/nbdkit-duet-plugin.pod
	docs/update-options.sh $(BUILD) duetproxy docs/man/nbdkit-duetproxy-plugin.pod

.PHONY: tidy tidy-built
tidy: deps-tidy
	@$(MAKE) --no-print-directory tidy-built

tidy-built: $(call obj,$(PURE))
	@SOURCES='$(SOURCES)' PURE='$(call obj,$(PURE))' tests/tidy.sh

# ------------------------------------------------- install, clean, help

prefix ?= /usr/local
bindir ?= $(prefix)/bin
libexecdir ?= $(prefix)/libexec
mandir ?= $(prefix)/share/man
docdir ?= $(prefix)/share/doc/duet
unitdir ?= $(prefix)/lib/systemd/system
sysusersdir ?= $(prefix)/lib/sysusers.d
tmpfilesdir ?= $(prefix)/lib/tmpfiles.d
udevdir ?= $(prefix)/lib/udev/rules.d
completiondir ?= $(prefix)/share/bash-completion/completions
# nbdkit finds plugins by short name in this folder only.
plugindir ?= $(call pkg_once,plugindir,--variable=plugindir nbdkit)

PACKAGING := replicator/packaging
SYSTEMD := $(PACKAGING)/systemd
EXAMPLES := $(wildcard docs/examples/*)

DOCUMENTS := $(filter-out docs/performance.md docs/testing.md,\
  $(wildcard docs/*.md))

# All that is installed.
.PHONY: installed
installed: $(PLUGINS) $(BUILD)/duetctl $(BUILD)/duetproxy $(MAN) \
  $(BUILD)/nbdkit

# If duet has built its own nbdkit, that server and its filters are installed
# too, for the systemd units.
own_place = $(prefix)/lib/duet/nbdkit
own_nbdkit = $(patsubst %/sbin/nbdkit,%,\
  $(filter %/inst/sbin/nbdkit,$(realpath $(BUILD)/nbdkit)))

.PHONY: install
install: installed
	install -d $(addprefix $(DESTDIR),$(plugindir) $(bindir) \
	  $(libexecdir)/duet $(mandir)/man1 $(unitdir) $(sysusersdir) \
	  $(tmpfilesdir) $(udevdir) $(completiondir) $(docdir)/examples \
	  $(docdir)/docs)
	install -m 755 $(PLUGINS) $(DESTDIR)$(plugindir)
	install -m 755 $(BUILD)/duetctl $(BUILD)/duetproxy $(DESTDIR)$(bindir)
	install -m 755 replicator/packaging/systemd/duet-start.sh \
	  $(DESTDIR)$(libexecdir)/duet/duet-start
	install -m 755 replicator/packaging/systemd/duet-detach.sh \
	  $(DESTDIR)$(libexecdir)/duet/duet-detach
	rm -rf $(DESTDIR)$(own_place)
	[ -z '$(own_nbdkit)' ] || { set -e; \
	  install -d $(addprefix $(DESTDIR)$(own_place)/,sbin filters); \
	  install -m 755 $(own_nbdkit)/sbin/nbdkit $(DESTDIR)$(own_place)/sbin; \
	  install -m 644 $(own_nbdkit)/lib/nbdkit/filters/*.so \
	    $(DESTDIR)$(own_place)/filters; \
	  sed 's|@plugindir@|$(plugindir)|' replicator/packaging/own-nbdkit.sh \
	    > $(DESTDIR)$(own_place)/nbdkit; \
	  chmod 755 $(DESTDIR)$(own_place)/nbdkit; }
	install -m 644 $(MAN) $(DESTDIR)$(mandir)/man1
	for unit in duet duetproxy duet-attach; do \
	  sed 's|@libexecdir@|$(libexecdir)|;s|@bindir@|$(bindir)|' \
	    $(SYSTEMD)/$$unit@.service.in \
	    > $(DESTDIR)$(unitdir)/$$unit@.service || exit 1; \
	done
	install -m 644 $(SYSTEMD)/duetproxy@.socket $(DESTDIR)$(unitdir)
	sed 's|@bindir@|$(bindir)|' $(SYSTEMD)/duet-finish.service.in \
	  > $(DESTDIR)$(unitdir)/duet-finish.service
	install -d $(DESTDIR)$(unitdir)/multi-user.target.wants
	ln -sf ../duet-finish.service $(DESTDIR)$(unitdir)/multi-user.target.wants
	install -m 644 $(SYSTEMD)/duet.sysusers $(DESTDIR)$(sysusersdir)/duet.conf
	install -m 644 $(SYSTEMD)/duet.tmpfiles $(DESTDIR)$(tmpfilesdir)/duet.conf
	install -m 644 $(PACKAGING)/60-duet.rules $(DESTDIR)$(udevdir)
	install -m 644 $(PACKAGING)/duetctl.bash-completion \
	  $(DESTDIR)$(completiondir)/duetctl
	install -m 644 $(EXAMPLES) $(DESTDIR)$(docdir)/examples
	install -m 644 README.md $(DESTDIR)$(docdir)
	install -m 644 $(DOCUMENTS) $(DESTDIR)$(docdir)/docs
	@[ -n '$(DESTDIR)' ] || replicator/packaging/after-install.sh $(unitdir) \
	  $(sysusersdir) $(tmpfilesdir)

# Volumes, configuration and keys stay.
.PHONY: uninstall
uninstall:
	rm -f $(addprefix $(DESTDIR)$(plugindir)/,$(notdir $(PLUGINS))) \
	  $(addprefix $(DESTDIR)$(bindir)/,duetctl duetproxy) \
	  $(DESTDIR)$(completiondir)/duetctl \
	  $(addprefix $(DESTDIR)$(mandir)/man1/,$(notdir $(MAN))) \
	  $(addprefix $(DESTDIR)$(unitdir)/,duet@.service duetproxy@.service \
	    duetproxy@.socket duet-attach@.service duet-finish.service \
	    multi-user.target.wants/duet-finish.service) \
	  $(DESTDIR)$(sysusersdir)/duet.conf $(DESTDIR)$(tmpfilesdir)/duet.conf \
	  $(DESTDIR)$(udevdir)/60-duet.rules
	rm -rf $(DESTDIR)$(libexecdir)/duet $(DESTDIR)$(own_place) \
	  $(DESTDIR)$(docdir)

# Debian packages, from a copy of the sources with debian/ where Debian's
# tools look for it; into $(BUILD)/deb, those with symbols for a debugger
# into $(BUILD)/deb/debug.
DEB := $(BUILD)/deb
# Tests of the packages' contents set PREBUILT.  The programs are then copied
# from $(BUILD), instead of being compiled again with Debian's flags.
PREBUILT ?=
prebuilt = $(addprefix $(BUILD)/,libduet.a duetctl duetproxy man gen) $(PLUGINS)

.PHONY: deb
deb: deps-deb
	@$(MAKE) --no-print-directory deb-built

.PHONY: deb-built
deb-built: $(BUILD)/version $(BUILD)/nbdkit
	rm -rf $(DEB)
	mkdir -p $(DEB)/duet/build $(DEB)/debug
	cp -a Makefile LICENSE README.md nbdkit-plugin replicator include docs \
	  tests $(DEB)/duet
	cp -a $(PACKAGING)/debian $(DEB)/duet
	cp $(BUILD)/version $(DEB)/duet/version
	[ -z '$(PREBUILT)' ] || { set -e; mkdir $(DEB)/duet/build/obj; \
	  cp -rL --preserve=timestamps $(BUILD)/version $(prebuilt) \
	    $(DEB)/duet/build; \
	  cp -rL --preserve=timestamps $(addprefix $(BUILD)/obj/,replicator \
	    nbdkit-plugin version.o) $(DEB)/duet/build/obj; }
	{ echo "duet ($$(cat $(BUILD)/version)) unstable; urgency=medium"; \
	  echo; echo '  * Upgrading: docs/upgrading.md'; echo; \
	  echo " -- The duet authors <duet@example.org> " \
	    "$$(cd $(DEB)/duet && replicator/packaging/version.sh --date)"; \
	} > $(DEB)/duet/debian/changelog
	if [ -n '$(own_nbdkit)' ]; then \
	  mkdir -p $(DEB)/duet/build-deps/nbdkit && \
	  cp -r '$(own_nbdkit)' $(DEB)/duet/build-deps/nbdkit/inst && \
	  ln -s ../build-deps/nbdkit/inst/sbin/nbdkit $(DEB)/duet/build/nbdkit; \
	else \
	  sed -i '/^Package: duet-nbdkit/,$$d' $(DEB)/duet/debian/control && \
	  rm $(DEB)/duet/debian/duet-nbdkit.install; \
	fi
	cd $(DEB)/duet && env -u MAKEFLAGS -u MAKELEVEL -u BUILD -u CC \
	  dpkg-buildpackage -b -us -uc
	find $(DEB) -maxdepth 1 -name '*-dbgsym_*' -exec mv -t $(DEB)/debug {} +
	cp replicator/proxmox/duet-proxmox $(DEB)

.PHONY: clean distclean
clean:
	rm -rf build build-address build-thread build-clang build-fuzz

distclean: clean
	rm -rf build-deps

.PHONY: help
help:
	@echo 'make all            plugins, duetctl, build/nbdkit, man pages'
	@echo 'make deps           install what is missing (apt-get, as root)'
	@echo 'make deps-check     also what the tests need'
	@echo 'make deps-page      also a browser, for the test of the page'
	@echo 'make deps-dev       also what CC=clang needs'
	@echo 'make demo           build, then demonstrate a failover'
	@echo 'make check          deps, all, then unit and end-to-end tests'
	@echo '  SAN=address       the same under ASan, UBSan and LSan'
	@echo '  SAN=thread        the same under TSan'
	@echo '  E2E= , UNIT=      without end-to-end tests, without unit tests;'
	@echo '                    the simulator, stories and fuzzers run always'
	@echo '  JOBS=3 KEEP=1     tests at a time; keep their folders'
	@echo 'make test T=pause   one test of any kind, by its name'
	@echo 'make check-kernel   /dev/nbd0 and QEMU, in a virtual machine'
	@echo '  KERNEL=tests/e2e/kernel/test-kernel-x.sh   only those; JOBS=2'
	@echo 'make check-releases all on Debian 12 and 13; root, hours'
	@echo '  RELEASES=trixie   only that one'
	@echo '  CHECK=no          only packages: minutes'
	@echo '  CHECK_LIMIT=4h    for the tests'
	@echo 'make check-proxmox  the plugin for Proxmox VE; PVE_SRC=its sources'
	@echo 'make check-boot     a machine that boots with a volume in its fstab'
	@echo 'make sim            the simulator, all modes, on all processors'
	@echo '  SEEDS=20000 SEED=1  number of runs; first seed'
	@echo '  SIM_FLAGS=...     more: build/sim --help'
	@echo 'make check-network  a pair on links with low speed, latency or loss'
	@echo 'make sim-mutants    does the simulator catch planted bugs?'
	@echo '  MUTANTS=NAME...   only these of tests/sim/mutants.txt; JOBS=2'
	@echo 'make sim-coverage   branches of the core that no seed reaches'
	@echo '  COVERAGE_SEEDS=5000, GCOV='
	@echo 'make fuzz           clang, libFuzzer: look for inputs that break it'
	@echo '  SECONDS=60        for each target'
	@echo '  TARGETS="core"    only these'
	@echo 'make fuzz-corpus    rebuild the inputs that the fuzzers start with'
	@echo 'make explore        all orders of events within bounds, minutes'
	@echo 'make linear         check linearizability under random faults'
	@echo '  SECONDS=600 SEED= duration; first seed'
	@echo 'make daily          snapshots, backups, crashes in random order'
	@echo '  SECONDS=600 SEED= duration; first seed'
	@echo 'make hosts          two whole hosts: random steps and faults'
	@echo '  SECONDS=600 SEED= duration; seed'
	@echo '  PVE_SRC=          with the storage code of Proxmox VE'
	@echo 'make bench          tables, plots and results.json in bench/out'
	@echo '  BENCH=full        eighteen minutes; quick: two; smoke: seconds'
	@echo '  DIR=build         a folder on the disk to measure'
	@echo '  PARTS="jobs pauses figures growth counts proxies processor'
	@echo '         lines idle snapshots"'
	@echo '  OUT=bench/out'
	@echo 'make bench-compare  speed relative to another build'
	@echo '  WITH=../old/build ROUNDS=20 PARTS="jobs lines"'
	@echo 'V=1                 show the commands'
	@echo 'make stories-update rewrite the traces in tests/sim/stories'
	@echo 'make docs           update the generated lists of messages and options'
	@echo 'make tidy           formatting, linters, rules for the core'
	@echo 'make install        DESTDIR= prefix= plugindir= unitdir='
	@echo '                    completiondir=; the same for make uninstall'
	@echo 'make deb            Debian packages, below build/deb'
	@echo 'make clean          all but build-deps/; distclean: that too'

-include $(patsubst %.c,$(BUILD)/obj/%.d,$(SOURCES))
-include $(patsubst %.c,$(BUILD)/obj-check/%.d,$(SOURCES))
