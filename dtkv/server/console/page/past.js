// The writes below a path that the nodes still have in their logs, each with the ways to take it back.

import { get } from './api.js';
import { button, h, lines, stored } from './dom.js';
import { changeList } from './form.js';
import { count, moment, shown } from './format.js';
import { tryGoingBack, writer } from './history.js';

const MINUTE_MS = 60000;
/** @type {[string, number][]} */
const PERIODS = [
  ['20 minutes', 20 * MINUTE_MS],
  ['2 hours', 120 * MINUTE_MS],
  ['24 hours', 1440 * MINUTE_MS],
  ['All that is kept', Infinity],
];
const OPEN_MAX = 3; // A write with more changes shows only its summary at first.
const TRIES_MAX = 4; // Each group below the path may name a later start.

let aheadMs = 0; // of the node's clock

/** The time by the node's clock, once a view has asked for the past. */
export const nodeMs = () => Date.now() + aheadMs;

/** @param {string} path @returns {Promise<{ past_from_ms: number | null, now_ms: number }>} */
async function readReach(path) {
  const reach = await get(`log/${path.replace(/\/$/, '')}?reach`);
  aheadMs = reach.now_ms - Date.now();
  return reach;
}

const bare = (/** @type {string} */ path) => shown(path.replace(/\/$/, ''));

/** What a write did, in one line. @param {any} item */
function summary({ counts, changes }) {
  if (!counts) return `More than ${count(changes.length)} changes`;
  const { rename, renamed } = counts;
  const parts = [
    rename && `renamed ${bare(rename.from)} to ${bare(rename.to)}`,
    renamed > 1 && rename && `with ${count(renamed - 1)} keys and directories in it`,
    ...['renamed', 'created', 'changed', 'removed'].map(
      (what) =>
        counts[what] > 0 && !(what === 'renamed' && rename) && `${count(counts[what])} ${what}`,
    ),
  ].filter(Boolean);
  const text = parts.join(', ') || 'changed types, marks or the order of names';
  return text[0].toUpperCase() + text.slice(1);
}

/** What the filter searches in a change. @param {any} change */
const textOf = (change) =>
  [bare(change.path), bare(change.moved_from ?? ''), change.before?.text, change.after?.text].join(
    '\n',
  );

/**
 * The card of a write, and a function that narrows it to what has a text.
 * @param {string} path @param {any} item @param {() => unknown} done
 */
function entry(path, item, done) {
  const wrong = h('div');
  const about = [writer(item), `index ${count(item.index)}`].filter(Boolean).join(' · ');
  const title = summary(item);
  const back = (/** @type {import('./history.js').Request} */ request) => () =>
    tryGoingBack(wrong, path, request, done);
  const body = h('div');
  let { changes } = item;
  const draw = () => body.replaceChildren(details.open ? changeList({ ...item, changes }) : '');
  const details = h('details', { ontoggle: draw }, h('summary', {}, stored(title)), body);
  const card = h(
    'li.card',
    {},
    h('strong', {}, moment(item.time_ms)),
    ' ',
    h('span.dim', {}, stored(about)),
    item.message && h('p', {}, lines(item.message)),
    h(
      'div.tools',
      {},
      button('Undo only this', back({ do: 'undo', index: item.index })),
      item.revert_to && [
        button('Revert to here', back({ do: 'revert', ...item.revert_to })),
        h('span.dim', {}, 'A revert also takes back all later writes.'),
      ],
    ),
    wrong,
    details,
  );
  /** @param {string} wanted in lower case */
  function narrow(wanted) {
    const has = (/** @type {string} */ text) => text.toLowerCase().includes(wanted);
    const isWhole = has([about, item.message, title].join('\n'));
    changes = item.changes.filter((/** @type {any} */ change) => isWhole || has(textOf(change)));
    card.hidden = !isWhole && changes.length === 0;
    details.open = !isWhole || changes.length <= OPEN_MAX;
    draw();
  }
  return { card, narrow };
}

/**
 * A section that says how far back the past reaches. It reads the past only on request, because the node has to
 * replay its log for that.
 * @param {string} top of a key or a directory
 * @param {HTMLInputElement} filter
 */
export function showPast(top, filter) {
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
  /** @type {ReturnType<typeof entry>[]} */
  let entries = [];
  const narrow = (/** @type {typeof entries} */ some) =>
    some.forEach((each) => each.narrow(filter.value.toLowerCase()));
  filter.addEventListener('input', () => narrow(entries));

  /** @param {number | null} ms */
  function sayReach(ms) {
    reach.textContent = ms
      ? `The past reaches back to ${moment(ms)}.`
      : 'This node keeps no past for this path.';
  }

  /** If the past is shorter than the period, the refusal ends with the earliest time. */
  async function readLog() {
    for (let tries = 1; ; tries++) {
      try {
        return await get(`log/${path}?limit=1000&since=${since}${until && `&until=${until}`}`);
      } catch (/** @type {any} */ error) {
        const [earliest] = error.message.match(/\d{4}-[\d-]+T[\d:.]+Z$/) ?? [];
        if (error.status !== 410 || !earliest || tries === TRIES_MAX) throw error;
        since = earliest;
        sayReach(Date.parse(earliest));
      }
    }
  }

  /** @param {boolean} isFirst */
  async function readPage(isFirst) {
    if (isFirst) {
      const { past_from_ms: fromMs, now_ms: nowMs } = await readReach(path);
      sayReach(fromMs);
      since = new Date(Math.max(nowMs - PERIODS[period.selectedIndex][1], 1)).toISOString();
      [until, entries] = ['', []];
      list.replaceChildren();
    }
    const page = await readLog();
    /** @type {typeof entries} */
    const added = page.items.map((/** @type {any} */ item) => entry(path, item, () => load(true)));
    narrow(added);
    entries.push(...added);
    list.append(...added.map(({ card }) => card));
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
  readReach(path).then(
    (answer) => sayReach(answer.past_from_ms),
    () => {}, // Showing the past asks again, and then says what is wrong.
  );
  return h('section', {}, reach, h('div.tools', {}, period, show), state, list, older);
}
