// The graphs of the whole cluster: requests, latency, memory and keys. The tab keeps their history.

import { get, limited } from './api.js';
import { chart } from './chart.js';
import { h } from './dom.js';
import { count, size } from './format.js';

const HISTORY = 'dongting-figures';
const EVERY_MS = 5000; // A node makes a new report no sooner.
const KEEP_MS = 900000;

/** @param {number} value */
const rounded = (value) => (value < 100 ? String(+value.toPrecision(2)) : count(Math.round(value)));

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

/**
 * The latency in ms that this share of the requests between two answers stayed below.
 * @param {[any, any][]} pairs each node's earlier and later figures @param {number} share
 */
function quantile(pairs, share) {
  const wanted = share * sum(pairs.map(([before, now]) => now.requests - before.requests));
  const within = (/** @type {any} */ node, /** @type {number} */ us) =>
    node.latency.findLast((/** @type {any} */ bucket) => bucket.up_to_us <= us)?.requests ?? 0;
  if (wanted === 0) return null;
  let below = { us: 0, requests: 0 };
  for (const { up_to_us: us } of pairs.find(([, now]) => now.latency.length)?.[1].latency ?? []) {
    const requests = sum(pairs.map(([before, now]) => within(now, us) - within(before, us)));
    if (requests >= wanted) {
      const part = (wanted - below.requests) / (requests - below.requests);
      return (below.us + part * (us - below.us)) / 1000;
    }
    below = { us, requests };
  }
  return below.us / 1000;
}

/**
 * The values between two answers. Rates are left out while a node has just come or restarted.
 * @param {any} before may be null @param {any} now
 */
function measure(before, now) {
  /** @type {[any, any][]} */
  const pairs = now.nodes.map((/** @type {any} */ node) => [
    before?.nodes.find(
      (/** @type {any} */ old) => old.id === node.id && old.started_ms === node.started_ms,
    ),
    node,
  ]);
  const hasRates =
    pairs.length > 0 && pairs.every(([old, node]) => old && old.time_ms < node.time_ms);
  const rate = (/** @type {[any, any]} */ [old, node]) =>
    (1000 * (node.requests - old.requests)) / (node.time_ms - old.time_ms);
  return {
    requests: [hasRates ? sum(pairs.map(rate)) : null],
    latency: [0.5, 0.99].map((share) => (hasRates ? quantile(pairs, share) : null)),
    memory: [pairs.length > 0 ? sum(pairs.map(([, node]) => node.memory_bytes)) : null],
    keys: [now.keys],
  };
}

/** @param {AbortSignal} signal @returns {HTMLElement} */
export function figures(signal) {
  const charts = Object.entries({
    requests: chart({ title: 'Requests per second', series: ['per second'], format: rounded }),
    latency: chart({
      title: 'Latency',
      series: ['median', '99th percentile'],
      format: (ms) => `${rounded(ms)} ms`,
    }),
    memory: chart({ title: 'Memory of all nodes', series: ['resident'], format: size, base: 1024 }),
    keys: chart({ title: 'Keys and directories', series: ['in all groups'], format: rounded }),
  });
  const boxes = h(
    'div.graphs',
    {},
    charts.map(([, { box }]) => box),
  );
  const note = h('p.dim');
  /** @type {any[]} */
  let points = JSON.parse(sessionStorage.getItem(HISTORY) ?? '[]');
  /** @type {any} */
  let before = null;

  /** @param {any} values empty for a gap */
  function add(values) {
    const ms = Date.now();
    points = [...points.filter((point) => ms - point.ms < KEEP_MS), { ms, ...values }];
    sessionStorage.setItem(HISTORY, JSON.stringify(points));
    for (const [name, { draw }] of charts) {
      draw(points.map((point) => ({ ms: point.ms, values: point[name] ?? [null, null] })));
    }
  }

  async function refresh() {
    const now = await get('cluster/figures', limited(signal));
    const isRepeated = (/** @type {any} */ node) =>
      before?.nodes.some(
        (/** @type {any} */ old) => old.id === node.id && old.time_ms === node.time_ms,
      );
    if (now.nodes.some(isRepeated)) return; // A node answers with one report for a few seconds.
    add(measure(before, now));
    before = now;
    note.textContent = [
      now.left_out.length > 0 &&
        `The graphs leave out node ${now.left_out.join(', ')}, which did not answer.`,
      now.keys === null && 'Keys are counted only if there are at most 100 groups, and all answer.',
    ]
      .filter(Boolean)
      .join(' ');
  }

  async function repeat() {
    if (signal.aborted) return;
    try {
      if (document.hidden) add({});
      else await refresh();
    } catch (/** @type {any} */ error) {
      if (signal.aborted) return;
      boxes.hidden = error.status === 403;
      note.textContent = boxes.hidden
        ? 'The graphs need the operate permission.'
        : `The graphs are out of date: ${error.message}`;
      if (boxes.hidden) return;
      add({});
    }
    setTimeout(repeat, EVERY_MS);
  }

  add({});
  repeat();
  return h('div', {}, boxes, note);
}
