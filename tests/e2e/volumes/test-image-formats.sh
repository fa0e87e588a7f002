#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each qemu-img command in the product, its messages and its documentation names
# the format of its source.  Otherwise qemu-img would detect the format from the
# first bytes of a disk, which a guest controls.
. "$(dirname "$0")/../lib/functions.sh"

# unnamed FILE...: prints the commands that do not name a format.
unnamed ()
{
  perl -0777 -ne '
    my $verb = qr/amend|bench|bitmap|check|commit|compare|convert|create|dd|
                  info|map|measure|rebase|resize|snapshot/x;
    s/\\\n//g;          # a continued line of a shell
    s/"\s*\n\s*"//g;    # a continued string of C
    # A list of words in C or Perl, or a command line.  A subcommand without
    # arguments is only a mention.
    my @commands = (/["\x27]qemu-img["\x27],\s*["\x27]$verb\b[^\]};]*/g,
                    /qemu-img\s+$verb +[^\n`>]+/g);
    for (@commands) {
      s/["\x27,\s]+/ /g;
      my $needs_second = /^ ?qemu-img compare/ || / -b /;
      # detect_format asks for the format, which the suffix must confirm.
      next if $ARGV =~ /image\.c$/ && /^ qemu-img info --output=json image->/;
      print "$ARGV: $_\n"
        if !/ --image-opts / && (!/ -f / || $needs_second && !/ -F /);
    }' "$@"
}

cat > "$dir/wrong" << 'END'
qemu-img convert -O raw \
  a b
`qemu-img compare -f raw a b`
C<qemu-img create -f qcow2 -b a b>
{ "qemu-img", "info",
  path, NULL };
END
[ "$(unnamed "$dir/wrong" | wc -l)" = 4 ] ||
  fail "not all of these are found: $(cat "$dir/wrong")"

mapfile -t files < <(grep -rlI qemu-img README.md bench docs nbdkit-plugin \
                       replicator tests/e2e/demo.sh)
unnamed "${files[@]}" > "$dir/found"
[ ! -s "$dir/found" ] || fail "add -f FORMAT (and -F):"$'\n'"$(< "$dir/found")"
