# SPDX-License-Identifier: BSD-3-Clause
#
# deb.mk: builds the Debian packages in $(BUILD)/deb, and those with debug
# symbols in $(BUILD)/deb/debug.  It uses a copy of the sources, because
# Debian's tools need debian/ at the top level.

DEB := $(BUILD)/deb
# Tests of the packages' contents set PREBUILT.  The programs are then copied
# from $(BUILD), instead of being compiled again with Debian's flags.
PREBUILT ?=
prebuilt = $(addprefix $(BUILD)/,libduet.a duetctl duetproxy duet-status man \
  gen) $(PLUGIN)

.PHONY: deb-built
deb-built: $(BUILD)/version $(BUILD)/nbdkit
	rm -rf $(DEB)
	mkdir -p $(DEB)/duet/build $(DEB)/debug
	cp -a Makefile LICENSE README.md nbdkit-plugin replicator include docs \
	  tests bench $(DEB)/duet
	cp -a $(PACKAGING)/debian $(DEB)/duet
	cp $(BUILD)/version $(DEB)/duet/version
	[ -z '$(PREBUILT)' ] || { set -e; mkdir $(DEB)/duet/build/obj; \
	  cp -rL --preserve=timestamps $(BUILD)/version $(prebuilt) \
	    $(DEB)/duet/build; \
	  cp -rL --preserve=timestamps $(addprefix $(BUILD)/obj/,replicator \
	    nbdkit-plugin version.o) $(DEB)/duet/build/obj; }
	cd $(DEB)/duet && $(PACKAGING)/maintainer.sh
	if [ -n '$(own_nbdkit)' ]; then \
	  mkdir -p $(DEB)/duet/build-deps/nbdkit && \
	  cp -r '$(own_nbdkit)' $(DEB)/duet/build-deps/nbdkit/inst && \
	  ln -s ../build-deps/nbdkit/inst/sbin/nbdkit $(DEB)/duet/build/nbdkit; \
	else \
	  sed -i '/^Package: duet-nbdkit/,$$d' $(DEB)/duet/debian/control && \
	  rm $(DEB)/duet/debian/duet-nbdkit.install; \
	fi
	cd $(DEB)/duet && env -u MAKEFLAGS -u MAKELEVEL -u BUILD -u CC \
	  dpkg-buildpackage -b -us -uc
	find $(DEB) -maxdepth 1 -name '*-dbgsym_*' -exec mv -t $(DEB)/debug {} +
	cp replicator/proxmox/duet-proxmox $(DEB)
