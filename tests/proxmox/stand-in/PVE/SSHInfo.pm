# SPDX-License-Identifier: BSD-3-Clause
package PVE::SSHInfo;

# Stand-in for Proxmox VE's module.  Host keys are known by the host's name.
use strict;
use warnings;

sub ssh_info_to_ssh_opts {
    my $name = $_[0]->{name};
    return ['-o', 'BatchMode=yes', '-o', "HostKeyAlias=$name",
        '-o', "UserKnownHostsFile=/etc/pve/nodes/$name/ssh_known_hosts"];
}

sub ssh_info_to_command {
    my ($info) = @_;
    return ['ssh', @{ ssh_info_to_ssh_opts($info) }, "root\@$info->{ip}"];
}

1;
