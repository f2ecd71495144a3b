// The order in which a worker serves partitions, with scripted partitions and a clock that the test moves.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { Rotation } from '../src/rotation.js';
import { Source } from '../src/source.js';

const NEVER = new Promise(() => {});
const source = (/** @type {string} */ path) => Reflect.construct(Source, [{}, path]);

for (const hadJobs of [false, true]) {
  test(`aborts do not renew the patience with a silent partition (hadJobs: ${hadJobs})`, async (t) => {
    t.mock.method(Math, 'random', () => 0); // the silent one has the first turn
    /** @type {any} */
    const client = { now: 0, core: { places: { locate: String } } };
    const timers = new Set();
    t.mock.method(globalThis, 'setTimeout', (/** @type {() => void} */ wake, ms = 0) => {
      const timer = { wake, at: client.now + ms };
      timers.add(timer);
      return timer;
    });
    t.mock.method(globalThis, 'clearTimeout', (/** @type {object} */ timer) =>
      timers.delete(timer),
    );
    const take = { unstarted: ['job'] };
    const healthy = Object.assign(source('p.0'), { step: async () => take });
    const down = Object.assign(source('p.1'), { step: () => NEVER, hadJobs });
    down.ending.add(NEVER);
    const rotation = new Rotation(client, [healthy, down], new AbortController().signal);
    const found = [];
    while (found.length < 5) {
      const call = new AbortController();
      const finding = rotation.find(call.signal).catch(() => null);
      await setImmediate();
      client.now += 300;
      for (const timer of timers) if (timer.at <= client.now) timer.wake();
      await setImmediate();
      call.abort();
      found.push(await finding);
    }
    assert.deepEqual(found, [null, null, null, take, take]);
  });
}
