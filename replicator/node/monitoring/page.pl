#!/usr/bin/perl
# SPDX-License-Identifier: BSD-3-Clause
#
# page.pl PAGE.html WHOLE.html: writes the page with its included files.  A line
# "/* include FILE */" is replaced by that file from the folder of this script.
# Prints C that embeds the result, and a Content-Security-Policy that allows
# only the page's own style and script, identified by their hashes.
use strict;
use warnings;
use Digest::SHA qw (sha256_base64);
use File::Basename qw (basename dirname);

sub content_of
{
  my ($path) = @_;
  open my $in, '<:raw', $path or die "$path: $!\n";
  local $/;
  return <$in>;
}

my ($name, $whole) = @ARGV;
my $page = content_of ($name);
$page =~ s{^/\* include (\S+) \*/\n}{content_of (dirname ($0) . "/$1")}gme;

# The hash of the only element of KIND, as a browser computes it.
sub hash_of
{
  my ($kind) = @_;
  my @found = $page =~ m{<$kind>(.*?)</$kind>}gs;
  die "$name: there must be one <$kind>\n" unless @found == 1;
  my $hash = sha256_base64 ($found[0]);
  $hash .= '=' while length ($hash) % 4;
  return "'sha256-$hash'";
}

my ($style, $script) = (hash_of ('style'), hash_of ('script'));
# Reject anything in the page that the policy would block.
for my $bad (' style=', ' onclick=', ' src=', '<link', '@import', 'https:') {
  die "$name: has $bad\n" if index ($page, $bad) >= 0;
}

open my $out, '>:raw', $whole or die "$whole: $!\n";
print $out $page;
close $out or die "$whole: $!\n";
print '#embed "', basename ($whole), "\"\n";
print "#define PAGE_POLICY \\\n",
  "  \"default-src 'none'; style-src $style; \" \\\n",
  "  \"script-src $script; \" \\\n",
  "  \"connect-src 'self'; img-src data:; base-uri 'none'; \" \\\n",
  "  \"form-action 'none'; frame-ancestors 'none'\"\n";
