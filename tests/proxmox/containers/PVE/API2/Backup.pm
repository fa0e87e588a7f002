# SPDX-License-Identifier: BSD-3-Clause
package PVE::API2::Backup;

# Stand-in for the module of pve-manager that manages backup jobs.  root may use
# all options of vzdump.
use v5.36;

sub assert_param_permission_common { return }

1;
