// Timers, producers and partitions at real nodes. tests/e2e/test_javascript.py runs `node publishing.js ENDPOINT PID`.
// That process is the only host of the group that is mounted at `five` and `down.1`.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises';
import { connect, op } from '../../src/index.js';

const HOUR = 3600000;
const store = await connect(process.argv[2], { encoding: 'utf8', timeout: HOUR, ttl: HOUR });
after(() => store.close());

/** @param {() => unknown} condition */
async function until(condition) {
  while (!(await condition())) await sleep(5);
}

/** @param {string} path @param {number} count of the messages in each of three partitions */
async function fill(path, count) {
  await store.partitionedAdd(path, 3);
  const topic = await store.partitioned(path);
  if (count) await (await topic.producer('fill')).publish(Array(3 * count).fill('x'));
  await topic.queueAdd('q');
  /** @param {'held' | 'waiting' | 'failures'} name */
  const total = async (name) => {
    const queues = await Promise.all(topic.paths.map((each) => store.queueGet(each, 'q')));
    return queues.reduce((sum, queue) => sum + queue[name], 0);
  };
  return { topic, total };
}

test('timers obey guards, refuse unclear times, and are not topics', async () => {
  await store.topicAdd('five.t');
  const guard = await store.lock('five.lock');
  const then = [op.timerSet('five.t', 'x', ['a'], { delay: 1000 * HOUR })];
  await store.transaction({ then }, { guard });
  const producer = await store.producer('five.t', 'n', { guard });
  assert.equal(await producer.publish(['a']), 0);
  await guard.release();
  await assert.rejects(store.timerCancel('five.t', 'x', { guard }), { code: 'FENCED' });
  await assert.rejects(producer.publish(['b']), { code: 'FENCED' });
  for (const due of [
    {},
    { at: 5 },
    { delay: -1 },
    { delay: 0, at: new Date() },
    { delay: 1, ttl: 1 },
  ]) {
    await assert.rejects(store.timerMove('five.t', 'x', /** @type {any} */ (due)), TypeError);
  }
  const flags = [];
  for await (const item of store.list('five.t', { recursive: true })) flags.push(item.topic);
  assert.deepEqual(flags, Array(4).fill(undefined));
});

test('timers are listed from all pages', async () => {
  await store.topicAdd('many');
  const then = Array(500).fill(op.publishLater('many', 'x', { delay: HOUR }));
  for (let i = 0; i < 3; i++) await store.transaction({ then });
  assert.equal(new Set((await store.timerList('many')).map(({ name }) => name)).size, 1500);
});

test('a feed and its source may be in different groups', async () => {
  await store.topicAdd('five.feed');
  assert.equal(await store.topicSource('five.feed', 'home'), 0);
  assert.equal(await store.topicSource('five.feed', 'five.k'), 0);
});

test('an aborted publish is neither lost nor repeated', async () => {
  await store.topicAdd('abort');
  let producer = await store.producer('abort', 'n');
  for (let turns = 0; producer.sequence < 10; turns++) {
    const abort = new AbortController();
    const call = producer
      .publish([`${producer.sequence}`], { signal: abort.signal })
      .catch((error) => error);
    for (let i = 0; i < turns; i++) await turn();
    abort.abort();
    if ((await call).code !== 'OUTCOME_UNKNOWN') continue;
    await assert.rejects(producer.publish(['other']), { code: 'OUTCOME_UNKNOWN' });
    producer = await store.producer('abort', 'n');
  }
  let values = '';
  for await (const { value } of store.read('abort')) values += value;
  assert.equal(values, '0123456789');
});

test('partitions take turns, and only one has a held job', async () => {
  const { topic, total } = await fill('turns', 30);
  const seen = new Set();
  let count = 0;
  for await (const job of topic.work('q')) {
    await until(async () => (await total('held')) === 1);
    await job.ack();
    assert.ok(++count < 30, 'no partition waits until another is empty');
    if (seen.add(job.topic).size === 3) break;
  }
  assert.deepEqual([await total('held'), await total('failures')], [0, 0]);
});

test('a worker waits at all partitions until an abort or the removal of a queue', async () => {
  const { topic, total } = await fill('idle', 0);
  const [worker, abort] = [topic.work('q', { lease: HOUR }), new AbortController()];
  const aborted = assert.rejects(worker.next({ signal: abort.signal }), { name: 'AbortError' });
  await until(async () => (await total('waiting')) === 3);
  abort.abort();
  await aborted;
  await until(async () => (await total('waiting')) === 0);
  const removed = assert.rejects(worker.next(), { code: 'NOT_FOUND', message: /idle\.1/ });
  await store.queueRemove('idle.1', 'q');
  await removed;
  await worker.close();
});

test('a partition that is down stops no other, is reported, and is awaited by drain', async () => {
  const { topic } = await fill('down', 5);
  for (const path of topic.paths) {
    await store.queueSet(path, 'q', { lease: 1000, backoff: 0, maxAttempts: 0 });
  }
  /** @type {any} */ let hasty;
  await until(
    async () => (hasty = await connect(process.argv[2], { timeout: 1000 }).catch(() => {})),
  );
  /** @type {typeof topic} */ const same = await hasty.partitioned('down', { timeout: HOUR });
  const [worker, done] = [same.work('q', { drain: true }), new Set()];
  let frozen = false;
  const running = worker.run(async (job) => {
    if (job.topic === 'down.1' && !frozen) {
      await store.publish('down.0', 'comes after the job that cannot be acknowledged');
      frozen = process.kill(Number(process.argv[3]), 'SIGSTOP');
    }
    done.add(`${job.topic} ${job.offset}`);
  });
  await until(() => done.size >= 12 && worker.stalled.join() === 'down.1');
  process.kill(Number(process.argv[3]), 'SIGCONT');
  await running;
  await hasty.close();
  assert.equal(done.size, 16);
});
