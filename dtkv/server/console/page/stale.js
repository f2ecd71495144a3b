// Reads that still give an answer without a quorum, and say so.

import { get, isOutage } from './api.js';
import { sleep } from './visit.js';

const PATIENCE_MS = 2000; // for a quorum, before the node's own replica is asked
const REST_MS = 3000; // A read that waits for a quorum takes one of the six connections that all tabs share.

let lateReads = 0; // In a row. A single one may concern a single group.
let restsUntilMs = 0;

/**
 * Read with a quorum if one answers in time, and otherwise from the node's replica.
 * @param {string} path behind /v1/, with a query
 * @returns {Promise<any>} the answer, which has `stale: true` in the second case. So has an error.
 */
export async function read(path) {
  const stop = new AbortController();
  const fresh = Date.now() >= restsUntilMs ? get(path, stop.signal) : null;
  if (fresh) {
    const answer = await Promise.race([fresh, sleep(PATIENCE_MS)]).catch((error) => {
      if (!isOutage(error)) throw error;
    });
    lateReads = answer ? 0 : lateReads + 1;
    if (answer) return answer;
    if (lateReads > 1) restsUntilMs = Date.now() + REST_MS;
  }
  try {
    return { ...(await get(`${path}&stale`)), stale: true };
  } catch (/** @type {any} */ error) {
    if (error.status !== 404) return await (fresh ?? get(path));
    throw Object.assign(error, { stale: true });
  } finally {
    stop.abort();
  }
}
