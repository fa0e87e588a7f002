#!/usr/bin/perl -T
# SPDX-License-Identifier: BSD-3-Clause
#
# call.pl: calls a function of PVE::Storage like a service of Proxmox VE: in
# taint mode, and with a configuration that was just read.  Standard input is
# JSON: [FUNCTION, SCALAR, ARGUMENT...].  If SCALAR is true, the function is
# called in scalar context.  The output is JSON with the keys error, returned
# and warnings.
use strict;
use warnings;
use JSON;

my (@warnings, $answer);

BEGIN {
    $ENV{PATH} = '/sbin:/bin:/usr/sbin:/usr/bin';
    delete @ENV{qw(IFS CDPATH ENV BASH_ENV)};
    # Keep the output of child processes separate from the JSON result.
    open($answer, '>&', \*STDOUT);
    open(STDOUT, '>&', \*STDERR);
    $SIG{__WARN__} = sub { push @warnings, $_[0]; print STDERR $_[0] };
}
use PVE::Storage;

# In Proxmox VE, the API validates the arguments, which untaints them.
sub untainted {
    my ($value) = @_;
    return [map { untainted($_) } @$value] if ref($value) eq 'ARRAY';
    return { map { $_ => untainted($value->{$_}) } keys %$value }
        if ref($value) eq 'HASH';
    return $value if ref($value) || !defined($value);
    return $value =~ /^(.*)$/s ? $1 : undef;
}

PVE::Cluster::cfs_update();
my ($function, $scalar, @arguments) =
    @{ untainted(decode_json(join('', <STDIN>))) };
my $config = PVE::Storage::config();
my @returned = eval {
    return $config if $function eq 'config';
    my $code = PVE::Storage->can($function) or die "no function $function\n";
    return scalar($code->($config, @arguments)) if $scalar;
    return $code->($config, @arguments);
};
my $error = $@;
print $answer JSON->new->utf8->allow_blessed->encode({
    error => "$error",
    returned => \@returned,
    warnings => \@warnings,
});
