import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import { Changes } from '../src/changes.js';
import { Watch } from '../src/watch.js';
import { World } from './world.js';

test('a change decodes only the metadata that it reports', async (t) => {
  const { core } = new World([]);
  /** @type {any} */
  const client = { enter: (/** @type {Function} */ what) => what(core), watches: new Set() };
  const item = (/** @type {string} */ text) => [4, Buffer.from(text), [7, 7, 1, 0, 5, 5, 1, 0, 0]];
  const event = { type: 'put', path: 'a', index: 7, initial: false };
  t.mock.method(Watch.prototype, 'take', () => ({
    ...event,
    node: item('2'),
    previous: item('1'),
  }));
  const dates = t.mock.method(globalThis, 'Date');
  const next = new Changes(client, 'a', { encoding: 'utf8' }).next();
  assert.equal(dates.mock.callCount(), 0);
  const decoded = { value: '2', previous: '1', directory: false, temporary: true, created: true };
  assert.deepEqual((await next).value, { ...event, ...decoded });
});
