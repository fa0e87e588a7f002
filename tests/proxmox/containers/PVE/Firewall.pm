# SPDX-License-Identifier: BSD-3-Clause
package PVE::Firewall;

# Stand-in for the module of pve-firewall.  No guest has rules.
use v5.36;

sub remove_vmfw_conf { return }
sub clone_vmfw_conf { return }

1;
