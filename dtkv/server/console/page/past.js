// The writes below a path that the nodes still have in their logs, each with a way back to before it.

import { get } from './api.js';
import { button, h, lines, stored } from './dom.js';
import { changeList } from './form.js';
import { count, moment } from './format.js';
import { tryGoingBack, writer } from './history.js';

const MINUTE_MS = 60000;
/** @type {[string, number][]} */
const PERIODS = [
  ['20 minutes', 20 * MINUTE_MS],
  ['2 hours', 120 * MINUTE_MS],
  ['24 hours', 1440 * MINUTE_MS],
  ['All that is kept', Infinity],
];

const written = (/** @type {number} */ ms) => new Date(ms).toISOString();

/**
 * The moment just before a write. A time holds in all groups, but cannot part two writes of one millisecond.
 * @param {any} item @param {any} [older] the write before it
 */
const before = (item, older) =>
  older?.time_ms === item.time_ms ? { index: older.index } : { time: written(item.time_ms - 1) };

/** @param {string} path @param {any} item a write @param {any} older @param {() => unknown} done */
function entry(path, item, older, done) {
  const wrong = h('div');
  const about = [writer(item), `index ${count(item.index)}`].filter(Boolean).join(' · ');
  const back = () => tryGoingBack(wrong, path, { do: 'revert', ...before(item, older) }, done);
  return h(
    'li.card',
    {},
    h('strong', {}, moment(item.time_ms)),
    ' ',
    h('span.dim', {}, stored(about)),
    item.message && h('p', {}, lines(item.message)),
    changeList(item),
    h(
      'div.tools',
      {},
      button('Revert to here', back),
      h('span.dim', {}, 'Takes back this write and all later ones.'),
    ),
    wrong,
  );
}

/**
 * A section that says how far back the past reaches. It reads the past only on request, because the node has to
 * replay its log for that.
 * @param {string} top of a key or a directory
 */
export function showPast(top) {
  const path = top.replace(/\/$/, '');
  const reach = h('p.dim');
  const state = h('p');
  const list = h('ol.past', { 'aria-label': 'Earlier writes, newest first' });
  const period = h(
    'select',
    { 'aria-label': 'How far back' },
    PERIODS.map(([name]) => h('option', {}, name)),
  );
  let [since, until] = ['', ''];

  async function readReach() {
    const { past_from_ms: ms } = await get(`log/${path}?reach`);
    reach.textContent = ms
      ? `The past reaches back to ${moment(ms)}.`
      : 'This node keeps no past for this path.';
    return ms ?? 0;
  }

  /** @param {boolean} isFirst */
  async function readPage(isFirst) {
    if (isFirst) {
      const wanted = Date.now() - PERIODS[period.selectedIndex][1];
      [since, until] = [written(Math.max(wanted, await readReach(), 1)), ''];
      list.replaceChildren();
    }
    const page = await get(`log/${path}?since=${since}${until && `&until=${until}`}`);
    /** @type {any[]} */
    const items = page.items;
    list.append(...items.map((item, at) => entry(path, item, items[at + 1], () => load(true))));
    until = page.next_until ?? '';
  }

  /** @param {boolean} isFirst */
  async function load(isFirst) {
    show.disabled = older.disabled = true;
    state.className = 'dim';
    state.textContent = 'Waiting for the node to replay its log …';
    try {
      await readPage(isFirst);
      state.textContent = list.children.length > 0 ? '' : 'Nothing has changed in that period.';
    } catch (error) {
      state.className = 'error';
      state.replaceChildren(stored(/** @type {Error} */ (error).message));
    }
    show.disabled = older.disabled = false;
    older.hidden = !until;
  }

  const show = button('Show the past', () => load(true));
  const older = button('Show older writes', () => load(false), '.quiet');
  older.hidden = true;
  readReach().catch(() => {}); // Showing the past asks again, and then says what is wrong.
  return h('section', {}, reach, h('div.tools', {}, period, show), state, list, older);
}
