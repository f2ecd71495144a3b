import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import { DongtingError, OutcomeUnknownError, codes } from '../src/errors.js';
import * as protocol from '../src/protocol.js';
import { Session } from '../src/session.js';
import { encode } from '../src/wire.js';
import { World } from './world.js';

const A = 'tcp://a:1';
const B = 'tcp://b:1';

/** A world whose session is open and answered one write. @param {string[]} addresses */
function begun(addresses) {
  const world = new World(addresses);
  for (const address of addresses) world.up(address);
  const { outcome } = world.submit();
  const [write] = [world.asked(A), world.asked(A)].flat();
  world.answer(write, 0);
  assert.equal(outcome.code, 0);
  return world;
}

test('what piled up travels in one frame, each write with its number', () => {
  const world = begun([A]);
  for (let i = 0; i < 3; i++) world.submit();
  const frames = world.frames(A);
  assert.equal(frames.length, 1);
  assert.deepEqual(
    frames[0].map(({ operation, body, options }) => [operation, body, options]),
    [2, 3, 4].map((seq) => [protocol.PUT, ['a', '1'], { 1: seq, 2: 101, 3: 2 }]),
  );
});

test('only replies that came are acknowledged', () => {
  const world = begun([A]);
  world.submit();
  world.submit();
  const [first, second] = world.asked(A);
  world.answer(second, 0);
  world.submit();
  assert.equal(world.asked(A)[0].options[3], 2);
  world.answer(first, 0);
  world.submit();
  assert.equal(world.asked(A)[0].options[3], 4);
});

test('a write whose reply was lost is asked for again elsewhere under its number', () => {
  const world = begun([A, B]);
  const { outcome } = world.submit();
  const [before] = world.asked(A);
  world.core.nodes.disconnected(world.link(A), 'gone');
  const [after] = world.asked(B);
  assert.deepEqual(after.options, before.options);
  world.answer(after, codes.SUCCESS_OVERWRITE);
  assert.deepEqual(outcome, { times: 1, error: undefined, code: 3 });
});

test('a write that left is not reported as not done when its time is up', () => {
  const world = begun([A]);
  const { outcome } = world.submit({ timeout: 100 });
  world.asked(A);
  world.pass(100);
  assert(outcome.error instanceof OutcomeUnknownError);
});

test('a write without a number is not sent again once it may have happened', () => {
  for (const lost of ['connection', 'disk']) {
    const world = begun([A, B]);
    const { outcome } = world.submit({ plain: true });
    const [first] = world.asked(A);
    assert.deepEqual(first.options, {});
    if (lost === 'connection') world.core.nodes.disconnected(world.link(A), 'gone');
    else world.answer(first, codes.DISK_FAILED);
    world.pass(100);
    assert.deepEqual([world.asked(A), world.asked(B)], [[], []]);
    assert(outcome.error instanceof OutcomeUnknownError);
  }
});

test('a write without a number goes on to the leader', () => {
  const world = begun([A, B]);
  const { outcome } = world.submit({ plain: true });
  world.answer(world.asked(A)[0], codes.NOT_LEADER, { leader: B });
  world.answer(world.asked(B)[0], 0);
  assert.equal(outcome.code, 0);
});

test('a write given up before it left is never sent', () => {
  const world = begun([A]);
  world.core.nodes.disconnected(world.link(A), 'gone');
  const { outcome } = world.submit({ timeout: 5 });
  world.pass(6);
  assert.equal(outcome.error.code, 'TIMEOUT');
  assert.match(outcome.error.message, /gone/);
  world.up(A);
  assert.deepEqual(world.asked(A), []);
});

test('a refusal from another node says nothing of an attempt before', () => {
  const world = begun([A, B]);
  const { outcome } = world.submit();
  world.asked(A);
  world.core.nodes.disconnected(world.link(A), 'gone');
  world.answer(world.asked(B)[0], codes.NO_SPACE);
  assert(outcome.error instanceof OutcomeUnknownError);
});

test('the leader is followed to an address that nobody gave', () => {
  const world = begun([A]);
  const { outcome } = world.submit();
  world.answer(world.asked(A)[0], codes.NOT_LEADER, { leader: B });
  assert.equal(world.opened.at(-1)?.address, B);
  world.up(B);
  world.pass(10);
  world.answer(world.asked(A)[0], codes.NOT_LEADER, { leader: B });
  world.answer(world.asked(B)[0], 0);
  assert.equal(outcome.code, 0);
  world.submit();
  assert.equal(world.asked(B).length, 1, 'and asked first from then on');
});

test('a busy node is asked again, later and later', () => {
  const world = begun([A]);
  const { outcome } = world.submit();
  for (const pause of [5, 10, 20]) {
    world.answer(world.asked(A)[0], codes.BUSY, { index: 0 });
    world.pass(pause - 1);
    assert.deepEqual(world.asked(A), []);
    world.pass(1);
  }
  world.answer(world.asked(A)[0], 0);
  assert.equal(outcome.code, 0);
});

test('a node counts as silent only while the event loop turns', () => {
  for (const turns of [false, true]) {
    const world = begun([A]);
    world.submit();
    world.asked(A);
    const [write] = world.link(A).flight.values();
    for (let i = 0; i < 5; i++) {
      world.core.alarms.advance(world.core.alarms.now + 800);
      if (turns) world.core.frame(world.link(A));
    }
    assert.equal(write.maybe, turns);
  }
});

test('a write that an expired session did not carry out goes to the next session', () => {
  const world = begun([A]);
  const { outcome } = world.submit();
  world.answer(world.asked(A)[0], codes.SESSION_UNKNOWN, { index: 0 });
  assert.equal(world.lost, 1);
  const [write] = [world.asked(A), world.asked(A)].flat();
  assert.deepEqual(write.options, { 1: 1, 2: 102, 3: 1 });
  world.answer(write, 0);
  assert.equal(outcome.code, 0);
});

test('one that it may have carried out does not', () => {
  const world = begun([A, B]);
  const { outcome } = world.submit();
  world.asked(A);
  world.core.nodes.disconnected(world.link(A), 'gone');
  world.answer(world.asked(B)[0], codes.SESSION_UNKNOWN, { index: 0 });
  assert(outcome.error instanceof OutcomeUnknownError);
});

test('no more writes are on their way than a session keeps replies for', () => {
  const world = begun([A]);
  for (let i = 0; i < 1500; i++) world.submit();
  const writes = world.asked(A);
  assert.equal(writes.length, 1000);
  for (const write of writes.slice(1)) world.answer(write, 0);
  assert.deepEqual(world.asked(A), [], 'the oldest holds them up');
  world.answer(writes[0], 0);
  assert.equal(world.asked(A).length, 500);
});

test('a session is kept alive, and told of when it is not', () => {
  const world = begun([A]);
  world.pass(3400);
  const [beat] = world.asked(A);
  assert.deepEqual([beat.operation, beat.body], [protocol.SESSION_KEEPALIVE, [101]]);
  world.answer(beat, codes.SESSION_UNKNOWN);
  assert.equal(world.lost, 1);
});

test('who owns something hears before the cluster gives it to others', () => {
  const world = begun([A]);
  let told = 0;
  const session = new Session(world.core, 1, 5000, () => told++);
  world.submit({ session });
  world.answer([world.asked(A), world.asked(A)].flat()[0], 0);
  world.core.nodes.disconnected(world.link(A), 'gone');
  world.pass(4900);
  assert.equal(told, 0);
  world.pass(50);
  assert.equal(told, 1);
  assert(!session.alive);
});

test('a subtree in another group is found there, under a session of that group', () => {
  const world = begun([A]);
  const { outcome } = world.submit({ paths: ['app.far.x'] });
  world.answer(world.asked(A)[0], codes.MOVED, { body: ['app.far', 102] });
  const [write] = [world.asked(A), world.asked(A)].flat();
  assert.deepEqual([write.group, write.options[1], write.options[2]], [102, 1, 102]);
  world.answer(write, 0);
  assert.equal(outcome.code, 0);
  assert.equal(world.core.locate(['app.far.y']), 102);
  assert.equal(world.core.locate(['app.farther']), 1);
  assert.equal(world.core.locate(['app.far', 'app']), 1, 'several paths go only together');
  world.core.places.learn('app.far', 0);
  assert.equal(world.core.locate(['app.far.y']), 1);
});

test('paths in different groups are refused by the group that can tell', () => {
  const world = begun([A]);
  const { outcome } = world.submit({ paths: ['a', 'b'] });
  world.answer(world.asked(A)[0], codes.SPANS_GROUPS, {
    body: [
      ['a', null],
      ['b', 102],
    ],
  });
  assert.equal(outcome.code, codes.SPANS_GROUPS);
});

test('a node that does not even answer a ping is left', () => {
  const world = begun([A, B]);
  const { outcome } = world.submit();
  world.asked(A);
  world.pass(1000);
  assert.equal(world.asked(A)[0].operation, protocol.PING);
  world.pass(2000);
  world.answer(world.asked(B)[0], 0);
  assert.equal(outcome.code, 0);
});

test('a large write has time to cross a silent link', () => {
  const world = begun([A]);
  world.submit({ body: new Uint8Array([0xc6, 0, 4, 0, 0, ...new Uint8Array(4 << 16)]) });
  world.asked(A);
  world.pass(9000);
  assert(!world.closed.includes(world.link(A)));
});

test('a call whose reply was dropped is sent again, ever more rarely', () => {
  const world = begun([A]);
  world.submit({ timeout: 60000 });
  let puts = 0;
  for (let ms = 0; ms < 60000; ms += 100) {
    for (const asked of world.asked(A)) {
      if (asked.operation === protocol.PUT) puts++;
      else world.answer(asked, 0);
    }
    world.pass(100);
  }
  assert.equal(puts, 3);
});

test('a slow node that answers pings is waited for', () => {
  const world = begun([A, B]);
  const { outcome } = world.submit({ write: false });
  const [slow] = world.asked(A);
  for (let ms = 0; ms < 9000; ms += 100) {
    world.pass(100);
    for (const ping of world.asked(A)) if (ping.operation === protocol.PING) world.answer(ping, 0);
  }
  world.answer(slow, 0);
  assert.deepEqual([outcome.code, world.closed], [0, []]);
});

test('a node that needs long for a large message is given more time', () => {
  const world = begun([A]);
  /** How long it may be silent. */
  const patience = () => {
    const link = world.link(A);
    world.asked(A);
    for (let ms = 0; ; ms += 100) {
      if (!link.up) return ms;
      world.pass(100);
      world.asked(A);
    }
  };
  const { outcome } = world.submit({ timeout: 60000 });
  const first = patience();
  world.up(A);
  const second = patience();
  assert(second > first + 1000, `${first}, ${second}`);
  world.up(A);
  world.submit();
  world.core.nodes.served(world.link(A));
  assert(patience() <= first);
  assert.equal(outcome.times, 0);
});

test('a process that slept does not blame the node', () => {
  const world = begun([A]);
  world.submit();
  world.asked(A);
  world.pass(600);
  world.asked(A);
  world.core.alarms.advance(world.core.alarms.now + 9000);
  assert(world.link(A).up);
});

test('a message that no node would take is not sent', () => {
  const world = begun([A]);
  const { outcome } = world.submit({ body: encode(['a', Buffer.alloc(9 << 20)]) });
  assert.equal(outcome.error.code, 'TOO_BIG');
});

test('everything is settled when the client is closed', () => {
  const world = begun([A]);
  const sent = world.submit();
  const [write] = world.asked(A);
  const resting = world.submit();
  world.answer(world.asked(A)[0], codes.BUSY);
  const read = world.submit({ write: false });
  let closed = 0;
  world.core.close(() => closed++);
  const queued = world.submit();
  const last = world.asked(A).at(-1);
  assert.equal(last?.operation, protocol.SESSION_CLOSE);
  world.pass(2000);
  assert.equal(closed, 1);
  assert(sent.outcome.error instanceof OutcomeUnknownError);
  for (const { outcome } of [resting, read, queued]) {
    assert.equal(outcome.times, 1);
    assert(outcome.error instanceof DongtingError);
  }
  world.answer(write, 0);
  assert.equal(sent.outcome.times, 1);
});

/** Refuse what was asked of a node. @param {World} world @param {string} address @param {string} message */
function refuseAll(world, address, message) {
  for (const { id, link } of world.frames(address).flat()) {
    world.core.received(link, { id, code: codes.BUSY, index: 0, body: null, message, leader: '' });
  }
}

test('a write names the limit that keeps its session from being opened', () => {
  const world = new World([A]).up(A);
  const { outcome } = world.submit({ timeout: 100 });
  refuseAll(world, A, 'the limit `writes`');
  world.pass(100);
  assert.equal(outcome.error.code, 'TIMEOUT');
  assert.match(outcome.error.message, /cannot open a session: .*`writes`/);
});

test('a write names the limit for which the leader refuses connections', () => {
  for (const reconnecting of [false, true]) {
    const world = new World([A, B]).up(A);
    world.core.nodes.connected(world.link(B));
    refuseAll(world, B, 'the limit `connections`');
    const { outcome } = world.submit({ timeout: 100 });
    for (const asked of world.frames(A).flat()) {
      world.answer(asked, codes.NOT_LEADER, { leader: B });
    }
    if (reconnecting) world.core.nodes.connected(world.link(B));
    world.pass(100);
    assert.match(outcome.error.message, /`connections`$/);
  }
});
