#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The page of whole hosts in a real browser, on a screen and on a phone.  After
# each kind of fault, it has the problems of "duetctl health".  Pictures are
# left in $BUILD/page, and the README has hosts-dead-host-1280.png.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/pool-functions.sh
browser=$(command -v chromium) || skip 'no chromium here: make deps-page'

mkdir -p "$BUILD/page"
cat > "$dir/page.py" << 'END'
import json
import sys

sys.path.insert(0, 'tests/tools')
from browser import Browser

program, picture, path = sys.argv[1:]
health = json.load(open(path))
tone = {'ok': 'ok', 'warning': 'warn', 'critical': 'bad'}[health['status']]
wanted = sorted([p['severity'] + ' ' + p['subject'] for p in health['problems']]
                + ['note ' + text for text in health['notes']])
SHOWN = '''JSON.stringify ([...document.querySelectorAll ('#problems li')].map (
  (e) => e.querySelector ('b') ? e.innerText.split (': ')[0] : e.innerText)
  .sort ())'''
with Browser(program) as page:
    page.open('http://127.0.0.1:17099/')
    for width, height in (1280, 720), (390, 844):
        page.size(width, height)
        page.wait('%s === JSON.stringify (%s)' % (SHOWN, json.dumps(wanted)))
        page.wait('verdict.classList.contains (%r)' % tone)
        page.wait('document.documentElement.scrollWidth <= innerWidth')
        page.picture('%s-%d.png' % (picture, width))
    assert not page.problems, page.problems
END

# page_agrees PICTURE STATUS PROBLEMS HOST...: the first host shows its page.
page_agrees ()
{
  verdict_is "${@:2}"
  has_verdict "$4" "$2" "$3"
  PYTHONDONTWRITEBYTECODE=1 nsenter --target "${init[$4]}" --net \
    /usr/bin/python3 "$dir/page.py" "$browser" "$BUILD/page/hosts-$1" \
    "$dir/says"
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
set_in_pair alpha host-http-expose=yes
mount_pool alpha /srv/slow 400
mount_new_disk beta /srv/slow ext4
succeeds alpha pool add slow /srv/slow
succeeds alpha create archive 64M --pool=slow
succeeds alpha create vm1 64M --to=alpha,beta
succeeds alpha create vm2 64M --to=alpha,gamma
for name in archive vm1 vm2; do
  does alpha $name 'write -P 1 0 16M'
done
on_machine alpha systemd-run -q fio --name=guest --ioengine=nbd --rw=randrw \
  --uri='nbd+unix:///?socket=/run/duetproxy/vm1.sock' --bs=16k --rate=2m,1m \
  --size=16M --time_based --runtime=1h
# This note appears when the reports have the data.
wait_for 60 "duetctl_at gamma health; grep 'no third host' '$dir/says' ||
  ! sleep 1" || fail "$(cat "$dir/says")"
page_agrees well 0 '' gamma

echo 'A stopped volume'
on_machine gamma systemctl stop duet@vm2
on_machine alpha systemctl stop duet@vm2
page_agrees stopped 2 'stopped vm2' beta alpha
on_machine gamma systemctl start duet@vm2
on_machine alpha systemctl start duet@vm2
verdict_is 0 '' alpha beta gamma

echo 'A maintenance'
succeeds gamma host maintenance
page_agrees maintenance 0 '' alpha beta
jq -e 'any(.notes[]; . == "gamma is in maintenance")' "$dir/says"
succeeds gamma host maintenance --stop

echo 'A dead host'
cut_power gamma
does alpha vm2 'write -P 2 0 1M'
page_agrees dead-host 1 'node down gamma+vm2' alpha beta
give_power gamma
verdict_is 0 '' alpha beta gamma

echo 'A dead pool'
fail_disk "$disk"
pool_is beta slow failed
page_agrees dead-pool 1 'pool failed pool slow on beta+archive' gamma alpha

echo 'A lost quorum'
cut_power beta
cut_power gamma
wait_for 60 "duetctl_at alpha health --json
  jq -e 'any(.problems[]; .subject == \"cluster\")' '$dir/says' || ! sleep 1"
page_agrees no-quorum 2 "$(jq -r '[.problems[] | .kind + " " +
  ([.subject] + .affects | join("+"))] | sort | join("; ")' "$dir/says")" alpha
