// A lock has a session of its own: it is held as long as that lives, and whatever goes wrong, its end
// releases the lock or leaves the queue.

import { decode } from '@msgpack/msgpack';
import { DongtingError, codes } from './errors.js';
import { Waiters, onAbort, pause } from './abort.js';
import { refusal } from './core.js';
import { LockSessions } from './lock_sessions.js';
import * as protocol from './protocol.js';
import { Watch } from './watch.js';
import { encode, exact, toText } from './wire.js';

/** @import { Client } from './client.js' */

const FOR_EVER = Number.MAX_SAFE_INTEGER;
const ASK_AGAIN_MS = 1000; // for who may not read the queue

/** What a contender's value says. @param {Uint8Array} value */
export function contender(value) {
  const [state, , token, , , text] = /** @type {any[]} */ (decode(value, { useBigInt64: true }));
  return { holds: state === 1, token: exact(token), value: /** @type {Uint8Array} */ (text) };
}

export class Lock {
  #client;
  #sessions;
  #lost = new AbortController();

  /** @param {Client} client @param {string} path @param {number} ttl */
  constructor(client, path, ttl) {
    this.#client = client;
    this.path = path;
    this.token = 0;
    const lost = () =>
      this.#lost.abort(new DongtingError(codes.FENCED, `the lock ${path} was lost`));
    this.#sessions = client.enter((core) => new LockSessions(core, path, ttl, lost));
  }

  /** Aborted when the lock is lost, and not when it is released. */
  get signal() {
    return this.#lost.signal;
  }

  get held() {
    this.#client.notice();
    return this.token > 0 && !this.signal.aborted && this.#client.enter(() => this.#sessions.alive);
  }

  /** Ask once. @param {unknown[]} how @param {AbortSignal} signal */
  async ask(how, signal) {
    const body = encode([this.path, ...how]);
    return this.#client.request(
      { operation: protocol.LOCK, body, write: true, paths: [this.path], sessions: this.#sessions },
      signal,
    );
  }

  /** @param {number} token */
  grant(token) {
    this.token = token;
    this.#sessions.grant(token);
    return this;
  }

  /** @returns {Promise<void>} */
  release() {
    this.token = 0;
    return new Promise((resolve) => this.#client.enter(() => this.#sessions.release(resolve)));
  }

  /** @returns {Promise<void>} */
  [Symbol.asyncDispose]() {
    return this.release();
  }
}

/**
 * Wait until a contender holds the lock. Returns its token, 0 if it is gone, undefined if nobody tells.
 * @param {Client} client @param {string} path @param {AbortSignal} signal
 */
async function turn(client, path, signal) {
  signal.throwIfAborted();
  const news = new Waiters();
  const wake = () => news.wake();
  const watch = client.enter((core) => new Watch(core, path, { depth: 0, initial: true }, wake));
  const stop = () => client.enter(() => watch.close());
  const forget = onAbort(signal, stop);
  try {
    for (let there = false; !watch.over;) {
      const event = client.enter(() => watch.take());
      if (watch.over) break;
      if (!event) await news.wait();
      else if (event.type === 'put') {
        const { holds, token } = contender(event.node[1]);
        if (holds) return token;
        there = true;
      } else if (event.type === 'remove' || (event.type === 'current' && !there)) return 0;
    }
    signal.throwIfAborted();
    return undefined;
  } finally {
    forget();
    stop();
  }
}

/**
 * Take a lock; undefined if somebody else has it and `wait` is not given.
 * @param {Client} client
 * @param {string} path
 * @param {{ ttl: number, wait: boolean, mode: number, permits: number, value: Uint8Array | string,
 *   signal: AbortSignal }} options
 */
export async function acquire(client, path, { ttl, wait, mode, permits, value, signal }) {
  // CONVERT takes over a grant that has moved: each lock has a client id of its own.
  const how = [mode, wait ? FOR_EVER : 0, 0, value, permits, protocol.PARENTS | protocol.CONVERT];
  for (;;) {
    signal.throwIfAborted();
    const lock = new Lock(client, path, ttl);
    const either = AbortSignal.any([signal, lock.signal]);
    let token = 0;
    let kept = false;
    try {
      for (let told = true; !token;) {
        const reply = await lock.ask(how, either);
        if (reply.code === codes.SUCCESS || reply.code === codes.LOCK_BY_SELF) {
          token = exact(reply.body[0]);
        } else if (reply.code !== codes.LOCK_BY_OTHER) throw refusal(reply, path);
        else if (!reply.body) return undefined;
        else if (told) {
          const found = await turn(client, `${path}.${toText(reply.body[1])}`, either);
          if (found === 0) break;
          token = found ?? 0;
          told = found !== undefined;
        } else await pause(ASK_AGAIN_MS, either);
      }
      signal.throwIfAborted(); // together with the grant: the lock is given back
      kept = token > 0 && lock.grant(token).held;
      if (kept) return lock;
    } catch (error) {
      // A waiter that lost its place in the queue starts again.
      signal.throwIfAborted();
      if (!lock.signal.aborted) throw error;
    } finally {
      if (!kept) await lock.release();
    }
    await pause(10, signal);
  }
}
