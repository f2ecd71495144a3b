// This client at a node beside ioredis at a Redis that is as careful, in turns, on this machine.
//
// usage: scripts/deps-js node dtkv/client/js/bench/bench.js [--build DIR] [--seconds N] [--turns N] [--dir DIR]
//
// Starts a node and a Redis of its own; that one syncs each write before it answers (appendfsync always). Needs
// redis-server. Keep the machine idle meanwhile. Prints medians, and in brackets the range; CPU is the client's own.

import { Buffer } from 'node:buffer';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Redis } from 'ioredis';
import { connect } from '../src/index.js';

/** @typedef {{ put: (key: string) => Promise<unknown>, get: (key: string) => Promise<unknown>, close: () => unknown }} Client */

const root = fileURLToPath(new URL('../../../..', import.meta.url));
const { values: options } = parseArgs({
  options: {
    build: { type: 'string', default: join(root, 'build/release') },
    seconds: { type: 'string', default: '2' },
    turns: { type: 'string', default: '5' },
    dir: { type: 'string', default: tmpdir() }, // on the disk to be measured
  },
});
const value = Buffer.alloc(256, 'v');
const place = mkdtempSync(join(options.dir, 'dt-bench-'));
/** @type {import('node:child_process').ChildProcess[]} */ const processes = [];

/** Start a server and wait for a line. @param {string} program @param {string[]} given @param {RegExp} line */
async function start(program, given, line) {
  const server = spawn(program, given, { cwd: place, stdio: ['ignore', 'pipe', 'pipe'] });
  processes.push(server);
  let said = '';
  /** @type {RegExpExecArray} */
  const found = await new Promise((resolve, reject) => {
    server.on('error', reject);
    server.on('exit', () => reject(new Error(`${program} has ended: ${said}`)));
    for (const stream of [server.stdout, server.stderr]) {
      stream.on('data', (data) => {
        const match = line.exec((said += data));
        if (match) resolve(match);
      });
    }
  });
  return found;
}

/** @returns {Promise<Client>} */
async function dongting() {
  const given = ['--data-dir', join(place, 'node'), '--service', 'tcp://127.0.0.1:*'];
  const [, endpoint] = await start(
    join(options.build, 'dtkv/dtd'),
    given,
    /clients at (\S+)[^]*ready/,
  );
  const store = await connect(endpoint);
  return {
    put: (key) => store.put(`bench.${key}`, value),
    get: (key) => store.get(`bench.${key}`),
    close: () => store.close(),
  };
}

/** @returns {Promise<Client>} */
async function redis() {
  // By TCP, as the node is reached. Redis takes no free port by itself.
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (probe.address());
  await once(probe.close(), 'close');
  const given = [
    '--port',
    String(port),
    '--bind',
    '127.0.0.1',
    '--save',
    '',
    '--appendonly',
    'yes',
    '--appendfsync',
    'always',
  ];
  await start('redis-server', given, /ready to accept/i);
  const client = new Redis(port, '127.0.0.1');
  return {
    put: (key) => client.set(key, value),
    get: (key) => client.getBuffer(key),
    close: () => client.disconnect(),
  };
}

/** Calls a second in thousands, and microseconds of CPU a call. @param {(key: string) => Promise<unknown>} call @param {number} tasks */
async function measure(call, tasks) {
  let calls = 0;
  const before = process.cpuUsage();
  const begin = performance.now();
  const end = begin + 1000 * Number(options.seconds);
  const work = async (/** @type {number} */ task) => {
    do {
      await call(`k${task}`);
      calls++;
    } while (performance.now() < end);
  };
  await Promise.all(Array.from({ length: tasks }, (_, task) => work(task)));
  const { user, system } = process.cpuUsage(before);
  return [calls / (performance.now() - begin), (user + system) / calls];
}

/** @param {number[]} found */
function shown(found) {
  const [low, middle, high] = [0, found.length >> 1, found.length - 1].map((at) =>
    found.sort((a, b) => a - b)[at].toPrecision(3),
  );
  return `${middle} (${low} to ${high})`;
}

try {
  /** @type {Record<string, Client>} */
  const clients = { dongting: await dongting(), ioredis: await redis() };
  console.log('| work | client | k calls/s | CPU us/call |\n|---|---|---|---|');
  for (const tasks of [1, 200]) {
    for (const work of /** @type {const} */ (['put', 'get'])) {
      /** @type {Record<string, number[][]>} */
      const found = { dongting: [], ioredis: [] };
      for (let turn = 0; turn < Number(options.turns); turn++) {
        for (const name in clients) found[name].push(await measure(clients[name][work], tasks));
      }
      for (const [name, all] of Object.entries(found)) {
        const [speed, cpu] = [0, 1].map((at) => shown(all.map((one) => one[at])));
        console.log(`| ${work}, ${tasks} at once | ${name} | ${speed} | ${cpu} |`);
      }
    }
  }
  for (const client of Object.values(clients)) await client.close();
} finally {
  for (const server of processes) {
    server.removeAllListeners('exit');
    server.kill();
  }
  while (processes.some((server) => server.exitCode === null && server.signalCode === null)) {
    await sleep(20);
  }
  rmSync(place, { recursive: true });
}
