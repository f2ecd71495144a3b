import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes } from '../src/errors.js';
import { World } from './world.js';

const A = 'tcp://a:1';

/** Three writes were refused. The first has been sent again, and the others are held. */
function refused() {
  const world = new World([A]).up(A);
  const [, ...held] = [10000, 400, 400].map((timeout) => world.submit({ timeout }).outcome);
  world.asked(A);
  for (const write of world.asked(A)) world.answer(write, codes.SESSION_WINDOW_FULL);
  const [first, ...none] = world.asked(A);
  assert.deepEqual([first.options[1], none], [1, []]);
  return { world, first, held };
}

/** The number and session of each write that left. @param {World} world */
const sent = (world) => world.asked(A).map(({ options }) => `${options[1]} ${options[2]}`);

test('a new write does not overtake held ones', () => {
  const { world, first } = refused();
  world.submit();
  assert.deepEqual(sent(world), []);
  world.answer(first, 0);
  assert.deepEqual(sent(world), ['2 101', '3 101']);
});

test('a held write whose time is nearly over fails as not done', () => {
  const { world, first, held } = refused();
  world.pass(399);
  world.answer(first, 0);
  assert.deepEqual(sent(world), []);
  world.pass(1);
  for (const { error } of held) assert.match(`${error.code} ${error}`, /^TIMEOUT .*unacknowledged/);
  world.submit();
  assert.deepEqual(sent(world), ['4 101']);
});

test('closing ends held writes', () => {
  const { world, held } = refused();
  world.core.close(() => {});
  for (const { error } of held) assert.equal(error.code, 'CLOSED');
});

test('held writes go to the next session', () => {
  const { world, first } = refused();
  world.answer(first, codes.SESSION_UNKNOWN);
  for (const write of world.asked(A)) world.answer(write, codes.SESSION_UNKNOWN);
  assert.deepEqual(sent(world), ['1 102', '2 102', '3 102']);
});

test('a held write that times out names the limit that delayed the earlier one', () => {
  const { world, first, held } = refused();
  const busy = { code: codes.BUSY, index: 0, body: null, message: 'a rate limit', leader: '' };
  world.core.received(first.link, { id: first.id, ...busy });
  world.pass(400);
  for (const { error } of held) assert.match(error.message, /a rate limit/);
});
