#!/usr/bin/perl -T
# SPDX-License-Identifier: BSD-3-Clause
#
# call-plugin.pl METHOD WORD...: calls a method of DuetPlugin.pm, and prints
# what it returns as a JSON array.  Like Proxmox VE's services, it runs in taint
# mode.
#
# The WORD "conf" becomes the storage's configuration, and "slow-conf" that of
# a storage in the pool "slow".  "undef" becomes undef.  "input" and "output"
# become the handles of standard input and output.
use strict;
use warnings;

BEGIN {
    $ENV{PATH} = '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
    delete @ENV{qw(IFS CDPATH ENV BASH_ENV)};
}
use JSON;
use PVE::Storage;

# The other tests use the API of Proxmox VE 9.  This is that of version 8.4.
{
    no warnings 'redefine';
    *PVE::Storage::APIVER = sub { return 11 };
}

my $class = 'PVE::Storage::Custom::DuetPlugin';
my ($method, @words) = map { /^(.*)$/s } @ARGV;
my %values = (
    conf => { type => 'duet', shared => 1, content => { images => 1 } },
    undef => undef,
    input => \*STDIN,
    output => \*STDOUT,
);
$values{'slow-conf'} = { %{ $values{conf} }, pool => 'slow' };
PVE::Cluster::cfs_update() if $method eq 'status';
my $code = $class->can($method) or die "$method: no such method\n";
my @returned = $code->($class,
    map { exists($values{$_}) ? $values{$_} : $_ } @words);
print JSON->new->canonical->allow_nonref->encode(\@returned), "\n"
    if !grep { $_ eq 'output' } @words;
