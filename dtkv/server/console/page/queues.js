// The table of work queues, and the view of all queues below a directory.

import { h, stored, titled } from './dom.js';
import { count, inOrder, shown } from './format.js';
import { listAll } from './home.js';
import { gapsOf, inPages } from './lists.js';
import { live } from './live.js';
import { alarming, queueOrder, queueState } from './queue.js';

/** @param {any} topic @returns {any[]} */
export const queuesOf = (topic) =>
  inOrder(topic.consumers.filter((/** @type {any} */ each) => each.queue));

export const QUEUE_HEADS = [
  'Queue',
  'State',
  '#Unfinished',
  '#Held',
  '#Waiting workers',
  '#Dead letters',
  '#Missed',
  'Order',
];

/** @param {any} consumer */
export const queueCells = ({ name, path, lag, missed, queue }) => [
  h('a', { href: `#/topics/${path}?queue` }, stored(name)),
  queueState(queue),
  count(lag),
  count(queue.held),
  count(queue.waiting_takes),
  alarming(queue.dead),
  alarming(missed),
  queueOrder(queue),
];

/** @param {any} list of topics @param {{ length?: number }} extent */
function draw(list, extent) {
  /** @type {any[]} */
  const topics = list.items;
  const queues = topics.flatMap((topic) => queuesOf(topic).map((each) => ({ ...each, topic })));
  const cells = (/** @type {any} */ each) => [
    h('a', { href: `#/topics/${each.topic.path}` }, stored(shown(each.topic.path))),
    ...queueCells(each),
  ];
  return [
    ...gapsOf(list),
    queues.length > 0 && inPages(['Topic', ...QUEUE_HEADS], queues, cells, extent),
    queues.length + list.left_out.length === 0 &&
      h('p.empty', {}, 'There are no work queues here. Use "dtctl queue add" to add one.'),
  ];
}

/** @param {string} path of a directory @param {AbortSignal} signal */
export async function showQueues(path, signal) {
  const directory = path.replace(/[^/]$/, '$&/');
  const extent = {};
  const list = await live(
    (stop) => listAll('topics/', 'read', directory, stop),
    null,
    (answer) => draw(answer, extent),
    signal,
  );
  return titled(['Queues', path && [' in ', stored(shown(path))]], list.parts);
}
