# SPDX-License-Identifier: BSD-3-Clause
#
# plugins.mk: builds the two plugins, and provides an nbdkit for them.

GLUE_SRC := $(addprefix nbdkit-plugin/,client-sockets.c connections.c \
  server-address.c)
NODE_PLUGIN_SRC := $(addprefix nbdkit-plugin/,duet.c client-mtu.c heap.c \
  nbd-listen.c node-parameters.c)
PROXY_PLUGIN_SRC := nbdkit-plugin/duetproxy.c
SOURCES += $(GLUE_SRC) $(NODE_PLUGIN_SRC) $(PROXY_PLUGIN_SRC)

PLUGINS := $(BUILD)/nbdkit-duet-plugin.so $(BUILD)/nbdkit-duetproxy-plugin.so

$(BUILD)/nbdkit-duet-plugin.so: $(call obj,$(NODE_PLUGIN_SRC))
$(BUILD)/nbdkit-duetproxy-plugin.so: $(call obj,$(PROXY_PLUGIN_SRC))
$(PLUGINS): $(call obj,$(GLUE_SRC)) $(BUILD)/obj/version.o $(BUILD)/libduet.a
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_PLUGIN) $(LDFLAGS_ALL) -o $@ \
	  $(filter %.o,$^) $(BUILD)/libduet.a $(LIBS_CORE)

# The nbdkit that everything runs under.  If the system's nbdkit is unsuitable,
# the script builds one from Debian 13's source, once.
$(BUILD)/nbdkit: replicator/packaging/build-nbdkit.sh
	@replicator/packaging/build-nbdkit.sh build-deps/nbdkit $@
