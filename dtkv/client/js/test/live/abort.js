// Aborts every kind of wait at each of its suspension points, and checks that it took nothing and left nothing.
// Needs a node of its own: tests/e2e/test_javascript.py runs `node abort.js ENDPOINT`.
//
// A wait can only go on when something enters the core: a call, a frame, an answer or a timer. The abort is injected
// just before each entry, just after it (together with the answer), and after each of the promise steps that follow.

import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import os from 'node:os';
import { after, mock, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../src/client.js';
import { OutcomeUnknownError, WISHED, connect, op } from '../../src/index.js';
import { encode } from '../../src/wire.js';

/** @import { Store } from '../../index.js' */

const WATCH_LIST = 98;
const BEFORE = -1;
const EVERY_STEP = [BEFORE, 0, 1, 2, 3, 4, 5, 6, 7, 8];
const OPTIONS = /** @type {const} */ ({ encoding: 'utf8', timeout: 60000, ttl: 600000 }); // nothing expires by itself
const reason = new Error('aborted by the test');
const endpoint = process.argv[2];

/** @type {Set<Client>} */ const clients = new Set();
/** @type {((client: Client) => (() => void) | void) | undefined} */ let onEntry; // returns what to do after the entry
const { enter } = Client.prototype;
/** @this {Client} @param {any} what @returns {any} */
Client.prototype.enter = function (what) {
  clients.add(this);
  const afterwards = onEntry?.(this);
  const result = enter.call(this, what);
  afterwards?.();
  return result;
};

const store = await connect(endpoint, OPTIONS);
const other = await connect(endpoint, OPTIONS);
const [client, otherClient] = clients;
await Promise.all([store.put('k', '0'), other.put('k', '0')]); // each has its session from here on
after(() => Promise.all([store.close(), other.close()]));

/** @param {() => unknown} condition @param {string} what */
async function eventually(condition, what) {
  const end = performance.now() + 20000;
  while (!(await condition())) {
    assert(performance.now() < end, what);
    await sleep(1);
  }
}

const sessions = async () => (await other.status()).sessions;

/** Neither the client nor the node has anything left of a wait. @param {unknown} sessionsBefore */
async function checkNothingIsLeft(sessionsBefore) {
  const idle = () =>
    client.core.nodes.ups().every((link) => link.flight.size + link.outbox.size === 0);
  await eventually(idle, 'a request or a stream is left in the client');
  assert.equal(client.watches.size, 0);
  assert.equal(client.core.open.size, 1);
  assert.deepEqual((await client.request({ operation: WATCH_LIST, body: encode(null) })).body, []);
  assert.equal(await sessions(), sessionsBefore);
}

/** @param {number} steps @param {() => void} run */
function afterSteps(steps, run) {
  if (steps) void Promise.resolve().then(() => afterSteps(steps - 1, run));
  else run();
}

/**
 * Run a scenario once for each point, until it ends before the point is reached.
 * @param {number[]} delays in promise steps after an entry
 * @param {(attempt: <T>(wait: (signal: AbortSignal) => Promise<T>) => Promise<{ value?: T, error?: any }>) => Promise<void>} scenario
 */
async function atEveryPoint(delays, scenario) {
  const sessionsBefore = await sessions();
  assert.equal(typeof sessionsBefore, 'number');
  let rejected = 0;
  for (let point = 0, reached = true; reached; point++) {
    reached = false;
    for (const delay of point ? delays : [BEFORE]) {
      const controller = new AbortController();
      const abort = () => controller.abort(reason);
      await scenario(async (wait) => {
        let entries = 0;
        if (point === 0) abort();
        onEntry = (entered) => {
          if (entered === otherClient || ++entries !== point) return undefined;
          return delay === BEFORE ? abort() : () => afterSteps(delay, abort);
        };
        const outcome = await wait(controller.signal).then(
          (value) => ({ value }),
          (error) => ({ error }),
        );
        onEntry = undefined;
        reached ||= entries >= point;
        if (!('error' in outcome)) return outcome;
        rejected++;
        assert.equal(
          outcome.error instanceof OutcomeUnknownError ? outcome.error.cause : outcome.error,
          reason,
        );
        return outcome;
      });
      assert.equal(getEventListeners(controller.signal, 'abort').length, 0);
      await checkNothingIsLeft(sessionsBefore);
    }
  }
  assert(rejected > 1, 'no abort came in the middle of the wait');
}

/** @param {AsyncIterable<unknown>} items */
async function all(items) {
  const found = [];
  for await (const item of items) found.push(item);
  return found;
}

test('a write happens if it resolves, and does not if it rejects with the reason', async () => {
  await atEveryPoint(EVERY_STEP, async (attempt) => {
    const before = await store.increment('n');
    const { error } = await attempt((signal) => store.increment('n', 1, { signal }));
    const added = (await store.increment('n')) - before - 1n;
    assert(
      (!error ? [1n] : error === reason ? [0n] : [0n, 1n]).includes(added),
      `${added} after ${error}`,
    );
  });
});

test('every call follows its signal', async () => {
  const { index } = await store.putMany({ 'd.a': '1', 'd.b': '2' });
  const session = await store.openSession(1, 600000);
  /** @type {Record<string, any[]>} */
  const calls = {
    get: ['k'],
    getAt: ['k', index],
    getMany: [['k']],
    stat: ['k'],
    list: ['d'],
    count: ['d'],
    diff: ['d', index - 1, 0],
    holders: ['none'],
    status: [],
    keepSession: [session],
    sessionInfo: [session],
    put: ['k', '1'],
    putMany: [{ k: '1' }],
    mkdir: ['d'],
    remove: ['none'],
    removeMany: [[]],
    removeRange: ['d', { from: 'x' }],
    compareAndSet: ['k', null, '1'],
    transaction: [{ then: [op.put('k', '1')] }],
  };
  for (const [name, given] of Object.entries(calls)) {
    await atEveryPoint([BEFORE, 0], async (attempt) => {
      await attempt(async (signal) => {
        const result = /** @type {any} */ (store)[name](...given, { signal });
        return Symbol.asyncIterator in result ? all(result) : result;
      });
    });
  }
});

/**
 * A write has happened if it resolved, and has not if it rejected with the reason. Its outcome may also be unknown.
 * @param {{ error?: any }} outcome @param {boolean} happened
 */
function checkEffect({ error }, happened) {
  if (!(error instanceof OutcomeUnknownError)) assert.equal(happened, !error, `after ${error}`);
}

/** Whether a call is refused with this code. @param {string} code @param {Promise<unknown>} call */
function isRefused(code, call) {
  return call.then(
    () => false,
    (error) => error.code === code || Promise.reject(error),
  );
}

/** A write that was given up has happened, or never will, once a later one is answered. */
const settled = () => store.put('k', '0');

test('an aborted reader of a topic takes no message', async () => {
  await store.topicAdd('topic');
  const reader = store.read('topic', { follow: true });
  await atEveryPoint([BEFORE, 0, 2, 4, 6, 8], async (attempt) => {
    const written = other.publish('topic', 'x');
    const { value } = await attempt((signal) => reader.next({ signal }));
    assert.equal((value ?? (await reader.next())).value?.offset, await written);
  });
});

test('an aborted move leaves the value in one place', async () => {
  await atEveryPoint(EVERY_STEP, async (attempt) => {
    await store.put('from', '1');
    const outcome = await attempt((signal) => store.move('from', 'to', { signal }));
    await settled();
    const moved = (await store.get('to')) === '1';
    assert.equal(await store.get('from'), moved ? undefined : '1');
    checkEffect(outcome, moved);
    if (moved) await store.remove('to');
  });
});

test('an aborted touch says whether it has happened', async () => {
  await atEveryPoint(EVERY_STEP, async (attempt) => {
    await store.put('t', '1', { ttl: 600000 });
    const outcome = await attempt((signal) => store.touch('t', 6000000, { signal }));
    await settled();
    checkEffect(outcome, (await store.stat('t'))?.ttl === 6000000);
  });
});

test('an aborted forget says whether the history is gone', async () => {
  await atEveryPoint(EVERY_STEP, async (attempt) => {
    const old = await store.put('f', '1');
    const { index } = await store.put('f', '2');
    const outcome = await attempt((signal) => store.forget(index, { signal }));
    await settled();
    checkEffect(outcome, await isRefused('COMPACTED', store.getAt('f', old.index)));
  });
});

test('an aborted openSession or closeSession says whether the session is open', async () => {
  const id = WISHED | 2n;
  const closeIfOpen = async () => !(await isRefused('SESSION_UNKNOWN', store.closeSession(id)));
  await atEveryPoint(EVERY_STEP, async (attempt) => {
    const outcome = await attempt((signal) => store.openSession(2, 600000, { signal }));
    await settled();
    checkEffect(outcome, await closeIfOpen());
  });
  await atEveryPoint(EVERY_STEP, async (attempt) => {
    await store.openSession(2, 600000);
    const outcome = await attempt((signal) => store.closeSession(id, { signal }));
    await settled();
    checkEffect(outcome, !(await closeIfOpen()));
  });
});

for (const name of /** @type {const} */ (['command', 'query'])) {
  test(`a ${name} follows its signal`, async () => {
    // This node has no state machine of its own, so the answer that the abort races with is a refusal.
    const { code } = await store[name](1, '').then(
      () => assert.fail('it is not refused'),
      (error) => error,
    );
    await atEveryPoint(EVERY_STEP, async (attempt) => {
      await attempt((signal) => isRefused(code, store[name](1, '', { signal })));
    });
  });
}

test('a list yields nothing after the abort', async () => {
  const controller = new AbortController();
  const items = store.list('d', { signal: controller.signal });
  await items.next();
  controller.abort(reason);
  await assert.rejects(items.next(), reason);
});

for (const name of /** @type {const} */ (['lock', 'tryLock'])) {
  test(`an aborted ${name} leaves a free lock free`, async () => {
    await atEveryPoint(EVERY_STEP, async (attempt) => {
      const { value: lock } = await attempt((signal) => store[name]('l', { signal }));
      assert.equal((await other.holders('l')).length, lock?.held ? 1 : 0);
      await lock?.release();
    });
  });
}

test('an aborted candidate leaves the queue, also when its turn has just come', async () => {
  await atEveryPoint([BEFORE, 0, 1, 2, 3, 5], async (attempt) => {
    const first = await other.lock('l');
    let over = false;
    const passOn = eventually(
      async () => over || (await other.count('l')) === 2,
      'nobody queues',
    ).then(() => first.release());
    await attempt(async (signal) => {
      for await (const office of store.lead('l', { signal })) return assert(office.held);
    });
    over = true;
    await passOn;
    assert.deepEqual(await other.holders('l'), []);
  });
});

test('a watch that continues an aborted one misses nothing', async () => {
  await atEveryPoint([BEFORE, 0, 1, 2], async (attempt) => {
    /** @type {Promise<{ index: number }> | undefined} */ let written;
    /** @type {ReturnType<Store['watch']> | undefined} */ let watch;
    const { error } = await attempt(async (signal) => {
      const changes = /** @type {any} */ (
        watch = /** @type {any} */ (store.watch('w', { signal }))
      );
      await changes.ready();
      written = other.put('w', '1');
      await changes.next();
    });
    watch?.close();
    if (!error || !written) return;
    const { index } = await written;
    assert(
      /** @type {number} */ (watch?.index) < index,
      'the change that was not taken comes after watch.index',
    );
  });
});

test('an aborted next() takes no change', async () => {
  await atEveryPoint([BEFORE, 0, 1, 2, 3], async (attempt) => {
    const watch = store.watch('w');
    await watch.ready();
    const written = other.put('w', '1');
    const { value } = await attempt((signal) => watch.next({ signal }));
    const { index } = await written;
    await other.put('w', '2');
    assert.equal((value ?? (await watch.next())).value?.index, index);
    watch.close();
  });
});

test('an aborted connect leaves no connection', async () => {
  await atEveryPoint([BEFORE, 0, 1, 2], async (attempt) => {
    clients.clear();
    const { value } = await attempt((signal) => connect(endpoint, { ...OPTIONS, signal }));
    if (value) assert.equal(await value.count('d'), 2);
    await value?.close();
    for (const made of clients) {
      assert(made === client || made === otherClient || made.core.nodes.links.size === 0);
    }
  });
});

test('a lock that was returned outlives the signal, but not a suspend', async () => {
  const controller = new AbortController();
  const third = await connect(endpoint, OPTIONS);
  const lock = await third.lock('s', { signal: controller.signal });
  controller.abort(reason);
  assert(lock.held);
  const uptime = os.uptime();
  mock.method(os, 'uptime', () => uptime + 3600);
  assert.deepEqual([lock.held, lock.signal.aborted], [false, true]);
  mock.restoreAll();
  await third.close();
});
