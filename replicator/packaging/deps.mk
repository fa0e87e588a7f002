# SPDX-License-Identifier: BSD-3-Clause
#
# deps.mk: the Debian packages that each kind of work needs, and the targets
# that install them.

# To build, for the demo, and for the first steps of README and guide.  None of
# these packages starts a service.
DEPS := build-essential pkg-config nbdkit nbdkit-plugin-dev libnbd-dev \
  liburcu-dev libisal-dev libxxhash-dev libjansson-dev libgnutls28-dev \
  libcurl4-gnutls-dev libmicrohttpd-dev libblkid-dev libnl-genl-3-dev perl \
  libzstd-dev liburing-dev libsystemd-dev libglib2.0-dev libmount-dev \
  libsmartcols-dev debian-archive-keyring libnbd-bin gnutls-bin \
  qemu-utils fio jq e2fsprogs
# For Debian packages.
DEPS_DEB := $(DEPS) debhelper
# For `make repository`.
DEPS_REPOSITORY := apt-utils gpg gpg-agent gpgv
# For the tests.
DEPS_CHECK := $(DEPS_DEB) check lintian python3-libnbd iproute2 socat \
  btrfs-progs etcd-server etcd-client nftables curl python3-prometheus-client \
  vde2 libjson-perl strace systemd dbus openssh-server fuse3 ca-certificates \
  xfsprogs procps openssl faketime util-linux-extra $(DEPS_REPOSITORY)
# For `make tidy`, CC=clang-22 and `make fuzz`.
DEPS_DEV := $(DEPS_CHECK) clang-22 clang-format llvm-22 libclang-rt-22-dev
# For `make tidy`.
DEPS_TIDY := $(DEPS_CHECK) clang-format cppcheck shellcheck flake8 mypy
# For `make bench`: gnuplot, and the servers to compare with.
DEPS_BENCH := $(DEPS_CHECK) gnuplot-nox haproxy qemu-system-common \
  ceph-mon ceph-osd ceph-common qemu-block-extra
# For `make check-kernel`.  tests/tools/kernel-build.sh downloads the guest's
# packages without installing them.
DEPS_KERNEL := $(DEPS_CHECK) qemu-system-x86
# For test-kernel-libvirt alone.
DEPS_LIBVIRT := $(DEPS_KERNEL) libvirt-daemon libvirt-clients \
  libvirt-daemon-driver-qemu
# For `make check-proxmox`: what Proxmox VE's storage code needs.
DEPS_PROXMOX := $(DEPS_KERNEL) libnet-ip-perl \
  libnetaddr-ip-perl libfile-chdir-perl libposix-strptime-perl \
  liblinux-inotify2-perl libnet-dbus-perl libfilesys-df-perl \
  libnet-ssleay-perl libstring-shellquote-perl libdevel-cycle-perl \
  libclone-perl libanyevent-perl libtimedate-perl libhttp-daemon-perl \
  librrds-perl libcrypt-openssl-rsa-perl
# For the test of the status page.  The browser is large.
DEPS_PAGE := $(DEPS_CHECK) chromium
# For `make check-releases`.
DEPS_RELEASES := $(DEPS_KERNEL) debootstrap systemd-container

.PHONY: deps deps-deb deps-check deps-dev deps-tidy deps-bench deps-kernel \
  deps-libvirt deps-page deps-proxmox deps-releases deps-repository
deps: WANTED := $(DEPS)
deps-deb: WANTED := $(DEPS_DEB)
deps-check: WANTED := $(DEPS_CHECK)
deps-dev: WANTED := $(DEPS_DEV)
deps-tidy: WANTED := $(DEPS_TIDY)
deps-bench: WANTED := $(DEPS_BENCH)
deps-kernel: WANTED := $(DEPS_KERNEL)
deps-libvirt: WANTED := $(DEPS_LIBVIRT)
deps-page: WANTED := $(DEPS_PAGE)
deps-proxmox: WANTED := $(DEPS_PROXMOX)
deps-releases: WANTED := $(DEPS_RELEASES)
deps-repository: WANTED := $(DEPS_REPOSITORY)
deps deps-deb deps-check deps-dev deps-tidy deps-bench deps-kernel \
deps-libvirt deps-page deps-proxmox deps-releases deps-repository:
	@tests/tools/install-deps.sh $(WANTED)
