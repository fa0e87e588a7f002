# SPDX-License-Identifier: BSD-3-Clause
#
# docs.mk: builds the man pages, and updates the generated parts of the docs.

MAN_SRC := $(sort $(wildcard docs/man/*.pod))
MAN := $(MAN_SRC:docs/man/%.pod=$(BUILD)/man/%.1)

$(BUILD)/man/%.1: docs/man/%.pod
	@mkdir -p $(@D)
	$(call say,MAN)
	$(Q)pod2man --section=1 --center=duet --release=duet \
	  --name=$(shell echo $* | tr a-z A-Z) $< $@

.PHONY: docs-update
docs-update: $(PLUGIN) $(BUILD)/nbdkit $(BUILD)/duetproxy
	docs/update-messages.py replicator/shared/format/reason-table.h \
	  docs/messages.md replicator/duetctl/cluster \
	  replicator/duetctl/change/refusal.c replicator/duetctl/record/record.h
	docs/update-options.sh docs/man/nbdkit-duet-plugin.pod 'nbdkit duet' \
	  $(BUILD)/nbdkit $(PLUGIN)
	docs/update-options.sh docs/man/duetproxy.pod PARAMETER: $(BUILD)/duetproxy
