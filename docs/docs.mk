# SPDX-License-Identifier: BSD-3-Clause
#
# docs.mk: builds the man pages, and updates the generated parts of the docs.

MAN := $(addprefix $(BUILD)/man/,duetctl.1 duet-start.1 duetproxy.1 \
         nbdkit-duet-plugin.1 duet.conf.5 duet-api.7)
MAN_SECTIONS := $(sort $(subst .,,$(suffix $(MAN))))

# man_path PAGE: the place of a built page below $(mandir).
man_path = man$(subst .,,$(suffix $1))/$(notdir $1)

define man_rule
$(BUILD)/man/%.$1: docs/man/%.pod
	@mkdir -p $$(@D)
	$$(call say,MAN)
	$$(Q)pod2man --section=$1 --center=duet --release=duet \
	  --name=$$(shell echo $$* | tr a-z A-Z) $$< $$@
endef
$(foreach section,$(MAN_SECTIONS),$(eval $(call man_rule,$(section))))

.PHONY: docs-update
docs-update: $(PLUGIN) $(BUILD)/nbdkit $(BUILD)/duetproxy
	docs/update-messages.py replicator/shared/format/reason-table.h \
	  docs/problems.md
	docs/update-options.sh docs/man/nbdkit-duet-plugin.pod 'nbdkit duet' \
	  $(BUILD)/nbdkit $(PLUGIN)
	docs/update-options.sh docs/man/duetproxy.pod PARAMETER: $(BUILD)/duetproxy
