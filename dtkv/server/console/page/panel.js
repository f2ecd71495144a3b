// What the panels of a key and of a directory share.

import { isOutage, key } from './api.js';
import { badge, h, stored, terms } from './dom.js';
import { count, label, moment, parent, quoted, shown, span, topicOf } from './format.js';
import { ownName } from './home.js';
import { sessionLink } from './lists.js';
import { read } from './stale.js';
import { writerLabel } from './writers.js';

const REFRESH_MS = 5000;
const PAUSE_MS = 300; // between reads of something that changes all the time
const KNOWN_MAX = 50;

/** The items that were read last, oldest first. @type {Map<string, any>} */
const known = new Map();

/** The names of principals by their numbers, because a stale read has no names. @type {Map<string, string>} */
const writers = new Map();

/** @typedef {{ node: any, error: any }} Reading `node` is null if there is an error */

/** Read an item. If the node does not answer, give what it said last. @param {string} path @returns {Promise<Reading>} */
async function readItem(path) {
  try {
    const node = await read(`keys/${path}?meta`);
    if (node.writer_name) writers.set(node.writer, node.writer_name);
    known.delete(path);
    known.set(path, { ...node, stale: true, readMs: Date.now() });
    if (known.size > KNOWN_MAX) known.delete([...known.keys()][0]);
    return { node, error: null };
  } catch (error) {
    if (isOutage(error) && known.has(path)) return { node: known.get(path), error: null };
    known.delete(path);
    return { node: null, error };
  }
}

/**
 * Draw an item now, and again every few seconds. Reads do not overlap, so an old answer never replaces a new one.
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {(reading: Reading) => Promise<void> | void} draw
 * @returns {() => Promise<void>} draws it again; the first call starts the repetition
 */
export function follow(path, signal, draw) {
  let timer = 0;
  /** @type {Promise<unknown>} */
  let last = Promise.resolve();
  /** @type {Promise<void> | null} */
  let queued = null;
  async function run() {
    queued = null;
    if (signal.aborted) return;
    const reading = await readItem(path);
    if (!signal.aborted) await draw(reading);
  }
  const tick = () => {
    if (signal.aborted) clearInterval(timer);
    else if (!document.hidden) refresh();
  };
  function refresh() {
    timer ||= window.setInterval(tick, REFRESH_MS);
    if (queued) return queued;
    const next = last.then(run);
    const pause = () =>
      new Promise((done) => {
        setTimeout(done, PAUSE_MS);
      });
    queued = next;
    last = next.then(pause, pause);
    return next;
  }
  return refresh;
}

/** Give an element these children, unless it reads the same already. That keeps the focus and the selection. @param {HTMLElement} element @param {...any} children */
export function fill(element, ...children) {
  const next = h('div', {}, children);
  if (next.textContent !== element.textContent) element.replaceChildren(...next.childNodes);
}

/** The directories above an item, and its name. @param {string} path @param {...any} badges */
export function heading(path, ...badges) {
  const above = parent(path).split('/').filter(Boolean);
  const own = path.slice(parent(path).length).replace('/', '');
  return [
    path !== '' &&
      h(
        'nav.crumbs',
        { 'aria-label': 'Path' },
        h('a', { href: '#/keys/' }, 'All keys'),
        above.map((part, at) =>
          h('a', { href: `#/keys/${above.slice(0, at + 1).join('/')}/` }, stored(label(part))),
        ),
      ),
    h('div.title', {}, h('h1', {}, path ? stored(label(own)) : 'All keys'), badges),
  ];
}

/** Says that a reading is stale, if it is. @param {any} reading an item or an error */
export const staleNotice = (reading) =>
  reading?.stale &&
  h(
    'p.notice',
    {},
    badge('Stale', 'warn'),
    reading.readMs
      ? ` The node does not answer. This is the last known state, read at ${moment(reading.readMs)}.`
      : ' No quorum answers. This is the last state that this node knows, and it may be out of date.',
  );

/** @param {any} node */
function writer(node) {
  const named =
    node.writer_name ?? ownName(node.writer) ?? (node.stale && writers.get(node.writer));
  if (named) return stored(named);
  return node.stale && key.known()
    ? 'The name cannot be looked up without a quorum.'
    : writerLabel(node.writer);
}

/** The metadata of an item. @param {string} path @param {any} node @param {...any} own further pairs of a term and its value */
export function facts(path, node, ...own) {
  const bare = path.replace(/\/$/, '');
  const session = node.owner_session;
  return terms([
    ['Path', stored(shown(bare))],
    bare !== '' && quoted(bare) && quoted(bare) !== shown(bare) && ['In a shell', quoted(bare)],
    ['Kind', node.kind],
    ...own,
    node.modify_time_ms && [
      'Modified',
      `${moment(node.modify_time_ms)}, index ${count(node.index)}`,
    ],
    node.create_time_ms && [
      'Created',
      `${moment(node.create_time_ms)}, index ${count(node.create_index)}`,
    ],
    Number(node.writer) > 0 && ['Written by', writer(node)],
    node.left_ms !== undefined && [
      topicOf(node) ? 'Due in' : 'Expires in',
      span(Number(node.left_ms)),
    ],
    session && ['Owned by', sessionLink(session, `path=${bare}`, `session ${session}`)],
  ]);
}
