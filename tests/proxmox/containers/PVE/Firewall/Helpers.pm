# SPDX-License-Identifier: BSD-3-Clause
package PVE::Firewall::Helpers;

# Stub for the module of pve-firewall.  The containers have no network.

1;
