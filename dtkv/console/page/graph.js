// A line graph of the values that the page has seen in the last five minutes.

import { h, svg } from './dom.js';
import { count, span } from './format.js';

const WINDOW_MS = 300000;
const WINDOW_MS_MIN = 10000;

/** @param {number} value */
const rounded = (value) => (value < 10 ? String(+value.toFixed(1)) : count(Math.round(value)));

/** @param {string} title @param {string} unit */
export function graph(title, unit) {
  /** @type {{ ms: number, value: number | null }[]} */
  let points = [];
  const line = svg('path', {});
  const plot = svg('svg', {
    viewBox: '0 0 100 100',
    preserveAspectRatio: 'none',
    'aria-hidden': 'true',
  });
  plot.append(line);
  const newest = h('strong');
  const scale = h('div.dim');
  return {
    box: h('figure.graph', {}, h('figcaption', {}, `${title}: `, newest), plot, scale),
    /** @param {number | null} value null leaves a gap in the line */
    add(value) {
      const now = performance.now();
      points = [...points.filter(({ ms }) => now - ms <= WINDOW_MS), { ms: now, value }];
      const width = Math.max(WINDOW_MS_MIN, now - points[0].ms);
      const peak = Math.max(...points.map((point) => point.value ?? 0));
      const steps = points.map((point, place) => {
        if (point.value === null) return '';
        const x = 100 - (100 * (now - point.ms)) / width;
        const y = 100 - (100 * point.value) / (peak || 1);
        return place === 0 || points[place - 1].value === null ? `M${x} ${y}h0` : `L${x} ${y}`;
      });
      line.setAttribute('d', steps.join(''));
      newest.textContent = value === null ? '–' : `${rounded(value)} ${unit}`;
      scale.textContent = `Last ${span(width)}, peak ${rounded(peak)}`;
    },
  };
}
