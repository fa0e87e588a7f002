# SPDX-License-Identifier: BSD-3-Clause
package PVE::RADOS;

# Stub for the module of librados2-perl.  No test uses Ceph.
1;
