// A topic's timers and named producers.

import { get } from './api.js';
import { ask as dialog, button, closing, h, stored, table, tell } from './dom.js';
import { outdated, preview as confirm } from './form.js';
import { count, inOrder, moment, size, span } from './format.js';
import { preview, previewHeaders } from './messages.js';
import { write } from './write.js';

const PAGE = 20;
const BATCH = 1000; // The node lists names in byte order, so only this many are sorted together.
const PREVIEW_MAX = 256; // characters

/** @typedef {{ after: string, skip: number }} Start a batch, and a place in it */
/** @typedef {{ path: string, after: Record<string, Start | null>, refresh: () => Promise<void> }} View */

/** The topic, with a page of its timers and of its producers. @param {View} view @param {AbortSignal} signal */
export async function loadTopic({ path, after }, signal) {
  const topic = await get(`topics/${path}`, signal);
  /** @param {string} kind */
  const list = async (kind, { after: batch, skip } = after[kind] ?? { after: '', skip: 0 }) => {
    if (topic[kind] === 0) return false;
    const { items, next } = await get(`${kind}/${path}/?limit=${BATCH}&after=${batch}`, signal);
    return {
      items: inOrder(items).slice(skip, skip + PAGE),
      isFirst: !batch && skip === 0,
      isWhole: !batch && !next,
      next:
        skip + PAGE < items.length
          ? { after: batch, skip: skip + PAGE }
          : next && { after: next, skip: 0 },
    };
  };
  const [timers, producers] = await Promise.all([list('timers'), list('producers')]);
  return { ...topic, pages: { timers, producers } };
}

/** @param {any} timer with its messages */
function openTimer(timer) {
  const heads = ['Key', 'Value', 'Headers'];
  const messages = timer.messages.slice(0, PAGE);
  dialog('Messages of the timer', (close) => [
    h('p', {}, stored(timer.name)),
    table(heads, messages, ({ key, value, headers }) => [
      preview(key, PREVIEW_MAX),
      preview(value, PREVIEW_MAX),
      previewHeaders(headers),
    ]),
    messages.length < timer.count &&
      h('p.dim', {}, `These are the first of ${count(timer.count)} messages.`),
    closing(close),
  ]);
}

/** Cancel a timer, unless it has been set again since it was shown. @param {View} view @param {any} timer */
function cancelTimer(view, timer) {
  const read = (/** @type {string} */ route) =>
    get(route).catch((error) => {
      throw error.status === 404 ? new Error('This timer is gone: it may have fired.') : error;
    });
  const apply = async () => {
    const { path, modify_time_ms: shownMs } = timer;
    const { index } = await read(`keys/${path}?meta`);
    timer = await read(`timers/${path}`);
    if (timer.modify_time_ms !== shownMs) throw outdated();
    const json = { if: [{ path, index }], then: [{ do: 'timer_cancel', path }] };
    await write('POST', 'transaction', { json });
    tell('The timer is cancelled.');
    view.refresh();
  };
  return confirm(() => {
    const effect = ` will not be published${timer.cron ? ' again' : ''}. It was set at ${moment(timer.modify_time_ms)}. This cannot be undone.`;
    const content = [h('p', {}, 'The messages of ', stored(timer.name), effect)];
    return {
      title: 'Cancel this timer?',
      content,
      verb: 'Cancel timer',
      cancel: 'Keep timer',
      isDanger: true,
      apply,
    };
  });
}

/** @param {View} view @param {any} timer */
function timerCells(view, timer) {
  const route = `timers/${timer.path}`;
  const open = () => get(route).then(openTimer, (error) => tell(error.message));
  const due = timer.left_ms ? span(timer.left_ms) : 'now';
  const next = timer.next_time_ms ? `${moment(timer.next_time_ms)} your time` : 'unknown';
  return [
    stored(timer.name),
    timer.cron
      ? h('div.reason', {}, h('code', {}, timer.cron), ` in ${timer.zone}, next `, next)
      : h('span.dim', {}, 'once'),
    timer.held ? h('span.bad', {}, 'held: no permission') : due,
    button(count(timer.count), open, '.quiet', `Messages of timer ${timer.name}`),
    size(timer.bytes),
    moment(timer.modify_time_ms),
    button('Cancel', () => cancelTimer(view, timer), '.quiet', `Cancel timer ${timer.name}`),
  ];
}

/** @param {View} view @param {any} topic as loadTopic returns it */
export function drawPublishing(view, topic) {
  /** @param {string} title @param {string[]} heads @param {(item: any) => any[]} cells */
  const section = (title, heads, cells) => {
    const kind = title.toLowerCase();
    const page = topic.pages[kind];
    if (!page) return [];
    /** @param {string} text @param {Start | null} after */
    const turn = (text, after) => {
      const go = () => {
        view.after[kind] = after;
        view.refresh();
      };
      return button(text, go, '', `${text} of ${kind}`);
    };
    const rows = page.items.map(cells);
    return [
      h('h2', {}, `${title} (${count(topic[kind])})`),
      rows.length > 0 ? table(heads, rows) : h('p.dim', {}, `There are no further ${kind}.`),
      h(
        'div.tools',
        {},
        h(
          'span.dim',
          {},
          page.isWhole ? 'Sorted by name.' : `Sorted by name, ${count(BATCH)} at a time.`,
        ),
        !page.isFirst && turn('First page', null),
        page.next && turn('Next page', page.next),
      ),
    ];
  };
  return [
    ...section(
      'Timers',
      ['Timer', 'Schedule', '#Due in', '#Messages', '#Size', 'Last changed', ''],
      (timer) => timerCells(view, timer),
    ),
    ...section('Producers', ['Producer', '#Sequence', 'Checkpoint', 'Last active'], (producer) => [
      stored(producer.name),
      count(producer.sequence),
      preview(producer.checkpoint, PREVIEW_MAX),
      moment(producer.modify_time_ms),
    ]),
  ];
}
