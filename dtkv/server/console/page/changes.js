// Changes as they happen, below a path.

import { get, watch } from './api.js';
import { button, h, lines, stored, titled } from './dom.js';
import { MASK, count, moment, parent, shown, typed } from './format.js';
import { me, permitted } from './home.js';
import { link } from './lists.js';
import { nodeMs, showPast } from './past.js';
import { isTypesKey } from './types.js';
import { isMarker } from './write.js';
import { namedWriter, writerLabel } from './writers.js';

const KEPT = 500;
const TEXT_MAX = 200;
const WATCHES_MAX = 10;
const LOG_PAGES_MAX = 10;

let lookups = 0;
/** @type {Promise<any>} */
let lastLookup = Promise.resolve();

/** @param {any} value */
const brief = (value) =>
  value === undefined
    ? ''
    : value.text === undefined
      ? '(binary)'
      : value.text.length > TEXT_MAX
        ? `${value.text.slice(0, TEXT_MAX)}…`
        : value.text;

/**
 * The write that removed a key, from the log of a path with versions. Below a mount point, the event's index
 * is that of another group, so this is the first write to the key after its previous state.
 * @param {any} change
 */
async function findRemoval({ path, previous }) {
  const bare = (/** @type {string} */ text) => text.replace(/\/$/, '');
  let found = null;
  let before = '';
  for (let pages = 0; previous && pages < LOG_PAGES_MAX; pages++) {
    const { items, next } = await get(`log/${path}?limit=10${before}`);
    for (const write of items) {
      if (write.index <= previous.index) return found;
      const own = write.changes.find((/** @type {any} */ each) => bare(each.path) === bare(path));
      if (own) found = own.change === 'remove' ? write : null;
    }
    if (next === null) return found;
    before = `&before=${next}`;
  }
  return null;
}

/** The same, one at a time. @param {any} change @param {AbortSignal} signal */
function removal(change, signal) {
  const number = ++lookups;
  const isShown = () => !signal.aborted && lookups - number < KEPT;
  lastLookup = lastLookup.then(() => isShown() && findRemoval(change)).catch(() => null);
  return lastLookup;
}

/** The changes of a write that get a line. @param {any[]} all */
function listed(all) {
  const keys = all.filter((change) => !isTypesKey(change.path));
  return keys.length > 0 ? keys : all;
}

/** The last lines of one write. @param {any[]} all its changes @param {AbortSignal} signal */
function entries(all, signal) {
  // A key that moves with its directory keeps its own time and writer.
  const [written] = all
    .filter((change) => !change.removed)
    .sort((a, b) => b.modify_time_ms - a.modify_time_ms);
  const changes = listed(all);
  const logged = !written && changes.length > 0 && removal(changes[0], signal);
  return changes.slice(-KEPT).map((change) => {
    const text = (/** @type {any} */ item) =>
      lines(change.secret || change.previous?.secret ? MASK : brief(item.value));
    const who = h('span.who', {}, written ? namedWriter(written.writer) : writerLabel('0'));
    if (logged) {
      logged.then(
        (write) => write && who.replaceChildren(writerLabel(write.writer, write.writer_name)),
      );
    }
    const ms = written?.modify_time_ms ?? nodeMs();
    const title = moment(ms) + (written ? `, index ${count(written.index)}` : '');
    const line = (/** @type {string} */ what, /** @type {any[]} */ ...parts) =>
      h(
        'li',
        {},
        h('time.dim', { title }, moment(ms).slice(-8)),
        h(`span.what.${what}`, {}, what),
        parts,
        who,
      );
    return isTypesKey(change.path)
      ? line(
          'changed',
          link(parent(change.path)),
          h('span.dim', {}, 'types, order or secret marks'),
        )
      : line(
          change.removed ? 'removed' : change.created ? 'created' : 'changed',
          link(change.path),
          (change.previous?.value || change.previous?.secret) &&
            h('del', {}, text(change.previous)),
          !change.removed && (change.value || change.secret) && h('ins', {}, text(change)),
        );
  });
}

/** @param {string} path @param {AbortSignal} signal */
export async function showChanges(path, signal) {
  const list = h('ol.changes', { 'aria-label': 'Changes, newest first' });
  const state = h('p.dim', { role: 'status' }, 'Connecting …');
  const missed = h('p.notice', { role: 'alert', hidden: true });
  const cut = h('p.notice', { hidden: true });
  let total = 0;
  let paused = false;
  const wanted = h('input', {
    type: 'search',
    placeholder: 'Filter',
    'aria-label': 'Filter changes by text',
  });
  const fits = (/** @type {HTMLElement} */ item) => {
    item.hidden = !(item.textContent ?? '').toLowerCase().includes(wanted.value.toLowerCase());
  };
  wanted.addEventListener('input', () =>
    [...list.children].forEach((item) => fits(/** @type {HTMLElement} */ (item))),
  );

  const add = (/** @type {HTMLElement[]} */ items) => {
    items.forEach(fits);
    list.prepend(...items.reverse());
    while (list.children.length > KEPT) list.lastChild?.remove();
    cut.hidden = total <= KEPT;
    cut.textContent = `These are the last ${KEPT} of ${count(total)} changes, so ${count(total - KEPT)} are left out. Watch a narrower path to see more.`;
  };
  const pause = button('Pause', () => {
    paused = !paused;
    pause.setAttribute('aria-pressed', String(paused));
    pause.textContent = paused ? 'Resume' : 'Pause';
    draw();
  });
  pause.setAttribute('aria-pressed', 'false');

  /** Why a subtree is not followed at the moment. @type {Map<string, string>} */
  const problems = new Map();
  /** @type {HTMLElement[]} */
  let kept = [];
  let waiting = 0;

  /** @param {any[]} changes of several writes */
  function take(changes) {
    const writes = [...Map.groupBy(changes, (change) => change.event).values()];
    const number = writes.reduce((sum, all) => sum + listed(all).length, 0);
    total += number;
    waiting += number;
    kept = [...kept, ...writes.slice(-KEPT).flatMap((all) => entries(all, signal))].slice(-KEPT);
  }

  function draw() {
    if (!paused && waiting > 0) {
      add(kept);
      [kept, waiting] = [[], 0];
    }
    const usual = paused
      ? `Paused. Changes waiting: ${count(waiting)}.`
      : total > 0
        ? ''
        : 'Waiting for changes.';
    const text = [...new Set(problems.values())].join(' ') || usual;
    if (state.textContent !== text) state.textContent = text;
    state.className = problems.size > 0 ? 'notice' : 'dim';
  }

  /** @param {string} top @param {string} event @param {any} data */
  function onEvent(top, event, data) {
    problems.delete(top);
    if (event === 'changes') {
      take(data.filter((/** @type {any} */ change) => !isMarker(change.path)));
    } else if (event === 'missed') {
      missed.textContent = `Some changes before ${moment(nodeMs())} are left out, because the node no longer had them.`;
      missed.hidden = false;
    } else {
      const outlook =
        event === 'away' ? ' Reconnecting; the watch will resume where it stopped.' : '';
      problems.set(top, `${top && `${shown(top)}: `}${data.message}${outlook}`);
    }
    draw();
  }
  const tops = permitted('watch', path);
  for (const top of tops.slice(0, WATCHES_MAX)) {
    watch(`${top}?previous`, signal, (event, data) => onEvent(top, event, data));
  }
  const others = tops
    .slice(WATCHES_MAX)
    .map((top) => [' ', h('a', { href: `#/watch/${top}` }, stored(shown(top)))]);

  const where = h('input', {
    value: path ? shown(path) : '',
    placeholder: me.watch.includes('') ? 'All keys' : 'All your keys',
    'aria-label': 'Path',
  });
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    // A slash in the path that is shown is part of a name.
    location.hash = `#/watch/${where.value === shown(path) ? path : typed(where.value)}`;
  };
  const go = h('button', {}, 'Watch this path');
  return titled(
    'Changes',
    h('form.tools', { onsubmit }, where, go, pause, wanted),
    others.length > 0 &&
      h('p.notice', {}, 'These subtrees are not included. Watch them one at a time:', others),
    state,
    missed,
    cut,
    list,
    h('h2', {}, 'Earlier writes'),
    permitted('read', path)
      .slice(0, WATCHES_MAX)
      .map((top) => [top !== path && h('h3', {}, stored(shown(top))), showPast(top, wanted)]),
  );
}
