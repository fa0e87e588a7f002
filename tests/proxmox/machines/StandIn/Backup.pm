# SPDX-License-Identifier: BSD-3-Clause
package StandIn::Backup;

# vzdump uses monitor commands that only Proxmox VE's own QEMU knows.  Here,
# backup jobs of Debian's QEMU copy the disks at one instant.  With fleecing,
# the whole copy passes through the fleecing image.  The archive is a tar file,
# which the stand-in for vma reads.
use v5.36;

use File::Copy 'copy';
use File::Path 'remove_tree';
use JSON;

my $uuid = 'stand-in';
my $send = \&PVE::QMPClient::cmd;
my $queue = \&PVE::QMPClient::queue_cmd;
# The running backup.  @stages has the suffixes of the nodes that remain.
my ($peer, $archive, $folder, $total, @devices, @stages);

sub monitor($command, %arguments) {
    return $send->(PVE::QMPClient->new(), $peer,
                   { execute => $command, arguments => \%arguments }, 60);
}

sub add_file($device, $size) {
    open(my $file, '>', "$folder/$device") or die "$folder: $!\n";
    truncate($file, $size) or die "$folder: $!\n";
    monitor('blockdev-add', driver => 'file', filename => "$folder/$device",
            'node-name' => "$device-archive");
}

sub start_jobs($speed) {
    my $from = shift @stages;
    monitor('transaction', actions => [map {
        +{ type => 'blockdev-backup',
           data => { device => "$_$from", target => "$_$stages[0]",
                     sync => 'full', speed => int($speed),
                     'job-id' => "job-$_", 'auto-dismiss' => JSON::false } }
    } @devices]);
}

sub begin(%options) {
    my %size = map { $_->{'node-name'} => $_->{image}{'virtual-size'} }
        monitor('query-named-block-nodes')->@*;
    @devices = split(',', $options{devlist});
    @stages = ('', $options{fleecing} ? '-fleecing' : (), '-archive');
    ($folder, $total) = ("/var/tmp/backup-$$", 0);
    mkdir($folder) && copy($options{'config-file'}, $folder)
        or die "$folder: $!\n";
    for my $device (@devices) {
        add_file($device, $size{$device});
        $total += $size{$device};
    }
    start_jobs($options{speed});
}

sub write_archive() {
    monitor('blockdev-del', 'node-name' => "$_-archive") for @devices;
    open(my $tar, '-|', qw(tar --sparse -cC), $folder, '.') or die "tar: $!\n";
    copy($tar, $archive) && close($tar) && close($archive)
        or die "the archive is incomplete: $!\n";
    remove_tree($folder);
    @devices = ();
}

sub query() {
    return {} if !@devices;
    my @jobs = monitor('query-jobs')->@*;
    my %status = (uuid => $uuid, total => $total, status => 'active');
    return \%status if grep { $_->{status} ne 'concluded' } @jobs;
    monitor('job-dismiss', id => $_->{id}) for @jobs;
    my ($error) = map { $_->{error} // () } @jobs;
    return { %status, status => 'error', errmsg => $error } if $error;
    if (@stages > 1) {
        start_jobs(0);
        return \%status;
    }
    write_archive();
    return { %status, status => 'done', transferred => $total };
}

sub answer($client, $to, $request, @more) {
    my $command = $request->{execute};
    return query() if $command eq 'query-backup';
    return { 'backup-fleecing' => 1, 'backup-max-workers' => 1 }
        if $command eq 'query-proxmox-support';
    return $send->($client, $to, $request, @more);
}

sub enqueue($client, $to, $callback, $command, %arguments) {
    if ($command eq 'getfd' && $arguments{fdname} eq 'backup') {
        $peer = $to;
        open($archive, '>&', $arguments{fd}) or die "the archive: $!\n";
        return $callback->($to->{id}, {});
    }
    return $queue->($client, $to, $callback, $command, %arguments)
        if $command ne 'backup';
    begin(%arguments);
    return $callback->($to->{id}, { return => { UUID => $uuid } });
}

no warnings 'redefine';
*PVE::QMPClient::cmd = \&answer;
*PVE::QMPClient::queue_cmd = \&enqueue;

1;
