// The core at work: its sockets, its clock, promises.

import os from 'node:os';
import { basename } from 'node:path';
import { firstOf, onAbort, until } from './abort.js';
import { Core } from './core.js';
import { DongtingError, codes } from './errors.js';
import { Sockets } from './net.js';

const TIMER_MAX_MS = 2 ** 31 - 1; // what is longer, setTimeout takes for nothing
const SLEEP_MS = 100; // less is a matter of rounding
const BURST = 64; // this many calls are sent without delay, so the node works while the program makes more

/** @import { Request } from './core.js' */
/** @import { KeySource } from './key_source.js' */
/** @import { Reply } from './wire.js' */

const awake = () => 1000 * os.uptime() - performance.now();

export class Client {
  #begun = awake();
  #slept = 0; // in ms
  #timer = /** @type {NodeJS.Timeout | undefined} */ (undefined);
  #due = Infinity; // when it goes off
  #closing = new AbortController();
  /** @type {Promise<void> | undefined} */ #closed = undefined;
  /** @type {Set<{ close(): void }>} */ watches = new Set();

  /**
   * @param {string[]} addresses
   * @param {{ keys?: KeySource, group?: number, ttl: number, lost: () => void }} options
   */
  constructor(addresses, { keys, group, ttl, lost }) {
    /** A node has answered. @type {Promise<void>} */
    this.ready = new Promise((ready) => {
      this.sockets = new Sockets(keys, (what) => this.enter(what));
      const warn = (/** @type {string} */ text) => process.emitWarning(text, 'DongtingWarning');
      this.core = new Core(this.sockets, { group, ttl, ready, lost, warn });
      const program = [...basename(process.argv[1] ?? 'node')].slice(0, 40).join('');
      this.core.label = `${program} on ${os.hostname()} (pid ${process.pid})`;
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
    this.#timer = setTimeout(
      () => {
        this.#due = Infinity;
        this.notice();
        this.enter(() => {});
      },
      Math.min(Math.max(next - this.now, 0), TIMER_MAX_MS),
    );
  }

  /**
   * @param {Omit<Request, 'done'>} request must not be changed afterwards
   * @param {AbortSignal} [signal]
   * @returns {Promise<Reply>}
   */
  request(request, signal) {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.closed) throw new DongtingError(codes.CLOSED);
      /** @type {Request['done']} */
      const done = (error, reply) => {
        forget?.();
        if (reply) resolve(reply);
        else reject(error);
      };
      let forget = /** @type {(() => void) | undefined} */ (undefined);
      const call = this.enter((core) => core.start(request, done));
      if (signal && !call.over) {
        forget = onAbort(signal, () => this.enter((core) => core.cancel(call, signal.reason)));
      }
      if (call.link && call.link.outbox.size >= BURST) this.sockets.flush(call.link);
    });
  }

  /**
   * The signal for a wait: aborted by the caller's signal, after a timeout, or when the client is closed.
   * @param {number} timeout in ms @param {AbortSignal | undefined} signal @param {string[]} paths that the wait is about
   */
  limit(timeout, signal, paths) {
    const late = new AbortController();
    const end = () => late.abort(this.core.timedOut(this.core.locate(paths)));
    const alarm = this.enter((core) => core.alarms.after(timeout, end));
    const forget = () => this.core.alarms.cancel(alarm);
    return { signal: firstOf([signal, late.signal, this.#closing.signal]), forget };
  }

  /** @param {number} timeout in ms @param {AbortSignal} [signal] */
  async connect(timeout, signal) {
    const limit = this.limit(timeout, signal, []);
    try {
      await until(limit.signal, (wake) => void this.ready.then(wake));
    } catch (error) {
      await this.close();
      throw error;
    } finally {
      limit.forget();
    }
  }

  get closed() {
    return this.#closing.signal.aborted;
  }

  /** @returns {Promise<void>} */
  close() {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close() {
    this.#closing.abort(new DongtingError(codes.CLOSED));
    for (const watch of this.watches) watch.close();
    await new Promise((resolve) => this.enter((core) => core.close(() => resolve(undefined))));
    for (const watch of this.watches) watch.close(); // begun meanwhile
    clearTimeout(this.#timer);
    this.#due = -Infinity;
  }
}
