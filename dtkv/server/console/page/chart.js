// A chart of values over time, with axes and the values under the pointer.

import { h, svg } from './dom.js';
import { moment } from './format.js';

const WIDTH_MS_MIN = 60000;

/** @typedef {{ ms: number, values: (number | null)[] }} Point A null leaves a gap in its line. */

/** @param {number} ms */
const clock = (ms) => moment(ms).slice(-8);

/** The top of the axis: a round number. @param {number} peak @param {number} base of the units */
function top(peak, base) {
  const unit = base ** Math.floor(Math.log(peak || 1) / Math.log(base));
  const step = unit * 10 ** Math.floor(Math.log10((peak || 1) / unit));
  return ([2, 4, 6, 8, 10].find((factor) => factor * step >= peak) ?? 12) * step;
}

/** @param {string} text @param {string} axis @param {Record<string, string>} place */
function tick(text, axis, place) {
  const element = h(`span.tick.${axis}`, {}, text);
  Object.assign(element.style, place);
  return element;
}

/**
 * @param {{ title: string, series: string[], format: (value: number) => string, base?: number, unit?: string }} options
 */
export function chart({ title, series, format, base = 1000, unit = '' }) {
  const newest = h('strong', {}, '–');
  const drawing = h('div.drawing');
  const cursor = h('div.cursor', { hidden: true });
  const reading = h('div.reading', { hidden: true });
  const text = (/** @type {number | null | undefined} */ value) =>
    typeof value === 'number' ? format(value) : '–';
  /** @type {(Point & { x: number })[]} */
  let shown = [];

  /** @param {PointerEvent} event */
  function read(event) {
    const { left, width } = drawing.getBoundingClientRect();
    const distance = (/** @type {{ x: number }} */ point) =>
      Math.abs(point.x - (100 * (event.clientX - left)) / width);
    const [near] = [...shown].sort((a, b) => distance(a) - distance(b));
    cursor.hidden = reading.hidden = !near || event.type === 'pointerleave';
    if (!near) return;
    const values = series.map((name, number) => `${text(near.values[number])} ${name}`);
    reading.textContent = `${clock(near.ms)}: ${values.join(', ')}`;
    cursor.style.left = `${near.x}%`;
    reading.style.left = `${near.x}%`;
    reading.style.transform = `translateX(-${near.x}%)`;
  }

  const key = series.map((name, number) => h('span', {}, h(`i.series-${number + 1}`), name));
  return {
    box: h(
      'figure.graph',
      { 'aria-label': title },
      h('figcaption', {}, h('div', {}, title), newest, unit && ` ${unit}`),
      series.length > 1 && h('div.key', {}, key),
      h('div.plot', { onpointermove: read, onpointerleave: read }, drawing, cursor, reading),
    ),
    /** @param {Point[]} points oldest first */
    draw(points) {
      const end = points.at(-1)?.ms ?? Date.now();
      const width = Math.max(WIDTH_MS_MIN, end - (points[0]?.ms ?? end));
      const high = top(Math.max(0, ...points.flatMap((p) => p.values.map((v) => v ?? 0))), base);
      shown = points.map((point) => ({ ...point, x: 100 - (100 * (end - point.ms)) / width }));
      const lines = series.map((_name, number) => {
        const steps = shown.map(({ x, values }, at) => {
          const value = values[number];
          if (value === null) return '';
          const place = `${x} ${100 - (100 * value) / high}`;
          return typeof shown[at - 1]?.values[number] === 'number' ? `L${place}` : `M${place}h0`;
        });
        const path = svg('path', { class: 'line', d: steps.join('') });
        return svg('g', { class: `series-${number + 1}` }, path);
      });
      const levels = [0, 50, 100];
      drawing.replaceChildren(
        svg(
          'svg',
          { viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
          ...levels.map((y) => svg('line', { x1: 0, x2: 100, y1: y, y2: y })),
          ...lines,
        ),
        ...levels.map((y) => tick(format(high * (1 - y / 100)), 'y', { top: `${y}%` })),
        tick(clock(end - width), 'x', { left: '0' }),
        tick(clock(end), 'x', { right: '0' }),
      );
      newest.textContent = text(points.at(-1)?.values[0]);
    },
  };
}
