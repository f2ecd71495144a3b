// Reads a mirror on demand. tests/clients/mirror_readers.py describes its arguments and lines.

import process from 'node:process';
import { createInterface } from 'node:readline';
import { connect } from '../../src/index.js';

const store = await connect(process.argv[2], { timeout: 60000, keyFile: process.argv[4] });
/** @type {import('../../index.js').Mirror} */
const mirror = await store.mirror(process.argv[3]);
for await (const line of createInterface({ input: process.stdin })) {
  const [text, name] = line.split(' ');
  const count = Number(text);
  const began = process.hrtime.bigint();
  let value;
  for (let i = 0; i < count; i++) value = name ? mirror.value[name] : mirror.value;
  const elapsed = Number(process.hrtime.bigint() - began);
  console.log(JSON.stringify([elapsed / count, value]));
}
await store.close();
