import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import { codes, connect, op } from '../src/index.js';
import { blamed, closeSession, ends, openSession } from '../src/operations.js';
import * as protocol from '../src/protocol.js';
import { address } from '../src/store.js';

test('missing directories are made unless told otherwise', () => {
  assert.deepEqual(op.put('a.b', '1').body, ['a.b', '1', 1]);
  assert.deepEqual(op.put('a.b', '1', { parents: false, previous: true }).body, ['a.b', '1', 2]);
});

test('temporary nodes are another operation', () => {
  assert.deepEqual(
    [op.put('a', '1', { ttl: 5 }).number, op.put('a', '1', { ttl: 5 }).body],
    [protocol.PUT_TEMP, ['a', '1', 5, 1]],
  );
  assert.deepEqual(op.mkdir('a', { owned: true }).body, ['a', 0, 129]);
});

test('a node belongs to the group of its parent where that changes', () => {
  assert.deepEqual(op.remove('a.b').paths, ['a']);
  assert.deepEqual(op.put('a.b', '1', { sequential: true }).paths, ['a']);
  assert.deepEqual(op.put('a.b', '1').paths, ['a.b']);
});

test('a prefix ends before the first name that begins otherwise', () => {
  const end = (/** @type {number[]} */ ...prefix) => ends({ prefix: Buffer.from(prefix) })[1];
  assert.deepEqual(
    [end(1, 2), end(1, 255, 255), end(255), end()],
    [Buffer.of(1, 3), Buffer.of(2), null, null],
  );
});

test('writes about sessions have no number', () => {
  assert.deepEqual([openSession(1, 1000).plain, closeSession(1n).plain], [true, true]);
});

test('what nobody would hear is an error at once', async () => {
  /** @type {any} */
  const untyped = op;
  for (const [wrong, said] of /** @type {[() => unknown, RegExp][]} */ ([
    [() => untyped.put('a', '1', { parent: true }), /unknown option "parent"/],
    [() => untyped.put('a', 1), /text or bytes, not 1/],
    [() => untyped.get(undefined), /a path must be text or bytes/],
    [() => untyped.transaction({ if: [{ path: 'a', exist: true }] }), /unknown condition "exist"/],
    [() => untyped.transaction({ if: [{ path: 'a' }] }), /exactly one test/],
    [
      () => untyped.transaction({ if: [{ path: 'a', version: { least: 1 } }] }),
      /one of equal, notEqual, less, greater/,
    ],
    [
      () => untyped.transaction({ if: [{ path: 'a', range: {}, exists: true }] }),
      /"exists" cannot be compared/,
    ],
    [() => untyped.mkdir('a', { session: 1n }), /unknown option "session"/],
    [() => untyped.put('a', '1', { session: 1n, ttl: 5 }), /combined with "ttl" or "owned"/],
    [
      () => untyped.list('a', { reverse: true, recursive: true }),
      /cannot be used with "recursive"/,
    ],
    [() => untyped.removeRange('a', {}, { recursive: true }), /does not take "recursive"/],
    [() => untyped.removeRange('a', { form: 'b' }), /unknown option "form"/],
    [
      () => untyped.removeRange('a', { prefix: 'b', to: 'c' }),
      /either "prefix" or "from" and "to"/,
    ],
    [() => untyped.removeRange('a', { prefix: undefined }), /missing or empty/],
    [() => untyped.removeRange('a', 'b'), /a range must be/],
    [() => untyped.removeRange('a', null), /a range must be/],
  ])) {
    assert.throws(wrong, said);
  }
  for (const wrong of ['a b', 'a:1;b:2', 'a:70000', 'https://a', 'http://a/x', '']) {
    await assert.rejects(connect(wrong), /is not an endpoint: write HOST:PORT/);
  }
  await assert.rejects(connect([]), /no endpoint/);
  await assert.rejects(connect('a:1', { ttl: 10 }), /at least 1000 ms/);
  await assert.rejects(
    connect('a:1', /** @type {any} */ ({ timout: 1 })),
    /unknown option "timout"/,
  );
});

test('endpoints may be written as elsewhere', () => {
  for (const [given, meant] of [
    ['a', 'a:9332'],
    ['tcp://a:1', 'a:1'],
    ['http://a:1/', 'a:1'],
    ['[::1]', '[::1]:9332'],
  ]) {
    assert.equal(address(given), `tcp://${meant}`);
  }
  assert.equal(address('ipc:///run/x y'), 'ipc:///run/x y');
});

test('a refusal names the one of many that failed', () => {
  const operation = op.transaction({ then: [op.put('a', '1'), op.put('b', '1')] });
  const items = [
    [codes.BATCH_ABORTED, null],
    [codes.IS_LOCK_NODE, null],
  ];
  assert.equal(blamed(operation, { code: codes.IS_LOCK_NODE, body: [true, items] }), 'b');
  assert.equal(blamed(op.removeMany(['a', 'b']), { code: codes.IS_LOCK_NODE, body: items }), 'b');
  assert.equal(blamed(op.remove('a'), { code: codes.DENIED, body: null }), 'a');
});

test('a value that does not fit fails a read, but not a write that has been applied', () => {
  const reading = op.transaction({ then: [op.getMany(['a', 'b'])] });
  const items = [2, 30].map((code) => [code, null]);
  const body = [true, [[0, items]]];
  assert.throws(() => reading.read(body, 0, 7), /b: .*4 MiB/);
  const writing = op.transaction({ then: [op.put('x', '1'), reading] });
  const { results } = writing.read([true, [null, body].map((each) => [0, each])], 0, 7);
  const [absent, error] = results[1].results[0];
  assert.deepEqual([absent, error.code, error.reason], [undefined, 'BATCH_TOO_LARGE', 265]);
});
