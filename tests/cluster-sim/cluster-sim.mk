# SPDX-License-Identifier: BSD-3-Clause
#
# cluster-sim.mk: builds and runs the simulator of a cluster.

CLUSTER_SIM_SRC := $(sort $(wildcard tests/cluster-sim/*.c))
SOURCES += $(CLUSTER_SIM_SRC)
CLUSTER_SRC := $(call sources_in,duetctl/cluster) \
  $(wildcard replicator/duetctl/commands/host-*.c)
CLUSTER_MUTABLE := $(CLUSTER_SRC) replicator/duetctl/change/change.c \
  replicator/duetctl/apply/new-etcd.c replicator/duetctl/apply/preview.c \
  replicator/duetctl/host/claim.c replicator/duetctl/host/metadata.c \
  replicator/duetctl/commands/deleted.c \
  $(patsubst %,replicator/duetctl/volume/%.c,create delete delete-task \
    existing name-lock rename) \
  replicator/shared/health/node-findings.c
CLUSTER_SIM := $(BUILD)/cluster-sim
# These files make a run faster, but would hide faults from a sanitizer.
FOR_SPEED := tests/cluster-sim/memory.c tests/cluster-sim/shortcuts.c
CLUSTER_SIM_OBJ := $(BUILD)/obj/version.o \
  $(call obj,$(filter-out $(if $(SAN),$(FOR_SPEED)),$(CLUSTER_SIM_SRC)))
CLUSTER_SIM_LIBS = -Wl,--start-group $(BUILD)/libduetctl.a $(BUILD)/libduet.a \
  -Wl,--end-group @$(CLUSTER_SIM).wraps -Wl,-T,tests/cluster-sim/statics.ld \
  $(LIBS_DUETCTL) $(LIBS_CORE)

# The linker replaces each function for which the simulator has a WRAP.
$(CLUSTER_SIM).wraps: $(CLUSTER_SIM_OBJ)
	$(Q)nm --defined-only $^ | sed -n 's/.* T __wrap_/-Wl,--wrap=/p' > $@

$(CLUSTER_SIM): $(CLUSTER_SIM).wraps $(BUILD)/libduetctl.a $(BUILD)/libduet.a \
  tests/cluster-sim/statics.ld
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -Wl,-z,now -o $@ \
	  $(CLUSTER_SIM_OBJ) $(CLUSTER_SIM_LIBS)

.PHONY: cluster-sim-built
cluster-sim-built: $(CLUSTER_SIM)
	$(CLUSTER_SIM) --seeds $(SEEDS) --seed $(or $(SEED),1) $(SIM_FLAGS)

cluster_mutants = $(shell awk '$$1 == "mutant" { name = $$2 } \
  $$1 == "modes" && $$2 == "cluster" { print name }' tests/sim/mutants.txt)

.PHONY: cluster-sim-mutants-built
cluster-sim-mutants-built: $(CLUSTER_SIM)
	@$(mutants_env) tests/sim/sim-mutants.sh $(or $(MUTANTS),$(cluster_mutants))

.PHONY: cluster-sim-coverage-built
cluster-sim-coverage-built: $(CLUSTER_SIM)
	@BUILD=$(BUILD) GCOV='$(GCOV)' SEEDS=$(COVERAGE_SEEDS) \
	  SOURCES='$(CLUSTER_SRC)' OBJECTS='$(CLUSTER_SIM_OBJ)' \
	  COMPILE='$(CC) $(CPPFLAGS_ALL) $(CFLAGS_PC) $(CFLAGS_DUETCTL) \
	  $(CFLAGS_ALL)' \
	  LIBS='$(LIBS_DUETCTL) $(LIBS_CORE)' tests/cluster-sim/coverage.sh
