# SPDX-License-Identifier: BSD-3-Clause
#
# install.mk: where `make install` puts each file.

prefix ?= /usr/local
bindir ?= $(prefix)/bin
libexecdir ?= $(prefix)/libexec
mandir ?= $(prefix)/share/man
docdir ?= $(prefix)/share/doc/duet
unitdir ?= $(prefix)/lib/systemd/system
sysusersdir ?= $(prefix)/lib/sysusers.d
tmpfilesdir ?= $(prefix)/lib/tmpfiles.d
udevdir ?= $(prefix)/lib/udev/rules.d
completiondir ?= $(prefix)/share/bash-completion/completions
# needrestart and libvirt read only /etc.  Installations elsewhere need not be
# root's.
needrestartdir ?= $(filter-out /usr /usr/local,$(prefix))/etc/needrestart/conf.d
libvirtdir ?= $(filter-out /usr /usr/local,$(prefix))/etc/libvirt/hooks/qemu.d
# nbdkit finds plugins by short name in this folder only.
plugindir ?= $(call pkg_once,plugindir,--variable=plugindir nbdkit)

PACKAGING := replicator/packaging
SYSTEMD := $(PACKAGING)/systemd
# These units exist once for each host.
HOST_SERVICES := duet-finish.service duet-monitor.service duet-verify.service \
  duet-cluster.service duet-status.service duet-shutdown.service \
  duet-pool-check.service duet-snapshots.service duet-backups.service
ALWAYS_ON_TIMERS := duet-pool-check.timer duet-snapshots.timer \
  duet-backups.timer
TIMERS := duet-monitor.timer duet-verify.timer duet-cluster.timer \
  $(ALWAYS_ON_TIMERS)
ALWAYS_ON := duet-finish.service $(ALWAYS_ON_TIMERS)
WITNESS_DROP_IN := duet-witness-.service.d/duet.conf
EXAMPLES := $(wildcard docs/examples/*)

DOCUMENTS := $(wildcard docs/*.md)
# The man pages and the recipes for recovery refer to these.
DESIGNS := $(addprefix docs/dev/,architecture.md disk-format.md protocol.md)

# All that is installed.
.PHONY: installed
installed: $(PLUGIN) $(BUILD)/duetctl $(BUILD)/duetproxy $(MAN) \
  $(BUILD)/duet-status $(BUILD)/nbdkit

# If duet has built its own nbdkit, that server and its filters are installed
# too, for the systemd units.
own_place = $(prefix)/lib/duet/nbdkit
own_nbdkit = $(patsubst %/sbin/nbdkit,%,\
  $(filter %/inst/sbin/nbdkit,$(realpath $(BUILD)/nbdkit)))

# make expands this before the recipe replaces the program.
old_version = $(if $(DESTDIR),,\
  $(word 2,$(shell $(bindir)/duetctl --version 2> /dev/null)))

.PHONY: install-files
install-files: installed
	@[ -n '$(DESTDIR)' ] || \
	  sh $(PACKAGING)/debian/nbdkit-plugin-duet.preinst upgrade
	install -d $(addprefix $(DESTDIR),$(plugindir) $(bindir) \
	  $(libexecdir)/duet $(unitdir) $(sysusersdir) \
	  $(tmpfilesdir) $(udevdir) $(completiondir) $(docdir)/examples \
	  $(docdir)/docs/dev $(needrestartdir) $(libvirtdir))
	install -m 755 $(PLUGIN) $(DESTDIR)$(plugindir)
	install -m 755 $(BUILD)/duetctl $(BUILD)/duetproxy $(DESTDIR)$(bindir)
	install -m 755 $(BUILD)/duet-status $(DESTDIR)$(libexecdir)/duet
	install -m 755 $(SYSTEMD)/duet-start.sh \
	  $(DESTDIR)$(libexecdir)/duet/duet-start
	install -m 755 $(SYSTEMD)/duet-detach.sh \
	  $(DESTDIR)$(libexecdir)/duet/duet-detach
	install -m 755 $(SYSTEMD)/duet-etcd.sh \
	  $(DESTDIR)$(libexecdir)/duet/duet-etcd
	install -m 755 $(PACKAGING)/needrestart/duet-reload.sh \
	  $(DESTDIR)$(libexecdir)/duet/duet-reload
	sed 's|@libexecdir@|$(libexecdir)|' $(PACKAGING)/needrestart/duet.conf.in \
	  > $(DESTDIR)$(needrestartdir)/duet.conf
	install -m 755 $(PACKAGING)/libvirt-hook.sh $(DESTDIR)$(libvirtdir)/duet
	rm -rf $(DESTDIR)$(own_place)
	[ -z '$(own_nbdkit)' ] || { set -e; \
	  install -d $(addprefix $(DESTDIR)$(own_place)/,sbin filters); \
	  install -m 755 $(own_nbdkit)/sbin/nbdkit $(DESTDIR)$(own_place)/sbin; \
	  install -m 644 $(own_nbdkit)/lib/nbdkit/filters/*.so \
	    $(DESTDIR)$(own_place)/filters; \
	  sed 's|@plugindir@|$(plugindir)|' $(PACKAGING)/own-nbdkit.sh \
	    > $(DESTDIR)$(own_place)/nbdkit; \
	  chmod 755 $(DESTDIR)$(own_place)/nbdkit; }
	$(foreach page,$(MAN),install -D -m 644 $(page) \
	  $(DESTDIR)$(mandir)/$(call man_path,$(page)) &&) true
	for unit in duet duetproxy duet-attach duet-mirror duet-move duet-pool; do \
	  sed 's|@libexecdir@|$(libexecdir)|;s|@bindir@|$(bindir)|' \
	    $(SYSTEMD)/$$unit@.service.in \
	    > $(DESTDIR)$(unitdir)/$$unit@.service || exit 1; \
	done
	install -m 644 $(addprefix $(SYSTEMD)/,duetproxy@.socket $(TIMERS) \
	  duet-mirror@.timer duet-etcd.target) $(DESTDIR)$(unitdir)
	install -d $(DESTDIR)$(unitdir)/$(dir $(WITNESS_DROP_IN))
	sed 's|@libexecdir@|$(libexecdir)|;s|@bindir@|$(bindir)|' \
	  $(SYSTEMD)/witness.conf.in > $(DESTDIR)$(unitdir)/$(WITNESS_DROP_IN)
	for unit in $(HOST_SERVICES); do \
	  sed 's|@libexecdir@|$(libexecdir)|;s|@bindir@|$(bindir)|' \
	    $(SYSTEMD)/$$unit.in > $(DESTDIR)$(unitdir)/$$unit || exit 1; \
	done
	install -d $(DESTDIR)$(unitdir)/multi-user.target.wants
	ln -sf $(addprefix ../,$(ALWAYS_ON)) \
	  $(DESTDIR)$(unitdir)/multi-user.target.wants
	install -m 644 $(SYSTEMD)/duet.sysusers $(DESTDIR)$(sysusersdir)/duet.conf
	install -m 644 $(SYSTEMD)/duet.tmpfiles $(DESTDIR)$(tmpfilesdir)/duet.conf
	install -m 644 $(PACKAGING)/60-duet.rules $(DESTDIR)$(udevdir)
	install -m 644 $(PACKAGING)/duetctl.bash-completion \
	  $(DESTDIR)$(completiondir)/duetctl
	install -m 644 $(EXAMPLES) $(DESTDIR)$(docdir)/examples
	install -m 644 README.md $(DESTDIR)$(docdir)
	install -m 644 $(DOCUMENTS) $(DESTDIR)$(docdir)/docs
	install -m 644 $(DESIGNS) $(DESTDIR)$(docdir)/docs/dev
	@[ -n '$(DESTDIR)' ] || $(PACKAGING)/after-install.sh $(unitdir) \
	  $(sysusersdir) $(tmpfilesdir) $(libexecdir) $(old_version)

# Volumes, configuration and keys stay.
.PHONY: uninstall-files
uninstall-files:
	rm -f $(addprefix $(DESTDIR)$(plugindir)/,$(notdir $(PLUGIN))) \
	  $(addprefix $(DESTDIR)$(bindir)/,duetctl duetproxy) \
	  $(DESTDIR)$(completiondir)/duetctl \
	  $(foreach page,$(MAN),$(DESTDIR)$(mandir)/$(call man_path,$(page))) \
	  $(addprefix $(DESTDIR)$(unitdir)/,duet@.service duetproxy@.service \
	    duetproxy@.socket duet-attach@.service $(HOST_SERVICES) $(TIMERS) \
	    duet-mirror@.service duet-mirror@.timer duet-pool@.service \
	    duet-move@.service duet-etcd.target $(WITNESS_DROP_IN) \
	    $(addprefix multi-user.target.wants/,$(ALWAYS_ON))) \
	  $(DESTDIR)$(sysusersdir)/duet.conf $(DESTDIR)$(tmpfilesdir)/duet.conf \
	  $(DESTDIR)$(udevdir)/60-duet.rules $(DESTDIR)$(libvirtdir)/duet \
	  $(DESTDIR)$(needrestartdir)/duet.conf
	rm -rf $(DESTDIR)$(libexecdir)/duet $(DESTDIR)$(own_place) \
	  $(DESTDIR)$(docdir)
