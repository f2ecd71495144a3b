// The calls for types and marks. tests/clients/test_values.py describes its lines.

import process from 'node:process';
import { createInterface } from 'node:readline';
import { connect } from '../../src/index.js';

const store = await connect(process.argv[2], { timeout: 60000 });
const listing = { recursive: true, types: false };

/** @param {any} line */
async function answer({ call, path, value, ...options }) {
  if (call === 'count') return store.count(path, listing);
  if (call === 'list') {
    const names = [];
    for await (const { name } of store.list(path, listing)) names.push(name);
    return names;
  }
  if (call === 'put') await store.put(path, value);
  else if (call === 'put_typed') await store.putTyped(path, value, options);
  else await store.markSecret(path);
  return true;
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await answer(JSON.parse(line)).catch(() => false)));
}
await store.close();
