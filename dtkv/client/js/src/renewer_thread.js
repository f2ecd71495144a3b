// The thread of renewer.js. It keeps asking whether the event loop runs, and extends leases when that is not so.
// It connects only then, unless a lease is short or the machine is starved: connecting starts a process.

import { clearInterval, setInterval } from 'node:timers';
import { setTimeout } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { Client } from './client.js';
import { FAIL, SETTLE, TAKE_EXTEND } from './protocol.js';
import { encode } from './wire.js';

/** @import { Lease } from './renewer.js' */

const LOOK_MS = 100;
const START_MS = Date.now() - workerData.begun || 0; // of this thread, which shows how busy the machine is
const IS_STARVED = START_MS > 500;
const CONNECT_MS = 10000 + 10 * START_MS; // the first job waits no longer for the connection
const BLOCKED = 'the job timeout has passed while a handler blocked the event loop';

const port = /** @type {import('node:worker_threads').MessagePort} */ (parentPort);
/** @type {Map<number, Lease & { due: number }>} */ const leases = new Map();
/** @type {Set<number>} */ const keeping = new Set(); // the takes that have a request in flight
/** @type {Client | undefined} */ let client;
let { key } = workerData;
let askedAt = Infinity; // of the question that has no answer yet

function connect() {
  const keys = key && { key, reload: () => void (keys.key = key) };
  return new Client(workerData.addresses, { ...workerData, keys, lost: () => {} });
}

/** The store learns of a lost job by itself, once its loop runs again. @param {Lease} take */
async function keep({ path, token, lease, until, started }) {
  const connected = (client ??= connect());
  const send = (/** @type {number} */ operation, /** @type {unknown[]} */ rest) => {
    const body = encode([path, token, ...rest]);
    const request = { operation, body, paths: [path], write: true, timeout: lease / 2 };
    return connected.request(request).catch(() => {});
  };
  if (Date.now() < until + lease) return send(TAKE_EXTEND, [lease]);
  // The end of the lease would leave no reason. A job stays listed until the node has answered.
  while (started.length) {
    const [offset] = started;
    if (!(await send(SETTLE, [FAIL, offset, 1, null, BLOCKED]))) return;
    if (started[0] === offset) started.shift();
  }
}

function look() {
  const now = performance.now();
  for (const [id, take] of leases) {
    if (now < take.due || keeping.has(id)) continue;
    // If the store's connection closes meanwhile, the jobs last only as long as its session.
    const patience = Math.min(take.lease, workerData.ttl) / 6;
    if (askedAt === Infinity) {
      askedAt = now;
      port.postMessage(null);
    } else if (now - askedAt < patience) {
      continue;
    } else {
      keeping.add(id);
      void keep(take).finally(() => keeping.delete(id));
    }
    take.due = now + patience;
  }
}

const timer = setInterval(look, LOOK_MS);
port.on('message', async (message) => {
  if (message.closes) {
    clearInterval(timer);
    port.close();
    await client?.close();
  } else if (message.prepares) {
    if (message.isShort || IS_STARVED) {
      client ??= connect();
      await Promise.race([client.ready, setTimeout(CONNECT_MS, undefined, { ref: false })]);
    }
    port.postMessage(message);
  } else if (message.isAwake) {
    [askedAt, key] = [Infinity, message.key];
  } else if (message.lease) {
    leases.set(message.id, { ...message.lease, due: leases.get(message.id)?.due ?? 0 });
  } else {
    leases.delete(message.id);
  }
});
