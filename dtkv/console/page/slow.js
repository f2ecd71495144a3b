// The slowest requests, with the time that each spent in each stage.

import { get } from './api.js';
import { h, row, table } from './dom.js';
import { count, moment, span } from './format.js';
import { link } from './lists.js';

/** Stages of a slow request, in the order in which they come. */
const STAGES = [
  ['waited', 'in the queue'],
  ['disk', 'writing to disk'],
  ['quorum', 'waiting for a quorum'],
  ['apply', 'applying and replying'],
];

/** How long each stage took. @param {any} slow */
export function stages(slow) {
  const marks = [slow.taken_us, slow.durable_us, slow.agreed_us, slow.took_us];
  let before = 0;
  return marks.map((mark) => {
    const length = Math.max(0, mark - before);
    before = Math.max(before, mark);
    return length;
  });
}

/** @param {string} _path @param {AbortSignal} signal */
export async function showSlow(_path, signal) {
  const { items } = await get('slow?limit=100', signal);
  const heads = ['Time', 'Request', '#Latency', 'Time per stage', 'Node'];
  const longest = Math.max(...items.map((/** @type {any} */ item) => item.took_us));
  return h(
    'div',
    {},
    h('h1', {}, 'Slowest requests of the last hour'),
    h(
      'p.legend',
      {},
      STAGES.map(([kind, text]) => h('span', {}, h(`i.${kind}`), text)),
    ),
    items.length === 0
      ? h('p.empty', {}, 'No slow requests were recorded.')
      : table(
          heads,
          items.map((/** @type {any} */ slow) => {
            const parts = stages(slow);
            const bar = h(
              'div.bar',
              {
                role: 'img',
                'aria-label': parts
                  .map((part, place) => `${span(part / 1000)} ${STAGES[place][1]}`)
                  .join(', '),
              },
              parts.map((part, place) => {
                const piece = h(`i.${STAGES[place][0]}`, {
                  title: `${span(part / 1000)} ${STAGES[place][1]}`,
                });
                piece.style.width = `${(100 * part) / longest}%`;
                return piece;
              }),
            );
            return row(heads, [
              moment(slow.time_ms),
              h(
                'span',
                {},
                `${slow.operation} `,
                slow.path ? link(slow.path) : '',
                slow.requests > 1 && ` and ${count(slow.requests - 1)} more`,
              ),
              span(slow.took_us / 1000),
              bar,
              String(slow.node),
            ]);
          }),
        ),
  );
}
