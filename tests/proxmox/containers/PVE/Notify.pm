# SPDX-License-Identifier: BSD-3-Clause
package PVE::Notify;

# Stand-in for the module of pve-cluster, which needs libproxmox-rs-perl.  It
# drops the reports of vzdump and of the HA manager.
use v5.36;

sub common_template_data { return {} }
sub error { return }
sub notify { return }

1;
