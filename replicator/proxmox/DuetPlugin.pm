# SPDX-License-Identifier: BSD-3-Clause
#
# DuetPlugin.pm: duet volumes as a shared storage of Proxmox VE 8 and 9.
#
# The disk vm-100-disk-0 of a guest is the volume of the same name.  duetctl
# does the work; it reaches the other host with the cluster's own ssh keys.
# QEMU opens a disk at the socket of the volume's proxy, and a container gets a
# block device.
package PVE::Storage::Custom::DuetPlugin;

use strict;
use warnings;

use IO::Socket::UNIX;
use JSON;
use List::Util qw(first min sum0);
use POSIX qw(ceil);
use PVE::Cluster;
use PVE::INotify;
use PVE::SSHInfo;
use PVE::Storage::Plugin;
use PVE::Tools qw(run_command);

use base qw(PVE::Storage::Plugin);

# Versions of the storage API that this plugin was written for.
use constant { API_OLDEST => 10, API_OF_9 => 12, API_NEWEST => 15 };

use constant SECTOR => 512;

# Seconds that a running machine waits for its proxy before it sees an error.
use constant RECONNECT => 60;

# Seconds that a task waits for the cluster's lock, as tasks create volumes one
# after the other.
use constant LOCK => 60;

# Seconds after which the creation of a volume is undone.  Proxmox VE aborts a
# task that holds the cluster's lock for a minute.
use constant CREATE => 25;

# This prefix plus a host name is the file that lists the volumes of which that
# host has the newer copy.
use constant SOLO_FILE => '/etc/pve/duet-alone.';

# The pool of a storage without the option "pool", and a name for all pools.
use constant { DEFAULT_POOL => 'default', ALL_POOLS => '*' };

# The snapshot of a template from which its linked clones read.  The name cannot
# collide with a user's snapshot, whose name never contains a dot.
use constant BASE => 'template.base';

# The number of snapshots that a node can store.
use constant SNAPSHOTS_MAX => 256;

# Guests migrate only between hosts that share the storage.
push @PVE::Storage::Plugin::SHARED_STORAGE, 'duet';

# ------------------------------------------------------------- configuration

# Returns the supported API version closest to that of the host, because Proxmox
# VE warns about a plugin whose version differs from its own.
sub api {
    my $version = PVE::Storage->can('APIVER');
    $version = $version ? $version->() : API_NEWEST;
    return $version < API_OLDEST ? API_OLDEST
        : $version > API_NEWEST ? API_NEWEST
        : $version;
}

sub type { return 'duet' }

sub plugindata {
    return {
        content => [{ images => 1, rootdir => 1 }, { images => 1 }],
        format => [{ raw => 1 }, 'raw'],
    };
}

# Proxmox VE's own plugins define these properties.
sub options {
    return {
        pool => { optional => 1, fixed => 1 },
        map { $_ => { optional => 1 } } qw(nodes disable content bwlimit),
    };
}

sub pool_of { return $_[0]->{pool} // DEFAULT_POOL }

# Two storages of one pool would list the same disks.  In one of them, the disks
# would look unused.
sub on_add_hook {
    my ($class, $storeid, $scfg) = @_;
    my $storages = PVE::Storage::config()->{ids};
    for my $id (grep { $_ ne $storeid } sort keys %$storages) {
        my $other = $storages->{$id};
        next if $other->{type} ne type() || pool_of($other) ne pool_of($scfg);
        next if $scfg->{nodes} && $other->{nodes}
            && !grep { $other->{nodes}->{$_} } keys %{ $scfg->{nodes} };
        die "the storage '$id' has the pool '" . pool_of($scfg) . "' already.  "
            . "Give the new storage a file system of its own: duet-proxmox "
            . "setup --storage=$storeid --folder=FOLDER\n";
    }
    return undef;
}

# ------------------------------------------------------------------ duetctl

# Runs a program and returns its standard output.  Dies with the program's
# messages if it fails; otherwise passes them on as warnings.
sub output_of {
    my ($command, %options) = @_;
    my ($output, $messages) = ('', '');
    my $status = run_command(
        $command, %options,
        outfunc => sub { $output .= "$_[0]\n" },
        errfunc => sub { $messages .= "$_[0]\n" },
        noerr => 1,
    );
    die $output . $messages || "@$command[0, 1]: exit status $status\n"
        if $status;
    warn $messages if $messages;
    return $output =~ /^(.*)$/s ? $1 : ''; # untainted
}

sub duetctl { return output_of(['/usr/bin/duetctl', @_]) }

sub duetctl_json { return decode_json(duetctl(@_, '--json')) }

# Polls the function CONDITION.  Returns true if it holds within ten seconds.
sub wait_until {
    my ($condition) = @_;
    my $end = time() + 10;
    until ($condition->()) {
        return 0 if time() > $end;
        select(undef, undef, undef, 0.1);
    }
    return 1;
}

# Returns { host, free_bytes, total_bytes } for this host and for the other one.
sub hosts {
    my $hosts = duetctl_json('list', '--hosts');
    die "/etc/duet/pair.conf does not name two hosts: run duet-proxmox\n"
        if @$hosts != 2;
    return @$hosts;
}

# Like hosts, for the pool of a storage.  OPTIONS are for duetctl.  Dies unless
# the pool is mounted on this host.
sub pool_hosts {
    my ($scfg, @options) = @_;
    my $name = pool_of($scfg);
    return @{ duetctl_json('list', '--hosts', @options) }
        if $name eq DEFAULT_POOL;
    my ($pool) = grep { $_->{pool} eq $name }
        @{ duetctl_json('pool', 'list', @options) }
        or die "/etc/duet/pair.conf has no pool '$name'.  Add it: duet-proxmox "
        . "setup --storage=$name --folder=FOLDER\n";
    my $here = $pool->{hosts}->[0];
    die "pool $name: no file system is mounted at $here->{folder}.  Mount it.\n"
        if !$here->{mounted};
    return @{ $pool->{hosts} };
}

# Returns the entries of "duetctl list" that belong to a storage.
sub volumes_of {
    my $pool = pool_of($_[0]);
    return grep { $pool eq ALL_POOLS || pool_of($_) eq $pool }
        @{ duetctl_json('list') };
}

# Returns the entry of the volume NAME in "duetctl list", or undef.
sub find_volume {
    my ($name) = @_;
    return first { $_->{volume} eq $name } @{ duetctl_json('list') };
}

# Dies if the volume NAME belongs to another storage.
sub check_pool {
    my ($scfg, $name) = @_;
    my $volume = find_volume($name);
    die "$name is in the pool '$volume->{pool}', and not in this storage.  Use "
        . "the storage of that pool.\n"
        if $volume && pool_of($volume) ne pool_of($scfg);
}

# Returns the --peer-via option with which duetctl reaches the other host.  The
# cluster stores ssh host keys by node name, not by address.
sub peer_via {
    my (undef, $peer) = hosts();
    my $name = $peer->{host};
    my $address = PVE::Cluster::remote_node_ip($name);
    my $options = PVE::SSHInfo::ssh_info_to_ssh_opts({ name => $name });
    return join(' ', '--peer-via=ssh', @$options, "-oHostName=$address",
        # All ssh calls of one duetctl command share a connection.
        '-oControlMaster=auto', '-oControlPath=/run/duet-ssh-%C',
        '-oControlPersist=5', '-oServerAliveInterval=3',
        '-oServerAliveCountMax=2');
}

sub cluster_lock_storage {
    my ($class, $storeid, $shared, $timeout, @more) = @_;
    return $class->SUPER::cluster_lock_storage($storeid, $shared,
        $timeout // LOCK, @more);
}

sub create {
    my ($scfg, $name, $bytes) = @_;
    my @pool = map { /^(.*)$/ && "--pool=$1" } $scfg->{pool} // ();
    duetctl('create', $name, $bytes, @pool, '--timeout=' . CREATE, peer_via());
}

# ------------------------------------------------------------------- systemd

# Stops or restarts a unit, and waits for the result.  duet's units are
# ordered before pve-guests and pve-ha-lrm.  While one of those stops, an
# ordinary job would wait for it, although it may be the caller.
sub systemctl {
    my ($action, $unit) = @_;
    run_command(
        ['systemctl', $action, '--quiet', '--job-mode=ignore-dependencies',
            $unit]);
}

# ------------------------------------------------------------------- cluster

# Returns { host, is_online } for the other host.
sub peer {
    my $host = (hosts())[1]->{host};
    # If the caller is a container hook, the cluster state is not loaded yet.
    PVE::Cluster::cfs_update(1);
    my $member = (PVE::Cluster::get_members() // {})->{$host} // {};
    return { host => $host, is_online => $member->{online} };
}

sub belongs_to {
    my ($vmid, $host) = @_;
    my $guest = (PVE::Cluster::get_vmlist() // {})->{ids}->{$vmid};
    return $guest && $guest->{node} eq $host;
}

# Returns the hosts of the cluster on which duet-proxmox has not installed this
# plugin.  It leaves a copy of each host's key, so that a reinstalled host is
# recognized.
sub hosts_without_plugin {
    my %is_paired = map { $_->{host} => 1 } @_;
    return grep {
        my ($noted, $key) = map {
            scalar(eval { PVE::Tools::file_get_contents($_) })
        } "/etc/pve/nodes/$_/duet-plugin", "/etc/pve/nodes/$_/ssh_known_hosts";
        !defined($noted) || $noted ne ($key // '');
    } grep { !$is_paired{$_} } sort keys %{ PVE::Cluster::get_members() // {} };
}

# In a task, the warning also changes the task's result to "WARNINGS".
sub log_warning {
    my ($text) = @_;
    my $is_worker = PVE::RESTEnvironment->can('is_worker');
    return PVE::RESTEnvironment::log_warn($text)
        if $is_worker && PVE::RESTEnvironment->$is_worker();
    warn $text;
}

# ------------------------------------------------------------------- volumes

# A linked clone is called base-100-disk-0/vm-101-disk-0 by Proxmox VE, and
# vm-101-disk-0.base-100-disk-0 by duet.  It contains a qcow2 image with the
# differences to its template.
my $name_re = qr/(?:vm|base)-(\d+)-[A-Za-z0-9_-]+/;
my $base_re = qr/base-(\d+)-[A-Za-z0-9_-]+/;

sub parse_volname {
    my ($class, $volname) = @_;
    my ($base, $base_vmid, $name, $vmid) =
        $volname =~ m!^(?:($base_re)/)?($name_re)$!
        or die "'$volname' is not the name of a duet volume, such as "
        . "vm-100-disk-0\n";
    my $is_base = $name =~ /^base-/ ? 1 : undef;
    return ('images', $name, $vmid, $base, $base_vmid, $is_base,
        $base ? 'qcow2' : 'raw');
}

# Converts a volume name of Proxmox VE to duet's name of the volume.
sub volume {
    my ($class, $volname) = @_;
    my ($name, $base) = ($class->parse_volname($volname))[1, 3];
    return $base ? "$name.$base" : $name;
}

# Convert between the virtual size of a qcow2 image and the size of the volume
# that holds it.  The margin is for qcow2 tables and fragmentation, and uses no
# space until it is written.
sub bytes_for_image { return 2 * $_[0] + (64 << 20) }
sub bytes_in_image { return ($_[0] - (64 << 20)) / 2 }

sub socket_of { return "/run/duetproxy/$_[0].sock" }

sub volume_exists { return -e "/etc/duet/$_[0].conf" }

sub check_exists {
    my ($name) = @_;
    die "$name: there is no such volume on this host.  If the volume was "
        . "created while this host was away, it arrives within a minute after "
        . "both hosts are running.\n"
        if !volume_exists($name);
}

# Returns the status of the volume's node on this host.
sub status_of {
    my ($name) = @_;
    check_exists($name);
    return duetctl_json('status', $name);
}

sub export_of {
    my ($snapshot) = @_;
    return defined($snapshot) ? "snapshot/$snapshot" : '';
}

sub uri_of {
    my ($name, $snapshot) = @_;
    return 'nbd+unix:///' . export_of($snapshot) . '?socket='
        . socket_of($name);
}

sub path {
    my ($class, $scfg, $volname, $storeid, $snapshot) = @_;
    my ($type, undef, $vmid) = $class->parse_volname($volname);
    my $path = 'nbd:unix:' . socket_of($class->volume($volname));
    $path .= ':exportname=' . export_of($snapshot) if defined($snapshot);
    return wantarray ? ($path, $vmid, $type) : $path;
}

sub filesystem_path {
    my ($class, $scfg, $volname, $snapshot) = @_;
    return $class->path($scfg, $volname, undef, $snapshot);
}

sub qemu_blockdev_options {
    my ($class, $scfg, $storeid, $volname, $version, $options) = @_;
    my $socket = socket_of($class->volume($volname));
    return {
        driver => 'nbd',
        server => { type => 'unix', path => "$socket" },
        export => export_of($options->{'snapshot-name'}),
        'reconnect-delay' => int(RECONNECT),
        'open-timeout' => int(RECONNECT),
    };
}

# The name of a volume is unique across all pools.
sub find_free_diskname {
    my ($class, $storeid, $scfg, @more) = @_;
    return $class->SUPER::find_free_diskname($storeid,
        { %$scfg, pool => ALL_POOLS }, @more);
}

# The cluster's lock is held.  SIZE is in KiB, and can have a fraction.
sub alloc_image {
    my ($class, $storeid, $scfg, $vmid, $format, $name, $size) = @_;
    die "duet volumes have the format raw, not '$format'\n"
        if $format ne 'raw';
    $name ||= $class->find_free_diskname($storeid, $scfg, $vmid);
    die "'$name' is not the name of a disk of guest $vmid\n"
        if $name !~ /^vm-\Q$vmid\E-/;
    $name = $class->volume($name);
    # QEMU moves the disk of a running machine only to a volume of equal size.
    create($scfg, $name, SECTOR * ceil($size * 1024 / SECTOR));
    return $name;
}

sub free_image {
    my ($class, $storeid, $scfg, $volname) = @_;
    my $name = $class->volume($volname);
    my $vmid = ($class->parse_volname($volname))[2];
    check_pool($scfg, $name);
    $class->deactivate_volume($storeid, $scfg, $volname);
    my @check = is_abandoned($name, $vmid) ? () : ('--if-unused');
    duetctl('delete', $name, '--data', '--yes', @check, peer_via());
    return undef;
}

sub list_images {
    my ($class, $storeid, $scfg, $vmid, $volids) = @_;
    my %wanted = map { $_ => 1 } @{ $volids // [] };
    my @images;
    for my $volume (volumes_of($scfg)) {
        my ($name, $owner, $base) =
            $volume->{volume} =~ /^($name_re)(?:\.($base_re))?$/ or next;
        my $volid = $base ? "$storeid:$base/$name" : "$storeid:$name";
        next if $volids ? !$wanted{$volid} : defined($vmid) && $owner ne $vmid;
        my $size = $volume->{size_bytes} // 0;
        push @images, {
            volid => $volid,
            format => $base ? 'qcow2' : 'raw',
            vmid => $owner,
            size => int($base && $size ? bytes_in_image($size) : $size),
            used => int($volume->{used_bytes} // 0),
            parent => $base,
        };
    }
    return \@images;
}

sub volume_size_info {
    my ($class, $scfg, $storeid, $volname, $timeout) = @_;
    my ($base, $format) = ($class->parse_volname($volname))[3, 6];
    my $status = status_of($class->volume($volname));
    my $size = $status->{size_bytes};
    $size = int($base ? bytes_in_image($size) : $size);
    return $size if !wantarray;
    return ($size, $format, int($status->{space}->{used_bytes} // 0), $base);
}

sub rename_volume {
    my ($class, $scfg, $storeid, $volname, $vmid, $new) = @_;
    my $base = ($class->parse_volname($volname))[3];
    check_pool($scfg, $class->volume($volname));
    $new ||= $class->find_free_diskname($storeid, $scfg, $vmid);
    $new = "$base/$new" if $base;
    $class->deactivate_volume($storeid, $scfg, $volname);
    duetctl('rename', $class->volume($volname), $class->volume($new),
        peer_via());
    return "$storeid:$new";
}

# ----------------------------------------------------------------- templates

# Deletes the snapshot that an interrupted create_base has left on a disk.
sub undo_create_base {
    my ($name) = @_;
    duetctl('snapshot', 'delete', BASE, $name)
        if grep { $_->{name} eq BASE } snapshots_of($name);
}

# The rename is last, so that each template has its snapshot.
sub create_base {
    my ($class, $storeid, $scfg, $volname) = @_;
    my ($name, $vmid, $is_base) = ($class->parse_volname($volname))[1, 2, 5];
    die "$volname is a template already\n" if $is_base;
    my $base = $name =~ s/^vm-/base-/r;
    my $volume = $class->volume($volname);
    check_pool($scfg, $volume);
    undo_create_base($volume);
    $class->volume_snapshot($scfg, $storeid, $volname, BASE);
    eval { $class->rename_volume($scfg, $storeid, $volname, $vmid, $base) };
    if (my $error = $@) {
        eval { undo_create_base($volume); 1 } or warn $@;
        die $error;
    }
    return $base;
}

# Both nodes serve the snapshot of the template, also if they lose contact.
sub clone_image {
    my ($class, $scfg, $storeid, $volname, $vmid, $snapshot) = @_;
    my ($base, $is_base) = ($class->parse_volname($volname))[1, 5];
    die "only a template can have linked clones\n" if !$is_base || $snapshot;
    check_readable($base, BASE);
    my $clone = $class->find_free_diskname($storeid, $scfg, $vmid);
    my $name = $class->volume("$base/$clone");
    my $size = $class->volume_size_info($scfg, $storeid, $volname);
    create($scfg, $name, bytes_for_image($size));
    my $snapshot_of_base = $class->qemu_blockdev_options($scfg, $storeid,
        $volname, '', { 'snapshot-name' => BASE });
    my $backing = { driver => 'raw', file => $snapshot_of_base };
    eval {
        output_of([
            'qemu-img', 'create', '-q', '-f', 'qcow2', '-F', 'raw',
            '-b', 'json:' . JSON->new->canonical->encode($backing),
            'nbd:unix:' . socket_of($name), $size,
        ], timeout => CREATE);
    };
    if (my $error = $@) {
        eval { $class->free_image($storeid, $scfg, "$base/$clone") };
        warn $@ if $@;
        die $error;
    }
    return "$base/$clone";
}

my $features = {
    snapshot => { current => 1, snap => 1 },
    copy => { base => 1, current => 1, snap => 1 },
    sparseinit => { base => 1, current => 1 },
    template => { current => 1 },
    clone => { base => 1 },
    rename => { current => 1 },
};

sub volume_has_feature {
    my ($class, $scfg, $feature, $storeid, $volname, $snapshot, $running,
        $options) = @_;
    my ($base, $is_base) = ($class->parse_volname($volname))[3, 5];
    my $kind = $snapshot ? 'snap' : $is_base ? 'base' : 'current';
    my $formats = $options->{valid_target_formats};
    return 0 if $feature eq 'template' && $base;
    # Proxmox VE 8 would look for the snapshot inside of the qcow2 image.
    return 0 if $feature eq 'copy' && $base && $snapshot && api() < API_OF_9;
    return 0 if $feature eq 'clone' && $formats && !grep { /qcow2/ } @$formats;
    return $features->{$feature}->{$kind};
}

# ------------------------------------------------------ which copy is newer

# Returns the entries of HOST's SOLO_FILE by volume name.  An entry is a line
# with a record of "duetctl take --other-host", which begins with the name.
sub solo_entries {
    my ($host) = @_;
    open(my $file, '<', SOLO_FILE . $host) or return {};
    return { map { /^((\S+).*)$/ ? ($2 => $1) : () } <$file> };
}

sub write_solo_entries {
    my ($host, $entries) = @_;
    my ($new, $old) = map { join('', map { "$_\n" } sort values %$_) }
        $entries, solo_entries($host);
    PVE::Tools::file_set_contents(SOLO_FILE . $host, $new) if $new ne $old;
}

# Returns the duetctl command that decides whether this host can use the volume.
# PEER is the result of peer().  Only the administrator, or the cluster after
# fencing, moves a guest away from a failed host.  So an offline host that does
# not own the guest VMID counts as fenced.
sub takeover_command {
    my ($name, $vmid, $peer, $will_write) = @_;
    my $state = $peer->{is_online} ? 'online'
        : !defined($vmid) || belongs_to($vmid, $peer->{host}) ? 'offline'
        : 'fenced';
    my ($own, $other) = map { solo_entries($_)->{$name} }
        PVE::INotify::nodename(), $peer->{host};
    return ('take', $name, "--other-host=$state",
        defined($own) ? "--own-record=$own" : (),
        defined($other) ? "--other-record=$other" : (),
        PVE::Cluster::check_cfs_quorum(1) ? () : '--no-quorum',
        $will_write ? '--writing' : ());
}

# Takes the arguments of takeover_command.  Returns duetctl's decision.
sub decide { return decode_json(duetctl(takeover_command(@_), '--dry-run')) }

# Calls CHANGE with this host's entries, and writes the result.
sub change_solo_entries {
    my ($change) = @_;
    return if !PVE::Cluster::check_cfs_quorum(1);
    my $here = PVE::INotify::nodename();
    PVE::Tools::lock_file('/run/lock/duet-proxmox.lock', LOCK, sub {
        my $entries = solo_entries($here);
        $change->($entries);
        write_solo_entries($here, $entries);
    });
    die $@ if $@;
}

# Records in the cluster file system for which of the volumes NAMES this host
# has the newer copy.  If this host fails, the other host then knows which of
# its copies are outdated.  The first report counts: a fenced host that returns
# with its own writes does not list a volume that the other host has listed.
# A lock in /etc/pve could not replace the entries, because it expires after two
# minutes even if its owner still writes.
sub report_solo {
    my ($peer, $will_write, @names) = @_;
    change_solo_entries(sub {
        my ($entries) = @_;
        my $theirs = solo_entries($peer->{host});
        for my $name (@names) {
            delete $entries->{$name} if !volume_exists($name);
            my $decision = eval { decide($name, undef, $peer, $will_write) }
                or next;
            if (!defined($decision->{record})) {
                delete $entries->{$name};
            } elsif (!$decision->{outdated}) {
                $entries->{$name} = $decision->{record};
                delete $theirs->{$name};
            }
        }
        # A node remembers only its last generations, so an obsolete entry of a
        # failed host would count again later.
        write_solo_entries($peer->{host}, $theirs) if !$peer->{is_online};
    });
}

# ---------------------------------------------------------------------- use

sub activate_storage {
    my ($class, $storeid, $scfg) = @_;
    hosts();
    pool_hosts($scfg) if pool_of($scfg) ne DEFAULT_POOL;
    return 1;
}

sub check_decision {
    my ($name, $vmid, $peer, $decision) = @_;
    my ($cause, $host) = ($decision->{cause} // return, $peer->{host});
    die "$name: $host is offline, and guest $vmid still belongs to it.  Make "
        . "sure that $host is off, and move the guest's configuration to this "
        . "host.\n"
        if $cause eq 'not-fenced';
    die "$name: $decision->{message}  If its data is lost: rm " . SOLO_FILE
        . "$host\n"
        if $cause eq 'outdated' && !$peer->{is_online};
    die "$name: $decision->{message}\n";
}

# Dies unless this host can use the current data of the volume.  Changes
# nothing.  Takes the arguments of takeover_command, and returns the decision.
sub check_usable {
    my ($name, $vmid, $peer) = my @request = @_;
    check_exists($name);
    my $decision = decide(@request);
    # The node may notice a moment later than the cluster that the host is off.
    for (1 .. 50) {
        last if $peer->{is_online} || !$decision->{status}->{peer}->{connected};
        select(undef, undef, undef, 0.1);
        $decision = decide(@request);
    }
    # If a host has just started, the nodes are about to connect.
    wait_until(sub { ($decision = decide(@request))->{action} eq 'none' })
        if $decision->{action} ne 'none' && $peer->{is_online};
    check_decision($name, $vmid, $peer, $decision);
    return $decision;
}

# Makes the local node serve alone.  Returns the node's new status.
sub take_over {
    my ($name, $vmid, $peer) = @_;
    check_unused_on_peer($name) if $peer->{is_online};
    # The entry comes first, in case this host fails during the takeover.
    change_solo_entries(sub { $_[0]->{$name} //= $name });
    eval { duetctl(takeover_command(@_)) };
    my $error = $@;
    report_solo($peer, 1, $name);
    die $error if $error;
    # If the quorum was lost meanwhile, the cluster may not have the entry.
    my $decision = decide(@_);
    check_decision($name, $vmid, $peer, $decision);
    return $decision->{status};
}

# Like check_usable, but also takes the volume over if that is necessary.
# WILL_WRITE is true if a guest of this host starts.  Returns the node's status.
sub make_usable {
    my ($name, $vmid, $will_write) = @_;
    my @request = ($name, $vmid, peer(), $will_write);
    my $decision = check_usable(@request);
    my $status = $decision->{action} eq 'none' ? $decision->{status}
        : take_over(@request);
    my $is_switching = $status->{state} eq 'primary' && !$status->{serving};
    log_warning("$name is degraded: $status->{reason}\n")
        if !$status->{healthy} && !$is_switching || $status->{state} eq 'solo';
    warn_of_snapshots($name, $status);
    return $status;
}

sub check_not_failed {
    my ($name, $vmid, $status) = @_;
    die "$name: the copy of this host is unusable ($status->{reason}).  Repair "
        . "it, or move guest $vmid to the other host.\n"
        if $status->{state} eq 'failed';
}

# Like make_usable, for commands that the local node runs on its own copy.
sub make_changeable {
    my ($name, $vmid) = @_;
    check_not_failed($name, $vmid, make_usable($name, $vmid));
}

# True if the guest runs on this host, or is about to.  During a live migration,
# the guest belongs to the source.  Without a quorum, the list of guests may be
# outdated.
sub is_local_guest {
    my ($vmid) = @_;
    PVE::Cluster::cfs_update(1);
    return !$ENV{PVE_MIGRATED_FROM} && PVE::Cluster::check_cfs_quorum(1)
        && belongs_to($vmid, PVE::INotify::nodename());
}

# A guest holds its disks from its start (clients=one), so that only its host
# can continue if the link breaks.  Any other activation leaves the holder
# alone.  The destination of a live migration becomes the holder with its first
# write.
sub activate_volume {
    my ($class, $storeid, $scfg, $volname, $snapshot) = @_;
    my ($vmid, $base, $is_base) = ($class->parse_volname($volname))[2, 3, 5];
    my $name = $class->volume($volname);
    my $will_write = !defined($snapshot) && !$is_base && is_local_guest($vmid);
    my $status;
    if (defined($snapshot)) {
        check_readable($name, $snapshot);
    } else {
        $status = make_usable($name, $vmid, $will_write);
    }
    check_template($base) if $base;
    duetctl('attach', '--proxy', $name) if !-S socket_of($name);
    # The guest may have moved during the checks.
    return 1 if !$will_write || !is_local_guest($vmid);
    duetctl('take', '--if-needed', $name);
    eval { undo_create_base($name); 1 } or warn $@
        if $status->{snapshots}->{count};
    report_solo(peer(), 1, $name) if $status->{state} eq 'solo';
    return 1;
}

# Returns the number of connections to the volume's proxy on this host.
sub client_count {
    return duetctl_json('clients', $_[0])->[0]->{proxy_connections};
}

# Dies if a program on the other host has the volume open.  The nodes cannot
# tell that reliably, because a proxy reconnects after a switchover.
sub check_unused_on_peer {
    my ($name) = @_;
    my $peer = peer();
    return if !$peer->{is_online};
    my $host = $peer->{host};
    my ($here, $there) = @{ duetctl_json('clients', $name, peer_via()) };
    return if !$there;
    my $count = $there->{proxy_connections};
    die "$name is in use on $host.  Stop its guest first.\n" if $count;
    my $holder = $here->{holder} // '';
    # The nodes store only the first 31 characters of a host name.
    die "$name may be in use on $host, which holds it and does not report its "
        . "clients.  Check ssh to $host, and upgrade duet there.\n"
        if !defined($count) && $holder eq substr($host, 0, 31);
}

# True if no program here uses the volume, and the other host has failed and no
# longer owns the guest.  That host may still be the holder, and the node counts
# its proxy as a client for about a minute.
sub is_abandoned {
    my ($name, $vmid) = @_;
    my $peer = peer();
    return 0 if $peer->{is_online} || belongs_to($vmid, $peer->{host});
    my $status = eval { duetctl_json('status', $name) };
    return $status && !$status->{peer}->{connected} && !client_count($name);
}

# The volume is released, so that the other host can use it even if this host
# fails.  "detach --all" also removes the snapshot that pct clone leaves mapped,
# which would prevent the other host from deleting the snapshot.
sub deactivate_volume {
    my ($class, $storeid, $scfg, $volname, $snapshot) = @_;
    return $class->unmap_volume($storeid, $scfg, $volname, $snapshot)
        if defined($snapshot);
    my $name = $class->volume($volname);
    detach_nbd($name);
    duetctl('detach', '--all', $name);
    # The guest may start on the other host before pvestatd's next report.
    my $status = eval { status_of($name) };
    eval { report_solo(peer(), 0, $name); 1 } or warn $@
        if $status && $status->{state} eq 'solo';
    return 1;
}

# -------------------------------------------------------------------- resize

# Makes the local node primary, because resize and rollback run on the primary.
# If the node is primary already, the command keeps primary=holder from moving
# the role.
sub make_primary {
    my ($name) = @_;
    my $status = duetctl_json('status', $name);
    duetctl('switchover', $name, '--to=this')
        if !$status->{serving} || $status->{state} eq 'primary';
}

# The image of a linked clone grows after its volume, and writes new tables.  If
# that failed, the disk would be listed with a size that it does not have.
sub check_room_for_image {
    my ($scfg, $name) = @_;
    my ($here) = pool_hosts($scfg);
    die "$name cannot grow: no space is left on $here->{host}.  Delete other "
        . "snapshots or disks first.\n"
        if $here->{free_bytes} < 1 << 20;
}

sub volume_resize {
    my ($class, $scfg, $storeid, $volname, $size, $running) = @_;
    my ($vmid, $base) = ($class->parse_volname($volname))[2, 3];
    my $name = $class->volume($volname);
    my $node = $running ? qemu_node($vmid, $name) : undef;
    make_changeable($name, $vmid);
    # qemu-img writes to a linked clone, which would fence a running guest.
    check_unused_on_peer($name) if $base && !$running;
    check_room_for_image($scfg, $name) if $base;
    eval { duetctl('detach', '--loop', $name); 1 }
        or die "$name cannot grow while it is mounted, because the kernel has "
        . "no module nbd.  Shut guest $vmid down.\n$@";
    make_primary($name);
    duetctl('resize', $base ? bytes_for_image($size) : $size, $name);
    if ($running) {
        reconnect_qemu($vmid, $name, $node, $size);
        return undef;
    }
    # Stop the proxy, so that the next client sees the new size.
    duetctl('detach', '--proxy', $name);
    wait_for_device($name, $size) if -b "/dev/duet/$name";
    if ($base) {
        eval {
            output_of(['qemu-img', 'resize', '-q', '-f', 'qcow2',
                    scalar($class->path($scfg, $volname)), $size]);
        };
        die "$@$name has grown, but its image has not.  Remove the cause, and "
            . "enlarge the disk once more.\n" if $@;
    }
    return undef;
}

# --------------------------------------------------------- a running machine

# Runs a QMP command and returns its result.  The connection is closed each
# time, because QEMU's monitor serves only one client at a time.
sub qmp {
    my ($vmid, $command, %arguments) = @_;
    my $path = "/var/run/qemu-server/$vmid.qmp";
    my $monitor = IO::Socket::UNIX->new(Peer => $path) or die "$path: $!\n";
    local $SIG{ALRM} = sub { die "$path: no answer\n" };
    my $before = alarm(20);
    my $answer;
    eval {
        for (['qmp_capabilities', {}], [$command, \%arguments]) {
            my ($execute, $given) = @$_;
            print $monitor
                encode_json({ execute => $execute, arguments => $given }), "\n";
            do {
                $answer = decode_json(<$monitor> // die "$path: closed\n");
            } until exists($answer->{return}) || $answer->{error};
        }
    };
    my $error = $@;
    alarm($before);
    die $error if $error;
    die "$command: $answer->{error}->{desc}\n" if $answer->{error};
    return $answer->{return};
}

# Returns the name of QEMU's block node that is connected to the volume's proxy.
sub qemu_node {
    my ($vmid, $name) = @_;
    my $nodes = qmp($vmid, 'query-named-block-nodes', flat => JSON::true);
    my ($node) = grep {
        $_->{drv} eq 'nbd' && $_->{file} =~ /\Q${\ socket_of($name)}\E/
    } @$nodes;
    die "guest $vmid does not use the volume $name\n" if !$node;
    return $node->{'node-name'} =~ /^([#\w.-]+)$/ ? $1 : die "no node name\n";
}

# Makes QEMU read a sector, so that it reconnects and learns the disk's size.
sub read_in_qemu {
    my ($vmid, $node) = @_;
    qmp($vmid, 'human-monitor-command',
        'command-line' => "qemu-io $node \"read 0 512\"");
}

# Without reconnect-delay, requests fail until QEMU has reconnected.  The
# monitor does not report whether a read failed, so retry until block_resize
# succeeds.
sub resize_drive {
    my ($vmid, $name, $node, $size) = @_;
    my ($drive) = grep {
        index($_->{inserted}->{file} // '', socket_of($name)) >= 0
    } @{ qmp($vmid, 'query-block') };
    my %resize = (device => $drive->{device}, size => int($size));
    wait_until(sub { read_in_qemu($vmid, $node); client_count($name) });
    wait_until(sub {
        read_in_qemu($vmid, $node);
        return eval { qmp($vmid, 'block_resize', %resize) };
    }) or die $@, "Guest $vmid does not see the new size of $name.  Shut the "
        . "guest down, and enlarge the disk once more.\n";
}

# Proxmox VE 8 opens disks with -drive, and so does 9 for machine versions below
# 10.0.  QEMU names such a node itself.  The node has no reconnect-delay, so the
# guest must not send requests while the proxy restarts.
sub reconnect_qemu {
    my ($vmid, $name, $node, $size) = @_;
    my $is_drive = $node =~ /^#/;
    my $pause = $is_drive && qmp($vmid, 'query-status')->{running};
    eval {
        qmp($vmid, 'stop') if $pause;
        systemctl('restart', "duetproxy\@$name.service");
        read_in_qemu($vmid, $node);
        resize_drive($vmid, $name, $node, $size) if $is_drive;
    };
    my $error = $@;
    qmp($vmid, 'cont') if $pause;
    die $error if $error;
}

# ----------------------------------------------------------------- snapshots

# Returns the snapshots of both nodes, as far as the local node knows them.
sub snapshots_of {
    return @{ duetctl_json('snapshot', 'list', $_[0])->{snapshots} };
}

# True if the volume's proxy finds a node that serves the snapshot.
sub proxy_finds {
    my ($name, $snapshot) = @_;
    duetctl('attach', '--proxy', $name);
    return eval {
        run_command(['nbdinfo', '--size', uri_of($name, $snapshot)],
            outfunc => sub { }, errfunc => sub { }, timeout => 10);
        1;
    };
}

# Dies unless this host can read the snapshot, from either node.  QEMU would try
# for RECONNECT seconds, and then fail without naming the cause.
sub check_readable {
    my ($name, $snapshot) = @_;
    check_exists($name);
    my @found = grep { $_->{name} eq $snapshot } eval { snapshots_of($name) };
    return if grep { $_->{here} && $_->{state} eq 'kept' } @found;
    return if proxy_finds($name, $snapshot);

    my $is_lost = @found && !grep { ($_->{peer} // '') eq 'kept' } @found;
    my $problem = $is_lost ? "$name has lost its snapshot '$snapshot'"
        : "$name has no snapshot '$snapshot'";
    die "$problem on this host, and the other host is not connected.  Start "
        . "that host, or repair the link.\n"
        if !status_of($name)->{peer}->{connected};
    die "$problem on this host, and the other host does not serve it.  Allow "
        . "the volume's NBD port in the firewall.\n"
        if @found && !$is_lost;
    die "$problem.  Select another snapshot.\n" if $snapshot ne BASE;
    die "$problem, which linked clones read.  If the template is unchanged, "
        . "create the snapshot again: "
        . (@found ? "duetctl snapshot delete $snapshot $name; " : '')
        . "duetctl snapshot create $snapshot $name\n";
}

# A linked clone depends on the snapshot of its template BASE.
sub check_template {
    my ($base) = @_;
    check_readable($base, BASE);
    warn_of_snapshots($base, eval { status_of($base) } // {});
}

sub volume_snapshot {
    my ($class, $scfg, $storeid, $volname, $snapshot) = @_;
    my $name = $class->volume($volname);
    make_changeable($name, ($class->parse_volname($volname))[2]);
    duetctl('snapshot', 'create', $snapshot, $name);
    return undef;
}

# On a full storage, the nodes are not connected.  duetctl then reaches the
# other node by ssh, so that both hosts get room.
sub volume_snapshot_delete {
    my ($class, $scfg, $storeid, $volname, $snapshot) = @_;
    # vzdump leaves the snapshot of a container mapped.
    $class->unmap_volume($storeid, $scfg, $volname, $snapshot);
    duetctl('snapshot', 'delete', $snapshot, $class->volume($volname),
        peer()->{is_online} ? peer_via() : ());
    return undef;
}

# Names with a dot are duet's own snapshots, such as BASE.
sub volume_snapshot_info {
    my ($class, $scfg, $storeid, $volname) = @_;
    return {
        map {
            $_->{name} => {
                id => $_->{id},
                timestamp => int($_->{time_ms} / 1000),
            }
        } grep { $_->{name} !~ /\./ } snapshots_of($class->volume($volname))
    };
}

# A container's file system is frozen for the moment of a snapshot.
sub volume_snapshot_needs_fsfreeze { return 1 }

sub volume_qemu_snapshot_method { return 'storage' }

# ------------------------------------------------------------------ rollback

# Bytes that each checked volume needs for its rollback, until that has ended,
# by pool and name.  A task is a process of its own, so these are the disks of
# one guest.
my %room_for_rollback;

# Returns an upper limit of the bytes that a rollback adds to each host, or 0 if
# only the other node knows the changes.  Each changed range needs room once:
# either its data is copied to a snapshot, or it is a hole that gets data.
sub room_for_rollback {
    my ($name, $snapshot, $status) = @_;
    my $node = "--socket=/run/duet/$name/control";
    my $changes = eval { duetctl_json('snapshot', 'changes', $snapshot, $node) }
        or return 0;
    return min(sum0(map { $_->[1] } @{ $changes->{ranges} }),
        ($status->{space}->{used_bytes} // $status->{size_bytes})
            + $status->{snapshots}->{disk_bytes});
}

# Dies unless each host that takes part has room for all checked volumes.
sub check_room_for_rollback {
    my ($scfg, $name, $status) = @_;
    my $bytes = sum0(values %{ $room_for_rollback{ pool_of($scfg) } });
    my $mib = 1 + ceil($bytes / (1 << 20));
    my @via = $status->{peer}->{connected} ? peer_via() : ();
    for my $host (pool_hosts($scfg, @via)) {
        my $free = int(($host->{free_bytes} // next) / (1 << 20));
        die "$name: the rollback needs up to $mib MiB, and $host->{host} has "
            . "room for $free MiB.  Delete other snapshots or disks first.\n"
            if $free < $mib;
    }
}

# Proxmox VE calls this for all disks before it stops the guest.  If a rollback
# fails later, the guest's disks are left with data from different times.
sub volume_rollback_is_possible {
    my ($class, $scfg, $storeid, $volname, $snapshot) = @_;
    my $name = $class->volume($volname);
    my $vmid = ($class->parse_volname($volname))[2];
    check_readable($name, $snapshot);
    my $status = check_usable($name, $vmid, peer())->{status};
    check_not_failed($name, $vmid, $status);
    die "$name: the copy of this host is being resynced.  Repeat the rollback "
        . "after: duetctl wait insync $name\n"
        if $status->{state} eq 'syncing';
    my @all = snapshots_of($name);
    die "$name has two snapshots '$snapshot', one on each host.  Delete one by "
        . "its id: duetctl snapshot list $name\n"
        if (grep { $_->{name} eq $snapshot } @all) > 1;
    # An interrupted rollback has its extra snapshot, and has used some room.
    return 1 if defined($status->{snapshots}->{rollback});
    die "$name has " . SNAPSHOTS_MAX . " snapshots, and a rollback needs one "
        . "more for a moment.  Delete a snapshot first.\n"
        if (grep { $_->{here} } @all) >= SNAPSHOTS_MAX
        || $status->{peer}->{connected}
        && (grep { $_->{peer} } @all) >= SNAPSHOTS_MAX;
    $room_for_rollback{ pool_of($scfg) }->{$name} =
        room_for_rollback($name, $snapshot, $status);
    check_room_for_rollback($scfg, $name, $status);
    return 1;
}

# duetctl first creates a snapshot with which the rollback can be undone.
# Proxmox VE does not know that snapshot, so it is deleted afterwards.  The dot
# in its name distinguishes it from snapshots of users.
sub volume_snapshot_rollback {
    my ($class, $scfg, $storeid, $volname, $snapshot) = @_;
    my $name = $class->volume($volname);
    my $vmid = ($class->parse_volname($volname))[2];
    make_changeable($name, $vmid);
    $class->deactivate_volume($storeid, $scfg, $volname);
    wait_until(sub { !client_count($name) })
        or die "$name is in use on this host.  Stop its guest first.\n";
    check_unused_on_peer($name);
    make_primary($name);
    my @force = is_abandoned($name, $vmid) ? ('--force') : ();
    duetctl('snapshot', 'rollback', $snapshot, $name, @force);
    delete $room_for_rollback{ pool_of($scfg) }->{$name};
    report_solo(peer(), 0, $name);
    for (snapshots_of($name)) {
        duetctl('snapshot', 'delete', $_->{name}, $name)
            if $_->{name} =~ /^before-rollback-.*\./;
    }
    return undef;
}

# ------------------------------------------------------------------- status

# Returns a text for each problem of a volume's snapshots.  STATUS is that of
# its node, or its entry in "duetctl list".
sub snapshot_problems {
    my ($name, $status) = @_;
    my $snapshots = $status->{snapshots} // {};
    my @problems;
    push @problems, "snapshots with one copy: $snapshots->{one_copy_names}"
        if $snapshots->{one_copy};
    push @problems, "lost snapshots: $snapshots->{lost}; see: duetctl snapshot "
        . "list $name"
        if $snapshots->{lost};
    return @problems;
}

sub warn_of_snapshots {
    my ($name, $status) = @_;
    log_warning("$name is degraded: $_\n")
        for snapshot_problems($name, $status);
}

# The last warning of this process on each subject.
my %last_warning;

# pvestatd logs only changes.  An empty WARNING means that all is well.
sub warn_once {
    my ($subject, $warning) = @_;
    warn $warning
        if $warning ne '' && $warning ne ($last_warning{$subject} // '');
    $last_warning{$subject} = $warning;
}

sub warn_of_new_hosts {
    warn_once('hosts', join('', map {
        "$_ lacks duet's plugin.  If you change any storage there, duet's "
            . "storages are erased from the cluster.  Run on this host: "
            . "duet-proxmox setup\n"
    } hosts_without_plugin(@_)));
}

sub warn_of_degraded {
    my ($storeid, $volumes) = @_;
    my %names;
    for my $volume (@$volumes) {
        my $name = $volume->{volume};
        push @{ $names{$_} }, $name
            for $volume->{problem} // (), snapshot_problems($name, $volume);
    }
    my $warning = join('', map {
        "storage '$storeid' is degraded: " . join(', ', @{ $names{$_} })
            . ": $_\n"
    } sort keys %names);
    warn_once("storage $storeid", $warning);
}

# If the other host has a new disk, a node waits for a client to confirm that
# its copy is current.  A template or a stopped guest has no client, and would
# stay with one copy.  So the cluster confirms it, and the resync begins.
sub resync_to_new_disk {
    my ($name) = @_;
    return if !PVE::Cluster::check_cfs_quorum(1)
        || decide($name, undef, peer())->{outdated};
    duetctl('promote', $name, '--force');
}

sub waits_with_blank_peer {
    my ($volume) = @_;
    return ($volume->{state} // '') eq 'candidate'
        && $volume->{problem} =~ /^the peer is blank, and/;
}

# pvestatd calls this every ten seconds.  Each host tells the cluster how much
# space it has; a volume needs room on both.
sub status {
    my ($class, $storeid, $scfg, $cache) = @_;
    my $volumes = [volumes_of($scfg)];
    my ($here, $peer) = pool_hosts($scfg);
    warn_of_new_hosts($here, $peer);
    warn_of_degraded($storeid, $volumes);
    for my $volume (grep { waits_with_blank_peer($_) } @$volumes) {
        my ($name) = $volume->{volume} =~ /^($name_re(?:\.$base_re)?)$/ or next;
        eval { resync_to_new_disk($name) };
        warn $@ if $@;
    }
    my %names = %{ solo_entries($here->{host}) };
    $names{ $_->{volume} } = 1
        for grep { ($_->{state} // '') =~ /^(solo|diverged)$/ } @$volumes;
    eval { report_solo(peer(), 0, keys %names) if %names };
    warn $@ if $@;
    my ($free, $total) = map { int($_) } @$here{qw(free_bytes total_bytes)};
    my $key = join('-', 'duet-space', $scfg->{pool} // ());
    PVE::Cluster::broadcast_node_kv($key, "$free $total");
    my $there = PVE::Cluster::get_node_kv($key, $peer->{host});
    ($free, $total) = (int($1), int($2))
        if ($there->{ $peer->{host} } // '') =~ /^(\d+) (\d+)$/ && $1 < $free;
    return ($total, $free, $total - $free, 1);
}

# ------------------------------------------------------------ import, export

sub volume_export_formats {
    my ($class, $scfg, $storeid, $volname, $snapshot, $base, $with) = @_;
    return defined($base) || $with ? () : ('raw+size');
}

sub volume_import_formats {
    my ($class, $scfg, $storeid, $volname, $snapshot, $base, $with) = @_;
    return defined($base) || $with ? () : ('raw+size');
}

sub check_stream {
    my ($format, $base, $with_snapshots) = @_;
    die "a duet volume is transferred as raw+size, not $format\n"
        if $format ne 'raw+size';
    die "a duet volume is transferred whole, and without its snapshots\n"
        if defined($base) || $with_snapshots;
}

sub volume_export {
    my ($class, $scfg, $storeid, $handle, $volname, $format, $snapshot, $base,
        $with) = @_;
    check_stream($format, $base, $with);
    my $size = $class->volume_size_info($scfg, $storeid, $volname);
    my $image_format = ($class->parse_volname($volname))[6];
    my $path = $class->path($scfg, $volname, $storeid, $snapshot);
    PVE::Storage::Plugin::write_common_header($handle, $size);
    # Pipe through cat: in a regular file, nbdcopy would start at offset 0 and
    # overwrite the size header.
    run_command([
        ['nbdcopy', '--', '[', 'qemu-nbd', '-r', '-f', $image_format, $path,
            ']', '-'],
        ['cat'],
    ], output => '>&' . fileno($handle));
}

sub volume_import {
    my ($class, $scfg, $storeid, $handle, $volname, $format, $snapshot, $base,
        $with, $allow_rename) = @_;
    check_stream($format, $base, $with);
    my ($name, $vmid, $is_base) = ($class->parse_volname($volname))[1, 2, 5];
    # The disk of a template is first written like any other disk.
    $name =~ s/^base-/vm-/;
    if (grep { volume_exists($_) } $name, $name =~ s/^vm-/base-/r) {
        die "the volume $volname exists\n" if !$allow_rename;
        $name = undef;
    }
    my ($size) =
        PVE::Storage::Plugin::read_common_header($handle) =~ /^(\d+)$/;
    $name = $class->alloc_image($storeid, $scfg, $vmid, 'raw', $name,
        $size / 1024);
    eval {
        run_command(
            [['cat'], ['nbdcopy', '--destination-is-zero', '-', uri_of($name)]],
            input => '<&' . fileno($handle),
        );
    };
    if (my $error = $@) {
        eval { $class->free_image($storeid, $scfg, $name) };
        warn $@ if $@;
        die $error;
    }
    $name = $class->create_base($storeid, $scfg, $name) if $is_base;
    return "$storeid:$name";
}

# ------------------------------------------------------------- block devices

# Returns a block device for the volume, which containers and TPM states need.
sub map_volume {
    my ($class, $storeid, $scfg, $volname, $snapshot) = @_;
    my $name = $class->volume($volname);
    die "$name is a linked clone, and has no block device\n"
        if ($class->parse_volname($volname))[6] ne 'raw';
    return duetctl('attach', '--loop', $name, $snapshot // ()) =~ s/\n$//r
        if defined($snapshot) || system('modprobe -q nbd') != 0;
    duetctl('attach', $name);
    return "/dev/duet/$name";
}

# The device of a container that runs grows a moment after the volume.
sub wait_for_device {
    my ($name, $size) = @_;
    my $bytes = 0;
    wait_until(sub {
        run_command(['blockdev', '--getsize64', "/dev/duet/$name"],
            outfunc => sub { $bytes = int($_[0]) });
        return $bytes >= $size;
    }) or die "/dev/duet/$name has $bytes bytes, and the volume $size.\n";
}

# duetctl returns before the unit has ended and udev has removed the link.
# Proxmox VE may map or unmap the volume again at once.
sub detach_nbd {
    my ($name) = @_;
    return if !-e "/dev/duet/$name";
    duetctl('detach', $name);
    systemctl('stop', "duet-attach\@$name.service");
    wait_until(sub { !-l "/dev/duet/$name" });
}

sub unmap_volume {
    my ($class, $storeid, $scfg, $volname, $snapshot) = @_;
    my $name = $class->volume($volname);
    detach_nbd($name) if !defined($snapshot);
    duetctl('detach', '--loop', $name, $snapshot // ());
    return 1;
}

1;
