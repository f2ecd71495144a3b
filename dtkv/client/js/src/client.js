// The core at work: its sockets, its clock, promises.

import { setMaxListeners } from 'node:events';
import os from 'node:os';
import { Core } from './core.js';
import { DongtingError, codes } from './errors.js';
import { Sockets } from './net.js';

export const TIMER_MAX_MS = 2 ** 31 - 1; // what is longer, setTimeout takes for nothing
const SLEEP_MS = 100; // less is a matter of rounding

/** @import { Request } from './core.js' */
/** @import { Changes } from './changes.js' */
/** @import { KeySource } from './key_source.js' */
/** @import { Reply } from './wire.js' */

/**
 * Call back when a signal is aborted, or is already. Returns how to end that.
 * @param {AbortSignal | undefined} signal @param {() => void} abort
 */
export function onAbort(signal, abort) {
  if (!signal) return () => {};
  setMaxListeners(0, signal); // one may end any number of calls
  signal.addEventListener('abort', abort, { once: true });
  if (signal.aborted) abort();
  return () => signal.removeEventListener('abort', abort);
}

const awake = () => 1000 * os.uptime() - performance.now();

export class Client {
  #begun = awake();
  #slept = 0; // in ms
  #timer = /** @type {NodeJS.Timeout | undefined} */ (undefined);
  #due = Infinity; // when it goes off
  /** @type {Set<Changes>} */ watches = new Set();

  /**
   * @param {string[]} addresses
   * @param {{ keys?: KeySource, group?: number, ttl: number, lost: () => void }} options
   */
  constructor(addresses, { keys, group, ttl, lost }) {
    /** A node has answered. @type {Promise<void>} */
    this.ready = new Promise((ready) => {
      this.sockets = new Sockets(keys, (what) => this.enter(what));
      this.core = new Core(this.sockets, { group, ttl, ready, lost });
    });
    this.enter((core) => {
      for (const address of addresses) core.nodes.add(address, true);
    });
  }

  /** In ms. */
  get now() {
    return performance.now() + this.#slept;
  }

  /** Time goes on while a machine sleeps, for locks above all. Its monotonic clock does not tell. */
  notice() {
    const slept = awake() - this.#begun;
    if (slept > this.#slept + SLEEP_MS) this.#slept = slept;
  }

  /** Tell the core something, with the time it is. @template T @param {(core: Core) => T} what */
  enter(what) {
    this.core.alarms.advance(this.now);
    const result = what(this.core);
    this.#arm();
    return result;
  }

  #arm() {
    const { next } = this.core.alarms;
    if (next >= this.#due) return;
    clearTimeout(this.#timer);
    this.#due = next;
    this.#timer = setTimeout(() => {
      this.#due = Infinity;
      this.notice();
      this.enter(() => {});
    }, Math.max(next - this.now, 0));
  }

  /**
   * @param {Omit<Request, 'done'>} request
   * @param {AbortSignal} [signal]
   * @returns {Promise<Reply>}
   */
  request(request, signal) {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      /** @type {Request['done']} */
      const done = (error, reply) => {
        forget?.();
        if (reply) resolve(reply);
        else reject(error);
      };
      let forget = /** @type {(() => void) | undefined} */ (undefined);
      const call = this.enter((core) => core.submit({ ...request, done }));
      if (signal && !call.over) forget = onAbort(signal, () => this.enter((core) => core.cancel(call, signal.reason)));
    });
  }

  /** @param {number} timeout in ms */
  async connect(timeout) {
    let timer;
    const late = new Promise((resolve, reject) => {
      timer = setTimeout(() => reject(new DongtingError(codes.TIMEOUT, this.core.nodes.trouble)), Math.min(timeout, TIMER_MAX_MS));
    });
    try {
      await Promise.race([this.ready, late]);
    } catch (error) {
      await this.close();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /** @returns {Promise<void>} */
  async close() {
    for (const watch of this.watches) watch.close();
    await new Promise((resolve) => this.enter((core) => core.close(() => resolve(undefined))));
    clearTimeout(this.#timer);
    this.#due = -Infinity;
  }
}
