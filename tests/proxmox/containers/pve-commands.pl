#!/usr/bin/perl -T
# SPDX-License-Identifier: BSD-3-Clause
#
# pve-commands.pl: runs the commands of pct and vzdump.  Under emulation, their
# modules need more time to load than most commands need to run.  So like
# pvedaemon, this service loads them once, and forks for each command.
#
# A request is a line "PROGRAM WORD..." in the FIFO /run/pve/request.  The
# output goes to /run/pve/output, and the status to the FIFO /run/pve/status.
use v5.36;

use PVE::CLI::pct;
use PVE::CLI::vzdump;

while (open(my $requests, '<', '/run/pve/request')) {
    my ($program, @words) = split(' ', <$requests> // next);
    close($requests);
    my $child = fork() // die "fork: $!\n";
    if ($child == 0) {
        open(STDOUT, '>', '/run/pve/output') or die "output: $!\n";
        open(STDERR, '>&', \*STDOUT) or die "output: $!\n";
        @ARGV = @words;
        $program eq 'pct' ? PVE::CLI::pct->run_cli_handler()
            : PVE::CLI::vzdump->run_cli_handler();
        exit(0);
    }
    waitpid($child, 0);
    open(my $status, '>', '/run/pve/status') or die "status: $!\n";
    say $status $?;
}
die "request: $!\n";
