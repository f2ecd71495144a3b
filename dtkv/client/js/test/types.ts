// What TypeScript makes of the package. Checked by tsc, never run.

import { connect, op, reasons, type Lock, type Stat } from '../index.js';

const store = await connect('a:1');
const value: Buffer | null | undefined = await store.get('a');
const texts = await connect(['a:1', 'b:1'], { encoding: 'utf8' });
const text: string | null | undefined = await texts.get('a');
const stat: Stat<string> | undefined = await texts.stat('a');

for await (const change of texts.watch('a')) {
  if (change.type === 'put') console.log(change.value?.toUpperCase(), change.created);
  // @ts-expect-error: nothing has a value when it is gone
  if (change.type === 'remove') console.log(change.value);
}

const lock: Lock = await store.lock('a');
await store.put('a', Buffer.of(1), { guard: lock, signal: lock.signal });
await store.transaction({ if: [{ path: 'a', version: 1 }], then: [op.remove('a')] });
{
  await using office = await store.lock('b');
  console.log(office.token);
}
const sum: bigint = await store.increment('a');
const session: bigint = await store.openSession(1, 1000);
await store.transaction({
  if: [{ path: 'a', range: { prefix: 'b' }, owner: { notEqual: session } }],
  then: [
    op.transaction({ then: [op.put('a.b', '1', { session }), op.removeRange('a', { to: 'b' })] }),
  ],
});
// @ts-expect-error: only values are attached
await store.mkdir('a', { session });
// @ts-expect-error: a prefix or ends
await store.count('a', { range: { prefix: 'b', to: 'c' } });
// @ts-expect-error: a value is text or bytes
await store.put('a', 1);
// @ts-expect-error: no such option
await store.put('a', '1', { parent: true });

for await (const { value, offset } of texts.read('t', { start: new Date(), follow: true })) {
  await texts.transaction({
    if: [{ path: 't', consumer: 'c', position: offset }],
    then: [op.positionSet('t', 'c', offset + 1), op.publish('u', value?.trim() ?? null)],
  });
}
// @ts-expect-error: no such start
store.read('t', { start: 'latest' });
// @ts-expect-error: a position belongs to a consumer
await store.transaction({ if: [{ path: 't', position: 1 }] });

await texts.work('t', 'q', { batch: 10 }).run(async (job) => {
  await texts.transaction({ then: [op.ack(job), op.publish('u', job.value?.trim() ?? null)] });
});
// @ts-expect-error: an offset or 'all'
await store.discard('t', 'q');

const events = await texts.partitioned('events');
const producer = await events.producer('import');
await producer.publish([{ value: 'a', key: 'k' }], { checkpoint: producer.checkpoint?.trim() });
await events.work('q').run(async (job) => {
  await texts.transaction({ then: [op.ack(job), op.publishLater(job.topic, 'a', { delay: 1 })] });
});
// @ts-expect-error: a delay or a time
await store.timerMove('t', 'x', { delay: 1, at: new Date() });

const quota: number = reasons.KEY_QUOTA;
// @ts-expect-error: no such reason
void reasons.KEYS_QUOTA;

export { quota, stat, sum, text, value };
