# SPDX-License-Identifier: BSD-3-Clause
package PVE::RS::OCI;

# Stub for the module of libpve-rs-perl.  No test uses an OCI image.

1;
