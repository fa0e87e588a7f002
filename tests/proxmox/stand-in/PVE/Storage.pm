# SPDX-License-Identifier: BSD-3-Clause
package PVE::Storage;

# Stand-in for Proxmox VE's module, for tests without its sources.  Each
# function calls the same methods of the plugin as the real one.  All storages
# have the type duet.
use strict;
use warnings;

use PVE::Cluster;
use PVE::Storage::Plugin;

sub APIVER { return 12 }

my $plugin = 'PVE::Storage::Custom::DuetPlugin';
require PVE::Storage::Custom::DuetPlugin;

sub config {
    my $text = PVE::Cluster::content('storage.cfg') // '';
    my %storage = (type => 'duet', shared => 1, content => { images => 1 });
    my %pool = $text =~ /^duet: (\S+)\n(?:\t.*\n)*?\tpool (\S+)$/mg;
    my %ids = map { $_ => { %storage, $pool{$_} ? (pool => $pool{$_}) : () } }
        $text =~ /^duet: (\S+)$/mg;
    return { ids => \%ids };
}

sub storage_config {
    my ($config, $id) = @_;
    return $config->{ids}->{$id} // die "storage '$id' does not exist\n";
}

# Returns the storage's id, its configuration, and the name of the volume.
sub split_volid {
    my ($config, $volid) = @_;
    my ($id, $name) = $volid =~ /^([^:]+):(.+)$/ or die "bad id '$volid'\n";
    return ($id, storage_config($config, $id), $name);
}

# Activates the storage, and calls CODE under the cluster's lock.
sub locked {
    my ($id, $storage, $code) = @_;
    $plugin->activate_storage($id, $storage, {});
    return $plugin->cluster_lock_storage($id, 1, undef, $code);
}

sub storage_info {
    my ($config) = @_;
    my %info;
    for my $id (keys %{ $config->{ids} }) {
        my $storage = storage_config($config, $id);
        my @status = eval {
            $plugin->activate_storage($id, $storage, {});
            $plugin->status($id, $storage, {});
        };
        warn $@ if $@;
        @{ $info{$id} }{qw(total avail used active)} =
            $status[3] ? @status : (0, 0, 0, 0);
    }
    return \%info;
}

sub parse_volname {
    my (undef, undef, $name) = split_volid(@_);
    return $plugin->parse_volname($name);
}

sub path {
    my ($id, $storage, $name) = split_volid(@_);
    return $plugin->path($storage, $name, $id, $_[2]);
}

sub qemu_blockdev_options {
    my ($id, $storage, $name) = split_volid(@_);
    return $plugin->qemu_blockdev_options($storage, $id, $name, @_[2, 3]);
}

sub vdisk_list {
    my ($config, $id, $vmid, $volids) = @_;
    my $storage = storage_config($config, $id);
    return { $id => $plugin->list_images($id, $storage, $vmid, $volids, {}) };
}

sub vdisk_alloc {
    my ($config, $id, @more) = @_;
    my $storage = storage_config($config, $id);
    return "$id:" . locked($id, $storage,
        sub { $plugin->alloc_image($id, $storage, @more) });
}

sub vdisk_free {
    my ($id, $storage, $name) = split_volid(@_);
    locked($id, $storage, sub {
        die "base volume '$name' is still in use by linked clones\n"
            if grep { ($_->{parent} // '') eq $name }
            @{ $plugin->list_images($id, $storage) };
        my ($is_base, $format) = ($plugin->parse_volname($name))[5, 6];
        $plugin->free_image($id, $storage, $name, $is_base, $format);
    });
    return;
}

sub vdisk_create_base {
    my ($id, $storage, $name) = split_volid(@_);
    return "$id:" . locked($id, $storage,
        sub { $plugin->create_base($id, $storage, $name) });
}

sub rename_volume {
    my ($id, $storage, $name) = split_volid(@_);
    my (undef, undef, $vmid, $new) = @_;
    return locked($id, $storage,
        sub { $plugin->rename_volume($storage, $id, $name, $vmid, $new) });
}

sub vdisk_clone {
    my ($id, $storage, $name) = split_volid(@_);
    my (undef, undef, $vmid, $snapshot) = @_;
    return "$id:" . locked($id, $storage,
        sub { $plugin->clone_image($storage, $id, $name, $vmid, $snapshot) });
}

sub activate_volumes {
    my ($config, $volids, $snapshot) = @_;
    for my $volid (@$volids) {
        my ($id, $storage, $name) = split_volid($config, $volid);
        $plugin->activate_storage($id, $storage, {});
        $plugin->activate_volume($id, $storage, $name, $snapshot, {});
    }
    return;
}

sub deactivate_volumes {
    my ($config, $volids, $snapshot) = @_;
    $plugin->deactivate_volume(split_volid($config, $_), $snapshot, {})
        for @$volids;
    return;
}

# These functions pass their arguments on to the method of the same name.
for my $method (qw(volume_size_info volume_resize volume_snapshot
    volume_snapshot_info volume_snapshot_delete volume_rollback_is_possible
    volume_snapshot_rollback))
{
    no strict 'refs';
    *$method = sub {
        my ($config, $volid, @more) = @_;
        my ($id, $storage, $name) = split_volid($config, $volid);
        return $plugin->$method($storage, $id, $name, @more);
    };
}

1;
