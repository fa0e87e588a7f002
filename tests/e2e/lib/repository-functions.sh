# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# repository-functions.sh: a signed apt repository for the test hosts.  Sourced
# after setup-functions.sh.

require_command apt-ftparchive gpg gpgv gpgconf
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
case $suite in
  bookworm) other=trixie ;;
  trixie) other=bookworm ;;
  *) skip 'this is neither Debian 12 nor 13' ;;
esac
repository="$dir/a repository"

export GNUPGHOME=$dir/gnupg
mkdir -m 700 "$GNUPGHOME"
at_exit 'gpgconf --kill gpg-agent'
for name in 'test key one' 'test key two'; do
  gpg -q --batch --passphrase '' --quick-generate-key "$name" ed25519 sign
done

# publish [VARIABLE=VALUE...]
publish ()
{
  in_copy make repository KEY='test key one' REPOSITORY="$repository" "$@" \
    > "$dir/says" 2>&1
}

# upload NAME: the host gets an unchanged copy of the repository, in $copy, and
# its key.  The host loses all other sources of packages.
upload ()
{
  local root
  root=$(root_of "$1")
  copy=$root/srv/repository
  rm -rf "$copy"
  cp -R "$repository" "$copy"
  cp "$repository/duet.gpg" "$root/root"
  on_machine "$1" find /etc/apt -type f -path '/etc/apt/sources.list*' \
    ! -name duet.list -delete
}

# upgrading_commands HEADING: prints the commands in that section of the manual.
# They upgrade only one host, because the tests want mixed releases.
upgrading_commands ()
{
  sed -n "/^## $1/,/^## /s/^    //p" docs/install.md |
    sed 's,URL,file:/srv/repository,; s/upgrade --hosts/upgrade/' | grep .
}
