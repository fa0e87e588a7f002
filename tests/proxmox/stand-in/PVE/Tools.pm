# SPDX-License-Identifier: BSD-3-Clause
package PVE::Tools;

# Stand-in for Proxmox VE's module.
use strict;
use warnings;

use Fcntl ':flock';
use parent 'Exporter';

our @EXPORT_OK = qw(run_command file_get_contents file_set_contents);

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
    die $options{errmsg} // '', " command '@$command' failed: code $status\n"
        if $status && !$options{noerr};
    return $status;
}

sub run_with_timeout {
    my ($seconds, $code) = @_;
    local $SIG{ALRM} = sub { die "got timeout\n" };
    my $before = alarm($seconds);
    my $is_done = eval { $code->(); 1 };
    alarm($before);
    die $@ if !$is_done;
}

sub file_get_contents {
    my ($path) = @_;
    open(my $file, '<', $path) or die "$path: $!\n";
    return join('', <$file>);
}

sub file_set_contents {
    my ($path, $text) = @_;
    open(my $file, '>', "$path.tmp.$$") or die "$path: $!\n";
    print $file $text;
    close($file) && rename("$path.tmp.$$", $path) or die "$path: $!\n";
}

# As in Proxmox VE, an error is left in $@.
sub lock_file {
    my ($path, $timeout, $code) = @_;
    open(my $lock, '>>', $path) or die "$path: $!\n";
    flock($lock, LOCK_EX) or die "$path: $!\n";
    return eval { $code->() };
}

1;
