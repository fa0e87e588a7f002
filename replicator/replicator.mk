# SPDX-License-Identifier: BSD-3-Clause
#
# replicator.mk: builds the library, duetctl, duetproxy and duet-status.  New
# files in the folders named here need no entry.

sources_in = $(sort $(wildcard $(1:%=replicator/%/*.c)))

# Pure: no system calls, clock, threads, allocation after start.
# `make tidy` looks at what these objects import.
PURE := $(call sources_in,node/core node/core/* shared/format shared/nbd \
  proxy/core duetctl/decide)

# Shells: the I/O layers that carry out the decisions of the pure parts.
SHELLS := $(filter-out $(PURE),\
  $(call sources_in,node/* shared/* proxy duetctl/attach))

LIBRARY := $(PURE) $(SHELLS)
DUETCTL_SRC := $(filter-out $(LIBRARY),$(call sources_in,duetctl duetctl/* \
  duetctl/commands/*))
DUETPROXY_SRC := $(call sources_in,proxy/program)
STATUS_SRC := $(call sources_in,cluster-page)
SOURCES += $(LIBRARY) $(DUETCTL_SRC) $(DUETPROXY_SRC) $(STATUS_SRC)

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

# The status pages, converted so that C files can include them.
PAGE := replicator/node/monitoring
PAGES := $(addprefix $(BUILD)/gen/,page.inc cluster-page.inc)
$(BUILD)/gen/page.inc: $(PAGE)/page.html
$(BUILD)/gen/cluster-page.inc: replicator/cluster-page/page.html
$(PAGES): $(addprefix $(PAGE)/,page.pl common.css common.js)
	@mkdir -p $(@D)
	$(call say,PAGE)
	$(Q)perl $(PAGE)/page.pl $(filter %.html,$^) $(@:.inc=.html) > $@

$(call obj,$(PAGE)/page.c): $(BUILD)/gen/page.inc
$(call obj,$(STATUS_SRC)): $(BUILD)/gen/cluster-page.inc
$(call obj,$(PAGE)/page.c $(STATUS_SRC)): CPPFLAGS_ALL += -I$(BUILD)/gen

# q instead of r: objects of different folders may have the same name.
$(BUILD)/libduet.a: $(call obj,$(LIBRARY))
	@rm -f $@
	$(call say,AR)
	$(Q)$(AR) qcs $@ $^

# Only the sources that test DUET_CHECK are compiled a second time.
CHECKING := $(shell grep -lw DUET_CHECK $(LIBRARY))
$(BUILD)/libduet-check.a: $(call checkobj,$(CHECKING)) \
    $(call obj,$(filter-out $(CHECKING),$(LIBRARY)))
	@rm -f $@
	$(call say,AR)
	$(Q)$(AR) qcs $@ $^

# For the tests that call functions of duetctl.
$(BUILD)/libduetctl.a: $(call obj,$(filter-out %/duetctl.c,$(DUETCTL_SRC)))
	@rm -f $@
	$(call say,AR)
	$(Q)$(AR) qcs $@ $^

$(BUILD)/duetctl: $(call obj,$(DUETCTL_SRC)) $(BUILD)/obj/version.o \
    $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_DUETCTL) $(LIBS_CORE)

$(BUILD)/duetproxy: $(call obj,$(DUETPROXY_SRC)) $(BUILD)/obj/version.o \
    $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)

all: $(BUILD)/duet-status
$(BUILD)/duet-status: $(call obj,$(STATUS_SRC)) $(BUILD)/obj/version.o \
    $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_CORE)
