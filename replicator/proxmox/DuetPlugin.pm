# SPDX-License-Identifier: BSD-3-Clause
#
# DuetPlugin.pm: duet volumes as a shared storage of Proxmox VE 8 and 9.
#
# The plugin translates names and calls, and tells duetctl what the cluster
# knows.  duetctl makes the decisions.  QEMU opens a disk at the socket of the
# volume's proxy, and a container gets a block device.
package PVE::Storage::Custom::DuetPlugin;

use v5.36;

use File::Temp;
use IO::Socket::UNIX;
use JSON;
use List::Util qw(all any first max min);
use POSIX qw(ceil);
use PVE::Cluster;
use PVE::INotify;
use PVE::SSHInfo;
use PVE::Tools qw(run_command);

use base qw(PVE::Storage::Plugin);

# Versions of the storage API that this plugin was written for.
use constant { API_OLDEST => 10, API_OF_9 => 12, API_NEWEST => 17 };

use constant {
    RECONNECT => 60, # seconds that a running machine waits for its proxy
    LOCK => 60, # seconds that a task waits for the cluster's lock
    CREATE => 25, # seconds for a new volume; that lock expires after 60
    SILENT => 300, # as in time-limits.h; a proxy waits while no node serves
    SECTOR => 512,
    ALL_POOLS => '*',
    RECORDS => '/etc/pve/duet-alone.', # and the name of a host
    NOWHERE => '255.255.255.255', # the kernel refuses TCP, and sends nothing
    # Linked clones read this snapshot.  Users' snapshots have no dot.
    BASE => 'template.base',
};

# Guests migrate only between hosts that share the storage.
push @PVE::Storage::Plugin::SHARED_STORAGE, 'duet';

# ------------------------------------------------------------- configuration

# Proxmox VE warns about a plugin whose version differs from its own.
sub api { return max(API_OLDEST, min(API_NEWEST, PVE::Storage::APIVER())) }

sub type { return 'duet' }

sub plugindata {
    return {
        content => [{ images => 1, rootdir => 1 }, { images => 1 }],
        format => [{ raw => 1 }, 'raw'],
    };
}

sub options {
    return {
        pool => { optional => 1, fixed => 1 },
        map { $_ => { optional => 1 } } qw(nodes disable content bwlimit),
    };
}

sub pool_of($scfg) { return $scfg->{pool} // 'default' }

# Two storages of one pool would list the same disks, once as unused.
sub on_add_hook($class, $storeid, $scfg, @) {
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

# The lock expires, so a task must wait only once for a hung host: see reach.h.
sub cluster_lock_storage($class, $storeid, $shared, $timeout, @more) {
    my $folder = is_cluster() && File::Temp->newdir('/run/duet-hung-XXXXXX');
    local $ENV{DUET_HUNG_HOSTS} = "$folder" if $folder;
    return $class->SUPER::cluster_lock_storage($storeid, $shared,
        $timeout // LOCK, @more);
}

# ------------------------------------------------------------------- programs

# Returns the output.  duetctl's messages become the error, or warnings.
sub duetctl(@words) {
    my ($output, $messages) = ('', '');
    my $status = run_command(['/usr/bin/duetctl', @words], noerr => 1,
        outfunc => sub { $output .= "$_[0]\n" },
        errfunc => sub {
            # The log of the task shows the progress as it happens.
            if ($_[0] =~ /^  still /) { print STDERR "$_[0]\n" }
            else { $messages .= "$_[0]\n" }
        });
    die $output . $messages || "duetctl $words[0]: exit status $status\n"
        if $status;
    warn $messages if $messages;
    return $output =~ /^(.*?)\n?\z/s ? $1 : ''; # untainted
}

sub duetctl_json(@words) { return decode_json(duetctl(@words, '--json')) }

# An ordinary job would wait for pve-guests, which may be the caller.
sub systemctl(@words) {
    run_command([qw(systemctl --quiet --job-mode=ignore-dependencies), @words]);
}

# Returns true if the function CONDITION holds within ten seconds.
sub wait_until($condition) {
    my $end = time() + 10;
    until ($condition->()) {
        return 0 if time() > $end;
        select(undef, undef, undef, 0.1);
    }
    return 1;
}

# Calls WORK.  If it dies, calls UNDO before it passes the error on.
sub do_or_undo($work, $undo) {
    return if eval { $work->(); 1 };
    my $error = $@;
    eval { $undo->(); 1 } or warn $@;
    die $error;
}

# -------------------------------------------------------------------- cluster

# Set by pool_hosts, which Proxmox VE runs when it activates the storage.
my (@other_names, $is_cluster);

# Returns the entries of "duetctl pool list" for this host and the others.
sub pool_hosts($scfg) {
    my $name = pool_of($scfg);
    my $pool = first { $_->{pool} eq $name }
        @{ duetctl_json('pool', 'list', '--peer-via=none') }
        or die "/etc/duet/pair.conf has no pool '$name'.  Add it: duet-proxmox "
        . "setup --storage=$name --folder=FOLDER\n";
    my ($here, @others) = @{ $pool->{hosts} };
    die "/etc/duet/pair.conf has only one host: run duet-proxmox\n"
        if !@others && !$pool->{cluster};

    # A name in pair.conf may have a domain, or capital letters.
    PVE::Cluster::cfs_update(1);
    my %spelling = map { lc($_) => $_ }
        keys %{ PVE::Cluster::get_members() // {} };
    @other_names = map { $spelling{ lc($_) } // $_ }
        map { $_->{host} =~ /^([^.]*)/ } @others;
    $is_cluster = !!$pool->{cluster};
    return ($here, @others);
}

sub others() {
    pool_hosts({}) if !defined($is_cluster);
    return @other_names;
}

sub peer() { return (others())[0] }

# With three or more hosts, duetctl reaches them by itself, and asks its etcd.
sub is_cluster() { others(); return $is_cluster }

# Returns the cluster's entry for another HOST, or undef if that host has left
# the cluster.  In the hook of a container, the cluster's state is not loaded.
sub peer_member($host) {
    PVE::Cluster::cfs_update(1);
    return (PVE::Cluster::get_members() // {})->{$host};
}

sub is_online($host) { return (peer_member($host) // {})->{online} }

sub belongs_to($vmid, $host) {
    my $guest = (PVE::Cluster::get_vmlist() // {})->{ids}->{$vmid};
    return $guest && $guest->{node} eq $host;
}

# Tells duetctl how to reach the other host of a pair.  The cluster stores ssh
# host keys by node name.  The commands of a task share a connection.  A host
# that has left the cluster counts as switched off, because another machine may
# have its address by now.  The limits are those of time-limits.h.
sub peer_via() {
    return () if is_cluster();
    return '--peer-via=' . join(' ', 'ssh',
        @{ PVE::SSHInfo::ssh_info_to_ssh_opts({ name => peer() }) },
        '-oHostName=' . (peer_member(peer())
            ? PVE::Cluster::remote_node_ip(peer()) : NOWHERE),
        qw(-oControlMaster=auto -oControlPath=/run/duet-ssh-%C),
        qw(-oControlPersist=5 -oServerAliveInterval=3 -oServerAliveCountMax=2));
}

sub via_if_online() {
    return is_cluster() || is_online(peer()) ? peer_via() : '--peer-via=none';
}

# Only the administrator, or the cluster after fencing, moves a guest away from
# a failed host.  So an offline host that has lost the guest counts as fenced.
sub other_host($disk) {
    my @offline = grep { !is_online($_) } others();

    return '--other-host=online' if !@offline;
    return '--other-host=offline' if !$disk;
    for my $vmid (users_of($disk)) {
        return '--other-host=offline'
            if any { belongs_to($vmid, $_) } @offline;
    }
    return '--other-host=fenced';
}

sub cluster_state($disk = undef) {
    return (other_host($disk), '--records=' . RECORDS,
        PVE::Cluster::check_cfs_quorum(1) ? () : '--no-quorum');
}

# True if the guests of DISK run on this host, or are about to.  A migrating
# guest belongs to the source.  Without a quorum, the list may be outdated.
sub has_local_guest($disk) {
    PVE::Cluster::cfs_update(1);
    return !$ENV{PVE_MIGRATED_FROM} && PVE::Cluster::check_cfs_quorum(1)
        && all { belongs_to($_, PVE::INotify::nodename()) } users_of($disk);
}

# Dies unless this host can use DISK, or the snapshot among WORDS.
sub take($disk, @words) {
    my $result = duetctl_json('take', $disk->{volume}, @words,
        cluster_state($disk), via_if_online());
    die "$disk->{volume}: $result->{message}\n" if $result->{cause};
    # log_warn also changes the result of a task to "WARNINGS".
    my $is_task = eval { PVE::RESTEnvironment->is_worker() };
    for my $problem (@{ $result->{problems} }) {
        my $text = "$disk->{volume} is degraded: $problem->{text}\n";
        $is_task ? PVE::RESTEnvironment::log_warn($text) : warn $text;
    }
    return $result->{status};
}

sub refresh_records(@volumes) {
    my @options = @volumes ? '--volumes=' . join(',', @volumes) : ();
    eval { duetctl('take', '--refresh', cluster_state(), @options) } // warn $@;
}

# -------------------------------------------------------------------- devices

sub clients_here($volume) {
    return duetctl_json('clients', $volume, '--peer-via=none')->[0];
}

# Returns the NBD device of VOLUME, or undef.  Only the other host may have the
# volume, after an interrupted task.
sub nbd_device($volume) {
    return undef if !defined(pool_with($volume));
    my ($device) = (clients_here($volume)->{device} // '') =~ /^(.+)$/;
    return $device; # untainted
}

# Waits for the unit, as Proxmox VE may map the volume again.
sub detach_nbd($volume) {
    return if !nbd_device($volume);
    duetctl('detach', $volume);
    systemctl('stop', "duet-attach\@$volume.service");
}

# vzdump, "pct mount" and other tasks on a stopped container leave its devices
# attached.  These count as clients of the volume.  This function removes them
# from the other hosts, and ignores failures.  A device that is in use stays,
# and so the caller's next command is refused.
sub detach_on_peer($volume, @options) {
    my $hosts = join(',', grep { is_online($_) } others()) or return;
    eval { duetctl('detach', "--from=$hosts", $volume, @options, peer_via()) };
}

# ---------------------------------------------------------------------- names

my $name_re = qr/(?:vm|base)-(\d+)-[A-Za-z0-9_-]+/;
my $base_re = qr/base-(\d+)-[A-Za-z0-9_-]+/;

sub parse($volname) {
    my %disk;
    @disk{qw(base base_vmid name vmid)} =
        $volname =~ m!^(?:($base_re)/)?($name_re)$!
        or die "'$volname' is not the name of a duet volume, such as "
        . "vm-100-disk-0\n";
    $disk{is_base} = 1 if $disk{name} =~ /^base-/;
    $disk{format} = $disk{base} ? 'qcow2' : 'raw';
    return \%disk;
}

sub content_of($path) {
    open(my $file, '<', $path) or return undef;
    local $/;
    return <$file> // '';
}

# Returns the pool of the volume NAME, or undef if this host does not know it.
# Proxmox VE asks for the path of each disk often, so this starts no duetctl.
sub pool_with($name) {
    my $text = content_of("/etc/duet/$name.conf") // return undef;
    return $text =~ /^\h*in-pool\h*=\h*["']?([\w.-]+)/mi ? $1 : 'default';
}

# A disk is the volume of the same name.  If another pool had that name first,
# it is the volume NAME.in-POOL.
sub volume_named($scfg, $name) {
    my ($pool) = pool_of($scfg) =~ /^([\w.-]*)/; # untainted
    return defined(pool_with("$name.in-$pool"))
        || (pool_with($name) // $pool) ne $pool ? "$name.in-$pool" : $name;
}

# The linked clone base-100-disk-0/vm-101-disk-0 is the volume
# vm-101-disk-0.base-100-disk-0.  It contains a qcow2 image with the differences
# to its template.
sub disk($scfg, $volname) {
    my $disk = parse($volname);
    $disk->{volume} = join('.', $disk->{base} ? $disk->{name} : (),
        volume_named($scfg, $disk->{base} // $disk->{name}));
    $disk->{socket} = "/run/duetproxy/$disk->{volume}.sock";
    return { %$disk, volname => $volname, pool => pool_of($scfg) };
}

sub volume($scfg, $volname) { return disk($scfg, $volname)->{volume} }

# Returns the lines for DISK in the configuration of each guest that has any.  A
# pending change comes last.
sub drives_of($disk) {
    my $storages = PVE::Storage::config()->{ids};
    my $ids = join('|', map { quotemeta } grep {
        $storages->{$_}->{type} eq type()
            && pool_of($storages->{$_}) eq $disk->{pool}
    } keys %$storages);
    my $line = qr/^(?!unused)\w+:\h*(?:(?:.*,)?(?:file|volume)=)?
        (?:$ids):\Q$disk->{volname}\E(?:,.*|\h*$)/mx;
    my %drives;
    for my $path (glob('/etc/pve/nodes/*/{qemu-server,lxc}/*.conf')) {
        my ($vmid) = $path =~ m!/(\d+)\.conf$! or next;
        push @{ $drives{$vmid} }, $_ for map { /$line/g }
            grep { !/\A\[/ || /\A\[(pve:)?pending\]/i }
            split(/^(?=\[)/m, content_of($path) // '');
    }
    return \%drives;
}

# Returns the guests that use DISK.  The number in its name is only its owner,
# which counts if no guest has the disk yet.
sub users_of($disk) {
    my @users = sort keys %{ drives_of($disk) };
    return @users ? @users : $disk->{vmid};
}

sub parse_volname($class, $volname, @) {
    my $disk = parse($volname);
    return ('images', @$disk{qw(name vmid base base_vmid is_base format)});
}

sub filesystem_path($class, $scfg, $volname, $snap = undef, @) {
    my $path = 'nbd:unix:' . disk($scfg, $volname)->{socket};
    $path .= ":exportname=snapshot/$snap" if defined($snap);
    return wantarray ? ($path, parse($volname)->{vmid}, 'images') : $path;
}

sub qemu_blockdev_options($class, $scfg, $storeid, $volname, $, $options, @) {
    my $snap = $options->{'snapshot-name'};
    return {
        driver => 'nbd',
        server => { type => 'unix', path => disk($scfg, $volname)->{socket} },
        export => defined($snap) ? "snapshot/$snap" : '',
        'reconnect-delay' => int(RECONNECT),
        'open-timeout' => int(RECONNECT),
    };
}

# A name that no pool has can be the name of the volume too.
sub find_free_diskname($class, $storeid, $scfg, @more) {
    return $class->SUPER::find_free_diskname($storeid,
        { %$scfg, pool => ALL_POOLS }, @more);
}

# -------------------------------------------------------------------- volumes

# Convert between the size of a disk and of its volume.  A linked clone has a
# margin for qcow2 tables and fragmentation, which is sparse.
sub volume_bytes($disk, $bytes) {
    return $disk->{base} ? 2 * $bytes + (64 << 20) : $bytes;
}

sub disk_bytes($disk, $bytes) {
    return int($disk->{base} ? max($bytes - (64 << 20), 0) / 2 : $bytes);
}

# Returns the entries of "duetctl list" for a pool.  Disks get a "volname".
sub volumes_in($pool) {
    my $volumes = duetctl_json('list');
    for my $one (@$volumes) {
        my $name = $one->{volume} =~ s/\.in-\Q$one->{pool}\E$//r;
        $one->{volname} = join('/', reverse split(/\./, $name))
            if $name =~ /^$name_re(\.$base_re)?$/;
    }
    return grep { $pool eq ALL_POOLS || $_->{pool} eq $pool } @$volumes;
}

sub check_pool($scfg, $volname) {
    my @pools = map { $_->{pool} }
        grep { ($_->{volname} // '') eq $volname } volumes_in(ALL_POOLS);
    die "$volname is in the pool '$pools[0]', and not in this storage.  "
        . "Use the storage of that pool.\n"
        if @pools && !any { $_ eq pool_of($scfg) } @pools;
}

sub list_images($class, $storeid, $scfg, $vmid = undef, $volids = undef, @) {
    my @images;
    for my $volume (grep { $_->{volname} } volumes_in(pool_of($scfg))) {
        my $disk = parse($volume->{volname});
        my $volid = "$storeid:$volume->{volname}";
        next if $volids && !grep { $_ eq $volid } @$volids;
        next if !$volids && defined($vmid) && $disk->{vmid} ne $vmid;
        push @images, {
            volid => $volid,
            %$disk{qw(format vmid)},
            size => disk_bytes($disk, $volume->{size_bytes} // 0),
            used => int($volume->{used_bytes} // 0),
            parent => $disk->{base},
        };
    }
    return \@images;
}

# Without its pool, this host has no node, but its proxy knows the size.
sub volume_status($scfg, $disk) {
    my $status = eval { duetctl_json('status', $disk->{volume}) };
    return $status if $status;
    my $error = $@;
    die $error if (pool_hosts($scfg))[0]->{mounted};
    run_command([qw(nbdinfo --size), "nbd+unix:///?socket=$disk->{socket}"],
        noerr => 1, timeout => CREATE, errfunc => sub {},
        outfunc => sub { $status = { size_bytes => $1 } if $_[0] =~ /^(\d+)/ });
    return $status // die $error;
}

# The snapshot of each volume that this task has activated.  A task that clones
# a snapshot allocates the size that volume_size_info returns.
my %activated_snapshot;

sub volume_size_info($class, $scfg, $storeid, $volname, @) {
    my $disk = disk($scfg, $volname);
    my $status = volume_status($scfg, $disk);
    my $snap = $activated_snapshot{ $disk->{volume} };
    my $size = defined($snap) ? snapshot_bytes($disk, $snap)
        : disk_bytes($disk, $status->{size_bytes});
    my $used = int($status->{space}->{used_bytes} // 0);
    return wantarray ? ($size, $disk->{format}, $used, $disk->{base}) : $size;
}

sub create($scfg, $disk, $bytes) {
    my @pool = map { /^(.*)$/ && "--pool=$1" } $scfg->{pool} // ();
    duetctl('create', $disk->{volume}, volume_bytes($disk, $bytes), @pool,
        '--timeout=' . CREATE, peer_via());
}

sub alloc_image($class, $storeid, $scfg, $vmid, $format, $name, $kib, @) {
    die "duet volumes have the format raw, not '$format'\n" if $format ne 'raw';
    $name ||= $class->find_free_diskname($storeid, $scfg, $vmid);
    die "'$name' is not the name of a disk of guest $vmid\n"
        if $name !~ /^vm-\Q$vmid\E-/;
    # QEMU moves the disk of a running machine only to a volume of equal size.
    create($scfg, disk($scfg, $name), SECTOR * ceil($kib * 1024 / SECTOR));
    return parse($name)->{name};
}

# Proxmox VE checks only the clones that this host has.  With the records,
# duetctl also finds those that the other host has created alone.
sub free_image($class, $storeid, $scfg, $volname, @) {
    check_pool($scfg, $volname);
    $class->deactivate_volume($storeid, $scfg, $volname);
    detach_on_peer(volume($scfg, $volname));
    duetctl('delete', volume($scfg, $volname), qw(--data --yes --if-unused),
        other_host(disk($scfg, $volname)), '--records=' . RECORDS, peer_via());
    refresh_records(volume($scfg, $volname));
    return undef;
}

sub rename_volume($class, $scfg, $storeid, $volname, $vmid, $new = undef, @) {
    check_pool($scfg, $volname);
    $new ||= $class->find_free_diskname($storeid, $scfg, $vmid);
    $new = join('/', parse($volname)->{base} // (), $new);
    $class->deactivate_volume($storeid, $scfg, $volname);
    detach_on_peer(volume($scfg, $volname));
    duetctl('rename', volume($scfg, $volname), volume($scfg, $new), peer_via());
    return "$storeid:$new";
}

sub volume_has_feature($class, $scfg, $feature, $storeid, $volname,
    $snap = undef, $running = undef, $options = {}, @) {
    my ($base, $is_base) = @{ parse($volname) }{qw(base is_base)};
    my $formats = $options->{valid_target_formats} // ['qcow2'];
    my %has = (
        snapshot => $snap || !$is_base,
        # Proxmox VE 8 would look for the snapshot inside of the qcow2 image.
        copy => !$snap || !$base || api() >= API_OF_9,
        sparseinit => !$snap,
        rename => !$snap && !$is_base,
        template => !$snap && !$is_base && !$base,
        clone => !$snap && $is_base && any { /qcow2/ } @$formats,
    );
    return $has{$feature} ? 1 : 0;
}

# ------------------------------------------------------------------ templates

# Deletes the snapshot that an interrupted create_base has left on a disk.
sub undo_create_base($disk) {
    duetctl('snapshot', 'delete', BASE, $disk->{volume}, via_if_online())
        if grep { $_->{name} eq BASE } snapshots_of($disk);
}

# The rename is last, so that each template has its snapshot.
sub create_base($class, $storeid, $scfg, $volname, @) {
    die "$volname is a template already\n" if parse($volname)->{is_base};
    my $base = parse($volname)->{name} =~ s/^vm-/base-/r;
    check_pool($scfg, $volname);
    undo_create_base(disk($scfg, $volname));
    $class->volume_snapshot($scfg, $storeid, $volname, BASE);
    do_or_undo(
        sub { $class->rename_volume($scfg, $storeid, $volname, undef, $base) },
        sub { undo_create_base(disk($scfg, $volname)) });
    return $base;
}

sub take_template($scfg, $volname) {
    my $base = disk($scfg, $volname);
    eval { take($base, BASE); 1 }
        or die $@, "Linked clones read this snapshot.  If both hosts have lost "
        . "it and the template is unchanged, delete what is left of it, and "
        . "run: duetctl snapshot create " . BASE . " $base->{volume}\n";
}

sub clone_image($class, $scfg, $storeid, $base, $vmid, $snap = undef, @) {
    die "only a template can have linked clones\n"
        if !parse($base)->{is_base} || $snap;
    take_template($scfg, $base);
    my $clone = "$base/" . $class->find_free_diskname($storeid, $scfg, $vmid);
    my $size = snapshot_bytes(disk($scfg, $base), BASE);
    my $file = $class->qemu_blockdev_options($scfg, $storeid, $base, '',
        { 'snapshot-name' => BASE });
    my $below = to_json({ driver => 'raw', file => $file }, { canonical => 1 });
    my @command = (qw(qemu-img create -q -f qcow2 -F raw -b), "json:$below",
        scalar($class->path($scfg, $clone)), $size);
    create($scfg, disk($scfg, $clone), $size);
    do_or_undo(
        sub { run_command(\@command, errmsg => $clone, timeout => CREATE) },
        sub { $class->free_image($storeid, $scfg, $clone) });
    return $clone;
}

# ------------------------------------------------------------------------ use

sub activate_storage($class, $storeid, $scfg, @) { return !!pool_hosts($scfg) }

# A virtual machine's disk with cache=writeback gets write-back=yes, and any
# other one follows pair.conf.  The change restarts the nodes in turn.
sub follow_cache_mode($disk, $status) {
    my @drives = grep { !/^(rootfs|mp\d+):/ }
        map { $_->[-1] } values %{ drives_of($disk) } or return;
    my $wants = all { /[,\h]cache=(writeback|unsafe)\b/ } @drives;
    return if !$wants == !$status->{write_back};
    eval {
        return 1 if duetctl('set') =~ /^write-back=yes$/mi; # for all volumes
        die "its copies are not in sync\n"
            if ($status->{state} // '') !~ /^(primary|backup)$/;
        duetctl('set', $disk->{volume}, 'write-back=' . ($wants ? 'yes' : ''),
            '--yes', peer_via());
        1;
    } or warn "$disk->{volume}: write-back stays as it is until the next "
        . "start: $@";
}

# A guest holds its disks from its start, so that only its host can continue if
# the link breaks.  After a live migration, it holds them from its first write.
# Any other activation leaves the holder alone.
sub activate_volume($class, $storeid, $scfg, $volname, $snap = undef, @) {
    my $disk = disk($scfg, $volname);
    my $starts = !$snap && !$disk->{is_base} && has_local_guest($disk);
    my $status = take($disk, $snap || (), $starts ? '--writing' : ());
    $activated_snapshot{ $disk->{volume} } = $snap || undef;
    take_template($scfg, $disk->{base}) if $disk->{base};
    duetctl('take', '--incoming', $disk->{volume})
        if $ENV{PVE_MIGRATED_FROM} && !$snap && !$disk->{is_base};
    # The guest may have moved while duetctl has waited.
    return 1 if !$starts || !has_local_guest($disk);
    # The last holder's device would be fenced, and fail when the guest returns.
    my ($holder) = ($status->{holder}->{host} // '') =~ /^([^.]+)/;
    detach_on_peer($disk->{volume})
        if $holder && $holder ne PVE::INotify::nodename();
    duetctl('take', $disk->{volume}, qw(--writing --if-needed),
        cluster_state($disk), via_if_online());
    eval { undo_create_base($disk); 1 } or warn $@
        if $status->{snapshots}->{count};
    follow_cache_mode($disk, $status);
    return 1;
}

sub deactivate_volume($class, $storeid, $scfg, $volname, $snap = undef, @) {
    delete $activated_snapshot{ volume($scfg, $volname) };
    return $class->unmap_volume($storeid, $scfg, $volname, $snap) if $snap;
    detach_nbd(volume($scfg, $volname));
    duetctl('detach', '--all', volume($scfg, $volname));
    # The guest may start on the other host before pvestatd's next poll.
    refresh_records(volume($scfg, $volname));
    return 1;
}

# Returns a block device, which containers and TPM states need.
sub map_volume($class, $storeid, $scfg, $volname, $snap = undef, @) {
    die "$volname is a linked clone, and has no block device\n"
        if parse($volname)->{base};
    return duetctl('attach', '--loop', volume($scfg, $volname), $snap // ())
        if $snap || system('modprobe -q nbd') != 0;
    duetctl('attach', volume($scfg, $volname));
    return nbd_device(volume($scfg, $volname))
        // die "$volname was detached again\n";
}

sub unmap_volume($class, $storeid, $scfg, $volname, $snap = undef, @) {
    detach_nbd(volume($scfg, $volname)) if !$snap;
    duetctl('detach', '--loop', volume($scfg, $volname), $snap // ());
    return 1;
}

# --------------------------------------------------------------------- resize

sub volume_resize($class, $scfg, $storeid, $volname, $size, $running = 0, @) {
    my $disk = disk($scfg, $volname);
    my $name = $disk->{volume};
    my @users = users_of($disk);
    $disk->{guest} = (first { -S qmp_socket($_) } @users) // $users[0];
    my $node = $running && qemu_node($disk);
    # qemu-img writes to a linked clone, which would fence a running guest.
    take($disk, '--need=primary', $disk->{base} && !$node ? '--if-unused' : ());
    my ($here) = pool_hosts($scfg);
    die "$name cannot grow: no space is left on $here->{host} for qcow2 "
        . "tables.  Delete other snapshots or disks first.\n"
        if $disk->{base} && ($here->{free_bytes} // 1 << 20) < 1 << 20;
    eval { duetctl('detach', '--loop', $name); 1 }
        or die "$name cannot grow while it is mounted, because the kernel has "
        . "no module nbd.  Shut guest $disk->{guest} down.\n$@";
    duetctl('resize', volume_bytes($disk, $size), $name);
    $node ? resize_in_qemu($disk, $node, $size) : resize_outside($disk, $size);
    return undef;
}

# Makes the new size visible to the next client, or to a running container.
sub resize_outside($disk, $size) {
    duetctl('detach', '--proxy', $disk->{volume});
    if (my $path = nbd_device($disk->{volume})) {
        open(my $device, '<', $path) or die "$path: $!\n";
        wait_until(sub { sysseek($device, 0, POSIX::SEEK_END) >= $size })
            or die "$disk->{volume} has grown, but its device has not.\n";
    }
    return if !$disk->{base};
    run_command(
        [qw(qemu-img resize -q -f qcow2), "nbd:unix:$disk->{socket}", $size],
        timeout => SILENT,
        errmsg => "$disk->{volume} has grown, but its image has not.  Enlarge "
            . "the disk once more, after you have removed this cause");
}

sub qmp_socket($vmid) { return "/var/run/qemu-server/$vmid.qmp" }

# Connects for each command, because QEMU's monitor serves only one client.
sub qmp($disk, $command, %arguments) {
    my $path = qmp_socket($disk->{guest});
    my $answer;
    PVE::Tools::run_with_timeout(20, sub {
        my $monitor = IO::Socket::UNIX->new(Peer => $path) or die "$path: $!\n";
        for my $request ({ execute => 'qmp_capabilities' },
            { execute => $command, arguments => \%arguments }) {
            say $monitor encode_json($request);
            do {
                $answer = decode_json(<$monitor> // die "$path: closed\n");
            } until exists($answer->{return}) || $answer->{error};
        }
    });
    return $answer->{return} // die "$command: $answer->{error}->{desc}\n";
}

# Returns the name of QEMU's block node that is connected to the disk's proxy.
sub qemu_node($disk) {
    my $node = first { $_->{drv} eq 'nbd' && $_->{file} =~ /\Q$disk->{socket}/ }
        @{ qmp($disk, 'query-named-block-nodes', flat => JSON::true) }
        or die "guest $disk->{guest} does not use the volume $disk->{volume}\n";
    return $node->{'node-name'};
}

# QEMU learns the new size when a read makes it reconnect.
sub read_in_qemu($disk, $node) {
    qmp($disk, 'human-monitor-command',
        'command-line' => "qemu-io $node \"read 0 512\"");
}

# The monitor does not report a failed read, so retry until the resize works.
sub resize_drive($disk, $node, $size) {
    my $drive = first { ($_->{inserted}->{file} // '') =~ /\Q$disk->{socket}/ }
        @{ qmp($disk, 'query-block') };
    wait_until(sub {
        read_in_qemu($disk, $node);
        return clients_here($disk->{volume})->{proxy_connections} && eval {
            qmp($disk, 'block_resize', %$drive{device}, size => int($size));
        };
    }) or die $@, "Guest $disk->{guest} does not see the new size of "
        . "$disk->{volume}.  Shut it down, and enlarge the disk once more.\n";
}

# Proxmox VE 8 opens disks with -drive, and so does 9 for machine versions below
# 10.0.  QEMU names such a node itself.  The node has no reconnect-delay, so the
# guest must not send requests while the proxy restarts.
sub resize_in_qemu($disk, $node, $size) {
    my $is_drive = $node =~ /^#/;
    my $pause = $is_drive && qmp($disk, 'query-status')->{running};
    my $resume = sub { qmp($disk, 'cont') if $pause };
    do_or_undo(sub {
        qmp($disk, 'stop') if $pause;
        systemctl('restart', "duetproxy\@$disk->{volume}.service");
        read_in_qemu($disk, $node);
        resize_drive($disk, $node, $size) if $is_drive;
    }, $resume);
    $resume->();
}

# ------------------------------------------------------------------ snapshots

sub volume_snapshot_needs_fsfreeze { return 1 }
sub volume_qemu_snapshot_method { return 'storage' }

sub snapshots_of($disk) {
    return @{ duetctl_json('snapshot', 'list', $disk->{volume})->{snapshots} };
}

sub snapshot_bytes($disk, $snap) {
    my $found = first { $_->{name} eq $snap } snapshots_of($disk)
        or die "$disk->{volume} has no snapshot '$snap'\n";
    return disk_bytes($disk, $found->{size_bytes});
}

# Names with a dot are duet's own snapshots, such as BASE.
sub volume_snapshot_info($class, $scfg, $storeid, $volname, @) {
    my $disk = disk($scfg, $volname);
    my %info = map {
        $_->{name} => {
            id => $_->{id},
            timestamp => int($_->{time_ms} / 1000),
            'virtual-size' => disk_bytes($disk, $_->{size_bytes}),
        }
    } grep { $_->{name} !~ /\./ } snapshots_of($disk);
    return \%info;
}

sub volume_snapshot($class, $scfg, $storeid, $volname, $snap, @) {
    take(disk($scfg, $volname), '--need=copy');
    duetctl('snapshot', 'create', $snap, volume($scfg, $volname));
    return undef;
}

sub volume_snapshot_delete($class, $scfg, $storeid, $volname, $snap, @) {
    # vzdump leaves the snapshot of a container mapped.
    $class->unmap_volume($storeid, $scfg, $volname, $snap);
    detach_on_peer(volume($scfg, $volname), '--snapshots');
    duetctl('snapshot', 'delete', $snap, volume($scfg, $volname),
        via_if_online());
    return undef;
}

# The volumes of each storage that this task has checked and not rolled back.
my %checked;

# Proxmox VE calls this for all disks before it stops the guest.
sub volume_rollback_is_possible($class, $scfg, $storeid, $volname, $snap, @) {
    take(disk($scfg, $volname), '--need=copy', '--dry-run');
    $checked{$storeid}->{ volume($scfg, $volname) } = 1;
    duetctl(qw(snapshot rollback --dry-run), $snap, volume($scfg, $volname),
        via_if_online(), map { "--volumes=$_" } keys %{ $checked{$storeid} });
    return 1;
}

sub volume_snapshot_rollback($class, $scfg, $storeid, $volname, $snap, @) {
    $class->deactivate_volume($storeid, $scfg, $volname);
    detach_on_peer(volume($scfg, $volname));
    take(disk($scfg, $volname), '--need=primary', '--if-unused');
    duetctl(qw(snapshot rollback --no-undo), $snap, volume($scfg, $volname),
        other_host(disk($scfg, $volname)));
    delete $checked{$storeid}->{ volume($scfg, $volname) };
    $class->deactivate_volume($storeid, $scfg, $volname);
    return undef;
}

# --------------------------------------------------------------------- status

# Repeats no warning on a SUBJECT, so that pvestatd logs only changes.
sub warn_once($subject, @lines) {
    state %last;
    warn @lines if @lines && "@lines" ne ($last{$subject} // '');
    $last{$subject} = "@lines";
}

# duet-proxmox leaves a copy of the host's key, which a reinstallation changes.
sub has_plugin($host) {
    return 1 if any { $_ eq $host } PVE::INotify::nodename(), others();
    my ($noted, $key) = map {
        scalar eval { PVE::Tools::file_get_contents("/etc/pve/nodes/$host/$_") }
    } qw(duet-plugin ssh_known_hosts);
    return defined($noted) && $noted eq ($key // '');
}

sub warn_of_problems($storeid, @volumes) {
    my %names;
    for my $one (@volumes) {
        push $names{ $_->{text} }->@*, $one->{volume} for $one->{problems}->@*;
    }
    warn_once("storage $storeid",
        map { "storage '$storeid' is degraded: @{ $names{$_} }: $_\n" }
        sort keys %names);
    warn_once('hosts', map {
        "$_ lacks duet's plugin.  If you change any storage there, duet's "
            . "storages are erased.  Run on this host: duet-proxmox setup\n"
    } grep { !has_plugin($_) } sort @{ PVE::Cluster::get_nodelist() });
}

# A new disk goes to hosts that have room for it.  So the largest one that fits
# goes to the two emptiest hosts, on whichever host it is created.
sub cluster_space(@hosts) {
    my @best = sort { $b->{free_bytes} <=> $a->{free_bytes} }
        grep { $_->{total_bytes} } @hosts;
    my $fuller = $best[1] // $best[0] // {};
    my ($free, $total) =
        map { int($_ // 0) } @$fuller{qw(free_bytes total_bytes)};

    return ($total, $free, $total - $free);
}

# pvestatd calls this every ten seconds.  Each host tells the cluster how much
# space it has; a volume needs room on both.
sub status($class, $storeid, $scfg, @) {
    my ($here, @others) = pool_hosts($scfg);
    my @volumes = volumes_in(pool_of($scfg));
    warn_of_problems($storeid, @volumes);
    return (cluster_space($here, @others), 1) if is_cluster();
    refresh_records(map { $_->{volume} }
        grep { $_->{volname} && $_->{state} } @volumes);
    my ($free, $total) =
        map { int($_ // 0) } @$here{qw(free_bytes total_bytes)};
    my $key = join('-', 'duet-space', $scfg->{pool} // ());
    PVE::Cluster::broadcast_node_kv($key, "$free $total");
    my $there = PVE::Cluster::get_node_kv($key, peer())->{ peer() } // '';
    # A missing pool has no room, but the storage stays active for its guests.
    ($free, $total) = (min($free, int($1)), int($2) || $total)
        if $there =~ /^(\d+) (\d+)$/ && ($1 < $free || !$total);
    return ($total, $free, $total - $free, 1);
}

# ------------------------------------------------------------- import, export

sub volume_export_formats($class, $scfg, $storeid, $volname, $snap = undef,
    $since = undef, $with_snapshots = 0, @) {
    return defined($since) || $with_snapshots ? () : ('raw+size');
}

sub volume_import_formats { return volume_export_formats(@_) }

sub check_stream($format, $since = undef, $with_snapshots = 0, @) {
    die "a duet volume is transferred whole as raw+size, without snapshots\n"
        if $format ne 'raw+size' || defined($since) || $with_snapshots;
}

sub volume_export($class, $scfg, $storeid, $handle, $volname, $format,
    $snap = undef, @more) {
    check_stream($format, @more);
    # "pvesm export" does not activate the volume.
    my $disk = disk($scfg, $volname);
    take($disk, $snap || ());
    take_template($scfg, $disk->{base}) if $disk->{base};
    my $size = $snap ? snapshot_bytes($disk, $snap)
        : disk_bytes($disk, volume_status($scfg, $disk)->{size_bytes});
    my $path = $class->path($scfg, $volname, $storeid, $snap);
    my @server = (qw(qemu-nbd -r -f), $disk->{format}, $path);
    PVE::Storage::Plugin::write_common_header($handle, $size);
    # Without cat, nbdcopy would overwrite the header in a regular file.
    run_command([['nbdcopy', '--', '[', @server, ']', '-'], ['cat']],
        output => '>&' . fileno($handle));
}

# nbdcopy takes the end of a truncated stream for the end of the disk.  It finds
# no zeros in a pipe, so qemu-nbd turns them into holes.
sub copy_stream($handle, $size, $socket) {
    my $copied = 0;
    my @copy = (qw(nbdcopy --flush --request-size=65536 -- - [),
        qw(qemu-nbd -f raw --discard=unmap --detect-zeroes=unmap),
        "nbd:unix:$socket", ']');
    run_command([[qw(dd bs=64K iflag=fullblock)], \@copy],
        input => '<&' . fileno($handle),
        errfunc => sub($line) {
            if ($line =~ /^(\d+) bytes? /) { $copied = $1 }
            elsif ($line !~ / records (in|out)$/) { warn "$line\n" }
        });
    die "the stream ends after $copied of $size bytes: transfer it again\n"
        if $copied < $size;
}

sub volume_import($class, $scfg, $storeid, $handle, $volname, $format,
    $snap = undef, $since = undef, $with_snapshots = 0, $may_rename = 0, @) {
    check_stream($format, $since, $with_snapshots);
    my $disk = disk($scfg, $volname);
    # The disk of a template is first written like any other disk.
    my $name = $disk->{name} =~ s/^base-/vm-/r;
    if (any { defined(pool_with(volume_named($scfg, $_))) }
        $name, $name =~ s/^vm-/base-/r)
    {
        die "the volume $volname exists\n" if !$may_rename;
        $name = undef;
    }
    my ($size) = PVE::Storage::Plugin::read_common_header($handle) =~ /^(\d+)$/;
    $name = $class->alloc_image($storeid, $scfg, $disk->{vmid}, 'raw', $name,
        $size / 1024);
    do_or_undo(
        sub { copy_stream($handle, $size, disk($scfg, $name)->{socket}) },
        sub { $class->free_image($storeid, $scfg, $name) });
    $name = $class->create_base($storeid, $scfg, $name) if $disk->{is_base};
    return "$storeid:$name";
}

1;
