# SPDX-License-Identifier: BSD-3-Clause
#
# tests.mk: builds and runs the tests.  They are found by folder and name:
#
#   unit/check-NAME.c          a unit test program
#   e2e/SUBJECT/test-NAME.sh   an end-to-end test
#   e2e/SUBJECT/long-NAME.sh   one that only `make check-long` runs
#   tools/tool-NAME.c          a program that end-to-end tests call
#   tools/preload-NAME.c       a library that they preload, to simulate faults
#   linear/linear*.c           the linearizability checker of tool-history

# ------------------------------------------------------------ programs

UNIT_SRC := $(sort $(wildcard tests/unit/check-*.c))
LINEAR_SRC := $(sort $(wildcard tests/linear/linear*.c))
TOOL_SRC := $(sort $(wildcard tests/tools/tool-*.c))
PRELOAD_SRC := $(sort $(wildcard tests/tools/preload-*.c))
# Preloaded into nbdkit by tests of sanitizer builds.
SAN_FIRST_SRC := tests/tools/sanitizer-first.c
SAN_HOSTS_SRC := tests/tools/sanitizer-on-hosts.c
SOURCES += $(SAN_HOSTS_SRC)
SOURCES += $(UNIT_SRC) $(LINEAR_SRC) $(TOOL_SRC) $(PRELOAD_SRC) $(SAN_FIRST_SRC)

UNIT := $(UNIT_SRC:tests/unit/%.c=$(BUILD)/tests/%)
TOOLS := $(TOOL_SRC:tests/tools/%.c=$(BUILD)/tests/%)
PRELOAD := $(PRELOAD_SRC:tests/tools/%.c=$(BUILD)/tests/%.so)
SAN_FIRST := $(if $(SAN),$(BUILD)/sanitizer-first.so)

include tests/sim/sim.mk
include tests/cluster-sim/cluster-sim.mk
include tests/fuzz/fuzz.mk

.PHONY: tests
tests: $(UNIT) $(SIM) $(STORY) $(EXPLORE) $(FUZZERS) $(TOOLS) $(PRELOAD) \
  $(SAN_FIRST) $(BENCHES) $(if $(filter thread,$(SAN)),,$(CLUSTER_SIM))

# Only tests and benchmarks may include the headers in tests/.
$(BUILD)/obj/tests/%.o $(BUILD)/obj-check/tests/%.o: \
  CPPFLAGS_ALL += -Itests $(CFLAGS_DUETCTL)

# Optimizing a unit test takes longer than running it, except for large models.
MODELS := %/check-checksum-sim.c %/check-decide.c %/check-speed.c \
  %/check-snapshot.c %/check-snapshot-receive.c
$(call checkobj,$(filter-out $(MODELS),$(UNIT_SRC))): CFLAGS_ALL += -O0

# The prerequisites of a program, whose archives may be in any order.
inputs = -Wl,--start-group $^ -Wl,--end-group

$(BUILD)/tests/check-advice $(BUILD)/tests/check-restart \
  $(BUILD)/tests/check-phase: $(BUILD)/libduetctl.a
$(BUILD)/tests/check-retain $(BUILD)/tests/check-waits \
  $(BUILD)/tests/check-move $(BUILD)/tests/fuzz-duetctl: $(BUILD)/libduetctl.a

$(BUILD)/tests/check-history-story $(BUILD)/tests/check-report-pack \
  $(BUILD)/tests/check-overview $(BUILD)/tests/check-downtime \
  $(BUILD)/tests/check-logins $(BUILD)/tests/check-conf \
  $(BUILD)/tests/check-life $(BUILD)/tests/check-alerts \
  $(BUILD)/tests/check-gate $(BUILD)/tests/check-sender: $(BUILD)/libduetctl.a
$(BUILD)/tests/check-cluster-record $(BUILD)/tests/check-output \
  $(BUILD)/tests/check-schedule: $(BUILD)/libduetctl.a

$(UNIT): $(BUILD)/tests/%: $(BUILD)/obj-check/tests/unit/%.o \
    $(BUILD)/libduet-check.a
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $(inputs) $(LIBS_CHECK) \
	  $(LIBS_DUETCTL) $(LIBS_CORE)

$(BUILD)/tests/check-linear $(BUILD)/tests/check-linear-random: \
    $(call checkobj,$(LINEAR_SRC))
$(BUILD)/tests/tool-history: $(call obj,$(LINEAR_SRC))
$(BUILD)/tests/tool-import $(BUILD)/tests/tool-parse: $(BUILD)/libduetctl.a

$(TOOLS): $(BUILD)/tests/%: $(BUILD)/obj/tests/tools/%.o $(BUILD)/libduet.a
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $(inputs) $(LIBS_DUETCTL) \
	  $(LIBS_CORE)

$(PRELOAD): $(BUILD)/tests/%.so: $(BUILD)/obj/tests/tools/%.o
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) -shared $(LDFLAGS_ALL) -o $@ $^

$(BUILD)/sanitizer-first.so: $(call obj,$(SAN_FIRST_SRC))
	$(call say,LD)
	$(Q)$(CC) -shared -Wl,-z,initfirst $(LDFLAGS_ALL) -o $@ $^

$(BUILD)/tests/duetctl-on-hosts: $(call obj,$(DUETCTL_SRC) $(SAN_HOSTS_SRC)) \
    $(BUILD)/obj/version.o $(BUILD)/libduet.a
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_DUETCTL) $(LIBS_CORE)

# ---------------------------------------------------------------- runs

# Tests in a virtual machine.  `make check` runs only test-kernel-short.
KERNEL := $(sort $(wildcard tests/e2e/kernel/test-kernel-*.sh))
# Random runs on whole hosts, which only `make check-long` includes.  Otherwise,
# test-hosts and the tests of witness and mirror cover their subjects.
RANDOM_RUNS := $(if $(LONG),,%/test-hosts-tour.sh %/test-mirror-random.sh)
# Sanitizers add nothing to the tests of mutants and kernel, so they skip them.
E2E := $(filter-out $(RANDOM_RUNS) \
  $(if $(SAN),tests/e2e/tools/test-sim-mutants.sh) \
  $(filter-out $(if $(SAN),,tests/e2e/kernel/test-kernel-short.sh),$(KERNEL)),\
  $(sort $(wildcard tests/e2e/*/test-*.sh $(if $(LONG),tests/e2e/*/long-*.sh))))
# Single-threaded programs, which are not run under TSan.
ONE_THREAD := $(STORY) $(SIM) $(EXPLORE) $(FUZZERS) $(CLUSTER_SIM)

# The tests with whole hosts that `make check` runs, as names or patterns.  If
# the caller has chosen the scripts, all of these run.  test-cluster-mirror has
# a setup, a move, a power cut and a mirror.
SHORT_PASS := test-cluster-mirror
HOST_TESTS := $(if $(LONG)$(ONLY)$(QUICK)$(filter command,$(origin E2E)),*,\
  $(SHORT_PASS) $(ALSO))

chosen = $(filter $(foreach name,$(1),%/test-$(name).sh),$(E2E))

# With ONLY=release, only the tests run that depend on the Debian release: on
# its libraries, nbdkit, QEMU, systemd, ssh, etcd, Perl, or tools for packages.
ifeq ($(ONLY),release)
RUN_UNIT := $(addprefix $(BUILD)/tests/check-,etcd-client http tls read-page)
E2E := $(call chosen,packages guide volumes create restart witness \
  cluster-volumes \
  etcd-tls proxy-unit proxy-tls link-tls-psk link-tls-x509 nbdkit-filter \
  tools backup image-formats image-cuts qemu-resize attach cache-none \
  cache-none-faults local-reads local-reads-faults \
  proxmox-holder proxmox-ha mirror-docs mail-timers repository pool-missing)
ONE_THREAD :=
else
RUN_UNIT = $(UNIT)
endif

# Scripts run with the setups' settings (SETTINGS in e2e/lib/functions.sh).
# Some run again with the built-in defaults, or with durability=write.
DATA_PATH := $(filter $(foreach folder,writes disk failover resync linear \
  resize snapshot backup clients holder proxy,tests/e2e/$(folder)/%),$(E2E))
WITH_BUILTIN := $(call chosen,durable-before-reply fsync-per-write \
  kill-primary kill-backup kill-both kill-frame-ack kill-resync-source \
  kill-resync-target stop-primary linear-nodes linear-cable linear-proxies \
  linear-plain disk-error proxy-upgrade proxy-mtu flush-fua)
WITH_WRITE := $(call chosen,kill-both linear-nodes witness-interrupted)
ifneq ($(LONG),)
WITH_BUILTIN := $(DATA_PATH)
WITH_WRITE += $(call chosen,kill-primary kill-backup stop-primary linear-cable \
  disk-hangs-primary disk-hangs-backup disk-full-reflink)
endif
RUNS := $(E2E) $(WITH_BUILTIN:=@builtin) $(WITH_WRITE:=@write)

# Installs the large tools that some of the chosen tests need.  If QEMU, the
# browser or promtool cannot be installed, these tests are skipped.
.PHONY: deps-optional
deps-optional:
	@$(if $(filter $(KERNEL) %/test-volumes.sh %/test-hosts.sh \
	  %/test-hosts-tour.sh,$(E2E)),\
	  $(MAKE) deps-kernel || true)
	@$(if $(filter %/test-page.sh,$(E2E)),$(MAKE) deps-page || true)
	@$(if $(filter %/test-metrics.sh %/test-alerts.sh,$(E2E)),\
	  tests/tools/fetch-program.sh promtool prometheus || true)
	@$(if $(E2E),tests/tools/fetch-program.sh gojq || true)

# CI chooses further tests with hosts among these scripts.
.PHONY: list-scripts
list-scripts:
	@echo $(filter-out %/$(SHORT_PASS).sh,$(E2E))

.PHONY: check-built
check-built: all tests
	@BUILD=$(BUILD) SAN=$(SAN) CC='$(CC)' HOST_TESTS='$(HOST_TESTS)' \
	  tests/run.sh $(RUN_UNIT) \
	  $(if $(filter thread,$(SAN)),,$(ONE_THREAD)) $(RUNS)

# The units cannot load a sanitized plugin, so the hosts get only duetctl from
# that build.
SANITIZED_DUETCTL := build-address/tests/duetctl-on-hosts
.PHONY: check-commands-built
check-commands-built: all
	@$(MAKE) SAN=address CFLAGS='-O1 -g1' $(SANITIZED_DUETCTL)
	@BUILD=$(BUILD) SANITIZED_DUETCTL=$(SANITIZED_DUETCTL) \
	  tests/run.sh tests/e2e/cluster/test-cluster-commands.sh

# T is the name of one test of any kind, with or without the prefix.
T ?=
only = $(patsubst long-%,%,$(patsubst test-%,%,$(patsubst check-%,%,\
  $(basename $(notdir $(T))))))
one_unit = $(filter %/check-$(only),$(UNIT))
one_program = $(filter %/$(only) %/fuzz-$(only),$(ONE_THREAD))
one_script = $(wildcard $(foreach kind,test long,\
  tests/e2e/*/$(kind)-$(only).sh))
one_story = $(wildcard tests/sim/stories/$(only).txt)
one = $(one_unit) $(one_program) $(one_script)

.PHONY: test-built
test-built:
	@[ -n '$(strip $(one) $(one_story))' ] || \
	  { echo "make test T=NAME: there is no test named '$(T)'"; exit 2; }
	@$(MAKE) $(all_processors) $(one_unit) \
	  $(one_program) $(if $(one_script),all tests) $(if $(one_story),$(STORY))
	@$(if $(strip $(one)),BUILD=$(BUILD) SAN=$(SAN) CC='$(CC)' \
	  tests/run.sh $(one))
	@$(if $(one_story),$(STORY) $(one_story))

.PHONY: check-kernel-built
check-kernel-built: all $(TOOLS)
	@BUILD=$(BUILD) JOBS=$(or $(JOBS),$(shell nproc)) \
	  TIMEOUT=$(or $(TIMEOUT),1800) tests/run.sh $(KERNEL)

.PHONY: linear-built
linear-built: all tests
	@BUILD=$(BUILD) SAN=$(SAN) CC='$(CC)' \
	  tests/linear/linear.sh $(or $(SECONDS),600) $(SEED)

.PHONY: daily-built
daily-built: all tests
	@BUILD=$(BUILD) SAN=$(SAN) CC='$(CC)' RUN_SECONDS=$(or $(SECONDS),600) \
	  SEED=$(SEED) tests/e2e/snapshot/test-daily.sh

.PHONY: hosts-built
hosts-built: all deb $(BUILD)/tests/tool-slow-disk
	@BUILD=$(BUILD) tests/hosts/run.py $(DEB) --seconds $(or $(SECONDS),600) \
	  $(if $(SEED),--seed $(SEED)) $(if $(TOUR),--tour $(TOUR)) \
	  --logs $(BUILD)/hosts $(HOSTS_FLAGS)

.PHONY: mirror-built
mirror-built: all $(TOOLS)
	@BUILD=$(BUILD) tests/mirror/run.py --seconds $(or $(SECONDS),600) \
	  $(if $(SEED),--seed $(SEED))

.PHONY: demo-built
demo-built: all $(TOOLS)
	@BUILD=$(BUILD) tests/e2e/demo.sh

# The verdict, and all that it calls in its folder.
VERDICT := $(wildcard $(patsubst %,replicator/shared/health/%.c,verdict* \
  findings advice))

.PHONY: tidy-built
tidy-built: $(call obj,$(PURE) $(VERDICT) $(DUETCTL_SRC))
	@SOURCES='$(SOURCES)' MUTABLE='$(MUTABLE) $(CLUSTER_MUTABLE)' \
	  PURE='$(call obj,$(PURE) replicator/duetctl/mirror/life.c)' \
	  VERDICT='$(call obj,$(VERDICT))' \
	  DUETCTL='$(call obj,$(DUETCTL_SRC))' tests/tidy.sh
