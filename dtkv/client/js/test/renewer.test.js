// The renewer's thread: its start, and its work beside a client that loses its first request.

import assert from 'node:assert/strict';
import { on } from 'node:events';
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
      async request({ body }) {
        if (count++ === 0) throw new Error('timed out');
        parentPort.postMessage(body);
        return { code: 0 };
      }
    }`,
};

test('the failure of a blocked job is sent until it is answered', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'renewer-'));
  const file = join(folder, 'renewer_thread.js');
  cpSync(new URL('../src/renewer_thread.js', import.meta.url), file);
  for (const [name, text] of Object.entries(STAND_INS)) writeFileSync(join(folder, name), text);
  const thread = new Worker(file, { workerData: { ttl: 6 } });
  thread.postMessage({ id: 0, lease: { path: 'q', lease: 6, until: 0, started: [7, 8] } });
  const failed = new Set();
  try {
    for await (const [body] of on(thread, 'message')) {
      if (body && failed.add(body[3]).has(8)) break;
    }
  } finally {
    await thread.terminate();
    rmSync(folder, { recursive: true });
  }
  assert.deepEqual([...failed], [7, 8]);
});

test('no job starts before the thread has started', async (t) => {
  const client = { now: 0, core: { warn: assert.fail } };
  const renewer = Reflect.construct(Renewer, [client, { ttl: 60000 }]);
  t.after(() => renewer.close());
  t.mock.method(Source.prototype, 'find', async () => {
    renewer.note(0, { path: 'q', lease: 60000, until: Infinity, started: [] });
    assert.ok(renewer.starting);
    return { start: () => [renewer.starting ? 'too early' : 'in time'] };
  });
  const place = { client, renewer, loops: new Set() };
  const worker = Reflect.construct(QueueWorker, [place, ['q'], { handleSignals: false }]);
  assert.equal((await worker.next()).value, 'in time');
});
