// The topics below a directory, and one topic with its consumers. Both views refresh themselves.

import { get } from './api.js';
import { button, h, stored, table, terms, withAction } from './dom.js';
import { count, inOrder, moment, shown, size, span } from './format.js';
import { graph, pastNote } from './graph.js';
import { home, listAll } from './home.js';
import { gapsOf, inPages } from './lists.js';
import { live } from './live.js';
import { messageBrowser } from './messages.js';
import { countPartitions, groupPartitions } from './partitions.js';
import { drawPublishing, loadTopic } from './publishing.js';
import { alarming, showQueue } from './queue.js';
import { QUEUE_HEADS, queueCells, queuesOf } from './queues.js';
import { addTopic, publish } from './topic-forms.js';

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

/** The lag, without the messages that were deleted unread. @param {any} consumer */
const lagOf = ({ lag, missed, queue }) => (queue ? lag : lag - missed);

/** Null if there are no consumers. @param {any[]} topics @returns {number | null} */
const largestLag = (topics) =>
  topics
    .flatMap((topic) => topic.consumers)
    .reduce((most, consumer) => Math.max(most ?? 0, lagOf(consumer)), null);

/** The points of several pasts as one. @param {any[]} pasts */
function together(pasts) {
  const sums = new Map();
  for (const { time_ms: ms, lag, published } of pasts.flatMap((past) => past.points)) {
    const sum = sums.get(ms) ?? { time_ms: ms, lag: null, published: null };
    if (lag !== null) sum.lag = Math.max(sum.lag, lag);
    if (published !== null) sum.published += published;
    sums.set(ms, sum);
  }
  return [...sums.values()].sort((a, b) => a.time_ms - b.time_ms);
}

/** The graphs of some topics together. */
function graphs() {
  const rate = graph('Publish rate', 'per second');
  const lag = graph('Largest lag', 'messages');
  /** A topic that is removed and added again starts at 0, and has another id. @param {any} topic */
  const identity = (topic) => `${topic.topic_id} ${topic.path}`;
  let ends = new Map();
  let lastMs = 0;
  const note = h('div');
  const boxes = h('div.graphs', {}, rate.box, lag.box);
  return {
    box: h('div', {}, boxes, note),
    /** @param {any} answer a topic, a page of topics, or null */
    add(answer) {
      /** @type {any[]} */
      const topics = answer ? (answer.items ?? [answer]) : [];
      const now = performance.now();
      if (answer) boxes.hidden = topics.length === 0;
      if (answer?.pasts.length > 0) {
        const past = together(answer.pasts);
        rate.begin(past, 'published');
        lag.begin(past, 'lag');
        note.replaceChildren(pastNote(answer.pasts, topics) || '');
        ends.clear();
      }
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
 * The cells of one topic, or of several partitions together.
 * @param {string} path @param {any[]} topics @param {any} note
 */
function listCells(path, topics, note) {
  const sum = (/** @type {string} */ field) => topics.reduce((all, topic) => all + topic[field], 0);
  const retentions = new Set(topics.map((topic) => retention(topic.settings)));
  const consumers = topics
    .flatMap((topic) => topic.consumers)
    .map((each) => each.path.split('/').pop());
  const lastMs = Math.max(...topics.map((topic) => topic.time_ms));
  return [
    [h('a', { href: `#/topics/${path}` }, stored(shown(path))), ' ', note],
    count(sum('messages')),
    size(sum('bytes')),
    retentions.size === 1 ? [...retentions] : 'differs',
    count(new Set(consumers).size),
    count(largestLag(topics) ?? '–'),
    alarming(topics.flatMap(queuesOf).reduce((all, { queue }) => all + queue.dead, 0)),
    count(sum('timers')),
    lastMs ? moment(lastMs) : 'never',
  ];
}

/** @param {string} directory @param {any} page @param {{ length?: number }} extent @param {() => unknown} refresh */
function drawList(directory, page, extent, refresh) {
  const heads = [
    'Topic',
    '#Messages',
    '#Size',
    'Retention',
    '#Consumers',
    '#Largest lag',
    '#Dead letters',
    '#Timers',
    'Last publish',
  ];
  const single = (/** @type {any} */ topic) =>
    listCells(topic.path, [topic], topic.source && h('span.dim', {}, 'change feed'));
  const rows = groupPartitions(page.items, page.partitions).flatMap(([path, topics]) => {
    if (!path.endsWith('/')) return topics.map(single);
    const total = page.partitions[path];
    const note =
      topics.length < total
        ? h('span.bad', {}, `only ${topics.length} of ${total} partitions listed`)
        : h('span.dim', {}, total === 1 ? '1 partition' : `${total} partitions`);
    return [listCells(path, topics, note), ...(path === directory ? topics.map(single) : [])];
  });
  return [
    page.partitions[directory] > 0 &&
      h(
        'div.tools',
        {},
        button('Publish', () => publish(directory, refresh)),
      ),
    ...gapsOf(page),
    rows.length > 0 && inPages(heads, rows, undefined, extent),
    rows.length + page.left_out.length === 0 && h('p.empty', {}, 'There are no topics here.'),
  ];
}

/** @param {any} topic @param {(offset: number) => void} browse */
function drawTopic(topic, browse) {
  const heads = ['Consumer', '#Position', '#Lag', 'Last moved', ''];
  const offsets = topic.messages
    ? `offsets ${count(topic.first)} to ${count(topic.end - 1)}`
    : `the next offset is ${count(topic.end)}`;
  const positions = inOrder(topic.consumers.filter((/** @type {any} */ each) => !each.queue));
  const rows = positions.map((/** @type {any} */ consumer) => [
    stored(consumer.name),
    count(consumer.offset),
    count(lagOf(consumer)),
    moment(consumer.modify_time_ms),
    consumer.missed > 0
      ? h('span.bad', {}, `${count(consumer.missed)} deleted before it read them`)
      : consumer.lag > 0 && button('Show unread', () => browse(consumer.offset), '.quiet'),
  ]);
  const queues = queuesOf(topic);
  const { source } = topic;
  const facts = [
    ['Messages', `${count(topic.messages)} (${offsets})`],
    ['Size', size(topic.bytes)],
    ['Retention', retention(topic.settings)],
    source && ['Change feed of', h('a', { href: `#/watch/${source}` }, stored(shown(source)))],
    topic.stopped && ['Stopped because', h('span.bad', {}, topic.stopped)],
    ['Last publish', topic.time_ms ? moment(topic.time_ms) : 'never'],
  ];
  return [
    h('dl', {}, terms(facts)),
    h('h2', {}, 'Consumers'),
    queues.length > 0 && table(QUEUE_HEADS, queues, queueCells),
    rows.length > 0 && table(heads, rows),
    topic.consumers.length === 0 && h('p.empty', {}, 'This topic has no consumers.'),
  ];
}

/** @param {string} address a topic, a queue and ?queue, or a directory @param {AbortSignal} signal @returns {Promise<HTMLElement>} */
export async function showTopics(address, signal) {
  if (address.endsWith('?queue')) return showQueue(address.split('?')[0], signal);
  const [path] = address.split('?');
  if (path === '' || path.endsWith('/')) {
    const load = async (/** @type {AbortSignal} */ stop, /** @type {boolean} */ wantsPast) => {
      const page = await listAll('topics/', 'read', path, stop, `&past=${wantsPast}`);
      return { ...page, partitions: await countPartitions(page.items, stop) };
    };
    const extent = {};
    const refresh = () => void list.refresh();
    const list = await live(
      load,
      graphs(),
      (page) => drawList(path, page, extent, refresh),
      signal,
    );
    const title = ['Topics', path && [' in ', stored(shown(path))]];
    return withAction(
      title,
      button('New topic', () => addTopic(path || home()), '.main'),
      list.parts,
    );
  }
  return showTopic(path, signal).catch(async (error) => {
    const isPartitioned =
      error.name === 'NOT_TOPIC' && (await get(`partitions/${path}`, signal).catch(() => null));
    if (!isPartitioned) throw error;
    return showTopics(`${path}/`, signal);
  });
}

/** @param {string} path @param {AbortSignal} signal */
async function showTopic(path, signal) {
  const browser = messageBrowser(path, signal);
  /** @type {import('./publishing.js').View} */
  const view = { path, after: {}, refresh: () => details.refresh() };
  const published = () => Promise.all([view.refresh(), browser.showNewest()]);
  const action = button('Publish', () => publish(path, published), '.main');
  const details = await live(
    async (stop, wantsPast) => {
      const [topic, kept] = await Promise.all([
        loadTopic(view, stop),
        wantsPast && get(`topics/${path}?past`, stop),
      ]);
      action.hidden = topic.source !== null; // Only its source writes to a change feed.
      return { ...topic, pasts: kept ? [kept.past] : [] };
    },
    graphs(),
    (topic) => [...drawTopic(topic, browser.show), ...drawPublishing(view, topic)],
    signal,
  );
  return withAction(['Topic ', stored(shown(path))], action, details.parts, browser.box);
}
