// A producer or a worker for tests/clients/test_partitions.py: `partition_user.js ENDPOINTS produce | work JOBS`.

import { createInterface } from 'node:readline';
import { connect, op } from '../../src/index.js';

const [endpoints, role, limit] = process.argv.slice(2);
const store = await connect(endpoints, { encoding: 'utf8', timeout: 60000 });
const events = await store.partitioned('events');
let number = 0;
if (role === 'produce') {
  const producer = await events.producer('js');
  const batch = [];
  for await (const line of createInterface({ input: process.stdin })) {
    if (number++ >= producer.sequence) batch.push(JSON.parse(line));
    if (batch.length === 10) await producer.publish(batch.splice(0));
  }
} else {
  await events.work('q', { batch: 2, drain: limit === '0' }).run(async (job) => {
    if (++number === Number(limit)) await new Promise(() => console.error('holding'));
    const [log, name] = String(job.value).split(' ');
    await store.transaction({ then: [op.ack(job), op.publish(log, `${name}/js`)] });
  });
}
await store.close();
