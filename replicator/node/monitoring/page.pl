#!/usr/bin/perl
# SPDX-License-Identifier: BSD-3-Clause
#
# page.pl PAGE.html: prints the page as a list of bytes for the C compiler.
# Also prints a Content-Security-Policy that allows only the page's own style
# and script, identified by their hashes.  A line "/* include FILE */" is
# replaced by that file from the folder of this script.
use strict;
use warnings;
use Digest::SHA qw (sha256_base64);
use File::Basename qw (dirname);

sub content_of
{
  my ($path) = @_;
  open my $in, '<:raw', $path or die "$path: $!\n";
  local $/;
  return <$in>;
}

my ($name) = @ARGV;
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

my @bytes = unpack 'C*', $page;
while (my @line = splice @bytes, 0, 16) {
  # Print the bytes as signed char.
  print join (', ', map { $_ < 128 ? $_ : $_ - 256 } @line), ",\n";
}
print "#define PAGE_POLICY \\\n",
  "  \"default-src 'none'; style-src $style; \" \\\n",
  "  \"script-src $script; \" \\\n",
  "  \"connect-src 'self'; img-src data:; base-uri 'none'; \" \\\n",
  "  \"form-action 'none'; frame-ancestors 'none'\"\n";
