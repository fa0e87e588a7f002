# SPDX-License-Identifier: BSD-3-Clause
package PVE::INotify;

# Stand-in for Proxmox VE's module.
use strict;
use warnings;

use POSIX ();

sub nodename { return ((POSIX::uname())[1] =~ /^([\w-]+)/)[0] }

1;
