# SPDX-License-Identifier: BSD-3-Clause
package PVE::AccessControl;

# Stand-in for the module of pve-access-control.  No guest has permissions.
use v5.36;

use PVE::JSONSchema;

PVE::JSONSchema::register_format('pve-poolid', sub { return $_[0] });

sub remove_vm_access { return }

1;
