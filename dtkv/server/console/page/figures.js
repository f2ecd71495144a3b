// The graphs of the whole cluster: requests, latency, memory and keys. The nodes keep their last hour.

import { get } from './api.js';
import { chart } from './chart.js';
import { h } from './dom.js';
import { moment, rounded, size } from './format.js';
import { withGaps } from './graph.js';
import { me } from './home.js';

const EVERY_MS = 5000; // A node makes a new report no sooner.
const LATE_MS = 30000;

/** The last answer, which is drawn while the next one is on its way. @type {Map<'answer', any>} */
const last = new Map();

/** @param {number | null} us */
const inMs = (us) => us && us / 1000;

/** @type {[Parameters<typeof chart>[0], (point: any) => (number | null)[]][]} */
const GRAPHS = [
  [
    { title: 'Requests per second', series: ['per second'], format: rounded },
    (point) => [point.requests],
  ],
  [
    {
      title: 'Latency',
      series: ['median', '99th percentile'],
      format: (ms) => `${rounded(ms)} ms`,
    },
    (point) => [inMs(point.median_us), inMs(point.p99_us)],
  ],
  // A sum would jump where the past of a restarted node begins.
  [
    { title: 'Memory per node', series: ['largest', 'average'], format: size, base: 1024 },
    (point) => [point.largest_memory_bytes, point.memory_bytes / point.nodes],
  ],
  [
    { title: 'Keys and directories', series: ['in all groups'], format: rounded },
    (point) => [point.keys],
  ],
];

/** What the graphs lack. @param {any} answer */
function remarks({ nodes, past, keys, left_out: silent }) {
  const late = nodes.filter(
    (/** @type {any} */ node) => node.started_ms > past[0]?.time_ms + LATE_MS,
  );
  const isCounted = nodes.length <= past.at(-1)?.nodes || past.length === 0 || late.length > 0;
  return [
    silent.length > 0 && `The graphs leave out node ${silent.join(', ')}, which did not answer.`,
    ...late.map(
      (/** @type {any} */ node) =>
        `Node ${node.id} started at ${moment(node.started_ms).slice(-8)}, so earlier points leave it out.`,
    ),
    !isCounted && 'The graphs leave out nodes that have just started.',
    keys === null && 'Keys are counted only if there are at most 100 groups, and all answer.',
  ];
}

/** @param {AbortSignal} signal @returns {HTMLElement} */
export function figures(signal) {
  if (!me.operate) return h('div');
  const charts = GRAPHS.map(([options]) => chart(options));
  const boxes = h(
    'div.graphs',
    {},
    charts.map(({ box }) => box),
  );
  const note = h('p.dim');

  /** @param {any} [answer] */
  function draw(answer) {
    charts.forEach((each, at) => each.draw(withGaps(answer?.past ?? [], GRAPHS[at][1])));
    note.textContent = answer ? remarks(answer).filter(Boolean).join(' ') : '';
    last.set('answer', answer);
  }

  async function repeat() {
    if (signal.aborted) return;
    try {
      if (!document.hidden) draw(await get('cluster/figures?past', signal));
    } catch (/** @type {any} */ error) {
      if (signal.aborted) return;
      boxes.hidden = error.status === 403;
      note.textContent = boxes.hidden
        ? 'The graphs need the operate permission.'
        : `The graphs are out of date: ${error.message}`;
      if (boxes.hidden) return;
    }
    setTimeout(repeat, EVERY_MS);
  }

  draw(last.get('answer'));
  repeat();
  return h('div', {}, boxes, note);
}
