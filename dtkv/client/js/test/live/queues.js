// Workers at a real node. tests/e2e/test_javascript.py runs `node queues.js ENDPOINT DTCTL`.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { getEventListeners, once } from 'node:events';
import { after, test } from 'node:test';
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises';
import { connect, op } from '../../src/index.js';
import { Take } from '../../src/take.js';

const HOUR = 3600000;
const UNSETTLED = 'the worker left the job unsettled';
const open = () => connect(process.argv[2], { encoding: 'utf8', timeout: HOUR, ttl: HOUR });
const store = await open();
after(() => store.close());

/** A topic with the queue q, in which every failure leaves a dead letter. @param {string} path @param {number} count */
async function fill(path, count) {
  await store.topicAdd(path);
  await store.queueAdd(path, 'q', { maxAttempts: 1, lease: HOUR });
  if (count) await store.publishMany(path, Array(count).fill('x'));
}

/** Those of the dead letters, by offset. @param {string} path */
async function reasons(path) {
  const dead = await store.jobList(path, 'q', { state: 'dead' });
  return Object.fromEntries(dead.map((job) => [job.offset, job.reason]));
}

/** @param {import('../../index.js').Worker<any>} worker */
const next = async (worker) => (await worker.next()).value ?? assert.fail('the worker has ended');

test('input that would be ignored or misread is refused', async () => {
  await fill('input', 1);
  /** @type {any[]} */ const [loose, job] = [store, await next(store.work('input', 'q'))];
  for (const call of [
    () => loose.work('input', 'q', { batch: 0 }),
    () => loose.work('input', 'q', { lease: 30 }),
    () => loose.work('input', 'q').run(),
    () => loose.work('input', 'q').run(async function* () {}),
    () => loose.discard('input', 'q'),
    () => loose.queueSeek('input', 'q'),
    () => loose.queueSet('input', 'q', { start: 0 }),
    () => loose.ack([]),
    () => loose.ack([job, job]),
    () => job.fail(new Error('not options')),
    () => job.reject({ delay: 5 }),
    () => job.extend(5000),
  ]) {
    await assert.rejects(async () => call(), TypeError, String(call));
  }
  await job.ack();
});

test('run takes the next job with an ack, and releases it at a stop', async () => {
  await fill('ahead', 3);
  const worker = store.work('ahead', 'q');
  await worker.run((job) => {
    const ack = job.ack.bind(job);
    job.ack = () => ack().finally(() => worker.stop());
  });
  const jobs = await store.jobList('ahead', 'q');
  assert.deepEqual(
    jobs.map((job) => [job.offset, job.state, job.attempts]),
    [[1, 'ready', 0]],
  );
});

test('a draining worker that waits is woken by the one that finishes', async (t) => {
  await fill('woken', 1);
  const [first, second] = [1, 2].map(() => store.work('woken', 'q', { drain: true }));
  const job = await next(first);
  const { read } = Take.prototype;
  const [waiting, acknowledged] = [Promise.withResolvers(), Promise.withResolvers()];
  t.mock.method(Take.prototype, 'read').mock.mockImplementation(
    /** @this {Take} */ function (wait, signal) {
      waiting.resolve({ wait, end: t.mock.method(this, 'end') });
      return acknowledged.promise.then(() => read.call(this, wait, signal));
    },
  );
  const last = second.next();
  const { wait, end } = await waiting.promise;
  await job.ack();
  assert.ok((await first.next()).done);
  assert.deepEqual([wait, end.mock.callCount()], [80, 1]);
  acknowledged.resolve(undefined);
  assert.ok((await last).done);
});

test('run settles a job unless a transaction has, and survives a lost one', async () => {
  await fill('run', 6);
  await store.work('run', 'q', { drain: true }).run(async (job) => {
    if (job.offset === 0) {
      await store.transaction({ if: [{ path: 'none', exists: true }], then: [op.ack(job)] });
      await store.put('before', String(job.settled));
      await store.transaction({ then: [op.transaction({ then: [op.ack(job)] })] });
      await store.put('after', String(job.settled));
    }
    if (job.offset === 1) throw new RangeError('bad \ud800');
    if (job.offset === 2) throw { code: 7 };
    if (job.offset === 3) await store.queueSeek('run', 'q', 4);
  });
  assert.deepEqual(await store.getMany(['before', 'after']), ['false', 'true']);
  assert.deepEqual(await reasons('run'), { 1: 'RangeError: bad \ufffd', 2: '{ code: 7 }' });
  assert.equal((await store.queueGet('run', 'q')).acknowledged, 3);
});

test('run fails a job whose acknowledgement was not applied', async () => {
  await fill('unapplied', 2);
  await store.work('unapplied', 'q', { drain: true }).run(async (job) => {
    if (job.offset) await assert.rejects(job.ack({ guard: { path: 'lock', token: 1 } }));
    else await store.transaction({ if: [{ path: 'none', exists: true }], then: [op.ack(job)] });
  });
  const found = await reasons('unapplied');
  for (const offset of [0, 1]) assert.match(String(found[offset]), /was not applied/);
});

test('a full topic costs no attempt, and slows the worker', async () => {
  await fill('full', 2);
  await store.topicAdd('out', { maxMessages: 1, refuseWhenFull: true });
  await store.publish('out', 'x');
  const [worker, began] = [store.work('full', 'q', { batch: 2 }), performance.now()];
  await worker.run(async (job) => {
    if (!job.offset) await store.publish('out', 'x');
    worker.stop();
    await assert.rejects(store.transaction({ then: [op.ack(job), op.publish('out', 'x')] }));
  });
  assert(performance.now() - began > 900);
  const attempts = (await store.jobList('full', 'q')).map((job) => job.attempts);
  assert.deepEqual(attempts, [0, 0]);
});

test('warnings count the failed jobs, and promise no delivery of a lost one', async (t) => {
  const { mock } = t.mock.method(process, 'emitWarning', () => {});
  await fill('told', 4);
  for await (const jobs of store.work('told', 'q', { batch: 3 }).batches()) if (jobs.length) break;
  await store.work('told', 'q', { drain: true }).run(() => store.queueSeek('told', 'q', 'end'));
  const said = mock.calls.map((call) => call.arguments[0]).join('\n');
  assert.match(said, /^.*3 jobs from offset 0 to 2 failed.*\n.*job 3 could not be settled.*$/);
});

test('every way of leaving a job fails only that job', async () => {
  await fill('left', 9);
  for await (const job of store.work('left', 'q', { batch: 9 })) if (job.offset === 1) break;
  const own = await open();
  await own.work('left', 'q', { batch: 9 }).next();
  await own.close();
  for await (const job of store.work('left', 'q', { batch: 9, jobTimeout: 1 })) {
    if (!job.signal.aborted) await once(job.signal, 'abort');
    break;
  }
  const expected = [UNSETTLED, UNSETTLED, UNSETTLED, 'the job timeout has passed'];
  assert.deepEqual(await reasons('left'), { ...expected });
  assert.equal((await store.queueGet('left', 'q')).held, 0);
});

test('a batch with holes is acknowledged at once, and missed messages are reported', async () => {
  await fill('batch', 20);
  await store.topicTrim('batch', 2);
  const warning = once(process, 'warning');
  for await (const jobs of store.work('batch', 'q', { batch: 10, drain: true }).batches()) {
    await jobs.splice(3, 1)[0].reject({ reason: 'odd' });
    await store.ack(jobs);
    assert(jobs.every((job) => job.settled));
  }
  assert.deepEqual(await reasons('batch'), { 5: 'odd', 15: 'odd' });
  assert.match((await warning)[0].message, /2 messages/);
});

test('a listing has more jobs than one page', async () => {
  await fill('pages', 1200);
  const batches = store.work('pages', 'q', { batch: 1000, drain: true }).batches();
  const offsets = [];
  for await (const jobs of batches) offsets.push(...jobs.map((job) => job.offset));
  assert.deepEqual(offsets, [...Array(1200).keys()]);
  assert.deepEqual(
    (await store.jobList('pages', 'q')).map((job) => job.offset),
    offsets,
  );
});

test('a wait that is aborted or closed costs no attempt', async () => {
  await fill('abort', 0);
  const { signal } = new AbortController();
  const worker = store.work('abort', 'q', { signal });
  for (let turns = 0; turns < 20; turns++) {
    const [abort, offset] = [new AbortController(), store.publish('abort', 'x')];
    const wait = worker.next({ signal: abort.signal }).catch(() => worker.next());
    for (let i = 0; i < turns ** 2; i++) await turn();
    abort.abort();
    const { value: job } = await wait;
    assert.deepEqual([job?.offset, job?.attempt], [await offset, 1]);
    await job?.ack();
  }
  const wait = worker.next();
  await assert.rejects(worker.next(), /one caller/);
  while (!(await store.queueGet('abort', 'q')).waiting) await sleep(5);
  await worker.close();
  assert.equal((await wait).done, true);
  assert.equal((await store.queueGet('abort', 'q')).waiting, 0);
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
});

const set = (/** @type {string} */ setting) =>
  execFileSync(process.argv[3], ['-e', process.argv[2], '-t1m', 'group', 'set', '5', setting]);

test('takes, extensions and commits outlast a read-only group', async () => {
  await fill('five.t', 3);
  const take = () => next(store.work('five.t', 'q'));
  const [one, two] = [await take(), await take()];
  set('read-only=yes');
  const calls = Promise.all([one.extend(), store.transaction({ then: [op.ack(two)] }), take()]);
  assert.match((await once(process, 'warning'))[0].message, /still trying.*read-only/);
  await assert.rejects(store.publish('five.t', 'x'), { code: 'READ_ONLY' });
  set('read-only=no');
  await store.ack([one, (await calls)[2]]);
  assert.equal((await store.queueGet('five.t', 'q')).acknowledged, 3);
});

test('a stopped worker does not fail a job whose acknowledgement met an outage', async (t) => {
  await fill('five.done', 1);
  t.mock.method(process, 'emitWarning', () => set('read-only=no'));
  const worker = store.work('five.done', 'q');
  await worker.run(() => [set('read-only=yes'), worker.stop()]);
  assert.equal((await store.queueGet('five.done', 'q')).acknowledged, 1);
});

// These tests are the last, because the clock jumps back after them.
test('extensions find a lost job, and the rest of its batch is not handed out', async (t) => {
  const { mock } = t.mock.method(process, 'emitWarning', () => {});
  await fill('lost', 4);
  await store.queueSet('lost', 'q', { lease: 600000 });
  const now = performance.now.bind(performance);
  let skipped = 0;
  t.mock.method(performance, 'now', () => now() + skipped);
  const worker = store.work('lost', 'q', { batch: 2, drain: true });
  const job = await next(worker);
  await store.queueSeek('lost', 'q', 2);
  skipped += 200000;
  await Promise.all([once(job.signal, 'abort'), store.status()]);
  await (await next(worker)).ack();
  await store.queueSeek('lost', 'q', 'end');
  skipped += 600000;
  assert.equal((await worker.next()).done, true);
  assert.match(mock.calls.map((call) => call.arguments[0]).join(), /job 1: lost before the start/);
});

test('settling outlasts the timeout, unless it has its own or the worker is stopped', async (t) => {
  await fill('late', 4);
  const now = performance.now.bind(performance);
  let skipped = 0;
  t.mock.method(performance, 'now', () => now() + skipped);
  const own = await connect(process.argv[2], { timeout: 100000, ttl: HOUR });
  t.after(() => own.close());
  /** @param {Promise<unknown>} call */
  const late = (call) => {
    skipped += 100001;
    return Promise.all([call, own.get('none')]);
  };
  const worker = own.work('late', 'q');
  await late((await next(worker)).ack());
  await late(own.transaction({ then: [op.ack(await next(worker))] }));
  await assert.rejects(late((await next(worker)).ack({ timeout: 100000 })), /timed out/);
  const job = await next(worker);
  await late(job.extend());
  worker.stop();
  await assert.rejects(late(job.ack()), /timed out/);
});
