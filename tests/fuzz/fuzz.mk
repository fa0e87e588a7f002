# SPDX-License-Identifier: BSD-3-Clause
#
# fuzz.mk: builds and runs the fuzz targets, fuzz-NAME.c.  Linked with
# fuzz-main.c, each of them is also a test program of `make check`.

FUZZ_MAIN_SRC := tests/fuzz/fuzz-main.c
FUZZ_SRC := $(sort $(filter-out $(FUZZ_MAIN_SRC),\
  $(wildcard tests/fuzz/fuzz-*.c)))
SOURCES += $(FUZZ_SRC) $(FUZZ_MAIN_SRC)

FUZZERS := $(FUZZ_SRC:tests/fuzz/%.c=$(BUILD)/tests/%)

$(FUZZERS): $(BUILD)/tests/%: $(BUILD)/obj-check/tests/fuzz/%.o \
    $(if $(FUZZ),,$(call checkobj,$(FUZZ_MAIN_SRC))) \
    $(BUILD)/libduet-check.a
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) $(LDFLAGS_FUZZ) -o $@ $(inputs) \
	  $(LIBS_DUETCTL) $(LIBS_CORE)

.PHONY: fuzzers
fuzzers: $(FUZZERS)

# Each target for SECONDS, from tests/fuzz/corpus/NAME; TARGETS= chooses some.
TARGETS ?= $(FUZZ_SRC:tests/fuzz/fuzz-%.c=%)
make_fuzzers = $(MAKE) CC=clang-22 BUILD=build-fuzz FUZZ=1 fuzzers

.PHONY: fuzz-built
fuzz-built:
	@$(make_fuzzers)
	@tests/fuzz/fuzz.sh run build-fuzz $(or $(SECONDS),60) $(TARGETS)

# Rebuilds tests/fuzz/corpus from recorded sessions, the present corpus, and the
# inputs that `make fuzz` has found.
.PHONY: fuzz-corpus-built
fuzz-corpus-built: all $(BUILD)/tests/tool-record
	@$(make_fuzzers)
	@rm -rf build-fuzz/recorded
	@BUILD=$(BUILD) tests/fuzz/record-corpus.sh build-fuzz/recorded
	@tests/fuzz/fuzz.sh merge build-fuzz 8192 $(TARGETS)
