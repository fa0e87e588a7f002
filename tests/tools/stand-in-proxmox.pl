#!/usr/bin/perl -T
# SPDX-License-Identifier: BSD-3-Clause
#
# stand-in-proxmox.pl METHOD WORD...: call a method of the plugin DuetPlugin.pm
# and print what it returns as a JSON array.  Like Proxmox VE's services, it
# runs in taint mode.
#
# The WORD "conf" becomes the storage's configuration, and "undef" becomes
# undef.  "input" and "output" become the handles of standard input and output.
#
# This file mocks the parts of Proxmox VE that the plugin uses:
#
#   PVE::Storage           the version of the API, as in Proxmox VE 8.4
#   PVE::Storage::Plugin   the base class of all plugins
#   PVE::Tools             run_command, file_set_contents
#   PVE::Cluster           the files below /etc/pve, which here are plain files:
#                          offline    names of hosts that are not in the cluster
#                          guests     lines "VMID HOST"
#                          kv-KEY     a value that this host has broadcast
#   PVE::SSHInfo           options for ssh to another host
use strict;
use warnings;

BEGIN {
    $ENV{PATH} = '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
    delete @ENV{qw(IFS CDPATH ENV BASH_ENV)};
    $INC{"PVE/$_.pm"} = __FILE__
        for qw(Storage/Plugin Tools Cluster INotify SSHInfo);
}

package PVE::Storage;

sub APIVER { return 11 }

package PVE::Storage::Plugin;

our @SHARED_STORAGE;

# The real method holds a cluster-wide lock.
sub cluster_lock_storage {
    my ($class, $storeid, $shared, $timeout, $function, @arguments) = @_;
    return $function->(@arguments);
}

# Returns the first unused disk name of the guest.
sub find_free_diskname {
    my ($class, $storeid, $scfg, $vmid) = @_;
    my %taken = map { $_->{volid} => 1 }
        @{ $class->list_images($storeid, $scfg, $vmid) };
    my $number = 0;
    $number++ while grep { /(vm|base)-$vmid-disk-$number$/ } keys %taken;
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

package PVE::Tools;
use base 'Exporter';
our @EXPORT_OK = 'run_command';

sub quoted { return join(' ', map { "'" . s/'/'\\''/gr . "'" } @_) }

# The command is an array of words, or of commands that form a pipeline.
sub run_command {
    my ($command, %options) = @_;
    $command = ['bash', '-o', 'pipefail', '-c',
        join(' | ', map { quoted(@$_) } @$command)] if ref($command->[0]);
    my ($out, $err) = map { "/tmp/stand-in-$_.$$" } qw(out err);
    my $child = fork() // die "fork: $!\n";
    if ($child == 0) {
        open(STDIN, $options{input} // '</dev/null') or die "input: $!\n";
        open(STDOUT, $options{output} // ">$out") or die "output: $!\n";
        open(STDERR, '>', $err) or die "$err: $!\n";
        exec(@$command) or die "$command->[0]: $!\n";
    }
    waitpid($child, 0);
    my $status = $? >> 8;
    for ([$out, $options{outfunc}], [$err, $options{errfunc}]) {
        my ($path, $function) = @$_;
        open(my $lines, '<', $path) or next;
        while (my $line = <$lines>) {
            chomp($line);
            $function ? $function->($line) : print STDERR "$line\n";
        }
        unlink($path);
    }
    die "command '@$command' failed: exit code $status\n"
        if $status && !$options{noerr};
    return $status;
}

sub file_set_contents {
    my ($path, $text) = @_;
    open(my $file, '>', $path) or die "$path: $!\n";
    print $file $text;
}

package PVE::INotify;

sub nodename {
    open(my $file, '<', '/proc/sys/kernel/hostname') or die "hostname: $!\n";
    return <$file> =~ /^(\S+)$/ ? $1 : die "no host name\n";
}

package PVE::Cluster;

my %address = (alpha => '192.0.2.1', beta => '192.0.2.2');

sub lines {
    open(my $file, '<', "/etc/pve/$_[0]") or return;
    return map { s/\n//r } <$file>;
}

sub remote_node_ip { return $address{ $_[0] } // die "no node $_[0]\n" }

sub check_cfs_quorum { return 1 }

# The state of the cluster is unknown until a program has read it.
my $is_read;

sub cfs_update { $is_read = 1 }

sub get_members {
    return undef if !$is_read;
    my %offline = map { $_ => 1 } lines('offline');
    return { map { $_ => { online => $offline{$_} ? 0 : 1 } } keys %address };
}

sub get_vmlist {
    return { ids => { map { /^(\d+) (\w+)$/ ? ($1 => { node => $2 }) : () }
            lines('guests') } };
}

sub broadcast_node_kv {
    my ($key, $value) = @_;
    PVE::Tools::file_set_contents("/etc/pve/kv-$key", "$value\n");
}

# A value that another host has broadcast is in the file kv-KEY-HOST.
sub get_node_kv {
    my ($key, $node) = @_;
    my ($value) = lines("kv-$key-$node");
    return { defined($value) ? ($node => $value) : () };
}

package PVE::SSHInfo;

sub ssh_info_to_ssh_opts { return ['-o', "HostKeyAlias=$_[0]->{name}"] }

package main;

use JSON;

my $class = 'PVE::Storage::Custom::DuetPlugin';
require PVE::Storage::Custom::DuetPlugin;

my ($method, @words) = map { /^(.*)$/s } @ARGV;
my %values = (
    conf => { type => 'duet', shared => 1, content => { images => 1 } },
    undef => undef,
    input => \*STDIN,
    output => \*STDOUT,
);
my $code = $class->can($method) or die "$method: no such method\n";
my @returned = $code->($class,
    map { exists($values{$_}) ? $values{$_} : $_ } @words);
print JSON->new->canonical->allow_nonref->encode(\@returned), "\n"
    if !grep { $_ eq 'output' } @words;
