// The merge of a watch's groups, with the cases of tests/clients/merges.json.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseCursor } from '../src/watch_cursor.js';
import { Merge } from '../src/watch_merge.js';

const file = new URL('../../../../tests/clients/merges.json', import.meta.url);
const cases = JSON.parse(readFileSync(file, 'utf8'));

/** @param {any[][]} parts */
const news = (parts) =>
  parts.map(([path, group, index]) => ({
    path,
    place: group === undefined ? undefined : { group, index },
  }));

/** @param {Merge} merge @param {any[]} step */
function carryOut(merge, [kind, first, ...rest]) {
  const lane = /** @type {any} */ (merge.lanes.get(first));
  if (kind === 'take') {
    const taken = [];
    for (let piece; (piece = merge.take());) {
      if (piece.events.length) taken.push(piece.events.map(({ index }) => index));
    }
    const indexes = (/** @type {any} */ write) => Array(write[1] ?? 1).fill(write[0] ?? write);
    assert.deepEqual(taken, first.map(indexes));
  } else if (kind === 'cursor') assert.equal(merge.position()?.text() ?? null, first);
  else if (kind === 'request') assert.deepEqual(merge.request(lane), rest[0]);
  else if (kind === 'opened') assert(merge.opened(lane, rest[0], rest[1], news(rest[2]), false));
  else if (kind === 'write') {
    const [index, tie] = rest;
    /** @type {any[]} */
    const events = tie ? [{ type: 'tie', index, ticket: tie[0], others: tie.slice(1) }] : [];
    merge.add(lane, 'writes', [...events, { type: 'put', path: 'k', index }], index);
  } else if (kind === 'settled') {
    lane.settled = { index: rest[0], ticket: rest[1], isInDoubt: false };
  } else {
    const [parts, path, isMove] = rest[1];
    merge.add(lane, 'writes', [], rest[0], { news: news(parts), path, isMove });
  }
}

test('cursors are read and written', () => {
  for (const [top, text, written] of cases.cursors) {
    assert.equal(new Merge(top, parseCursor(top, text), false).position()?.text(), written);
  }
  for (const text of cases.not_cursors) assert.throws(() => parseCursor('app', text), TypeError);
});

for (const { name, cursor, steps } of cases.merges) {
  test(name, () => {
    const merge = new Merge('app', cursor && parseCursor('app', cursor), false);
    for (const step of steps) carryOut(merge, step);
  });
}
