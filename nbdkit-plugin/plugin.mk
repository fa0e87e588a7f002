# SPDX-License-Identifier: BSD-3-Clause
#
# plugin.mk: builds the plugin, and provides an nbdkit for it.

PLUGIN_SRC := $(sort $(wildcard nbdkit-plugin/*.c))
SOURCES += $(PLUGIN_SRC)

PLUGIN := $(BUILD)/nbdkit-duet-plugin.so

$(PLUGIN): $(call obj,$(PLUGIN_SRC)) $(BUILD)/obj/version.o $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_PLUGIN) $(LDFLAGS_ALL) -o $@ \
	  $(filter %.o,$^) $(BUILD)/libduet.a $(LIBS_CORE)

# The nbdkit that everything runs under.  If the system's nbdkit is unsuitable,
# the script builds one from Debian 13's source, once.
$(BUILD)/nbdkit: replicator/packaging/build-nbdkit.sh
	@replicator/packaging/build-nbdkit.sh build-deps/nbdkit $@
