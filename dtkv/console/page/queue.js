// One work queue: its progress, its jobs and its dead letters. Looking at a job does not take it.

import { get, post, send } from './api.js';
import { ask as dialog, button, closing, h, stored, table, tell, terms, titled } from './dom.js';
import { count, moment, name, shown, size, span } from './format.js';
import { graph } from './graph.js';
import { live } from './live.js';
import { sessionLink } from './lists.js';
import { openMessage, preview } from './messages.js';
import { payloads } from './payloads.js';
import { sessionOwner } from './writers.js';

const PAGE = 20;
const KEY_MAX = 60; // characters

/** @type {Record<string, string>} */
const BLOCKED = {
  paused: 'paused',
  max_open: 'at its limit of open jobs',
  dead_letters: 'blocked by too many dead letters',
  group_jobs: 'blocked by too many jobs in its group',
  keys: 'blocked by too many waiting keys',
  rate: 'at its rate limit',
};

/** @type {Record<string, string>} */
const CAUSES = { lease: 'its lease ran out', session: "its worker's session ended" };

/** @param {any} queue */
export const queueState = ({ blocked }) =>
  h(
    [null, 'max_open', 'rate'].includes(blocked) ? 'span' : 'span.bad',
    {},
    BLOCKED[blocked] ?? blocked ?? 'active',
  );

/** @param {any} queue */
export const queueOrder = ({ settings }) =>
  settings.max_open === 1 ? 'strict' : settings.order_by_key ? 'by key' : 'any';

/** A number that should be 0. @param {number} number */
export const alarming = (number) => h(number > 0 ? 'span.bad' : 'span', {}, count(number));

/** @param {any} job */
const failure = ({ cause, reason }) =>
  h('div.reason', {}, CAUSES[cause] ?? cause ?? '–', reason && [': ', stored(reason)]);

function graphs() {
  const lag = graph('Unfinished', 'messages');
  const rates = {
    acknowledged: graph('Acknowledged', 'per second'),
    failures: graph('Failed', 'per second'),
  };
  /** @type {any} */
  let last = null;
  return {
    box: h('div.graphs.narrow', {}, lag.box, rates.acknowledged.box, rates.failures.box),
    /** @param {any} answer */
    add(answer) {
      const now = answer && { ...answer.consumer.queue, ms: performance.now() };
      const past = answer?.consumer.past;
      const isSame = now && !past && now.queue_id === last?.queue_id;
      if (past) lag.begin(past.points, 'lag');
      lag.add(answer && answer.consumer.lag);
      for (const [field, rate] of Object.entries(rates)) {
        if (past) rate.begin(past.points, field);
        rate.add(isSame ? (1000 * (now[field] - last[field])) / (now.ms - last.ms) : null);
      }
      last = now;
    },
  };
}

/** @param {number | null} jobs @param {number} periodMs */
const rateLimit = (jobs, periodMs) => (jobs ? `${count(jobs)} in ${span(periodMs)}` : 'no limit');

/** @param {any} consumer */
const notStarted = ({ lag, queue }) => lag - queue.held - queue.delayed - queue.ready;

/** @param {any} consumer */
function drawFacts({ queue, lag, missed }) {
  const { held, delayed, ready, settings, oldest_age_ms: age } = queue;
  const isKeyed = settings.order_by_key || settings.fair || settings.rate_per_key;
  const jitter = settings.jitter_percent ? ` with ${settings.jitter_percent}% jitter` : '';
  const fresh = notStarted({ queue, lag });
  const backoff = settings.backoff_ms
    ? `backoff ${span(settings.backoff_ms)} to ${span(settings.max_backoff_ms)}${jitter}`
    : 'no backoff';
  const facts = [
    ['State', queueState(queue)],
    [
      'Unfinished',
      `${count(lag)} (${count(fresh)} not started, ${count(held)} held, ${count(delayed)} delayed, ${count(ready)} ${isKeyed ? 'waiting for a worker or their key' : 'ready again'})`,
    ],
    ['Oldest waiting job', age === null ? 'unknown' : age ? `${span(age)} old` : 'none'],
    ['Order', [queueOrder(queue), settings.fair && ', keys take turns']],
    ['Rate', rateLimit(settings.rate, settings.rate_period_ms)],
    ['Rate per key', rateLimit(settings.rate_per_key, settings.rate_per_key_period_ms)],
    ['Waiting workers', count(queue.waiting_takes)],
    ['Acknowledged', count(queue.acknowledged)],
    ['Failed attempts', count(queue.failures)],
    ['Missed', [alarming(missed), missed > 0 && ' deleted before they were finished']],
    ['Copies of messages', size(queue.copied_bytes)],
    [
      'Settings',
      `lease ${span(settings.lease_ms)}, max attempts ${count(settings.max_attempts ?? 'unlimited')}, ${backoff}, max open ${count(settings.max_open)}`,
    ],
  ];
  return h('dl', {}, terms(facts));
}

/**
 * `cancelled` has the offsets that were cancelled here, and that the queue has not passed yet.
 * @typedef {{ path: string, from: Record<string, number>, cancelled: number[],
 *   payload: (job: any) => HTMLElement, refresh: () => Promise<void> }} View
 */

/** Report the result of a change, and show its effect. @param {{ refresh: () => Promise<void> }} view @param {Promise<string>} change */
export async function report(view, change) {
  tell(
    await change.catch((error) =>
      error.unknown ? `The change may or may not have been made: ${error.message}` : error.message,
    ),
  );
  await view.refresh();
}

/** @param {View} view @param {boolean} paused */
async function setPaused(view, paused) {
  await send('PUT', `queues/${view.path}`, { paused }, { 'If-Match': '*' }).catch((error) => {
    throw error.status === 412 ? new Error('This queue has been removed.') : error;
  });
  return paused ? 'Paused. Workers can finish the jobs that they hold.' : 'Resumed.';
}

/** The buttons that redrive and discard. @param {View} view @param {any} queue @param {number} [offset] none: all */
function deadButtons(view, queue, offset) {
  const isAll = offset === undefined;
  const which = isAll ? 'all dead letters' : `dead letter ${offset}`;
  const body = isAll ? { all: true } : { offset };
  return [
    [
      'Redrive',
      'redriven',
      'A redriven job goes back to the workers, and its attempts start again.',
    ],
    ['Discard', 'discarded', 'No worker will get a discarded job. This cannot be undone.'],
  ].map(([verb, done, effect]) => {
    const settle = async () => {
      const answer = await post(`queues/${view.path}`, { do: verb.toLowerCase(), ...body });
      return `Dead letters ${done}: ${count(answer.count)}`;
    };
    const confirm = () =>
      dialog(`${verb} ${which}?`, (close) => {
        const go = () => {
          close();
          report(view, settle());
        };
        return [
          h('p', {}, isAll && `The queue has ${count(queue.dead)} at the moment. `, effect),
          closing(close, 'Cancel', button(verb, go, verb === 'Discard' ? '.danger' : '')),
        ];
      });
    return button(isAll ? `${verb} all` : verb, confirm, isAll ? '' : '.quiet', `${verb} ${which}`);
  });
}

/** Without an offset, the dialog asks for one, because most waiting jobs are not listed. @param {View} view @param {number} [offset] */
function cancelButton(view, offset) {
  const isListed = offset !== undefined;
  const title = isListed ? `Cancel job ${offset}` : 'Cancel a job';
  const cancel = async (/** @type {number} */ chosen) => {
    await post(`queues/${view.path}`, { do: 'cancel', offset: chosen });
    view.cancelled.push(chosen);
    return `Job ${chosen} is cancelled.`;
  };
  const confirm = () =>
    dialog(`${title}?`, (close) => {
      const input = /** @type {HTMLInputElement} */ (
        h('input', { type: 'number', min: '0', required: true })
      );
      const go = () => {
        if (!isListed && !input.reportValidity()) return;
        close();
        report(view, cancel(offset ?? Number(input.value)));
      };
      return [
        !isListed && h('label', {}, 'Offset ', input),
        h('p', {}, 'No worker will get the job, and one that holds it cannot acknowledge it.'),
        closing(close, 'Keep it', button('Cancel the job', go, '.danger')),
      ];
    });
  return button(isListed ? 'Cancel' : title, confirm, isListed ? '.quiet' : '', title);
}

/** @param {View} view @param {number} offset */
function messageButton(view, offset) {
  const open = () =>
    get(`jobs/${view.path}?message=${offset}`).then(openMessage, (error) => tell(error.message));
  return button(count(offset), open, '.quiet', `Message ${offset}`);
}

/**
 * A page of jobs.
 * @param {View} view @param {string} kind @param {any} page @param {string[]} heads @param {(job: any) => any[]} cells
 */
function drawJobs(view, kind, page, heads, cells) {
  const all = ['#Offset', '#Attempts', ...heads];
  const rows = page.items.map((/** @type {any} */ job) => [
    messageButton(view, job.offset),
    count(job.attempts),
    ...cells(job),
  ]);
  /** @param {string} text @param {number} offset */
  const turn = (text, offset) => {
    const go = () => {
      view.from[kind] = offset;
      view.refresh();
    };
    return button(text, go, '', `${text} of ${kind}`);
  };
  return [
    rows.length > 0
      ? table(all, rows)
      : h('p.dim', {}, `There are no ${page.from > 0 ? 'further ' : ''}${kind}.`),
    h(
      'div.tools',
      {},
      page.from > 0 && turn('First page', 0),
      page.next !== null && turn('Next page', page.next),
    ),
  ];
}

/** @param {View} view @param {number} total @param {any} next as loadNext returns it */
function drawNext(view, total, { items, unmarked, error }) {
  const cells = (/** @type {any} */ message) => [
    button(
      count(message.offset),
      () => openMessage(message),
      '.quiet',
      `Message ${message.offset}`,
    ),
    moment(message.time_ms),
    preview(message.key, KEY_MAX),
    cancelButton(view, message.offset),
  ];
  const notes = [
    total === 0 && 'No message waits for its first attempt.',
    items.length > 0 && items.length < total && `These are the next ${items.length}.`,
    unmarked > 0 &&
      `Cancelled messages that may still be listed: ${count(unmarked)}. They will not run.`,
    error && `They cannot be listed: ${error}`,
  ];
  return [
    h('h2', {}, `Not started (${count(total)})`),
    items.length > 0 && table(['#Offset', 'Published', 'Key', ''], items, cells),
    h('p.dim', {}, notes.filter(Boolean).join(' ')),
  ];
}

/** @param {View} view @param {any} answer */
function draw(view, { consumer, held, waiting, dead, next }) {
  const { queue } = consumer;
  const { paused } = queue.settings;
  const verb = paused ? 'Resume' : 'Pause';
  const toggle = () => report(view, setPaused(view, !paused));
  const left = (/** @type {any} */ job) => (job.left_ms ? span(job.left_ms) : '–');
  const holder = (/** @type {any} */ { session, token, principal, label }) =>
    session
      ? [
          principal && [stored(principal), ', '],
          sessionLink(session, `group=${held.group}`, `session ${session}`),
          label && h('div.reason', {}, stored(label)),
        ]
      : `token ${token} (no session)`;
  return [
    drawFacts(consumer),
    h('div.tools', {}, button(verb, toggle, '', verb), cancelButton(view)),
    h('h2', {}, `Dead letters (${count(queue.dead)})`),
    queue.dead > 0 && h('div.tools', {}, deadButtons(view, queue)),
    ...drawJobs(view, 'dead letters', dead, ['Since', 'Payload', 'Cause', ''], (job) => [
      moment(job.time_ms),
      view.payload(job),
      failure(job),
      deadButtons(view, queue, job.offset),
    ]),
    h('h2', {}, `Held jobs (${count(queue.held)})`),
    ...drawJobs(
      view,
      'held jobs',
      held,
      ['Since', 'Held by', '#Lease left', 'Last failure', ''],
      (job) => [
        moment(job.time_ms),
        holder(job),
        left(job),
        failure(job),
        cancelButton(view, job.offset),
      ],
    ),
    h('h2', {}, `Delayed and ready jobs (${count(queue.delayed + queue.ready)})`),
    ...drawJobs(
      view,
      'delayed or ready jobs',
      waiting,
      ['Since', 'State', '#Delay left', 'Last failure', ''],
      (job) => [
        job.time_ms ? moment(job.time_ms) : '–',
        job.state,
        left(job),
        failure(job),
        cancelButton(view, job.offset),
      ],
    ),
    ...drawNext(view, notStarted(consumer), next),
  ];
}

/** @param {string} path of a queue @returns {string[]} its topic and its name */
const split = (path) => /^(.*)[/.](.*)$/.exec(path)?.slice(1) ?? [];

/**
 * The next messages that have not been started. The queue's `next` is too high by the number of cancelled
 * messages ahead, and the node does not say which those are.
 * @param {View} view @param {any} consumer @param {AbortSignal} signal
 */
async function loadNext(view, consumer, signal) {
  const { next, ready } = consumer.queue;
  if (notStarted(consumer) === 0) return { items: [] };
  let from = next;
  for (const offset of view.cancelled.sort((a, b) => b - a)) if (offset >= from - 1) from--;
  view.cancelled = view.cancelled.filter((offset) => offset >= from);
  const oldest =
    ready === 0 ? (await get(`jobs/${view.path}?message=oldest`, signal)).offset : from;
  const unmarked = from - oldest;
  const limit = Math.min(1000, PAGE + view.cancelled.length);
  const page = await get(`messages/${split(view.path)[0]}?from=${oldest}&limit=${limit}`, signal);
  const isLeft = (/** @type {any} */ { offset }) => !view.cancelled.includes(offset);
  return { items: page.items.filter(isLeft).slice(0, PAGE), unmarked };
}

/** @param {View} view @param {AbortSignal} signal @param {boolean} wantsPast */
async function load(view, signal, wantsPast) {
  const { path, from } = view;
  /** @param {string} states */
  const list = async (states, offset = 0) => ({
    ...(await get(`jobs/${path}?state=${states}&from=${offset}&limit=${PAGE}`, signal)),
    from: offset,
  });
  const [consumer, held, waiting, dead] = await Promise.all([
    get(`queues/${path}?past=${wantsPast}`, signal),
    list('held', from['held jobs']),
    list('delayed,ready', from['delayed or ready jobs']),
    list('dead', from['dead letters']),
  ]);
  for (const job of held.items) {
    if (job.session) Object.assign(job, await sessionOwner(job.session, held.group, signal));
  }
  // Workers may have taken them all meanwhile.
  const next = await loadNext(view, consumer, signal).catch((error) => ({
    items: [],
    error: error.status !== 404 && error.message,
  }));
  return { consumer, held, waiting, dead, next };
}

/** @param {string} path of the topic, a slash and the queue's name @param {AbortSignal} signal */
export async function showQueue(path, signal) {
  /** @type {View} */
  const view = {
    path,
    from: {},
    cancelled: [],
    payload: payloads(path, signal),
    refresh: () => details.refresh(),
  };
  const details = await live(
    (stop, wantsPast) => load(view, stop, wantsPast),
    graphs(),
    (answer) => draw(view, answer),
    signal,
  );
  const [topic, last] = split(path);
  const link = h('a', { href: `#/topics/${topic}` }, stored(shown(topic)));
  return titled(['Queue ', stored(name(last)), ' of ', link], details.parts);
}
