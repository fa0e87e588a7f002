# SPDX-License-Identifier: BSD-3-Clause
package StandIn::Locks;

# In pmxcfs, "utime 0, 0" removes a lock that was not renewed for two minutes.
# The HA manager's fencing depends on that.
use v5.36;

use Fcntl 'LOCK_EX';

my $folder = '/etc/pve/priv/lock';

sub set_times($read, $written, @paths) {
    return CORE::utime($read, $written, @paths)
        if $written || $paths[0] !~ m!^$folder/!;
    open(my $guard, '<', $folder) or die "$folder: $!\n";
    flock($guard, LOCK_EX) or die "$folder: $!\n";
    my $renewed = (stat($paths[0]))[9] // return 0;
    return time() - $renewed <= 120 || rmdir($paths[0]);
}

no warnings 'once';
*CORE::GLOBAL::utime = \&set_times;

1;
