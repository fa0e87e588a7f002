#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A pair has grown to a cluster.  A host is restored from an old backup, and
# later two hosts are lost.  The administrator runs only the advised commands.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# back_up HOST
back_up ()
{
  cut_power "$1"
  mkdir "$dir/backup"
  cp -a "$hosts_dir/$1"/{system,disk} "$dir/backup"
  give_power "$1"
}

# restore HOST
restore ()
{
  cut_power "$1"
  find "$hosts_dir/$1"/{system,disk}/ -mindepth 1 -delete
  cp -a "$dir"/backup/{system,disk} "$hosts_dir/$1"
  sync_disks "$1"
  give_power "$1"
}

# advises HOST COMMAND: waits for a problem that advises COMMAND.  Drops the
# other advice from the output.
advises ()
{
  lists "$1" ": $2\(\.\|\$\)"
  sed -i -n "s/\(: $2\)\(\..*\)\?\$/\1/p" "$dir/says"
}

# follow HOST: runs the last command that the previous output advises.
follow ()
{
  local words
  read -ra words < <(grep -oP ': duetctl \K[^.]+' "$dir/says" | tail -n 1) ||
    fail "no advice: $(cat "$dir/says")"
  echo "$1# duetctl ${words[*]}"
  [ "${words[0]}" != host ] || words+=(--yes)
  duetctl_at "$1" "${words[@]}"
}

start_blank_hosts alpha beta gamma delta
succeeds alpha setup root@beta --yes
succeeds alpha create old 8M
succeeds alpha host add root@gamma root@delta --yes
succeeds alpha create data 8M --to=beta,delta
does alpha old 'write -P 1 0 1M'
does alpha data 'write -P 1 0 1M'
back_up beta
is_on old alpha,beta
is_on data beta,delta

echo 'A volume gets another peer, and the cluster gets new keys'
cut_power delta
does alpha data 'write -P 2 0 1M'
advises alpha 'duetctl host remove delta'
follow alpha || fail "$(cat "$dir/says")"
does alpha data 'write -P 3 0 1M'

echo 'beta is restored'
echo '# not applied' >> "$(root_of alpha)/etc/duet/pair.conf"
restore beta
advises alpha 'duetctl move data --from=beta'
! grep 'not applied' "$(root_of beta)/etc/duet/pair.conf" ||
  fail 'beta has taken an edit'
does beta data 'read -P 3 0 1M'
follow alpha || fail "$(cat "$dir/says")"
advises alpha 'duetctl host repair'
follow alpha || fail "$(cat "$dir/says")"
all_is_well alpha beta gamma

echo 'Two hosts are lost'
cut_power beta gamma
# The advice for a pair with a witness would break pair.conf.
for name in old data; do
  await alpha $name '.reason | test("etcd has no quorum")'
done
refused_at 3 'cannot be reached' alpha host add --yes
! follow alpha || fail 'a removal has ignored the second lost host'
! follow alpha || fail 'hosts were given up without --force'
follow alpha || fail "$(cat "$dir/says")"
does alpha old 'read -P 1 0 1M'
does alpha data 'read -P 3 0 1M'
