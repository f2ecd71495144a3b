// Every write of the page. If a reply is lost, the request is repeated until its outcome is known.
//
// A write is numbered (docs/reference/HTTP.md) if the user has a place for a marker outside of the data.
// Otherwise its own condition makes a repetition harmless. A publish has none, and is then not repeated.

import { Refusal, ask, isOutage, parse, post } from './api.js';
import { tell } from './dom.js';
import { isWithin, may, me } from './home.js';
import { sleep } from './visit.js';

const MARKER_TTL_MS = 3600000;
const REPEAT_MS = 600000; // A repetition must not arrive after its marker has expired.
const PAUSE_MS = 1000;

/** @typedef {{ path: string, sequence: number }} Marker */
/**
 * `adds` says that each copy of the request would take effect. `fence` makes the request's condition false.
 * @typedef {import('./api.js').Request & { adds?: boolean, fence?: () => Promise<unknown> }} Write
 */

/** By directory. A marker serves one write at a time. @type {Map<string, Marker>} */
const idle = new Map();
let withdrawal = new AbortController();

/** Whether a key is a marker of this page, in any tab. @param {string} path */
export const isMarker = (path) => /(^|\/)console-once-[\da-f]{16}$/.test(path);

/** Keep the writes of some work from taking effect, if they have not yet. @param {Promise<unknown>} work */
export async function withdrawWrites(work) {
  withdrawal.abort();
  await work; // It may not have sent its write yet.
  withdrawal = new AbortController();
}

/** In a team's own directory, a marker would restart the programs that follow it. @param {string} route */
function markerDirectory(route) {
  if (route.startsWith('cluster/')) return undefined; // A repair must not depend on another group.
  const target = route.replace(/^\w+\/|\?.*/g, '');
  return [...me.write, ...me.read].find(
    (top) =>
      /^$|^once\/(.*\/)?$/.test(top) &&
      may('read', top) &&
      may('write', top) &&
      !isWithin(top, target),
  );
}

/** @param {string} directory @returns {Marker} */
function newMarker(directory) {
  const [id] = window.crypto.getRandomValues(new BigUint64Array(1));
  return { path: `${directory}console-once-${id.toString(16).padStart(16, '0')}`, sequence: 0 };
}

/** The request with the marker's next number. Its fence uses that number up. @param {string} route @param {Marker} marker */
function numbered(route, marker) {
  const number = `once=${marker.path}&sequence=${++marker.sequence}&once_ttl_ms=${MARKER_TTL_MS}`;
  const nothing = { do: 'delete', path: `${marker.path}-none`, absent_ok: true };
  return {
    url: `${route}${route.includes('?') ? '&' : '?'}${number}`,
    fence: () => post(`transaction?${number}`, { then: [nothing] }),
  };
}

/** Throws if the write can no longer take effect, or if that is not known yet. @param {() => Promise<unknown>} fence */
async function withdraw(fence) {
  try {
    await fence();
  } catch (/** @type {any} */ error) {
    if (isOutage(error)) throw error;
    if (!error.isSealed) return; // The write was quicker.
  }
  throw new Refusal(409, { text: 'The write was withdrawn, and has not taken effect.' }, true);
}

/** @param {string} method @param {string} route @param {Write} request @param {Marker} [marker] */
async function deliver(method, route, request, marker) {
  const { url, fence } = marker ? numbered(route, marker) : { url: route, fence: request.fence };
  const { signal } = withdrawal;
  if (signal.aborted) {
    throw new Refusal(
      409,
      { text: 'Nothing was written, because a write is being cancelled.' },
      true,
    );
  }
  const cancelled = new Promise((done) => {
    signal.addEventListener('abort', done);
  });
  const deadline = Date.now() + REPEAT_MS;
  /** @type {(() => void) | undefined} */
  let endNote;
  try {
    for (let copies = 1; ; copies++) {
      const withdraws = signal.aborted;
      try {
        if (withdraws && fence) await withdraw(fence);
        return await ask(method, url, { ...request, signal: withdraws ? undefined : signal });
      } catch (/** @type {any} */ error) {
        if (error.isSealed || (copies === 1 && !error.unknown)) throw error;
        error.unknown = true;
        // The first copy may be the very reason for which a repetition is refused.
        if (copies > 1 && !isOutage(error)) {
          error.message = 'its reply was lost. Check the current state.';
        }
        if (!isOutage(error) || (request.adds && !marker)) throw error;
        endNote = tell('The outcome of a write is not known yet. The page keeps asking.');
        await Promise.race([sleep(PAUSE_MS), ...(withdraws ? [] : [cancelled])]);
        if (Date.now() > deadline || (signal.aborted && !fence)) throw error;
      }
    }
  } finally {
    endNote?.();
  }
}

/**
 * Make a write. An error without `unknown` means that it has not taken effect, and never will.
 * @param {string} method @param {string} route behind /v1/ @param {Write} [request]
 * @returns {Promise<any>} the answer's fields and `headers`. If it has `repeated`, the usual fields are missing.
 */
export async function write(method, route, request = {}) {
  const directory = markerDirectory(route);
  let answer;
  if (directory !== undefined) {
    const marker = idle.get(directory) ?? newMarker(directory);
    idle.delete(directory);
    try {
      answer = await deliver(method, route, request, marker);
    } catch (/** @type {any} */ error) {
      // The marker may be the obstacle, for example by a full quota.
      if (error.isSealed || error.unknown || (request.adds && isOutage(error))) throw error;
    } finally {
      idle.set(directory, marker);
    }
  }
  answer ??= await deliver(method, route, request);
  return { ...parse(answer.data), headers: answer.headers };
}
