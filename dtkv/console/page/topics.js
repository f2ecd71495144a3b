// The topics below a directory, and one topic with its consumers. Both views refresh themselves.

import { get } from './api.js';
import { h, row, stored, table } from './dom.js';
import { count, moment, shown, size, span } from './format.js';
import { graph } from './graph.js';
import { leftOut } from './lists.js';
import { messageBrowser } from './messages.js';

const EVERY_MS = 2000;
const ANSWER_MS = 20000;
const PAGE = 200;

/** @param {any} settings */
const retention = (settings) =>
  [
    settings.keep_ms && span(Number(settings.keep_ms)),
    settings.max_bytes && size(Number(settings.max_bytes)),
    settings.max_messages && `${count(settings.max_messages)} messages`,
    settings.until_consumed && 'until consumed',
    settings.refuse_when_full && 'refuses when full',
  ]
    .filter(Boolean)
    .join(', ') || 'unlimited';

/** Null if there are no consumers. @param {any[]} topics @returns {number | null} */
const largestLag = (topics) =>
  topics
    .flatMap((topic) => topic.consumers)
    .reduce((most, consumer) => Math.max(most ?? 0, consumer.lag), null);

/** The graphs of some topics together. */
function graphs() {
  const rate = graph('Publish rate', 'per second');
  const lag = graph('Largest lag', 'messages');
  /** A topic that is removed and added again starts at 0, and has another id. @param {any} topic */
  const identity = (topic) => `${topic.topic_id} ${topic.path}`;
  let ends = new Map();
  let lastMs = 0;
  return {
    box: h('div.graphs', {}, rate.box, lag.box),
    /** @param {any[]} topics none if they are not known at the moment */
    add(topics) {
      const now = performance.now();
      const known = topics.filter((topic) => ends.has(identity(topic)));
      const added = known.reduce((sum, topic) => sum + topic.end - ends.get(identity(topic)), 0);
      rate.add(known.length > 0 && added >= 0 ? (1000 * added) / (now - lastMs) : null);
      lag.add(largestLag(topics));
      ends = new Map(topics.map((topic) => [identity(topic), topic.end]));
      lastMs = now;
    },
  };
}

/**
 * Graphs, and what `draw` makes of a route's answer. Only the first request's failure is thrown.
 * @param {string} route
 * @param {(answer: any) => any[]} draw
 * @param {AbortSignal} signal
 */
async function live(route, draw, signal) {
  const figures = graphs();
  const wrong = h('p.notice', { role: 'alert', hidden: true });
  const place = h('div');
  let last = '';
  const refresh = async () => {
    const answer = await get(route, AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS)]));
    figures.add(answer.items ?? [answer]);
    wrong.hidden = true;
    const text = JSON.stringify(answer);
    if (text === last) return;
    last = text;
    const controls = () => [...place.querySelectorAll('a, button, .scroll')];
    const at = controls().indexOf(document.activeElement);
    const left = place.querySelector('.scroll')?.scrollLeft ?? 0;
    place.replaceChildren(...draw(answer).filter(Boolean));
    place.querySelector('.scroll')?.scrollTo(left, 0);
    controls()[at]?.focus({ preventScroll: true });
  };
  const repeat = async () => {
    if (signal.aborted) return;
    try {
      if (document.hidden) figures.add([]);
      else await refresh();
    } catch (error) {
      figures.add([]);
      wrong.textContent = `These figures are out of date: ${/** @type {Error} */ (error).message}`;
      wrong.hidden = false;
    }
    setTimeout(repeat, EVERY_MS);
  };
  await refresh();
  setTimeout(repeat, EVERY_MS);
  return [wrong, figures.box, place];
}

/** @param {string} directory @param {any} page */
function drawList(directory, page) {
  const heads = [
    'Topic',
    '#Messages',
    '#Size',
    'Retention',
    '#Consumers',
    '#Largest lag',
    'Last publish',
  ];
  const rows = page.items.map((/** @type {any} */ topic) =>
    row(heads, [
      h('a', { href: `#/topics/${topic.path}` }, stored(shown(topic.path))),
      count(topic.messages),
      size(topic.bytes),
      retention(topic.settings),
      count(topic.consumers.length),
      count(largestLag([topic]) ?? '–'),
      topic.time_ms ? moment(topic.time_ms) : 'never',
    ]),
  );
  return [
    ...page.left_out.map(leftOut),
    rows.length > 0 && table(heads, rows),
    rows.length + page.left_out.length === 0 &&
      h('p.empty', {}, 'There are no topics here. Add one with "dtctl topic add".'),
    page.next && h('a', { href: `#/topics/${directory}?after=${page.next}` }, 'Next page'),
  ];
}

/** @param {any} topic @param {(offset: number) => void} browse */
function drawTopic(topic, browse) {
  const heads = ['Consumer', '#Position', '#Lag', 'Last moved', ''];
  const offsets = topic.messages
    ? `offsets ${count(topic.first)} to ${count(topic.end - 1)}`
    : `the next offset is ${count(topic.end)}`;
  const rows = topic.consumers.map((/** @type {any} */ consumer) =>
    row(heads, [
      stored(consumer.name),
      count(consumer.offset),
      count(consumer.lag),
      moment(consumer.modify_time_ms),
      consumer.missed > 0
        ? h('span.bad', {}, `${count(consumer.missed)} deleted before it read them`)
        : consumer.lag > 0 &&
          h(
            'button.quiet',
            { type: 'button', onclick: () => browse(consumer.offset) },
            'Show unread',
          ),
    ]),
  );
  return [
    h(
      'dl',
      {},
      [
        ['Messages', `${count(topic.messages)} (${offsets})`],
        ['Size', size(topic.bytes)],
        ['Retention', retention(topic.settings)],
        ['Last publish', topic.time_ms ? moment(topic.time_ms) : 'never'],
      ].map(([what, is]) => [h('dt', {}, what), h('dd', {}, is)]),
    ),
    h('h2', {}, 'Consumers'),
    rows.length > 0 ? table(heads, rows) : h('p.empty', {}, 'This topic has no consumers.'),
  ];
}

/** @param {string} address a topic, or a directory and perhaps ?after=PATH @param {AbortSignal} signal */
export async function showTopics(address, signal) {
  const [path, after] = address.split('?after=');
  if (path === '' || path.endsWith('/')) {
    const route = `topics/${path}?limit=${PAGE}${after ? `&after=${after}` : ''}`;
    const list = await live(route, (page) => drawList(path, page), signal);
    return h('div', {}, h('h1', {}, 'Topics', path && [' in ', stored(shown(path))]), list);
  }
  const browser = messageBrowser(path, signal);
  const details = await live(`topics/${path}`, (topic) => drawTopic(topic, browser.show), signal);
  return h('div', {}, h('h1', {}, 'Topic ', stored(shown(path))), details, browser.box);
}
