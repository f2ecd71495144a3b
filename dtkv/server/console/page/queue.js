// One work queue: its progress, its jobs and its dead letters. Looking at a job does not take it.

import { get } from './api.js';
import { button, h, lines, stored, table, tell, terms, titled } from './dom.js';
import { complain, outdated, preview as confirm } from './form.js';
import { count, moment, name, shown, size, span } from './format.js';
import { graph } from './graph.js';
import { live } from './live.js';
import { sessionLink } from './lists.js';
import { openMessage, preview } from './messages.js';
import { payloads } from './payloads.js';
import { write } from './write.js';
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
  h('div.reason', {}, CAUSES[cause] ?? cause ?? '–', reason && [': ', lines(reason.trimEnd())]);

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

/** Whether messages may wait for their key while later ones run. @param {any} queue */
const isKeyed = ({ settings }) => settings.order_by_key || settings.fair || settings.rate_per_key;

/** @param {any} consumer */
function drawFacts({ queue, lag, missed }) {
  const { held, delayed, ready, settings, oldest_age_ms: age } = queue;
  const jitter = settings.jitter_percent ? ` with ${settings.jitter_percent}% jitter` : '';
  const fresh = notStarted({ queue, lag });
  const backoff = settings.backoff_ms
    ? `backoff ${span(settings.backoff_ms)} to ${span(settings.max_backoff_ms)}${jitter}`
    : 'no backoff';
  const facts = [
    ['State', queueState(queue)],
    [
      'Unfinished',
      `${count(lag)} (${count(fresh)} not started, ${count(held)} held, ${count(delayed)} delayed, ${count(ready)} ${isKeyed(queue) ? 'waiting for a worker or their key' : 'ready again'})`,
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

/** @param {View} view @param {boolean} paused */
async function setPaused(view, paused) {
  try {
    await write('PUT', `queues/${view.path}`, { json: { paused }, headers: { 'If-Match': '*' } });
    tell(paused ? 'Paused. Workers can finish the jobs that they hold.' : 'Resumed.');
  } catch (/** @type {any} */ error) {
    complain(error.status === 412 ? new Error('This queue has been removed.') : error);
  }
  await view.refresh();
}

/** @typedef {{ offset: number, count: number, dead: number }} Run a range of offsets, and its dead letters */

/** The present dead letters, in ranges in which no other job can die later. @param {View} view @param {any} queue */
async function deadRuns(view, queue) {
  /** @type {Run[]} */
  const runs = [];
  /** @type {Run | null} */
  let run = null;
  for (let from = 0; from !== null;) {
    const page = await get(`jobs/${view.path}?from=${from}&limit=1000`);
    for (const { offset, state } of page.items) {
      // An offset that is not listed is finished, unless it waits for its key.
      if (state !== 'dead' || (run && isKeyed(queue) && offset > run.offset + run.count)) {
        run = null;
      }
      if (state !== 'dead') continue;
      if (!run) runs.push((run = { offset, count: 0, dead: 0 }));
      run.count = offset - run.offset + 1;
      run.dead++;
    }
    from = page.next;
  }
  return runs;
}

/** Returns how many were still there. @param {View} view @param {string} action @param {Run[]} runs */
async function settleDead(view, action, runs) {
  let settled = 0;
  for (const { dead, ...range } of runs) {
    try {
      const answer = await write('POST', `queues/${view.path}`, { json: { do: action, ...range } });
      settled += answer.count ?? dead;
    } catch (/** @type {any} */ error) {
      if (settled > 0) error.message += ` Dead letters done before that: ${count(settled)}.`;
      if (error.status !== 404 || error.unknown) throw error;
    }
  }
  return settled;
}

/** The buttons that redrive and discard. @param {View} view @param {any} queue @param {number} [offset] none: all */
function deadButtons(view, queue, offset) {
  const isAll = offset === undefined;
  const which = isAll ? 'all dead letters' : `dead letter ${offset}`;
  return [
    [
      'Redrive',
      'redriven',
      'A redriven job goes back to the workers, and its attempts start again.',
    ],
    ['Discard', 'discarded', 'No worker will get a discarded job. This cannot be undone.'],
  ].map(([verb, done, effect]) => {
    const look = async () => {
      const runs = isAll ? await deadRuns(view, queue) : [{ offset, count: 1, dead: 1 }];
      const total = count(runs.reduce((sum, run) => sum + run.dead, 0));
      const scope =
        isAll && `The queue has ${total} at the moment. Any that come later will stay. `;
      const apply = async () => {
        tell(`Dead letters ${done}: ${count(await settleDead(view, verb.toLowerCase(), runs))}`);
        view.refresh();
      };
      return {
        title: `${verb} ${which}?`,
        content: [h('p', {}, scope, effect)],
        verb,
        apply,
        isDanger: verb === 'Discard',
      };
    };
    const open = () => confirm(look).catch((error) => tell(error.message));
    return button(isAll ? `${verb} all` : verb, open, isAll ? '' : '.quiet', `${verb} ${which}`);
  });
}

/** Without a job, the dialog asks for an offset, because most waiting jobs are not listed. @param {View} view @param {any} [job] */
function cancelButton(view, job) {
  const title = job ? `Cancel job ${job.offset}` : 'Cancel a job';
  const input = h('input', { type: 'number', min: '0', required: true });
  let attempts = job?.attempts ?? 0;
  const started = () =>
    attempts > 0 ? ' A worker has started it, so it may have had effects.' : '';
  const apply = async () => {
    const offset = job?.offset ?? Number(input.value);
    const [found] = (await get(`jobs/${view.path}?from=${offset}&limit=1`)).items;
    const wasStarted = attempts > 0;
    attempts = found?.offset === offset ? found.attempts : 0;
    if (job && attempts > 0 && !wasStarted) throw outdated();
    await write('POST', `queues/${view.path}`, { json: { do: 'cancel', offset } });
    if (found?.offset !== offset) view.cancelled.push(offset);
    tell(`Job ${offset} is cancelled.${started()}`);
    view.refresh();
  };
  const look = () => {
    const effect = `No worker will get the job, and one that holds it cannot acknowledge it.${job ? started() : ''}`;
    const content = [!job && h('label', {}, 'Offset ', input), h('p', {}, effect)];
    return {
      title: `${title}?`,
      content,
      verb: 'Cancel the job',
      cancel: 'Keep it',
      isDanger: true,
      apply,
    };
  };
  return button(job ? 'Cancel' : title, () => confirm(look), job ? '.quiet' : '', title);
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
    cancelButton(view, message),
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
  const toggle = () => setPaused(view, !paused);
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
      (job) => [moment(job.time_ms), holder(job), left(job), failure(job), cancelButton(view, job)],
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
        cancelButton(view, job),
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
 * @param {View} view @param {any} consumer @param {Set<number>} listed jobs that have begun since `consumer` was read
 * @param {AbortSignal} signal
 */
async function loadNext(view, consumer, listed, signal) {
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
  const isLeft = (/** @type {any} */ { offset }) =>
    !view.cancelled.includes(offset) && !listed.has(offset);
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
  const listed = new Set(
    [held, waiting, dead].flatMap((page) => page.items).map((job) => job.offset),
  );
  const next = await loadNext(view, consumer, listed, signal).catch((error) => ({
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
