// A condition or an option is honoured or throws. The store here has no node: a call that got through would time out.

import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { after, test } from 'node:test';
import { connect, op as typed } from '../src/index.js';
import { Job } from '../src/job.js';
import { Store } from '../src/store.js';

/** @type {any} */ const op = typed;
/** @type {any} */ const store = new Store([], { timeout: 1, ttl: 1000 }, undefined);
after(() => store.close());

const lock = { path: 'l', token: 7 };
/** @type {any} */ const part = { path: 't.q', token: 1, offset: 0, working: () => false };
const job = new Job(part, part, part, 1);
const then = [op.put('k', 'v')];

/** Every call that takes options, with the arguments before them. @type {Record<string, unknown[]>} */
const calls = {
  get: ['k'],
  getAt: ['k', 1],
  getMany: [['k']],
  stat: ['k'],
  list: ['k'],
  count: ['k'],
  diff: ['k', 1, 2],
  log: ['k', 1, 2],
  put: ['k', 'v'],
  topicAdd: ['t'],
  topicSet: ['t'],
  topicGet: ['t'],
  topicList: ['t'],
  topicTrim: ['t', 1],
  topicRemove: ['t'],
  publish: ['t', 'v'],
  publishMany: ['t', ['v']],
  publisher: ['t'],
  read: ['t'],
  positionSet: ['t', 'c', 1],
  positionRemove: ['t', 'c'],
  queueAdd: ['t', 'q'],
  queueSet: ['t', 'q'],
  queueGet: ['t', 'q'],
  queueRemove: ['t', 'q'],
  jobList: ['t', 'q'],
  work: ['t', 'q'],
  workByPriority: [[['t', 'q']]],
  queueSeek: ['t', 'q', 'end'],
  jobRead: ['t', 'q', 1],
  jobCancel: ['t', 'q', 1],
  redrive: ['t', 'q', 1],
  discard: ['t', 'q', 1],
  ack: [job],
  topicSource: ['t', 'k'],
  publishLater: ['t', 'v'],
  timerSet: ['t', 'n', ['v']],
  timerMove: ['t', 'n'],
  timerCancel: ['t', 'n'],
  timerGet: ['t', 'n'],
  timerList: ['t'],
  producer: ['t', 'n'],
  producerList: ['t'],
  producerRemove: ['t', 'n'],
  partitionedAdd: ['p', 2],
  partitioned: ['p'],
  putMany: [{ k: 'v' }],
  mkdir: ['k'],
  remove: ['k'],
  removeMany: [['k']],
  removeRange: ['k', 'all'],
  move: ['k', 'l'],
  compareAndSet: ['k', null, 'v'],
  increment: ['k', 1],
  touch: ['k', 1000],
  transaction: [{ then }],
  forget: [1],
  openSession: [1, 1000],
  keepSession: [1n],
  closeSession: [1n],
  sessionInfo: [1n],
  command: [1, ''],
  query: [1, ''],
  status: [],
  watch: ['k'],
  watchWrites: ['k'],
  mirror: ['k'],
  exists: ['k'],
  getText: ['k'],
  getJson: ['k'],
  delete: ['k'],
  putJson: ['k', 1],
  putTyped: ['k', 'v'],
  markSecret: ['k'],
  putIfAbsent: ['k', 'v'],
  lock: ['k'],
  tryLock: ['k'],
  lead: ['k'],
  holders: ['k'],
};

/** @param {string} name @param {unknown} options */
async function call(name, options) {
  const needsTime = ['publishLater', 'timerSet', 'timerMove'].includes(name);
  if (needsTime && Object.getPrototypeOf(options ?? {}) === Object.prototype) {
    options = Object.assign({ delay: 1 }, options);
  }
  const result = store[name](...calls[name], options);
  return Symbol.asyncIterator in result ? result.next() : result;
}

test('the list above has every call', () => {
  const others = ['constructor', 'connect', 'close'];
  assert.deepEqual(
    Object.getOwnPropertyNames(Store.prototype)
      .filter((name) => !others.includes(name))
      .sort(),
    Object.keys(calls).sort(),
  );
});

test('every call refuses unknown names, wrong types and options that are not an object', async () => {
  /** @type {object[]} */
  const wrong = [
    { iff: 1 },
    { iff: undefined },
    { constructor: 1 },
    { guard: false },
    { signal: {} },
    { timeout: NaN },
    { timeout: '1s' },
  ];
  for (const name in calls) {
    for (const options of [
      ...wrong,
      5000,
      true,
      new Map([['guard', lock]]),
      [lock],
      lock,
      AbortSignal.abort(),
    ]) {
      await assert.rejects(call(name, options), TypeError, `${name} ${JSON.stringify(options)}`);
    }
  }
});

test('options that come one place too late are refused', async () => {
  for (const [name, before] of Object.entries(calls)) {
    for (const options of [{}, undefined]) {
      const late = async () => {
        const result = store[name](...before, options, { guard: lock });
        return Symbol.asyncIterator in result ? result.next() : result;
      };
      await assert.rejects(late, /would be ignored/, name);
      if (name in op && name !== 'command') {
        assert.throws(() => op[name](...before, options, { ttl: 5 }), /would be ignored/, name);
      }
    }
  }
  await assert.rejects(
    /** @type {any} */ (connect)('ipc://none', {}, { ttl: 5000 }),
    /would be ignored/,
  );
  const watch = store.watch('k');
  await assert.rejects(watch.next(undefined, { signal: AbortSignal.abort() }), /would be ignored/);
  watch.close();
});

test('what is not a collection is refused', async () => {
  const stream = { async *[Symbol.asyncIterator]() {} };
  for (const wrong of [
    Promise.resolve([]),
    stream,
    stream[Symbol.asyncIterator](),
    5,
    '',
    'ab',
    Buffer.alloc(0),
    null,
    () => [],
    new Array(1),
  ]) {
    for (const name of ['putMany', 'getMany', 'removeMany']) {
      await assert.rejects(store[name](wrong), TypeError, name);
    }
    assert.throws(() => op.transaction({ if: wrong, then }), TypeError);
  }
  for (const entry of ['ab', ['k'], ['k', 'v', { ttl: 5000 }], { k: 'v' }]) {
    assert.throws(() => op.putMany([entry]), TypeError);
  }
  const pairs = new Map([['k', 'v']]);
  for (const same of [pairs, pairs.entries(), [...pairs]]) {
    assert.deepEqual(op.putMany(same).body, op.putMany({ k: 'v' }).body);
  }
  assert.deepEqual(op.getMany(pairs.keys()).body, op.getMany(['k']).body);
});

test('null stands for an absent option where it did in 0.2.0', async () => {
  for (const [name, options] of Object.entries({
    list: { range: null, at: null, limit: null, ttl: null },
    count: { range: null, at: null, limit: null },
    put: { ttl: null, owned: true },
    putMany: { ttl: null },
    compareAndSet: { ttl: null },
    tryLock: { value: null, permits: null, timeout: null },
  })) {
    await assert.rejects(call(name, options), { code: 'TIMEOUT' }, name);
  }
  await assert.rejects(call('put', { ttl: null }), TypeError);
  const anyConnect = /** @type {any} */ (connect);
  await assert.rejects(anyConnect([], { group: null }), /no endpoint/);
  assert.deepEqual(op.list('k', { range: null, at: null }).body, op.list('k').body);
  assert.deepEqual(op.diff('k', 1, null).body, op.diff('k', 1).body);
  assert.deepEqual(op.increment('k', 1, null).body, op.increment('k').body);
});

test('a removal refuses a bound that is missing or empty', () => {
  for (const missing of [undefined, null, '', Buffer.alloc(0)]) {
    for (const range of [{ from: missing }, { from: 'a', to: missing }, { prefix: missing }, {}]) {
      assert.throws(() => op.removeRange('d', range), /pass 'all'/);
    }
  }
});

test('an operation may be the callback of map or Array.from', () => {
  const firsts = {
    get: 'k',
    stat: 'k',
    remove: 'k',
    mkdir: 'k',
    list: 'k',
    getMany: ['k'],
    removeMany: ['k'],
    putMany: { k: 'v' },
    transaction: { then },
  };
  for (const [name, first] of Object.entries(firsts)) {
    const { body } = op[name](first);
    for (const made of [[first, first].map(op[name]), Array.from([first, first], op[name])]) {
      assert.deepEqual(
        made.map((/** @type {any} */ each) => each.body),
        [body, body],
        name,
      );
    }
  }
});

test('a call with one argument may be the callback of map or forEach', async () => {
  const waitsForEver = ['watch', 'watchWrites', 'lock', 'lead', 'workByPriority'];
  const closed = /** @type {any} */ (new Store([], { timeout: 1, ttl: 1000 }, undefined));
  await closed.close();
  for (const [name, [first]] of Object.entries(calls).filter(([, before]) => before.length === 1)) {
    const asked = waitsForEver.includes(name) ? closed : store;
    const outcome = (/** @type {any} */ result) =>
      Promise.resolve(Symbol.asyncIterator in result ? result.next() : result).catch(
        (/** @type {any} */ error) => error.code,
      );
    const direct = await outcome(asked[name](first));
    assert.ok(direct, name);
    assert.deepEqual(
      await Promise.all([first, first].map(asked[name], asked).map(outcome)),
      [direct, direct],
      name,
    );
  }
  await assert.rejects(Promise.all(['no address'].map(/** @type {any} */ (connect))), /HOST:PORT/);
});

test('a wait on a watch ignores what then passes, but not a limit that it cannot honour', async () => {
  const watch = store.watch('k');
  watch.close();
  for (const name of ['ready', 'next']) {
    for (const result of [{ index: 1, created: true }, 'v', false, null]) {
      await Promise.resolve(result).then(watch[name].bind(watch));
    }
    for (const limit of [{ timeout: 5 }, { signal: 5 }, AbortSignal.abort()]) {
      await assert.rejects(watch[name](limit), TypeError);
    }
  }
});

test('every call follows a signal that is aborted already', async () => {
  const signal = AbortSignal.abort(new Error('never mind'));
  for (const name in calls) await assert.rejects(call(name, { signal }), /never mind/, name);
});

test('an option that the call cannot honour is refused', async () => {
  for (const [name, options, said] of /** @type {[string, object, RegExp][]} */ ([
    ['compareAndSet', { ttl: 5000 }, /"ttl" for compareAndSet/],
    ['compareAndSet', { owned: true }, /"owned" for compareAndSet/],
    ['putMany', { ttl: 5000 }, /"ttl" for putMany/],
    ['increment', { ttl: 5000 }, /"ttl" for increment/],
    ['publish', { recursive: true }, /"recursive" for publish/],
    ['list', { count: true }, /"count" for list/],
    ['remove', { recursive: 'false' }, /true or false, not 'false'/],
    ['put', { guard: [] }, /a lock or a list of locks/],
    ['put', { guard: [lock, undefined] }, /a lock or a list of locks/],
    ['put', { guard: { path: 'l' } }, /a lock or a list of locks/],
    ['put', { takeOver: true, keepTtl: true }, /contradict/],
  ])) {
    await assert.rejects(call(name, options), said);
  }
});

test('a call that would drop a condition, a guard or an option is refused', async () => {
  for (const [attempt, said] of /** @type {[() => unknown, RegExp][]} */ ([
    [() => call('move', { previous: true }), /"previous" for move/],
    [() => call('get', { recursive: true }), /"recursive" for get/],
    [() => call('count', { limit: 1 }), /"limit" for count/],
    [() => call('list', { at: 0 }), /the current state/],
    [() => call('put', { convert: true, keepTtl: true }), /contradict/],
    [() => store.compareAndSet('k', { version: 1 }, 'v', { keepTtl: true, ttl: 5 }), /"ttl"/],
    [() => call('transaction', { parents: false }), /set it on the operations/],
    [() => call('list', { meta: true, values: false }), /"values: false"/],
    [() => call('tryLock', { shared: true, permits: 2 }), /contradict/],
    [() => call('put', { guard: undefined }), /guard/],
    [() => call('put', { guard: null }), /guard/],
    [() => call('topicRemove', { topicId: undefined }), /"topicId" is undefined/],
    [() => store.transaction({ if: undefined, then }), /a list of conditions/],
    [() => store.transaction({ if: [{ path: 'd', range: undefined, version: 1 }], then }), /range/],
    [() => store.transaction({ if: [{ path: '', exists: true }], then }), /is empty/],
    [() => store.transaction({ then: [op.put('k', 'v', { timeout: 5 })] }), /"timeout"/],
    [() => store.compareAndSet('k', { value: undefined }, 'v'), /is undefined/],
    [() => store.compareAndSet('k', { index: 1, versoin: 1 }, 'v'), /cannot compare "versoin"/],
  ])) {
    await assert.rejects(async () => attempt(), { name: 'TypeError', message: said });
  }
});

test('an option that asks for nothing is accepted', async () => {
  await assert.rejects(call('get', { recursive: false, ttl: undefined, timeout: undefined }), {
    code: 'TIMEOUT',
  });
  assert.deepEqual(
    op.put('a.b', 'v', { parents: undefined, session: undefined }).body,
    op.put('a.b', 'v').body,
  );
});

test('no condition is dropped', () => {
  /** @param {object} condition */
  const asking = (condition) => () => op.transaction({ if: [{ path: 'k', ...condition }], then });
  for (const wrong of [
    () => op.transaction({ compare: [], then }),
    () => op.transaction({ if: { path: 'k', exists: true }, then }),
    () => op.transaction({ then, otherwise: [] }),
    () => op.transaction({ then }, { if: [] }),
    () => op.transaction({ then: [Promise.resolve()] }),
    () => op.transaction(then),
    () => op.getAt('k', undefined),
    ...[
      { exists: undefined },
      { exists: 'false' },
      { value: undefined },
      { version: undefined },
      { token: null },
      { toString: 1 },
    ].map(asking),
    ...[
      { version: { less: undefined } },
      { version: { less: 5, greater: 1 } },
      { value: 'v', version: 1 },
    ].map(asking),
    ...[
      undefined,
      {},
      'v',
      { value: undefined, version: 1 },
      { version: undefined },
      { versoin: 1 },
    ].map((expected) => () => op.compareAndSet('k', expected, 'v')),
  ]) {
    assert.throws(wrong, TypeError, String(wrong));
  }
});

test('a time that is given as text is refused with what to give instead', () => {
  assert.throws(() => op.getAt('k', '14:02'), /an index or a Date/);
});

test('tryLock honours its timeout', async () => {
  const patient = new Store([], { timeout: 3600000, ttl: 1000 }, undefined);
  await assert.rejects(patient.tryLock('k', { timeout: 1 }), { code: 'TIMEOUT' });
  await patient.close();
});
