# SPDX-License-Identifier: BSD-3-Clause
package PVE::pvecfg;

# Stand-in for a module that the build of pve-manager generates.  vzdump loads
# it, but does not ask for the version.
use v5.36;

1;
