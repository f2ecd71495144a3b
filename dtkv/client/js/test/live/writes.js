// Whole writes, the ends of a mirror and temporary keys, at a real node.

import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import process from 'node:process';
import { connect, op } from '../../src/index.js';

const open = () => connect(process.argv[2], { timeout: 60000, ttl: 600000 });
const [store, other] = [await open(), await open()];

const writes = store.watchWrites(['a.b'], { initial: true });
const { value: state } = await writes.next();
assert.deepEqual([state?.reset, state?.changes], [true, []]);
const abort = new AbortController();
const aborted = assert.rejects(writes.next({ signal: abort.signal }));
abort.abort();
await aborted;
await store.putMany(new Map([...'wxyz'].map((name) => [['a.b', name], name.repeat(500000)])));
await store.delete(['a.b', 'x']);
for (const count of [5, 1]) assert.equal((await writes.next()).value?.changes.length, count);

const { signal } = new AbortController();
const mirror = await store.mirror('none', { signal });
await assert.rejects(
  mirror.waitFor(() => false, { timeout: 1 }),
  { code: 'TIMEOUT' },
);
const waiting = mirror.waitFor(() => false);
mirror.close();
await assert.rejects(waiting, { code: 'CLOSED' });
assert.deepEqual([mirror.value, mirror.stale, getEventListeners(signal, 'abort')], [{}, true, []]);
await store.put('bad.%types', '{');
await assert.rejects(store.mirror('bad'), /bad\.%types/);
await assert.rejects(store.mirror('a..b'), { code: 'INVALID_KEY' });
await assert.rejects(store.getJson('bad.%types'), /is not JSON/);
await assert.rejects(store.getJson('bad'), /"bad" is a directory: "mirror"/);
await assert.rejects(store.getText('bad'), /"bad" is a directory: "mirror"/);
assert.equal(await store.getJson('none'), undefined);
const big = 123456789012345678901234567890n;
await store.put('big', `${big}`);
assert.equal(await store.getJson('big'), big);
await store.put('big', `{"a":[-${big},"\\"${big}",${big}.0,9007199254740991,null],"1":${big}}`);
assert.deepEqual(await store.getJson('big'), {
  a: [-big, `"${big}`, Number(big), 9007199254740991, null],
  1: big,
});

// keepTtl leaves the lifetime of a key that exists.
await store.put('kept.old', '1', { ttl: 100000 });
const keeping = { keepTtl: true, ttl: 900000, previous: true };
assert.equal(String((await store.put('kept.old', '2', keeping)).previous?.value), '1');
const { results } = await store.transaction({ then: [op.put('kept.new', '2', keeping)] });
assert.equal(results[0].created, true);
assert.ok(await store.compareAndSet('kept.old', { value: '2' }, '3', { keepTtl: true }));
assert.equal((await store.stat('kept.old'))?.ttl, 100000);
assert.equal((await store.stat('kept.new'))?.ttl, 900000);
await store.transaction({
  then: [op.remove('kept', { recursive: true }), op.put('kept.old', '3', keeping)],
});
assert.equal((await store.stat('kept.old'))?.ttl, 900000);
await assert.rejects(store.put('big', '1', keeping), { code: 'NOT_TEMP_NODE' });

// An earlier operation of a transaction cannot make compareAndSet skip its first condition.
const late = op.compareAndSet('late', /** @type {any} */ ({ value: 'wrong', version: 1 }), '2');
await assert.rejects(store.transaction({ then: [op.put('late', '1'), late] }), {
  code: 'CAS_MISMATCH',
});

// compareAndSet takes earlier results, and honours each of several conditions.
for (const read of /** @type {(() => Promise<any>)[]} */ ([
  () => store.put('seen.k', 'one'),
  () => store.stat('seen.k'),
  async () => (await store.list('seen').next()).value,
  async () => ({ value: 'one', version: (await store.stat('seen.k'))?.version }),
  async () => ({ value: 'one', version: 1, index: (await store.stat('seen.k'))?.modifyIndex }),
])) {
  await store.remove('seen.k');
  await store.put('seen.k', 'one');
  const seen = await read();
  assert.ok(await store.compareAndSet('seen.k', seen, 'two'), String(read));
  assert.equal(await store.compareAndSet('seen.k', seen, 'three'), false, String(read));
  assert.equal(await store.getText('seen.k'), 'two');
}
const overtaken = /** @type {any} */ (await store.stat('seen.k'));
await store.put('seen.k', 'two');
assert.equal(await store.compareAndSet('seen.k', overtaken, 'three'), false);
for (const half of [
  { value: 'two', version: 1 },
  { value: 'one', version: 2 },
]) {
  assert.equal(await store.compareAndSet('seen.k', half, 'three'), false);
  const then = [op.compareAndSet('seen.k', half, 'three')];
  await assert.rejects(store.transaction({ then }), { code: 'CAS_MISMATCH' });
}

// The guard of an operation holds for its transaction. The result of a failed tryLock is not a guard.
await assert.rejects(store.put('seen.k', 'unguarded', { guard: undefined }), TypeError);
const lock = await other.tryLock('seen.lock', { timeout: 0 });
const guarded = { guard: lock };
await store.transaction({ then: [op.put('seen.k', 'guarded', guarded)] }, guarded);
const missed = { guard: await store.tryLock('seen.lock') };
await assert.rejects(store.put('seen.k', 'wrong', missed), TypeError);
await assert.rejects(store.transaction({ then: [op.put('seen.k', 'wrong', missed)] }), TypeError);
await lock?.release();
await assert.rejects(store.transaction({ then: [op.remove('seen.k', guarded)] }), {
  code: 'FENCED',
});
assert.equal(await store.getText('seen.k'), 'guarded');

assert.equal(await other.putIfAbsent('web', '1', { owned: true }), true);
assert.equal(await store.putIfAbsent('web', '2', { ttl: 600000 }), false);
await assert.rejects(other.put('web', '2'), /"keepTtl"/);
await assert.rejects(store.put('web', '2', { owned: true }), /"takeOver".*another principal/);
await store.put('web', '', { takeOver: true });
await other.close();
assert.equal(await store.getText('web'), '');
await store.close();
await assert.rejects(store.mirror('none'), { code: 'CLOSED' });
