# SPDX-License-Identifier: BSD-3-Clause
#
# bench.mk: builds and runs the benchmarks.

# The load generator and the reference program of `make bench`.
BENCH_SRC := bench/load.c bench/floor.c
SOURCES += $(BENCH_SRC) bench/samples.c

BENCHES := $(BENCH_SRC:bench/%.c=$(BUILD)/bench/%)

$(BUILD)/obj/bench/%.o: CPPFLAGS_ALL += -Itests

$(BENCHES): $(BUILD)/bench/%: $(BUILD)/obj/bench/%.o \
    $(BUILD)/obj/bench/samples.o
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_NBD)

# bench/run.py explains BENCH, DIR, OUT and PARTS.
BENCH ?= full

.PHONY: bench-built
bench-built: all $(BENCHES) $(BUILD)/tests/preload-sync-delay.so \
    $(BUILD)/tests/tool-pause $(BUILD)/tests/tool-slow-disk
	@BUILD=$(BUILD) BENCH='$(BENCH)' DIR='$(DIR)' OUT='$(OUT)' \
	  PARTS='$(PARTS)' bench/run.py

.PHONY: bench-docs-built
bench-docs-built:
	@$(MAKE) bench-built BENCH=manual
	bench/manual.py $(or $(OUT),bench/out)

.PHONY: bench-compare-built
bench-compare-built: all $(BENCHES) $(BUILD)/tests/preload-sync-delay.so
	@BUILD=$(BUILD) BENCH='$(BENCH)' DIR='$(DIR)' WITH='$(WITH)' \
	  ROUNDS='$(ROUNDS)' PARTS='$(PARTS)' bench/compare.py
