// A topic's timers and named producers.

import { ask, get } from './api.js';
import { ask as dialog, h, row, stored, table, tell } from './dom.js';
import { count, moment, size, span } from './format.js';
import { preview, previewHeaders } from './messages.js';
import { button, report } from './queue.js';

const PAGE = 20;
const PREVIEW_MAX = 256; // characters

/** @typedef {{ path: string, after: Record<string, string>, refresh: () => Promise<void> }} View */

/** The topic, with a page of its timers and of its producers. @param {View} view @param {AbortSignal} signal */
export async function loadTopic({ path, after }, signal) {
  const topic = await get(`topics/${path}`, signal);
  /** @param {string} kind */
  const list = async (kind, start = after[kind] ?? '') =>
    topic[kind] > 0 && {
      ...(await get(`${kind}/${path}/?limit=${PAGE}&after=${start}`, signal)),
      start,
    };
  const [timers, producers] = await Promise.all([list('timers'), list('producers')]);
  return { ...topic, pages: { timers, producers } };
}

/** @param {any} timer with its messages */
function openTimer(timer) {
  const heads = ['Key', 'Value', 'Headers'];
  const rows = timer.messages
    .slice(0, PAGE)
    .map((/** @type {any} */ { key, value, headers }) =>
      row(heads, [preview(key, PREVIEW_MAX), preview(value, PREVIEW_MAX), previewHeaders(headers)]),
    );
  dialog('Messages of the timer', (close) => [
    h('p', {}, stored(timer.name)),
    table(heads, rows),
    rows.length < timer.count &&
      h('p.dim', {}, `These are the first of ${count(timer.count)} messages.`),
    h('div.buttons', {}, h('button', { type: 'button', autofocus: true, onclick: close }, 'Close')),
  ]);
}

/** @param {View} view @param {any} timer */
function timerCells(view, timer) {
  const route = `timers/${timer.path}`;
  const open = () => get(route).then(openTimer, (error) => tell(error.message));
  const confirm = () =>
    dialog('Cancel this timer?', (close) => [
      h(
        'p',
        {},
        'The messages of ',
        stored(timer.name),
        ' will not be published. This cannot be undone.',
      ),
      h(
        'div.buttons',
        {},
        button('button.danger', 'Cancel timer', () => {
          close();
          report(
            view,
            ask('DELETE', route).then(() => 'The timer is cancelled.'),
          );
        }),
        h('button', { type: 'button', autofocus: true, onclick: close }, 'Keep timer'),
      ),
    ]);
  return [
    stored(timer.name),
    timer.left_ms ? span(timer.left_ms) : 'now',
    button('button.quiet', count(timer.count), open, `Messages of timer ${timer.name}`),
    size(timer.bytes),
    moment(timer.modify_time_ms),
    button('button.quiet', 'Cancel', confirm, `Cancel timer ${timer.name}`),
  ];
}

/** @param {View} view @param {any} topic as loadTopic returns it */
export function drawPublishing(view, topic) {
  /** @param {string} title @param {string[]} heads @param {(item: any) => any[]} cells */
  const section = (title, heads, cells) => {
    const kind = title.toLowerCase();
    const page = topic.pages[kind];
    if (!page) return [];
    /** @param {string} text @param {string} after */
    const turn = (text, after) => {
      const go = () => {
        view.after[kind] = after;
        view.refresh();
      };
      return button('button', text, go, `${text} of ${kind}`);
    };
    const rows = page.items.map((/** @type {any} */ item) => row(heads, cells(item)));
    return [
      h('h2', {}, `${title} (${count(topic[kind])})`),
      rows.length > 0 ? table(heads, rows) : h('p.dim', {}, `There are no further ${kind}.`),
      h(
        'div.tools',
        {},
        page.start && turn('First page', ''),
        page.next && turn('Next page', page.next),
      ),
    ];
  };
  return [
    ...section('Timers', ['Timer', '#Due in', '#Messages', '#Size', 'Last set', ''], (timer) =>
      timerCells(view, timer),
    ),
    ...section('Producers', ['Producer', '#Sequence', 'Checkpoint', 'Last active'], (producer) => [
      stored(producer.name),
      count(producer.sequence),
      preview(producer.checkpoint, PREVIEW_MAX),
      moment(producer.modify_time_ms),
    ]),
  ];
}
