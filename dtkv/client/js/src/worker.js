// The jobs of a work queue as an async iterator, one take after the other.
//
// No take waits at the node unless a caller waits here, so a worker that nobody asks is given no jobs.

import { firstOf, pause, until } from './abort.js';
import { DongtingError, codes } from './errors.js';
import { Job, NO_ROOM, toReason } from './job.js';
import { signalOfWait } from './options.js';
import { RETRY_MS, WAIT_MS } from './reader.js';
import { Take, warn } from './take.js';
import { BLOCKS } from './topics.js';

/** @import { Workplace } from './take.js' */
/** @import { Queue, WorkOptions } from '../index.js' */

const IDLE_MS = 60000; // how long a take waits at the node, unless its lease is shorter
const DRAIN_MS = 500; // the same with drain: only a new take shows that other workers have finished
const PASSING = [
  codes.TIMEOUT,
  codes.OUTCOME_UNKNOWN,
  codes.SESSION_UNKNOWN,
  codes.CORRUPT,
  codes.READ_ONLY,
];
/** @type {Map<unknown, string>} */
const LIMITS = new Map([
  ['deadLetters', 'it has too many dead letters'],
  ['groupLimit', 'its group has too many jobs'],
]);

/** The signal ends only the wait. @template T @param {Promise<T>} promise @param {AbortSignal} signal */
async function unlessAborted(promise, signal) {
  const settled = Promise.allSettled([promise]);
  await until(signal, (wake) => void settled.then(wake));
  return promise;
}

export class Worker {
  missed = 0;
  /** @type {Queue['blocked']} */ blocked = null;
  #place;
  #path;
  #options;
  #queueId = 0;
  #restUntil = 0; // no job starts before this time
  /** @type {Take | undefined} */ #take;
  /** @type {Promise<void> | undefined} */ #ended; // all earlier takes have
  #busy = false; // a caller waits
  #stalled = false; // an outage has been warned of, and has not ended
  #stopped = new AbortController();

  /** @param {Workplace} place @param {string} path @param {WorkOptions & { timeout: number }} options */
  constructor(place, path, options) {
    this.#place = place;
    this.#path = path;
    this.#options = options;
  }

  /** Takes `{ signal }`. @returns {Promise<IteratorResult<Job, undefined>>} */
  async next() {
    const [value] = await this.#next(1, signalOfWait('next', arguments));
    return value ? { done: false, value } : { done: true, value: undefined };
  }

  async *batches() {
    try {
      for (let jobs; (jobs = await this.#next(Infinity)).length;) yield jobs;
    } finally {
      await this.close();
    }
  }

  /** @param {(job: Job) => unknown} handler */
  async run(handler) {
    if (typeof handler !== 'function' || arguments.length > 1) {
      throw new TypeError('run takes only a function: pass options to work');
    }
    for await (const job of this) {
      await this.#handle(job, handler).catch((error) => {
        if (![...PASSING, ...NO_ROOM, codes.NOT_HELD].includes(error.number)) throw error;
        const verb = error.number === codes.OUTCOME_UNKNOWN ? 'may not have been' : 'could not be';
        this.#warn(`job ${job.offset} ${verb} settled: ${error.message}`);
      });
    }
  }

  stop() {
    this.#stopped.abort();
  }

  async close() {
    this.stop();
    this.#endTake();
    await this.#ended;
  }

  /** The loop was left. @returns {Promise<IteratorResult<Job, undefined>>} */
  async return() {
    await this.close();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  /** @returns {Promise<void>} */
  [Symbol.asyncDispose]() {
    return this.close();
  }

  /**
   * A job that this leaves unsettled is failed or released by its take.
   * @param {Job & import('../index.js').Job<any>} job @param {(job: any) => unknown} handler
   */
  async #handle(job, handler) {
    try {
      await handler(job);
    } catch (error) {
      Job.note(job, error);
      if (Job.noRoom(job) && !job.settled && !job.signal.aborted) return;
      const reason = toReason(error);
      this.#warn(`the handler of job ${job.offset} has thrown ${reason}`);
      if (!job.settled) await job.fail({ reason });
    }
    if (!Job.isExplicit(job)) await job.ack();
  }

  /** Up to `count` jobs; none if the worker has stopped. @param {number} count @param {AbortSignal} [signal] */
  async #next(count, signal) {
    if (this.#busy) throw new TypeError('a worker serves one caller: call work for each loop');
    this.#busy = true;
    const first = firstOf([this.#options.signal, signal, this.#stopped.signal]);
    try {
      return await this.#find(count, first.signal);
    } catch (error) {
      this.#endTake();
      if (!this.#stopped.signal.aborted || error !== this.#stopped.signal.reason) throw error;
      await this.#ended;
      return [];
    } finally {
      first.forget();
      this.#busy = false;
    }
  }

  /** @param {number} count @param {AbortSignal} signal */
  async #find(count, signal) {
    if (this.#take) await unlessAborted(this.#take.failUnsettled(), signal);
    this.#restUntil = this.#take?.restUntil ?? this.#restUntil;
    const rest = this.#restUntil - this.#place.client.now;
    if (rest > 0) await pause(rest, signal);
    for (let confirmed = false; ;) {
      signal.throwIfAborted();
      if (this.#place.closing) throw new DongtingError(codes.CLOSED);
      if (this.#take?.spent) this.#endTake();
      const take = this.#take;
      if (take?.unstarted.length && (confirmed || !take.doubtful)) return take.start(count);
      confirmed = false;
      try {
        if (!take) await this.#ask(signal);
        else if (take.unstarted.length) confirmed = await unlessAborted(take.extend(), signal);
        else await take.read(this.#options.drain ? DRAIN_MS : WAIT_MS, signal);
        this.#stalled = false;
      } catch (/** @type {any} */ error) {
        const crowded = error?.number === codes.OVER_QUOTA && this.#queueId; // too many workers wait
        if (!PASSING.includes(error?.number) && !crowded) throw error;
        if (!this.#stalled) this.#warn(`still trying to get a job: ${error.message}`);
        this.#stalled = true;
        await pause(RETRY_MS, signal);
      }
    }
  }

  /** @param {AbortSignal} signal */
  async #ask(signal) {
    // The first take does not wait, so its OVER_QUOTA means that the queue cannot be created.
    const wait = this.#options.drain ? DRAIN_MS : IDLE_MS;
    const request = { wait: this.#queueId ? wait : 0, queueId: this.#queueId };
    const working = () =>
      !this.#stopped.signal.aborted && !this.#options.signal?.aborted && !this.#place.closing;
    this.#take = new Take(this.#place, this.#path, this.#options, request, working);
    const [id, , , , missed, block, unfinished] = await unlessAborted(this.#take.asked, signal);
    const blocked = BLOCKS[block];
    if (missed > this.missed) {
      this.#warn(`${missed} messages in all were deleted before they were finished`);
    }
    if (blocked !== this.blocked && LIMITS.has(blocked)) {
      this.#warn(`the queue starts no new jobs, because ${LIMITS.get(blocked)}`);
    }
    [this.#queueId, this.missed, this.blocked] = [id, missed, blocked];
    if (this.#options.drain && !unfinished) this.stop();
  }

  #endTake() {
    const earlier = this.#ended;
    if (this.#take) this.#ended = this.#take.end().then(() => earlier);
    this.#take = undefined;
  }

  /** @param {string} text */
  #warn(text) {
    warn(this.#place.client, this.#path, text);
  }
}
