# SPDX-License-Identifier: BSD-3-Clause
package PVE::Storage::Plugin;

# Stand-in for the base class of all storage plugins.
use strict;
use warnings;

use Fcntl ':flock';
use PVE::Cluster;

our @SHARED_STORAGE;

sub cluster_lock_storage {
    my ($class, $storeid, $shared, $timeout, $code, @arguments) = @_;
    PVE::Cluster::check_cfs_quorum();
    open(my $lock, '<', '/etc/pve/priv') or die "/etc/pve/priv: $!\n";
    flock($lock, LOCK_EX) or die "/etc/pve/priv: $!\n";
    local $SIG{ALRM} = sub { die "locked command timed out\n" };
    alarm(60);
    my $result = eval { $code->(@arguments) };
    alarm(0);
    die $@ if $@;
    return $result;
}

# Passes on the configuration, the volume and the snapshot.
sub path { return $_[0]->filesystem_path(@_[1, 2, 4]) }

# Returns the first unused disk name of the guest.
sub find_free_diskname {
    my ($class, $storeid, $scfg, $vmid) = @_;
    my @taken =
        map { $_->{volid} } @{ $class->list_images($storeid, $scfg, $vmid) };
    my $number = 0;
    $number++ while grep { /(vm|base)-$vmid-disk-$number$/ } @taken;
    return "vm-$vmid-disk-$number";
}

# A stream begins with the size of the disk in bytes.
sub write_common_header {
    my ($handle, $size) = @_;
    syswrite($handle, pack('Q<', $size)) == 8 or die "write: $!\n";
}

sub read_common_header {
    my ($handle) = @_;
    sysread($handle, my $size, 8) == 8 or die "read: $!\n";
    return unpack('Q<', $size);
}

1;
