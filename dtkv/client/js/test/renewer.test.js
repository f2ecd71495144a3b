// The renewer's thread: its start, and its work beside a client that loses its first request.

import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import { Renewer } from '../src/renewer.js';
import { Source } from '../src/source.js';
import { Worker as QueueWorker } from '../src/worker.js';

const STAND_INS = {
  'package.json': '{"type": "module"}',
  'protocol.js': 'export const [FAIL, SETTLE, TAKE_EXTEND] = [];',
  'wire.js': 'export const encode = (body) => body;',
  'client.js': `
    import { parentPort } from 'node:worker_threads';
    let count = 0;
    export class Client {
      get ready() {
        return new Promise(setImmediate).then(() => parentPort.postMessage('connected'));
      }
      async request({ body }) {
        if (count++ === 0) throw new Error('timed out');
        parentPort.postMessage(body);
        return { code: 0 };
      }
    }`,
};

/** @param {import('node:test').TestContext} t @param {number} [begun] by Date.now */
function startThread(t, begun) {
  const folder = mkdtempSync(join(tmpdir(), 'renewer-'));
  const file = join(folder, 'renewer_thread.js');
  cpSync(new URL('../src/renewer_thread.js', import.meta.url), file);
  for (const [name, text] of Object.entries(STAND_INS)) writeFileSync(join(folder, name), text);
  const thread = new Worker(file, { workerData: { ttl: 6, begun } });
  t.after(async () => {
    await thread.terminate();
    rmSync(folder, { recursive: true });
  });
  return thread;
}

test('the failure of a blocked job is sent until it is answered', async (t) => {
  const thread = startThread(t);
  thread.postMessage({ id: 0, lease: { path: 'q', lease: 6, until: 0, started: [7, 8] } });
  const failed = new Set();
  for await (const [body] of on(thread, 'message')) {
    if (body && failed.add(body[3]).has(8)) break;
  }
  assert.deepEqual([...failed], [7, 8]);
});

test('the thread connects in advance for a short lease, and only then', async (t) => {
  const thread = startThread(t);
  for (const isShort of [false, true]) thread.postMessage({ prepares: true, isShort });
  const events = [];
  for await (const [message] of on(thread, 'message')) {
    events.push(message.isShort ?? message);
    if (message.isShort) break;
  }
  assert.deepEqual(events, [false, 'connected', true]);
});

test('a thread that was slow to start connects in advance for any lease', async (t) => {
  const thread = startThread(t, Date.now() - 1000);
  thread.postMessage({ prepares: true, isShort: false });
  assert.deepEqual(await once(thread, 'message'), ['connected']);
});

test('no job starts before the thread has started', async (t) => {
  const client = { now: 0, core: { warn: assert.fail } };
  const renewer = Reflect.construct(Renewer, [client, { addresses: [], ttl: 60000 }]);
  t.after(() => renewer.close());
  t.mock.method(Source.prototype, 'find', async () => {
    renewer.note(0, { path: 'q', lease: 60000, until: Infinity, started: [] });
    assert.ok(renewer.starting);
    return { start: () => [renewer.starting ? 'too early' : 'in time'] };
  });
  const place = { client, renewer, loops: new Set() };
  const worker = Reflect.construct(QueueWorker, [place, ['q'], { handleSignals: false }]);
  assert.equal((await worker.next()).value, 'in time');
  renewer.note(1, { path: 'q', lease: 60000, until: Infinity, started: [] });
  assert.equal(renewer.starting, undefined);
  renewer.note(2, { path: 'q', lease: 10000, until: Infinity, started: [] });
  assert.ok(renewer.starting, 'the first short lease waits for the connection');
});
