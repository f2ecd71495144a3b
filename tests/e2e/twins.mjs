// The JavaScript client of twins.py. Each line of input is a method of the store with its arguments, and is answered
// by one line. The method "next" takes a write from a watch of `app`.

import process from 'node:process';
import { createInterface } from 'node:readline';
import { connect } from '../../dtkv/client/js/src/index.js';

const store = await connect(process.argv[2], { encoding: 'utf8', timeout: 60_000 });

const writes = store.watchWrites('app');
await writes.ready();

async function call(method, ...values) {
  if (method === 'next') {
    const { value } = await writes.next({ signal: globalThis.AbortSignal.timeout(60_000) });
    return value.changes.map((change) => [change.path, change.type, change.value]);
  }
  const result = await store[method](...values);
  if (!result?.[Symbol.asyncIterator]) return result;
  const items = [];
  for await (const item of result) items.push(item);
  return items;
}

for await (const line of createInterface(process.stdin)) {
  const answer = await call(...JSON.parse(line)).then(
    (result) => ({ result }),
    (error) => {
      if (error.name !== 'DongtingError') throw error;
      return { error: error.code };
    },
  );
  console.log(JSON.stringify(answer, (_, each) => (typeof each === 'bigint' ? `${each}` : each)));
}
await store.close();
