# SPDX-License-Identifier: BSD-3-Clause
package PVE::RPCEnvironment;

# Stand-in for the module of pve-access-control.  The only user is root, who has
# all permissions.  Tasks run in the real workers of the base class.
use v5.36;

use PVE::Cluster;

use base 'PVE::RESTEnvironment';

sub get { return PVE::RESTEnvironment::get() }
sub check { return 1 }
sub check_any { return 1 }
sub check_full { return 1 }
sub check_vm_perm { return 1 }

sub init_request($self, @more) {
    PVE::Cluster::cfs_update();
    return $self->SUPER::init_request(@more);
}

1;
