// Web servers that find each other, and whose settings change while they run.
//
// usage: scripts/deps-js node demos/javascript/web.js [HOST:PORT] [KEY-FILE]
// exit code: 0 all as expected, 1 something was not

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from '../../dtkv/client/js/src/index.js'; // 'dongting', where it is installed

const [endpoint = '127.0.0.1:9332', keyFile] = process.argv.slice(2);
const root = `demo-${process.pid}`;

/** A server with a store of its own, as if it were on another machine. */
async function serve(name) {
  const store = await connect(endpoint, { keyFile, encoding: 'utf8' });
  const settings = new Map();
  const { promise: ready, resolve: complete } = Promise.withResolvers();
  const follow = async () => {
    for await (const { type, path, value } of store.watch(`${root}.settings`, { initial: true })) {
      if (type === 'put') settings.set(path, value);
      else if (type === 'remove') settings.delete(path);
      else if (type === 'missed') settings.clear();
      else complete(); // what is there is known
    }
  };
  const followed = follow();
  await ready;
  const server = createServer(async (request, response) => {
    const visits = await store.increment(`${root}.visits`);
    response.end(`${settings.get(`${root}.settings.greeting`)} from ${name}, visitor ${visits}`);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  // Gone from the list when this server ends, however it ends.
  await store.put(`${root}.servers.${name}`, `http://127.0.0.1:${server.address().port}`, {
    owned: true,
  });
  return async () => {
    server.close();
    server.closeAllConnections();
    await store.close();
    await followed;
  };
}

/** What each server that is there answers. */
async function visit(store) {
  const answers = [];
  for await (const { value } of store.list(`${root}.servers`)) {
    answers.push(await (await fetch(value)).text());
  }
  for (const answer of answers) console.log(`  ${answer}`);
  return answers;
}

const store = await connect(endpoint, { keyFile, encoding: 'utf8' });
try {
  await store.put(`${root}.settings.greeting`, 'Hello');
  const [endAnn, endBob] = await Promise.all(['ann', 'bob'].map(serve));
  console.log('two servers');
  assert.deepEqual(await visit(store), ['Hello from ann, visitor 1', 'Hello from bob, visitor 2']);

  console.log('their greeting is changed');
  await store.put(`${root}.settings.greeting`, 'Good evening');
  while (!(await visit(store)).every((answer) => answer.startsWith('Good evening')));

  console.log('bob ends');
  await endBob();
  assert.match((await visit(store)).join(), /^Good evening from ann, visitor \d+$/);
  await endAnn();
} finally {
  await store.remove(root, { recursive: true });
  await store.close();
}
