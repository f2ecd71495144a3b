// Mirrors `app` and prints every callback, for tests/clients/test_mirrors.py.

import process from 'node:process';
import { connect } from '../../src/index.js';

const store = await connect(process.argv[2], { timeout: 60000, keyFile: process.argv[3] });
/** @type {import('../../index.js').Mirror} */
const mirror = await store.mirror('app', {
  async onChange(value) {
    console.log(JSON.stringify(['value', value]));
    if (value?.fail) throw new Error('a mistake in the callback');
  },
  onStale: (stale) => console.log(JSON.stringify(['stale', stale && String(mirror.error)])),
});
process.stdin.resume().on('end', () => store.close());
