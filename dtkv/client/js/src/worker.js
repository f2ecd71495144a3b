// The jobs of a work queue as an async iterator, one take after the other.
//
// No take waits at the node unless a caller waits here, so a worker that nobody asks is given no jobs.

import { firstOf, pause, unlessAborted } from './abort.js';
import { codes } from './errors.js';
import { ClosingIterator } from './iterator.js';
import { Job, NO_ROOM, toReason } from './job.js';
import { signalOfWait } from './options.js';
import { topicOf } from './queues.js';
import { Rotation } from './rotation.js';
import { PASSING, Source } from './source.js';
import { warn } from './take.js';

/** @import { Take, Workplace } from './take.js' */
/** @import { WorkOptions } from '../index.js' */

export class Worker extends ClosingIterator {
  #place;
  #options;
  #sources;
  #supply;
  /** @type {Take | undefined} */ #take; // that of the jobs that were handed out last
  #busy = false; // a caller waits
  #stopped = new AbortController();

  /** @param {Workplace} place @param {string[]} paths of its queues @param {WorkOptions & { timeout: number }} options */
  constructor(place, paths, options) {
    super();
    const { signal } = this.#stopped;
    const working = () => !signal.aborted && !options.signal?.aborted && !place.closing;
    this.#place = place;
    this.#options = options;
    const terms = { ...options, partitioned: paths.length > 1 };
    this.#sources = paths.map((path) => new Source(place, path, terms, working));
    this.#supply = terms.partitioned
      ? new Rotation(place.client, this.#sources, signal)
      : this.#sources[0];
  }

  get missed() {
    return this.#sources.reduce((sum, source) => sum + source.missed, 0);
  }

  get blocked() {
    return this.#sources.find((source) => source.blocked)?.blocked ?? null;
  }

  get stalled() {
    return this.#sources.filter((source) => source.stalled).map(({ path }) => topicOf(path));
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
    await this.#endTakes();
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
      const ended = this.#endTakes();
      if (!this.#stopped.signal.aborted || error !== this.#stopped.signal.reason) throw error;
      await ended;
      return [];
    } finally {
      first.forget();
      this.#busy = false;
    }
  }

  /** @param {number} count @param {AbortSignal} signal */
  async #find(count, signal) {
    if (this.#take) await unlessAborted(this.#take.failUnsettled(), signal);
    const rest = (this.#take?.restUntil ?? 0) - this.#place.client.now;
    if (rest > 0) await pause(rest, signal);
    for (;;) {
      const take = await this.#supply.find(signal);
      if (!take) this.stop();
      signal.throwIfAborted();
      if (!take || take.spent) continue;
      this.#take = take;
      return take.start(count);
    }
  }

  /** Never rejects. */
  #endTakes() {
    for (const source of this.#sources) source.endTake();
    return Promise.all(this.#sources.flatMap((source) => [...source.ending]));
  }

  /** @param {string} text about the latest jobs */
  #warn(text) {
    if (this.#take) warn(this.#place.client, this.#take.path, text);
  }
}
