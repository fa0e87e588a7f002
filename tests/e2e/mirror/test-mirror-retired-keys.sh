#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A retired host loses its login at the witness.  Its key of the mirror, and a
# login from Proxmox VE, are problems until they are gone.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

require_command etcd
start_these_hosts 'alpha beta gamma delta'
own_keys alpha beta gamma delta
for name in alpha beta gamma delta; do
  on_machine $name rm /etc/duet/pair.conf
done
allow alpha beta gamma delta
allow beta gamma
ssh-keygen -q -t ed25519 -N '' -f "$dir/laptop"
cat "$dir/laptop.pub" >> "$(root_of gamma)/root/.ssh/authorized_keys"
succeeds alpha setup beta --witness=gamma --yes
echo dead=4s | tee -a {"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.conf
succeeds alpha create vm1 8M

echo 'The commands for the witness keep their login'
succeeds alpha mirror add offsite --to=gamma
says 'keeps its login at the mirror, because the commands for its witness'
has_login beta gamma
cp "$(root_of beta)/var/lib/duet-mirror/offsite/key" "$dir/key"
cp "$(root_of beta)/root/.ssh/id_ed25519.pub" "$dir/beta.pub"

echo 'delta replaces beta'
cut_power beta
wait_for 30 'on_machine alpha duetctl list --json |
  jq -e "all (.peer.connected == false)"' || fail 'alpha is still connected'
succeeds alpha setup delta --yes
! grep -xFf "$dir/beta.pub" "$(root_of gamma)/root/.ssh/authorized_keys" ||
  fail 'beta can log in at the witness'
has_login alpha gamma
open_logins alpha
says 'the retired host beta may have this key'

echo 'The mirror gets a new key'
succeeds alpha mirror add offsite
! grep -F "$(ssh-keygen -y -f "$dir/key")" \
  "$(root_of gamma)/root/.ssh/authorized_keys" || fail 'the old key still works'
for name in alpha delta; do
  succeeds $name mirror sync offsite
  open_logins $name
  ! grep retired "$dir/says" || fail 'the problem stays'
done

echo 'Proxmox VE has a login for beta'
on_machine alpha sh -ec 'mkdir -p /etc/pve/priv
  cp .ssh/authorized_keys /etc/pve/priv/
  ln -sf /etc/pve/priv/authorized_keys .ssh/'
pve=$(root_of alpha)/etc/pve
cat "$dir/beta.pub" >> "$pve/priv/authorized_keys"
open_logins alpha
says 'beta: this retired host can still log in as root'
echo '{ "nodelist": { "beta": { "online": 1 } } }' > "$pve/.members"
open_logins alpha
! grep retired "$dir/says" || fail 'a running member of Proxmox VE is reported'
rm "$pve/.members"
sed -i '$d' "$pve/priv/authorized_keys"
open_logins alpha
! grep retired "$dir/says" || fail 'the problem stays'
