// Looks host names up with the system's resolver, so that a slow name does not hold up another.
//
// Node.js runs only two lookups at a time, in its thread pool, and cannot cancel one. A name that finds both places
// taken waits briefly for one, and is then looked up by a process of its own (lookup_process.js).

import { lookup as lookupInPool } from 'node:dns/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { startHelper } from './helper.js';

/** @typedef {import('node:dns').LookupAddress[]} Addresses */

const POOL_PLACES = 2;
const POOL_WAIT_MS = 500;
const POOL_LOOK_MS = 5;

/** @type {Map<string, Promise<Addresses>>} */
const running = new Map(); // by name
let inPool = 0;

/** @param {string} name @param {0 | 4} family @returns {Promise<Addresses>} */
function lookupInProcess(name, family) {
  return new Promise((resolve, reject) => {
    const child = startHelper('lookup_process.js', [name, String(family)]);
    child.on('message', (/** @type {Addresses | string} */ found) =>
      typeof found === 'string' ? reject(new Error(found)) : resolve(found),
    );
    child.on('error', reject);
    child.on('disconnect', () =>
      reject(new Error('the helper process for host name lookups has exited')),
    );
  });
}

/** @param {string} name @param {0 | 4} family */
async function lookupAnywhere(name, family) {
  for (let waited = 0; inPool >= POOL_PLACES; waited += POOL_LOOK_MS) {
    if (waited >= POOL_WAIT_MS) return lookupInProcess(name, family);
    await sleep(POOL_LOOK_MS);
  }
  inPool++;
  try {
    return await lookupInPool(name, { all: true, family });
  } finally {
    inPool--;
  }
}

/** All addresses of a name. Callers that ask for one name at the same time share a lookup. @param {string} name @param {0 | 4} family 0: any */
export function lookup(name, family) {
  let found = running.get(name);
  if (!found) {
    found = lookupAnywhere(name, family).finally(() => running.delete(name));
    running.set(name, found);
  }
  return found;
}
