// A worker for tests/e2e/test_workers.py: `node worker.js ENDPOINT OPTIONS TOPIC...`. A message is a shell command.
// One that begins with "block " blocks the event loop, and any other one ignores its job's signal. "later " delays it.
// One that ends with "no ack" leaves the acknowledgement to `run`. Any "#" at the end is padding.

import { execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { connect, op } from '../../src/index.js';

const { concurrency, timeout, grace, patience, ttl = 1 } = JSON.parse(process.argv[3]);
const store = await connect(process.argv[2], {
  encoding: 'utf8',
  ttl: ttl * 1000,
  timeout: patience && patience * 1000,
});
const queues = process.argv.slice(4).map((topic) => /** @type {const} */ ([topic, 'q']));

await store.workByPriority(queues, { jobTimeout: timeout && timeout * 1000 }).run(
  async (job) => {
    const message = String(job.value).replace(/#+$/, '');
    const command = message.replace(/^later /, '');
    if (command !== message) await setTimeout(300);
    if (command.startsWith('block ')) {
      execSync(command.slice('block '.length), { stdio: 'inherit' });
    } else {
      const [code, signal] = await once(spawn(command, { shell: true, stdio: 'inherit' }), 'exit');
      if (code !== 0) throw new Error(`the command has ended with ${signal ?? code}`);
    }
    if (!command.endsWith('no ack')) await store.transaction({ then: [op.ack(job)] });
  },
  { concurrency, grace: grace && grace * 1000 },
);
