// The driver of scripts/bench-features for JavaScript. That script describes its lines.

import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { setImmediate } from 'node:timers/promises';
import { connect, op } from '../../../dtkv/client/js/src/index.js';

const VALUE = Buffer.alloc(256, 'v');
const BATCH = Array(1000).fill(VALUE);
const { BENCH_ENDPOINTS, BENCH_KEY } = process.env;
const store = await connect(BENCH_ENDPOINTS, BENCH_KEY ? { keyFile: BENCH_KEY } : {});

async function expect(items, size) {
  let count = 0;
  for await (const { value } of items) count += VALUE.equals(value);
  assert.equal(count, size);
}

const mirrors = {};

const works = {
  get: async ({ path }) => assert(VALUE.equals(await store.get(path))),
  past: async ({ path, index }) => assert(VALUE.equals(await store.getAt(path, index))),
  put: ({ path }) => store.put(path, VALUE),
  typed: ({ path }) => store.putTyped(path, '7', { type: 'number' }),
  async transaction({ path }) {
    const then = [op.increment(path, 1)];
    assert((await store.transaction({ if: [{ path, exists: true }], then })).succeeded);
  },
  lock: async ({ path }) => (await store.lock(path)).release(),
  async watch(task) {
    task.watch ??= await store.watch(task.path);
    await store.put(task.path, VALUE);
    assert(VALUE.equals((await task.watch.next()).value.value));
  },
  list: ({ path, size }) => expect(store.list(path), size),
  read: ({ path, size }) => expect(store.read(path), size),
  async publish({ path, size }) {
    for (let done = 0; done < size; done += BATCH.length) await store.publishMany(path, BATCH);
  },
  async jobs({ path }) {
    let left = 100;
    await store.publishMany(path, BATCH.slice(0, left));
    for await (const job of store.work(path, 'q')) {
      assert(VALUE.equals(job.value));
      await job.ack();
      if (--left === 0) break;
    }
  },
  async mirror({ path }) {
    const mirror = (mirrors[path] ??= await store.mirror(path));
    const text = `j${performance.now()}`;
    await store.put(`${path}.k0000002`, text);
    while (mirror.get('k0000002') !== text) await setImmediate();
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [work, path, size, index, seconds] = line.split(' ');
  const task = { path, size: Number(size), index: Number(index) };
  const start = performance.now();
  let count = 0;
  do {
    await works[work](task);
    count++;
  } while (performance.now() < start + 1000 * seconds);
  process.stdout.write(`${(performance.now() - start) / 1000 / count}\n`);
  task.watch?.close();
}
await store.close();
