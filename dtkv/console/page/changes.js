// Changes as they happen, below a path.

import { watch } from './api.js';
import { button, h, stored, titled } from './dom.js';
import { count, shown, typed } from './format.js';

const KEPT = 500;
const TEXT_MAX = 200;

/** @param {any} value */
const brief = (value) =>
  value === undefined
    ? ''
    : value.text === undefined
      ? '(binary)'
      : value.text.length > TEXT_MAX
        ? `${value.text.slice(0, TEXT_MAX)}…`
        : value.text;

/** @param {any} change @param {number} index */
function line(change, index) {
  const what = change.removed ? 'removed' : change.created ? 'created' : 'changed';
  return h(
    'li',
    {},
    h('span.dim.number', {}, count(index)),
    h(`span.what.${what}`, {}, what),
    h('a', { href: `#/keys/${change.path}` }, stored(shown(change.path))),
    change.previous?.value && h('del', {}, stored(brief(change.previous.value))),
    change.value && h('ins', {}, stored(brief(change.value))),
  );
}

/** @param {string} path @param {AbortSignal} signal */
export async function showChanges(path, signal) {
  const list = h('ol.changes', { 'aria-label': 'Changes, newest first' });
  const state = h('p.dim', { role: 'status' }, 'Connecting …');
  let paused = false;
  /** @type {HTMLElement[]} */
  let kept = [];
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
  };
  const pause = button('Pause', () => {
    paused = !paused;
    pause.setAttribute('aria-pressed', String(paused));
    pause.textContent = paused ? 'Resume' : 'Pause';
    add(kept);
    kept = [];
  });
  pause.setAttribute('aria-pressed', 'false');

  watch(`${path}?previous`, signal, (event, data) => {
    if (event === 'ready') state.textContent = 'Waiting for changes.';
    if (event === 'away' || event === 'ended') {
      state.textContent = `${data.detail || data.text}${event === 'away' ? ' Reconnecting; the watch will resume where it stopped.' : ''}`;
    }
    if (event === 'missed') {
      state.textContent = 'Changes arrived too quickly, so some are not shown.';
    }
    if (event === 'end') state.textContent = 'Waiting for changes.';
    if (event !== 'change') return;
    const items = data.changes.map((/** @type {any} */ change) => line(change, data.index));
    if (paused) {
      kept = [...kept, ...items].slice(-KEPT);
      state.textContent = `Paused. Changes waiting: ${count(kept.length)}.`;
    } else {
      state.textContent = '';
      add(items);
    }
  });

  const where = h('input', {
    value: path ? shown(path) : '',
    placeholder: 'All keys',
    'aria-label': 'Path',
  });
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    // A slash in the path that is shown is part of a name.
    location.hash = `#/watch/${where.value === shown(path) ? path : typed(where.value)}`;
  };
  const go = h('button', {}, 'Watch this path');
  return titled('Changes', h('form.tools', { onsubmit }, where, go, pause, wanted), state, list);
}
