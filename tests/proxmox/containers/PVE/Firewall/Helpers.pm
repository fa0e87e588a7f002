# SPDX-License-Identifier: BSD-3-Clause
package PVE::Firewall::Helpers;

# Stand-in for the module of pve-firewall.  The guests have no network.
use v5.36;

sub flush_fw_ct_entries_by_mark { return }

1;
