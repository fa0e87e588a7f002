# SPDX-License-Identifier: BSD-3-Clause
#
# compile.mk: the compiler, its flags, and how a C file becomes an object.
# A change to this file rebuilds all objects.

ifeq ($(origin CC),default)
CC := gcc
endif
SAN ?=

ifneq ($(filter-out address thread,$(SAN)),)
$(error SAN must be address or thread)
endif

is_clang := $(findstring clang,$(notdir $(CC)))
BUILD := build$(if $(is_clang),-clang)$(if $(SAN),-$(SAN))

# The version is checked at the first compilation, so that `make deps` and the
# installation of a finished build need no compiler.
least_version := $(if $(is_clang),22,16)
major_version = $$($(CC) -dumpversion | cut -d . -f 1)
check_compiler = $(eval check_compiler :=)$(if $(shell \
  [ "$(major_version)" -ge $(least_version) ] && echo yes),,\
  $(error $(CC) is missing or too old: duet needs GCC 16 or clang 22.  Put its \
    folder first in PATH))
# Without this, an initializer of GCC zeroes only the first member of a union.
ZERO_FLAGS := $(if $(is_clang),,-fzero-init-padding-bits=all)

CFLAGS ?= -O2 -g
CPPFLAGS_ALL = -D_GNU_SOURCE -Iinclude -Ireplicator -Ireplicator/node \
  -Ireplicator/shared $(CPPFLAGS)
CFLAGS_ALL = $(check_compiler) -std=c23 $(CFLAGS) $(ZERO_FLAGS) -fPIC \
  -fvisibility=hidden -pthread \
  -Wall -Wextra -Wshadow -Wvla -Wconversion -Wstrict-prototypes -Werror
# The packages with debug symbols need the id.
LDFLAGS_ALL = -pthread -Wl,--as-needed,--build-id $(LDFLAGS)
# The plugin finds nbdkit_* in the server that loads it.
LDFLAGS_PLUGIN = -shared -Wl,-z,relro,-z,now

ifeq ($(SAN),address)
SAN_FLAGS := -fsanitize=address,undefined -fno-sanitize-recover=undefined
else ifeq ($(SAN),thread)
SAN_FLAGS := -fsanitize=thread
endif
ifneq ($(SAN),)
ifneq ($(is_clang),)
$(error SAN needs gcc: an nbdkit that is not sanitized has to preload the \
  runtime as a shared library)
endif
CFLAGS_ALL += $(SAN_FLAGS) -fno-omit-frame-pointer
LDFLAGS_ALL += $(SAN_FLAGS)
# A leak is reported after nbdkit has closed the plugin: keep it mapped,
# or the report has no names.
LDFLAGS_PLUGIN += -Wl,-z,nodelete
CPPFLAGS_ALL += -DDUET_CHECK=1
endif

# `make fuzz` calls make with FUZZ=1 and CC=clang-22: everything is
# sanitized, and libFuzzer replaces fuzz-main.c.
FUZZ ?=
ifneq ($(FUZZ),)
FUZZ_FLAGS := -fsanitize=fuzzer-no-link,address,undefined \
  -fno-sanitize-recover=undefined -fno-omit-frame-pointer \
  -fsanitize-ignorelist=tests/fuzz/fuzz-ignore.txt \
  -fsanitize-coverage-ignorelist=tests/fuzz/fuzz-ignore.txt
CFLAGS_ALL += $(FUZZ_FLAGS)
CPPFLAGS_ALL += -DFUZZ_MUTATOR=1
LDFLAGS_FUZZ := -fsanitize=fuzzer
endif

# pkg-config runs only when its result is first needed, so that `make deps` and
# `make clean` work before anything is installed.
pkg_once = $(eval $(1) := $$(shell pkg-config $(2)))$($(1))
CORE_PC := liburcu-bp liburcu-cds libisal libxxhash jansson libcurl gnutls \
  libmicrohttpd blkid libnl-genl-3.0 libzstd liburing libsystemd
CFLAGS_PC = $(call pkg_once,CFLAGS_PC,--cflags $(CORE_PC) libnbd nbdkit)
LIBS_CORE = $(call pkg_once,LIBS_CORE,--libs $(CORE_PC))
# The node and the proxy stay without these.
DUETCTL_PC := glib-2.0 mount smartcols
CFLAGS_DUETCTL = $(call pkg_once,CFLAGS_DUETCTL,--cflags $(DUETCTL_PC))
LIBS_DUETCTL = $(call pkg_once,LIBS_DUETCTL,--libs $(DUETCTL_PC) libnbd)
LIBS_NBD = $(call pkg_once,LIBS_NBD,--libs libnbd)
LIBS_CHECK = $(call pkg_once,LIBS_CHECK,--libs check)

# Short lines unless V=1.
ifeq ($(V),)
Q := @
say = @printf '  %-4s %s\n' $(1) $@
endif

obj = $(patsubst %.c,$(BUILD)/obj/%.o,$(1))
checkobj = $(patsubst %.c,$(BUILD)/obj-check/%.o,$(1))

$(BUILD)/obj/replicator/duetctl/%.o $(BUILD)/obj-check/replicator/duetctl/%.o: \
  CPPFLAGS_ALL += $(CFLAGS_DUETCTL)

$(BUILD)/obj/%.o: %.c replicator/compile.mk
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(CPPFLAGS_ALL) $(CFLAGS_PC) $(CFLAGS_ALL) -MMD -MP -c -o $@ $<

# Objects for tests: the core checks its invariants after each step.
$(BUILD)/obj-check/%.o: %.c replicator/compile.mk
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(CPPFLAGS_ALL) -DDUET_CHECK=1 $(CFLAGS_PC) $(CFLAGS_ALL) \
	  -MMD -MP -c -o $@ $<

# Kept, or make deletes them as intermediate files.
.SECONDARY:
