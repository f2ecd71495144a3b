// A graph of the last hour: what the node has kept, followed by what the page has seen since.

import { chart } from './chart.js';
import { h } from './dom.js';
import { rounded } from './format.js';

const WINDOW_MS = 3600000;
const STEP_MS = 10000; // between the node's points

/** Points of the node, with a gap where a step is missing. @param {any[]} past @param {(point: any) => (number | null)[]} values */
export const withGaps = (past, values) =>
  past.flatMap((point, at) => {
    const own = { ms: point.time_ms, values: values(point) };
    const gap = { ms: own.ms - STEP_MS, values: own.values.map(() => null) };
    return own.ms - past[at - 1]?.time_ms > STEP_MS ? [gap, own] : [own];
  });

/** Says why a past is missing, if it is. @param {any[]} pasts fields `past` of the API @param {any[]} topics */
export const pastNote = (pasts, topics) =>
  pasts.some((past) => !past.complete) &&
  topics.some((topic) => topic.time_ms && Date.now() - topic.time_ms > 2 * STEP_MS) &&
  h(
    'p.dim',
    {},
    'Part of the last hour is missing. A node keeps it for up to 1000 topics and queues, in the groups that it hosts.',
  );

/** @param {string} title @param {string} unit */
export function graph(title, unit) {
  const { box, draw } = chart({ title, series: [unit], format: rounded, unit });
  /** @type {import('./chart.js').Point[]} */
  let points = [];
  let aheadMs = 0; // The node's clock may be ahead of the browser's.
  let hasJustBegun = false;
  return {
    box,
    /** @param {any[]} past the node's points @param {string} field */
    begin(past, field) {
      points = withGaps(past, (point) => [point[field]]);
      aheadMs = Math.max(0, (points.at(-1)?.ms ?? 0) - Date.now());
      hasJustBegun = true;
    },
    /** @param {number | null} value null leaves a gap in the line */
    add(value) {
      const ms = Date.now() + aheadMs;
      points = points.filter((point) => ms - point.ms <= WINDOW_MS);
      // The first answer gives no rate, and that is no reason for a gap.
      if (value !== null || !hasJustBegun) points.push({ ms, values: [value] });
      hasJustBegun = false;
      draw(points);
    },
  };
}
