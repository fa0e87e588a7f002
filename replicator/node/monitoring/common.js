// SPDX-License-Identifier: BSD-3-Clause
// The functions that the pages of a node and of a cluster share.
const SVG = 'http://www.w3.org/2000/svg';
const $ = (id) => document.getElementById (id);

// ------------------------------------------------------------------ text

function put (element, text)
{
  if (element.textContent !== text)
    element.textContent = text;
}

function make (name, text, className)
{
  const element = document.createElement (name);
  if (text !== undefined)
    element.textContent = text;
  if (className)
    element.className = className;
  return element;
}

function group (name, className, ...children)
{
  const element = make (name, undefined, className);
  element.append (...children);
  return element;
}

// Keeps an unchanged element as it is, so that its text can be selected.
function fill (id, data, build)
{
  const text = JSON.stringify (data);
  if ($ (id).shown !== text)
    $ (id).replaceChildren (...build (data));
  $ (id).shown = text;
}

const amount = (n, word) => n + ' ' + word + (n === 1 ? '' : 's');

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

function bytes (n)
{
  let unit = 0;
  while (n >= 1024 && unit < UNITS.length - 1) {
    n /= 1024;
    unit++;
  }
  return (unit > 0 && n < 100 ? n.toFixed (1).replace ('.0', '')
                              : Math.round (n)) + ' ' + UNITS[unit];
}

const clock = (ms) => new Date (ms).toLocaleTimeString ('en-GB');

// --------------------------------------------------------------- verdict

const SIGNS = { ok: 'M7.5 12.5l3 3 6-6.5', warn: 'M12 7v6M12 16.5v.1',
                bad: 'M8.5 8.5l7 7M15.5 8.5l-7 7', idle: 'M8 12h8' };

function setTone (element, tone)
{
  element.classList.remove ('ok', 'warn', 'bad', 'idle');
  element.classList.add (tone);
}

function setIcon (tone)
{
  let icon = document.querySelector ('link');
  const color = getComputedStyle (document.documentElement)
    .getPropertyValue ('--' + tone).trim ();
  const href = 'data:image/svg+xml,' + encodeURIComponent ('<svg xmlns="'
    + SVG + '" viewBox="0 0 34 34" fill="none" stroke="' + color
    + '" stroke-width="4"><circle cx="12" cy="17" r="9"/><circle cx="22" '
    + 'cy="17" r="9"/></svg>');
  if (!icon) {
    icon = document.createElement ('link');
    icon.rel = 'icon';
    document.head.append (icon);
  }
  if (icon.href !== href)
    icon.href = href;
}

function setVerdict (text, reason, tone)
{
  if ($ ('headline').textContent !== text)
    put ($ ('say'), text + ' ' + reason);
  put ($ ('headline'), text);
  put ($ ('reason'), reason);
  setTone ($ ('verdict'), tone);
  $ ('sign').setAttribute ('d', SIGNS[tone]);
  setIcon (tone);
}

// A problem may begin with a name, so it gets no capital letter.
const withPeriod = (text) => text.replace (/([^.!?])$/, '$1.');

const sentence = (text) => text.charAt (0).toUpperCase ()
  + withPeriod (text).slice (1);

const TONES = { ok: 'ok', warning: 'warn', critical: 'bad', unknown: 'idle' };

// Returns the label and its tone.  A job or a maintenance has no colour.
function stateOf (verdict, v)
{
  const { state, severity } = verdict.states[v.volume]
    || { state: 'unknown', severity: 'unknown' };
  return [state, severity === 'ok' && state !== 'healthy' ? 'idle'
    : TONES[severity]];
}

const needsAttention = (verdict, v) =>
  ['warn', 'bad'].includes (stateOf (verdict, v)[1]);

const affectsText = (names) => names.length === 0 ? ''
  : ' Affects ' + names.slice (0, 4).join (', ')
    + (names.length > 4 ? ' and ' + (names.length - 4) + ' more.' : '.');

// A problem that no verdict has judged has no severity.
const problemItem = ({ severity, subject, text, affects = [] }) =>
  group ('li', TONES[severity] || 'warn',
    make ('span', severity || 'problem', 'tag'), ' ',
    ...(subject ? [make ('b', subject), ': '] : []),
    withPeriod (text) + affectsText (affects));

const noteItem = (text) => group ('li', 'idle', make ('span', 'note', 'tag'),
  ' ' + text);

// The same lines as "duetctl health": each cause once, and then the notes.
function showProblems (causes, notes)
{
  fill ('problems', [causes, notes],
        () => [...causes.map (problemItem), ...notes.map (noteItem)]);
}
