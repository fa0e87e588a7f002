# SPDX-License-Identifier: BSD-3-Clause
package StandIn::Monitor;

# Translates the monitor commands that only Proxmox VE's own QEMU knows.  For a
# snapshot without memory, that QEMU only pauses the guest.  Its filter
# "zeroinit" skips writes of zeros.  The driver "raw" passes them on.
use v5.36;

my %replacement = (
    'savevm-start' => 'stop',
    'savevm-end' => 'cont',
    'query-savevm' => 'query-status',
);
my $send = \&PVE::QMPClient::cmd;

# Debian's QEMU reports the children of block nodes only in its graph.
sub add_children($client, $peer, @nodes) {
    my $graph =
        $send->($client, $peer, { execute => 'x-debug-query-block-graph' });
    my %name = map { $_->{id} => $_->{name} } $graph->{nodes}->@*;
    for my $node (grep { $_->{'node-name'} } @nodes) {
        $node->{children} = [
            map { +{ child => $_->{name}, 'node-name' => $name{$_->{child}} } }
            grep { $name{ $_->{parent} } eq $node->{'node-name'} }
            $graph->{edges}->@*];
    }
}

sub translate($client, $peer, $request, @more) {
    $request->{execute} = $replacement{ $request->{execute} }
        // $request->{execute};
    for (my $node = $request->{arguments}; ref($node); $node = $node->{file}) {
        $node->{driver} = 'raw' if ($node->{driver} // '') eq 'zeroinit';
    }
    my $answer = $send->($client, $peer, $request, @more);
    add_children($client, $peer, map { $_->{inserted} // $_ } @$answer)
        if $request->{execute} =~ /^query-(block|named-block-nodes)$/;
    return $answer;
}

no warnings 'redefine';
*PVE::QMPClient::cmd = \&translate;

1;
