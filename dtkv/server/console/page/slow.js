// The slowest requests, with the time that each spent in each stage.

import { get } from './api.js';
import { h, table, titled } from './dom.js';
import { count, moment, span } from './format.js';
import { live } from './live.js';
import { link } from './lists.js';

const ITEMS_MAX = 100;

/** The stages of a request in a node. The API gives the duration of each as `NAME_us`. */
const STAGES = [
  ['queue', 'in the queue'],
  ['leader', 'waiting for a leader'],
  ['disk', 'writing to disk'],
  ['quorum', 'waiting for a quorum'],
  ['apply', 'applying and replying'],
];

/**
 * A bar with a piece for each stage that took any time.
 * @param {any} slow
 * @param {number} longest The microseconds that fill the bar.
 */
function bar(slow, longest) {
  const pieces = STAGES.filter(([name]) => slow[`${name}_us`] > 0).map(([name, text]) => {
    const length = slow[`${name}_us`];
    const piece = h(`i.stage-${name}`, { title: `${span(length / 1000)} ${text}` });
    piece.style.width = `${(100 * length) / longest}%`;
    return piece;
  });
  const label = pieces.map((piece) => piece.title).join(', ');
  return h('div.bar', { role: 'img', 'aria-label': label }, pieces);
}

/** @param {any} answer */
function draw({ items, left_out: silent }) {
  const heads = ['Time', 'Request', '#Latency', 'Time per stage', 'Node'];
  const longest = Math.max(...items.map((/** @type {any} */ item) => item.took_us));
  return [
    silent.map((/** @type {number} */ id) =>
      h('p.bad', {}, `Node ${id} is left out: it does not answer.`),
    ),
    items.length === 0
      ? h('p.empty', {}, 'No slow requests were recorded.')
      : table(heads, items, (slow) => [
          moment(slow.time_ms),
          h(
            'span',
            {},
            `${slow.operation} `,
            slow.path ? link(slow.path) : '',
            slow.requests > 1 && ` and ${count(slow.requests - 1)} more`,
          ),
          span(slow.took_us / 1000),
          bar(slow, longest),
          String(slow.node),
        ]),
    items.length === ITEMS_MAX &&
      h('p.dim', {}, `These are the slowest ${ITEMS_MAX}. Run "dtctl slow" for more.`),
  ];
}

/** @param {string} _path @param {AbortSignal} signal */
export async function showSlow(_path, signal) {
  const list = await live((stop) => get(`slow?limit=${ITEMS_MAX}`, stop), null, draw, signal);
  return titled(
    'Slowest requests of the last hour',
    h(
      'p',
      {},
      'These times run from a request’s arrival at the node until its reply is ready. To add the client’s network and retries, run ',
      h('code', {}, 'dtctl put --trace'),
      ' or ',
      h('code', {}, 'dtctl get --trace'),
      ' on the machine of that client.',
    ),
    h(
      'p.legend',
      {},
      STAGES.map(([kind, text]) => h('span', {}, h(`i.stage-${kind}`), text)),
    ),
    list.parts,
  );
}
