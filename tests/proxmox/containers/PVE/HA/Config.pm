# SPDX-License-Identifier: BSD-3-Clause
package PVE::HA::Config;

# Stand-in for the module of pve-ha-manager.  No guest is highly available.
use v5.36;

sub vm_is_ha_managed { return 0 }
sub service_is_configured { return 0 }

1;
