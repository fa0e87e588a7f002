# SPDX-License-Identifier: BSD-3-Clause
package PVE::RPCEnvironment;

# Mock of the pve-access-control module.  The only user is root, who has all
# permissions.  Background tasks run synchronously.
use strict;
use warnings;

use base 'PVE::RESTEnvironment';

my $environment = bless { type => 'cli' }, __PACKAGE__;

sub get { return $environment }
sub setup_default_cli_env { return $environment }
sub is_worker { return 0 }
sub get_user { return 'root@pam' }
sub check { return 1 }
sub check_any { return 1 }

sub fork_worker {
    my ($self, $type, $id, $user, $code) = @_;
    $code->("UPID:$type");
    return "UPID:$type";
}

1;
