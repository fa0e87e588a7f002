# SPDX-License-Identifier: BSD-3-Clause
#
# sim.mk: builds and runs the simulator and the programs that use its world.
#
#   sim*.c      the simulator
#   story*.c    runs scripted scenarios (stories) in the simulator
#   explore*.c  the exhaustive search

SIM_SRC := $(sort $(wildcard tests/sim/sim*.c))
STORY_SRC := $(sort $(wildcard tests/sim/story*.c))
# The simulator without its main program, for the stories.
WORLD_SRC := $(filter-out tests/sim/sim.c tests/sim/sim-runner.c,$(SIM_SRC))
EXPLORE_SRC := $(sort $(wildcard tests/sim/explore*.c))
SOURCES += $(SIM_SRC) $(STORY_SRC) $(EXPLORE_SRC)

SIM := $(BUILD)/sim
STORY := $(BUILD)/story
EXPLORE := $(BUILD)/explore

$(BUILD)/sim: $(call checkobj,$(SIM_SRC)) $(BUILD)/libduet-check.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)

$(STORY): $(call checkobj,$(STORY_SRC) $(WORLD_SRC)) \
    $(BUILD)/libduet-check.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)

# The search rearranges the frames in flight in its copies of the cores.
$(call checkobj,tests/sim/explore-core.c): CPPFLAGS_ALL += -DOWNED=

# The search wraps calloc and free, so that it can copy the cores' memory.
EXPLORE_WRAP := -Wl,--wrap=calloc,--wrap=free
$(EXPLORE): $(call checkobj,$(EXPLORE_SRC)) $(BUILD)/libduet-check.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) $(EXPLORE_WRAP) -o $@ $^ $(LIBS_CORE)

# Seeds are shared evenly by the modes.
SEEDS ?= 20000
SIM_FLAGS ?=

.PHONY: sim-built
sim-built: $(BUILD)/sim
	$(BUILD)/sim --seeds $(SEEDS) --seed $(or $(SEED),1) $(SIM_FLAGS)

# Planted bugs that the simulator must catch; MUTANTS: only these.
MUTANTS ?=
MUTABLE := $(PURE) $(wildcard replicator/node/checksums/*.c)
# A mutated source is compiled in another folder, but needs the same headers.
own_folders = $(addprefix -I,$(sort $(dir $(PURE) $(CLUSTER_MUTABLE))))
mutants_env = BUILD=$(BUILD) OBJECTS='$(call checkobj,$(SIM_SRC))' \
  EXPLORE_OBJECTS='$(call checkobj,$(EXPLORE_SRC)) $(EXPLORE_WRAP)' \
  STORY_OBJECTS='$(call checkobj,$(STORY_SRC) $(WORLD_SRC))' \
  SOURCES='$(MUTABLE)' CLUSTER_OBJECTS='$(CLUSTER_SIM_OBJ)' \
  CLUSTER_SOURCES='$(CLUSTER_MUTABLE) $(filter replicator/duetctl/%,$(PURE))' \
  CLUSTER_LIBS='$(CLUSTER_SIM_LIBS)' \
  LIBS='$(BUILD)/libduet-check.a $(LIBS_DUETCTL) $(LIBS_CORE) $(LIBS_CHECK)' \
  COMPILE='$(CC) $(CPPFLAGS_ALL) $(own_folders) -DDUET_CHECK=1 \
  $(CFLAGS_PC) $(CFLAGS_DUETCTL) $(CFLAGS_ALL)' \
  LINK='$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL)'

.PHONY: sim-mutants-built
sim-mutants-built: $(BUILD)/sim $(BUILD)/cluster-sim $(STORY) $(UNIT) \
    $(EXPLORE)
	@$(mutants_env) tests/sim/sim-mutants.sh $(MUTANTS)

GCOV ?= $(if $(is_clang),llvm-cov-22 gcov,gcov)
COVERAGE_SEEDS ?= 5000

.PHONY: sim-coverage-built
sim-coverage-built:
	@BUILD=$(BUILD) GCOV='$(GCOV)' SEEDS=$(COVERAGE_SEEDS) \
	  SOURCES='$(filter-out %/invariants.c %/meta.c %/exportname.c,$(PURE))' \
	  COMPILE='$(CC) $(CPPFLAGS_ALL) $(CFLAGS_PC) $(CFLAGS_ALL)' \
	  SIM_SOURCES='$(SIM_SRC) replicator/node/core/invariants.c' \
	  LIBS='$(LIBS_CORE)' tests/sim/sim-coverage.sh
