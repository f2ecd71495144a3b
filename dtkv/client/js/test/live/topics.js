// Readers and publishers at a cluster of three nodes, which the last tests kill and pause.
// tests/e2e/test_javascript.py runs `node topics.js ENDPOINTS PIDS`; PIDS is a JSON object of process ids by node id.

import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { getEventListeners, on } from 'node:events';
import { after, test } from 'node:test';
import { connect, op } from '../../src/index.js';

const open = () => connect(process.argv[2], { encoding: 'utf8', timeout: 60000, ttl: 60000 });
const pids = JSON.parse(process.argv[3]);
const store = await open();
after(() => store.close());

test('input that would be ignored or misread is refused', async () => {
  const loose = /** @type {any} */ (store);
  for (const call of [
    () => loose.publish('t'),
    () => loose.publish('t', 'x', { header: {} }),
    () => loose.publish('t', 'x', { headers: ['ab'] }),
    () => loose.publish('t', 'x', { headers: { a: undefined } }),
    () => loose.publishMany('t', 'abc'),
    () => loose.publishMany('t', [{ value: 'x', time: new Date() }]),
    () => loose.publisher('t', { guard: undefined }),
    () => loose.topicAdd('t', { untilConsumed: 'false' }),
    () => loose.positionSet('t', 'c', undefined),
    () => loose.read('t', { start: '5' }),
    () => loose.read('t', { start: new Date(NaN) }),
    () => loose.transaction({ if: [{ path: 't', consumer: 'c', position: 0, topicEnd: 0 }] }),
    () => op.publish('t', 'x', /** @type {any} */ ({ guard: { path: 'l', token: 1 } })),
  ]) {
    await assert.rejects(async () => call(), TypeError, String(call));
  }
});

test('existOk leaves an existing topic unchanged', async () => {
  assert.equal((await store.topicAdd('kept', { maxMessages: 9, existOk: true })).created, true);
  await store.publishMany('kept', ['a', 'b']);
  await store.positionSet('kept', 'c', 0);
  assert.equal((await store.topicAdd('kept', { maxMessages: 1, existOk: true })).created, false);
  const { first, maxMessages } = await store.topicGet('kept');
  assert.deepEqual([first, maxMessages], [0, 9]);
  for (const path of ['kept.inner', 'kept.a.b']) {
    await assert.rejects(store.topicAdd(path, { existOk: true }), { code: 'IS_TOPIC' });
  }
  await assert.rejects(store.topicAdd('kept.c', { existOk: true }), { code: 'VALUE_EXISTS' });
});

test('an invalid message stops a publisher after the earlier ones', async () => {
  await store.topicAdd('holes');
  const publisher = store.publisher('holes');
  const values = /** @type {any[]} */ (['a', 5n, 'b']);
  const calls = await Promise.allSettled(values.map((value) => publisher.publish(value)));
  assert.equal(calls.map(({ status }) => status).join(), 'fulfilled,rejected,rejected');
  await assert.rejects(publisher.flush(), TypeError);
  await assert.rejects(publisher.close(), TypeError);
  assert.deepEqual([publisher.published, (await store.topicGet('holes')).end], [1, 1]);
});

test('a listing has more topics than one page, and marks them', async () => {
  const paths = Array.from({ length: 700 }, (_, i) => `many.${String(i).padStart(200, '0')}`);
  await Promise.all(paths.map((path) => store.topicAdd(path)));
  assert.deepEqual(
    (await store.topicList('many')).map(({ path }) => path),
    paths,
  );
  assert.equal((await store.stat(paths[0]))?.topic, true);
  assert.equal((await store.stat('many'))?.topic, undefined);
});

test('a signal, close() and the end of the store each end a reader that waits', async () => {
  const own = await open();
  await own.topicAdd('quiet');
  const stop = new AbortController();
  const readers = [stop.signal, undefined, undefined].map((signal) =>
    own.read('quiet', { follow: true, signal }),
  );
  await Promise.all(readers.map((reader) => reader.ready()));
  assert.equal(getEventListeners(stop.signal, 'abort').length, 0);
  const waits = readers.map((reader) => reader.next().catch((error) => error));
  stop.abort();
  assert.equal(await waits[0], stop.signal.reason);
  readers[1].close();
  assert.equal((await waits[1]).done, true);
  await own.close();
  assert.equal((await waits[2]).code, 'CLOSED');
});

test('closing the store flushes publishers, and reports one that has failed', async () => {
  const own = await open();
  await own.topicAdd('last');
  await own.topicAdd('small', { maxMessages: 3, refuseWhenFull: true });
  const [good, bad] = [own.publisher('last'), own.publisher('small')];
  const reused = Buffer.alloc(1);
  for (const letter of 'abcde') {
    await Promise.all([good.publish(reused.fill(letter)), bad.publish(letter)]);
  }
  await assert.rejects(own.close(), { code: 'TOPIC_FULL' });
  await assert.rejects(good.publish('late'), { code: 'CLOSED' });
  assert.equal(bad.published, 3);
  let found = '';
  for await (const { value } of store.read('last')) found += value;
  assert.equal(found, 'abcde');
});

test('nothing is lost, doubled or reordered when the leader is killed', async () => {
  const count = 8000;
  const valueOf = (/** @type {number} */ number) => String(number).padEnd(1000);
  await store.topicAdd('t');
  let leader = 0; // a node knows none during an election
  while (!leader) leader = Number((await store.status()).leader);
  const publish = async () => {
    const publisher = store.publisher('t');
    for (let number = 0; number < count; number++) {
      await publisher.publish(valueOf(number));
      assert(number - publisher.published < 2100, 'the queue is bounded');
      if (number === count / 2) process.kill(pids[leader], 'SIGKILL');
    }
    await publisher.close();
  };
  const follow = async (/** @type {boolean} */ stale) => {
    const reader = store.read('t', {
      follow: true,
      stale,
      minIndex: (await store.topicGet('t')).id,
    });
    for (let number = 0; number < count; number++) {
      const { value: message } = await reader.next();
      assert.deepEqual([message?.offset, message?.value], [number, valueOf(number)]);
    }
  };
  await Promise.all([follow(false), follow(true), publish()]);
  assert.equal((await store.topicGet('t')).end, count);
  delete pids[leader];
});

test('a reader that follows outlasts its timeout in an outage, with a warning', async () => {
  const reader = store.read('t', { start: 'end', follow: true, timeout: 200 });
  while (reader.position === undefined) {
    await reader.ready().catch((error) => assert.equal(error.code, 'TIMEOUT'));
  }
  const waiting = reader.next();
  for (const pid of Object.values(pids)) process.kill(pid, 'SIGSTOP');
  for await (const [warning] of on(process, 'warning')) {
    if (warning.message.includes('still trying to read the topic t')) break;
  }
  for (const pid of Object.values(pids)) process.kill(pid, 'SIGCONT');
  await store.publish('t', 'back');
  assert.equal((await waiting).value?.value, 'back');
});
