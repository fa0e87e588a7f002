# SPDX-License-Identifier: BSD-3-Clause
package PVE::Notify;

# Stand-in for the module of pve-cluster, which needs libproxmox-rs-perl.  It
# drops the report of vzdump.
use v5.36;

sub common_template_data { return {} }
sub notify { return }

1;
