#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The page of a node in a real browser: it shows both nodes and who serves;
# when the primary is killed the failover appears on the survivor's page
# without a reload, and later the resync and its end; when the node itself
# dies the page says so; keys work; the policy stops nothing of it; all
# volumes of the machine are there, with links, and what is wrong with them.
# Pictures of it are left in $BUILD/page.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/http-functions.sh
require_command curl
browser=$(command -v chromium || command -v chromium-browser ||
          command -v google-chrome) ||
  skip 'no chromium here: make deps-page'

# This machine has four volumes.  The peer's node stands for the second one's;
# the third does not run; the last has a file that nobody understands.
export DUET_CONF_DIR=$dir/conf DUET_NODE=alpha DUET_CONF=$dir/conf/disk.conf
mkdir "$dir/conf"
put_conf ()
{
  printf '%s\n' 'node=alpha 127.0.0.1' 'node=beta 127.0.0.2' "$@" \
    > "$dir/conf/$name.conf"
}
name=disk put_conf control="$dir/a.ctl" "$(http_of a)" file="$dir/a.img"
name=other put_conf control="$dir/b.ctl" "$(http_of b)" file="$dir/b.img"
name=stopped put_conf control="$dir/none.ctl"
name=wrong put_conf 'size=<img src=x>'

# clients=one on only one node causes a warning, and has no other effect.
start_node a "$(http_of a)" clients=one
start_node b
wait_insync
choose_primary b
start_proxy
nbdsh "$proxy_uri" 'h.pwrite (os.urandom (32 << 20), 0)'

# The script below asks for what the nodes shall do, and goes on when it is
# done: it writes to "ask", and reads from "done".
mkfifo "$dir/ask" "$dir/done"
mkdir -p "$BUILD/page"
/usr/bin/python3 - "$browser" "http://127.0.0.1:${http_port[a]}/" \
  "http://127.0.0.1:${http_port[b]}/" "$dir/ask" "$dir/done" "$BUILD/page" \
  "$slack" "${LONG:-}" \
  > "$dir/browser.log" 2>&1 << 'END' &
import json
import sys
sys.path.insert (0, 'tests/tools')
from browser import Browser

program, url, other, ask, done, pictures, slack, long = sys.argv[1:]
asking = open (ask, 'w')
answers = open (done)


def do (what):
    print (what, file=asking, flush=True)
    assert answers.readline ().strip () == what


def text (selector):
    return f'(document.querySelector ({selector!r})?.textContent || "")'


with Browser (program, 60 * int (slack)) as page:
    def shows (selector, words):
        page.wait (f'{text (selector)}.includes ({words!r})')

    def picture (name, whole=False):
        for dark in [False, True] if long or whole else [False]:
            page.dark (dark)
            for phone in False, True:
                page.size (390 if phone else 1280, 844 if phone else 800,
                           phone)
                page.picture (f'{pictures}/{name}'
                              f'{"-phone" if phone else ""}'
                              f'{"-dark" if dark else ""}.png', whole)
                wide = page.run ('document.documentElement.scrollWidth')
                assert wide <= (390 if phone else 1280), wide
        page.size (1280, 800)

    page.size (1280, 800)
    page.open (url)
    # As a page that was loaded anew would not know.
    page.run ('window.sameLoad = true')
    shows ('#headline', 'The peer serves')
    shows ('#me .word', 'backup')
    shows ('#peer .word', 'primary')
    shows ('#peer .tag', 'serves')
    shows ('#wire b', 'linked')
    shows ('#problems', 'warning clients=one has no effect')
    page.wait ('document.querySelectorAll ("#plots path.a")[2]'
               '.getAttribute ("d").length > 20')
    shows ('#others', '4 volumes here, 2 need attention')
    shows ('#volumes li:nth-child(1)', 'backup')
    shows ('#volumes li:nth-child(2)', 'primary')
    shows ('#volumes li:nth-child(3)', 'does not run: systemctl')
    shows ('#volumes li:nth-child(1) .state.ok', 'healthy')
    shows ('#volumes li:nth-child(3) .state.warn', 'degraded')
    shows ('#volumes li:nth-child(4)', 'size=<img src=x>')
    assert page.run ('[...document.querySelectorAll ("#volumes a")]'
                     '.map (a => a.textContent + a.href).join ()') \
        == 'other' + other
    picture ('backup', True)

    # Keys: every plot and list is reached, and samples are read out.
    seen = set ()
    for _ in range (12):
        page.key ('Tab')
        seen.add (page.run ('document.activeElement.id || '
                            'document.activeElement.getAttribute ("class")'))
    assert {'skip', 'plot', 'events'} <= seen, seen
    page.run ('document.querySelector (".plot").focus ()')
    page.key ('ArrowLeft')
    shows ('#say', 'write 99 %')
    page.wait ('document.querySelector (".plot .cursor") !== null')
    page.key ('Escape')
    page.wait ('document.querySelector (".plot .cursor") === null')

    do ('kill')
    shows ('#headline', 'This node serves')
    shows ('#me .word', 'solo')
    shows ('#peer .word', 'not connected')
    shows ('#wire b', 'no link')
    shows ('#events', '(takeover)')
    shows ('#say', 'This node serves')
    page.wait ('document.title.startsWith ("solo, serving")')
    page.wait ('[...document.querySelectorAll ("#strip div")]'
               '.some (part => part.title.startsWith ("solo"))')
    shows ('#volume', 'one copy of monday')
    shows ('#volumes li:nth-child(1)', 'snapshots with one copy: monday')
    shows ('#problems', 'snapshots with one copy: monday')
    picture ('failover')

    do ('return')
    page.wait ('!document.querySelector ("#resync").hidden')
    page.wait ('+document.querySelector ("#resync .bar")'
               '.getAttribute ("aria-valuenow") > 0')
    picture ('resync')
    do ('hurry')
    page.wait ('document.querySelector ("#resync").hidden')
    shows ('#me .word', 'primary')
    shows ('#headline', 'This node serves')
    page.wait (f'!{text ("#volumes")}.includes ("monday")')

    do ('away')
    shows ('#headline', 'does not answer')
    picture ('away')
    do ('back')
    page.wait ('!document.body.classList.contains ("away")')
    shows ('#events', 'the node has started')

    # Each answer gets the keys in "changes".  test-health has a real monitor.
    page.run ('''const realGet = get;
        var changes = {};
        get = async (path) => Array.isArray (changes[path]) ? changes[path]
          : Object.assign (await realGet (path), changes[path])''')

    def answer (path, value):
        page.run (f'changes[{path!r}] = {json.dumps (value)};'
                  'void lookAround ()')

    def judge (state, severity, problems, notes):
        answer ('host.json', {'problems': problems, 'notes': notes, 'states': {
            'disk': {'state': state, 'severity': severity},
            far: {'state': 'stopped', 'severity': 'critical'}}})

    far = 'vm-100-disk-0-with-a-long-name'
    row = {'size_bytes': 1 << 36, 'used_bytes': 1 << 34, 'problems': []}
    disk = {**row, 'volume': 'disk', 'state': 'solo'}
    answer ('volumes.json', [disk, {
        **row, 'volume': far, 'state': 'client', 'report_age_s': 12,
        'placement': ['beta.example.org', 'gamma.example.org'],
        'served_by': 'beta.example.org',
        'problems': [{'text': 'beta does not answer'}]}])
    judge ('diverged', 'critical', [
        {'severity': 'critical', 'subject': 'disk', 'text': 'both written'},
        {'severity': 'warning', 'subject': '<pool>', 'text': '91 %',
         'affects': [far]}], ['a rebuild would not fit'])
    shows ('#verdict.bad #problems .bad', 'critical disk: both written.')
    shows ('#problems .warn', f'warning <pool>: 91 %. Affects {far}.')
    shows ('#problems .idle', 'note a rebuild would not fit')
    shows ('#others', '1 volume here, 1 on other hosts, 2 need attention')
    shows ('#volumes li:nth-child(2) .state.bad', 'stopped')
    shows ('#volumes .problem:not(:empty)', 'beta does not answer.')
    picture ('verdict', True)
    page.size (390, 844, True)
    page.wait ('[...document.querySelectorAll ("#volumes li > :first-child")]'
               '.every (name => name.offsetHeight < 50)')
    page.size (1280, 800)

    # An excuse hides the node's problem and its advice, also without a monitor.
    answer ('status.json', {'reason': 'run duetctl resume', 'warnings': [],
                            'problems': [{'text': 'one copy'}]})
    for problems in [], None:
        judge ('move', 'ok', problems, [f'causes: {problems}'])
        page.wait (f'{text ("#problems")} === "note causes: {problems}"')
        shows ('#verdict.idle #reason', 'expected: move in progress')

    # The verdict does not know a node without a VOLUME.conf.
    answer ('volumes.json', [])
    answer ('host.json', {'problems': [], 'notes': [], 'states': {}})
    shows ('#problems', 'problem one copy.')
    shows ('#reason', 'Run duetctl resume')

    assert page.run ('window.sameLoad'), 'the page was loaded anew'
    assert not page.problems, page.problems
END
script=$!
tracked+=("$script")
exec 3< "$dir/ask" 4> "$dir/done"
while read -r -u 3 what; do
  case $what in
    kill)
      kill_node b
      nbdsh "$proxy_uri" 'h.pwrite (os.urandom (32 << 20), 0)'
      ctl a snapshot create monday || fail "$(cat "$dir/says")" ;;
    return)
      # Slow enough to be looked at: the rate is the source's.
      kill_node a
      start_node a "$(http_of a)" resync-rate=2M
      start_node b
      nbdsh "$proxy_uri" 'h.pwrite (b"x", 0)' ;;
    hurry)
      kill_node a
      start_node a "$(http_of a)"
      nbdsh "$proxy_uri" 'h.pwrite (b"x", 0)'
      wait_insync ;;
    away) kill_node a ;;
    back) start_node a "$(http_of a)" ;;
  esac
  echo "$what" >&4
done
wait "$script" || fail "$(tail -n 20 "$dir/browser.log")"
ls "$BUILD"/page/{backup{,-phone}-dark,{backup,failover,resync,away}{,-phone}}\
.png > /dev/null
