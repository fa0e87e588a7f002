#!/usr/bin/perl -T
# SPDX-License-Identifier: BSD-3-Clause
#
# call.pl: calls a function of PVE::Storage like a service of Proxmox VE: in
# taint mode, and with a configuration that was just read.  Standard input is
# JSON: [FUNCTION, SCALAR, ARGUMENT...].  If SCALAR is true, the function is
# called in scalar context.  An object before FUNCTION has environment variables.
# The output is JSON with the keys error, returned and warnings.
#
# call.pl SOCKET: answers one such request on each connection to SOCKET.  Like
# pvedaemon, it loads the modules once and forks a worker for each request.
use strict;
use warnings;
use IO::Socket::UNIX;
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

sub call {
    my ($request) = @_;
    PVE::Cluster::cfs_update();
    my @words = @{ untainted(decode_json($request)) };
    local %ENV = (%ENV, ref($words[0]) ? %{ shift(@words) } : ());
    my ($function, $scalar, @arguments) = @words;
    my $config = PVE::Storage::config();
    my @returned = eval {
        return $config if $function eq 'config';
        my $code = PVE::Storage->can($function)
            or die "no function $function\n";
        return scalar($code->($config, @arguments)) if $scalar;
        return $code->($config, @arguments);
    };
    my $error = $@;
    return JSON->new->utf8->allow_blessed->encode({
        error => "$error",
        returned => \@returned,
        warnings => \@warnings,
    });
}

sub serve {
    my ($path) = @_;
    my $server = IO::Socket::UNIX->new(Local => $path, Listen => 10)
        or die "$path: $!\n";
    $SIG{CHLD} = 'IGNORE';
    while (my $client = $server->accept()) {
        next if fork() // die "fork: $!\n";
        $SIG{CHLD} = 'DEFAULT';
        print $client call(scalar(<$client>)), "\n";
        exit(0);
    }
    die "$path: $!\n";
}

serve(untainted($ARGV[0])) if @ARGV;
print $answer call(join('', <STDIN>));
