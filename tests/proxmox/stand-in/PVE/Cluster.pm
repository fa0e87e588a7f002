# SPDX-License-Identifier: BSD-3-Clause
package PVE::Cluster;

# Stand-in for Proxmox VE's module.  It reads the same files in /etc/pve as the
# real module does with the mock of PVE::IPCC.
use strict;
use warnings;

use JSON;
use PVE::INotify;
use PVE::Tools;

# The state of the cluster is unknown until a program calls cfs_update.
my ($members, $guests, %addresses);

sub content {
    my $path = "/etc/pve/$_[0]";
    return undef if !-e $path;
    return (PVE::Tools::file_get_contents($path) =~ /^(.*)$/s)[0];
}

sub cfs_update {
    %addresses = split(' ',
        content('members') // 'alpha 192.0.2.1 beta 192.0.2.2');
    $members = {};
    my $states = decode_json(content('ha/manager_status') // '{}');
    for my $name (keys %addresses) {
        my $state = $states->{node_status}->{$name} // 'online';
        $members->{$name} =
            { ip => $addresses{$name}, online => $state eq 'online' ? 1 : 0 };
    }
    $guests = {};
    for (glob('/etc/pve/nodes/*/{qemu-server,lxc}/*.conf')) {
        my ($node, $kind, $vmid) = m!nodes/(.*)/(qemu|lxc).*/(\d+)\.conf$!;
        $guests->{$vmid} = { node => $node, type => $kind };
    }
}

sub get_members { return $members }

sub get_nodelist { return [keys %$members] }

sub get_vmlist { return { ids => $guests } }

sub remote_node_ip { return $addresses{ $_[0] } // die "no node $_[0]\n" }

# Without a quorum, the cluster file system is read-only.
sub check_cfs_quorum {
    my ($noerr) = @_;
    my $is_quorate = ((lstat('/etc/pve/local'))[2] // 0) & 0200;
    die "the cluster has no quorum\n" if !$is_quorate && !$noerr;
    return $is_quorate;
}

sub cfs_lock_firewall {
    my ($scope, $timeout, $code) = @_;
    return PVE::Tools::lock_file("/etc/pve/priv/$scope", $timeout, $code);
}

sub log_msg {
    my ($priority, $user, $message) = @_;
    open(my $log, '>>', '/etc/pve/.log') or die "/etc/pve/.log: $!\n";
    print $log "$message\n";
}

sub broadcast_node_kv {
    my ($key, $value) = @_;
    my $path = '/etc/pve/.values/' . PVE::INotify::nodename() . "-kv-$key";
    mkdir('/etc/pve/.values');
    PVE::Tools::file_set_contents($path, $value // '');
}

sub get_node_kv {
    my ($key, $node) = @_;
    my %values = map { $_ => scalar(content(".values/$_-kv-$key")) }
        $node // keys %addresses;
    return { map { $_ => $values{$_} } grep { $values{$_} } keys %values };
}

1;
