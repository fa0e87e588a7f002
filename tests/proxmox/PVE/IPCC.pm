# SPDX-License-Identifier: BSD-3-Clause
package PVE::IPCC;

# Mock of the pve-cluster module that talks to pmxcfs.  Both hosts share the
# folder /etc/pve, so that PVE::Cluster works with its real locks.  A host is
# offline if the HA manager's status file gives it a state other than "online".
# The file "members" can list other hosts, each with its name and address.
# With the real HA manager, the file "membership" replaces its status file.
use strict;
use warnings;

use Errno 'ENOENT';
use JSON;
use PVE::Cluster::IPCConst;

my $folder = '/etc/pve';

sub content {
    my ($name) = @_;
    return undef if !-e "$folder/$name";
    return PVE::Tools::file_get_contents("$folder/$name") =~ /^(.*)$/s
        ? $1 : undef;
}

# With the version 0, PVE::Cluster caches neither the list nor a configuration.
sub guests {
    my %ids;
    for my $file (glob "$folder/nodes/*/{qemu-server,lxc}/*.conf") {
        my ($node, $kind, $vmid) = $file =~ m!nodes/(.*)/(.*)/(\d+)\.conf$!;
        my $type = $kind eq 'lxc' ? 'lxc' : 'qemu';
        $ids{$vmid} = { node => $node, type => $type, version => 0 };
    }
    return { version => 0, ids => \%ids };
}

sub members {
    my $status = decode_json(
        content('membership') // content('ha/manager_status') // '{}');
    my %addresses = split(' ',
        content('members') // 'alpha 192.0.2.1 beta 192.0.2.2');
    my (%nodes, $count);
    for (sort keys %addresses) {
        my $state = $status->{node_status}->{$_} // 'online';
        $nodes{$_} = { id => ++$count, ip => $addresses{$_},
            online => $state eq 'online' ? 1 : 0 };
    }
    my $cluster =
        { name => 'test', nodes => $count, quorate => 1, version => 2 };
    return { version => time, nodelist => \%nodes, cluster => $cluster };
}

# Returns the file for a value that a host broadcasts to the cluster.
sub value_file {
    my ($node, $key) = @_;
    mkdir "$folder/.values";
    my $name = "$node-$key" =~ s!/!-!gr;
    return $name =~ /^([\w.-]+)$/ ? "$folder/.values/$1" : die "$name\n";
}

sub ipcc_send_rec {
    my ($request, $data) = @_;
    $! = 0;
    if ($request == CFS_IPC_GET_FS_VERSION) {
        my %versions = map { $_ => time } qw(clinfo vmlist storage.cfg);
        return encode_json({ starttime => 1, %versions });
    }
    return encode_json(members()) if $request == CFS_IPC_GET_CLUSTER_INFO;
    return encode_json(guests()) if $request == CFS_IPC_GET_GUEST_LIST;
    return '' if $request == CFS_IPC_GET_RRD_DUMP;
    if ($request == CFS_IPC_GET_CONFIG) {
        my $text = content(unpack('Z*', $data));
        $! = defined($text) ? 0 : ENOENT;
        return $text;
    }
    my ($key, $rest) = unpack('Z[256]Z*', $data);
    if ($request == CFS_IPC_SET_STATUS) {
        my $node = PVE::INotify::nodename();
        PVE::Tools::file_set_contents(value_file($node, $key), $rest);
    } elsif ($request == CFS_IPC_GET_STATUS) {
        my $file = value_file($rest, $key);
        return -e $file ? PVE::Tools::file_get_contents($file) : '';
    }
    return '';
}

1;
