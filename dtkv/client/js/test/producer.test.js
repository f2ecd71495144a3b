// A named producer whose requests fail.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DongtingError, OutcomeUnknownError, codes } from '../src/errors.js';
import { Producer, toProducer } from '../src/producer.js';

const { DUPLICATE, OUTCOME_UNKNOWN, TOPIC_FULL } = codes;

/** @param {number[]} answers the code of each request in turn */
function open(answers, paths = ['t']) {
  /** @type {unknown[]} */ const sent = [];
  /** @type {import('../src/job.js').Run} */
  const run = async (make) => {
    const [{ body, also, read }, code] = [make({}), answers.shift() ?? 0];
    sent.push(body[2]);
    if (code === OUTCOME_UNKNOWN) throw new OutcomeUnknownError();
    if (code && code !== also) throw new DongtingError(code);
    return read(17, code, 9);
  };
  const opened = paths.map(() => toProducer(['n', 3, 5, null, 1]));
  const limits = { frameMax: 1000, valueMax: 100, itemsMax: 10 };
  return { sent, producer: new Producer(run, paths, opened, { timeout: Infinity }, limits) };
}

test('a batch is retried under its numbers, while no other is accepted', async () => {
  const { sent, producer } = open([OUTCOME_UNKNOWN, DUPLICATE]);
  const first = producer.publish(['a']);
  await assert.rejects(producer.publish(['b']), /one batch at a time/);
  assert.deepEqual([await first, producer.sequence], [17, 6]);
  assert.deepEqual(sent, Array(2).fill(['n', 3, 5, 6, null]));
});

test('a partly published batch has a result for each message', async () => {
  const { producer } = open([0, TOPIC_FULL], ['a', 'b']);
  const { name, results } = await producer.publish(['5', '6', '7', '8']).catch((error) => error);
  assert.deepEqual([name, results[0].code], ['PartlyPublishedError', 'TOPIC_FULL']);
  assert.deepEqual(results[3], { topic: 'a', offset: 18 });
});

test('numbers that may be used are never sent with another batch', async () => {
  for (const answers of [[OUTCOME_UNKNOWN, TOPIC_FULL], [DUPLICATE]]) {
    const { producer } = open([...answers]);
    await assert.rejects(producer.publish(['a']), { number: answers[0] });
    await assert.rejects(producer.publish(['b']), {
      code: 'OUTCOME_UNKNOWN',
      message: /^the last batch/,
    });
  }
});
