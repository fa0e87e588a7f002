# SPDX-License-Identifier: BSD-3-Clause
package PVE::RS::ResourceScheduling::Dynamic;

# Stand-in for the module of libpve-rs-perl.  The default scheduler of the HA
# manager loads it, and does not use it.
1;
