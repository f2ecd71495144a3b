// The jobs of a work queue as an async iterator, one take after the other.
//
// No take waits at the node unless a caller waits here, so a worker that nobody asks is given no jobs.

import { setImmediate as turn } from 'node:timers/promises';
import { types } from 'node:util';
import { firstOf, onAbort, pause, unlessAborted, until } from './abort.js';
import { codes } from './errors.js';
import { ClosingIterator } from './iterator.js';
import { Job, NO_ROOM, toReason } from './job.js';
import { checkOptions, checkSurplus, signalOfWait } from './options.js';
import { topicOf } from './queues.js';
import { Rotation } from './rotation.js';
import { isOfShutdown, onShutdown } from './shutdown.js';
import { PASSING, Source } from './source.js';
import { TIMED_OUT, warn } from './take.js';

/** @import { Take, Workplace } from './take.js' */
/** @import { RunOptions, WorkOptions } from '../index.js' */

/** What the workers of one call of `run` share. @typedef {{ handler: (job: any) => unknown, late: AbortSignal, signalled: boolean, running: number, options: RunOptions }} Shift */

const GRACE_MS = 25000; // Kubernetes kills a process 30 s after SIGTERM
const RELEASE_MS = 3000; // in a loop, an outage delays a signal no longer
const SIGNAL_MS = 1000; // a signal to a whole service may reach the worker so much later than its child
const TIMER_MAX_MS = 2 ** 31 - 1;

/** Its job would be acknowledged although no code has run. @param {any} value a handler or its result */
function refuseGenerator(value) {
  if (types.isGeneratorFunction(value) || types.isGeneratorObject(value)) {
    throw new TypeError('a handler must not be a generator, because nothing would run it');
  }
}

export class Worker extends ClosingIterator {
  #place;
  #options;
  #sources;
  #supply;
  /** @type {Take | undefined} */ #take; // that of the jobs that were handed out last
  /** @type {Worker[]} */ #helpers = []; // they run the concurrent jobs
  #neighbours = 0; // the other handlers of `run`
  #busy = false; // a caller waits
  /** @type {AbortSignal | undefined} */ #late; // the grace period of `run` is over
  #stopped = new AbortController();
  #isInRun = false;
  #isClosed = false;
  #signalled = false; // SIGTERM or SIGINT has come to a loop
  /** @type {(() => void) | undefined} */ #leaveSignals; // while a loop listens to them

  /** @param {Workplace} place @param {string[]} paths of its queues @param {WorkOptions & { timeout: number, byPriority?: boolean }} options */
  constructor(place, paths, options) {
    super();
    const { signal } = this.#stopped;
    const working = () => !(this.#isStopping() && (this.#late?.aborted ?? true)) && !place.closing;
    this.#place = place;
    this.#options = options;
    const inGrace = () => this.#isStopping() && working();
    const isShutDown = () => this.#isShutDown();
    const terms = { ...options, partitioned: paths.length > 1, inGrace, isShutDown };
    this.#sources = paths.map((path) => new Source(place, path, terms, working));
    this.#supply = terms.partitioned
      ? new Rotation(place.client, this.#sources, signal, options.byPriority)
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
      await this.return();
    }
  }

  /** @param {(job: Job) => unknown} handler @param {RunOptions} options */
  async run(handler, options = {}) {
    if (typeof handler !== 'function') throw new TypeError('run takes a function');
    refuseGenerator(handler);
    checkSurplus(arguments, 1);
    checkOptions('run', options, ['concurrency', 'grace']);
    const { concurrency = 1, grace } = options;
    const paths = this.#sources.map(({ path }) => path);
    const helper = () => new Worker(this.#place, paths, this.#options);
    this.#helpers = Array.from({ length: Number(concurrency) - 1 }, helper);
    const late = new AbortController();
    for (const worker of [this, ...this.#helpers]) {
      worker.#leaveSignals?.();
      worker.#isInRun = true;
      worker.#neighbours = this.#helpers.length;
      worker.#late = grace === undefined ? undefined : late.signal;
    }
    const shift = { handler, late: late.signal, signalled: false, running: 0, options };
    /** @type {NodeJS.Timeout | undefined} */ let timer;
    const beginGrace = (/** @type {number | undefined} */ delay) => {
      if (delay !== undefined) timer ??= setTimeout(() => late.abort(), Number(delay));
    };
    const stop = (/** @type {number | undefined} */ delay) => {
      for (const worker of [this, ...this.#helpers]) worker.stop();
      beginGrace(delay);
    };
    const forgetStop = onAbort(this.#stopped.signal, () => stop(grace));
    const forgetSignal = onAbort(this.#options.signal, () => beginGrace(grace));
    const leave = this.#onShutdown({
      notice: () => (shift.signalled = true),
      stop: () => {
        for (const worker of [this, ...this.#helpers]) worker.#late = late.signal;
        stop(grace ?? GRACE_MS);
      },
      giveUp: () => late.abort(),
      isIdle: () => shift.running === 0,
    });
    const serve = (/** @type {Worker} */ worker) =>
      worker.#serve(shift).catch((error) => {
        if (this.#helpers.length) this.stop();
        throw error;
      });
    const results = await Promise.allSettled([this, ...this.#helpers].map(serve));
    late.abort();
    clearTimeout(timer);
    forgetStop();
    forgetSignal();
    if (shift.signalled) await turn(); // warnings are printed before the signal ends the process
    leave();
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  stop() {
    this.#stopped.abort();
  }

  /** A loop may have been left because a signal has ended its child process. */
  async return() {
    await this.#hearSignals();
    return super.return();
  }

  /** A signal that is pending arrives within a whole turn of the event loop. */
  async #hearSignals() {
    await turn().then(() => turn());
  }

  async close() {
    this.#isClosed = true;
    this.stop();
    await Promise.all([this.#endTakes(), ...this.#helpers.map((helper) => helper.close())]);
    this.#leaveSignals?.();
  }

  #isStopping() {
    return this.#stopped.signal.aborted || Boolean(this.#options.signal?.aborted);
  }

  /** Is it ended from outside? Then an unsettled job is not to blame. */
  #isShutDown() {
    const isEnding = this.#isClosed || this.#place.closing;
    if (this.#options.signal?.aborted || (this.#isInRun && isEnding)) return true;
    return this.#signalled && (isEnding || this.#stopped.signal.aborted);
  }

  /** @param {import('./shutdown.js').Listener} listener */
  #onShutdown(listener) {
    return (this.#options.handleSignals ?? true) ? onShutdown(listener) : () => {};
  }

  /** A signal that ends the process waits until the jobs of a loop are released. */
  #listenToSignals() {
    if (this.#isInRun || this.#leaveSignals || this.#place.closing) return;
    const leave = this.#onShutdown({
      notice: () => (this.#signalled = true),
      stop: () => {
        setTimeout(() => leave(), RELEASE_MS).unref();
        void this.close();
      },
      giveUp: () => leave(),
    });
    this.#place.loops.add(leave);
    this.#leaveSignals = () => {
      this.#leaveSignals = undefined;
      this.#place.loops.delete(leave);
      leave();
    };
  }

  /** @param {Shift} shift */
  async #serve(shift) {
    for await (const job of this) {
      const take = /** @type {Take} */ (this.#take);
      const handled = this.#handle(job, take, shift).catch((error) => {
        if (![...PASSING, ...NO_ROOM, codes.NOT_HELD].includes(error.number)) throw error;
        if (shift.late.aborted && Job.hasSucceeded(job)) return; // its take tries once more
        const verb = error.number === codes.OUTCOME_UNKNOWN ? 'may not have been' : 'could not be';
        this.#warn(take, `job ${job.offset} ${verb} settled: ${error.message}`);
      });
      shift.running++;
      void Promise.allSettled([handled]).then(() => shift.running--);
      let hasEnded = await this.#endsInTime(handled, shift.late, take);
      if (!hasEnded && !shift.late.aborted && shift.options.concurrency === undefined) {
        this.#warn(
          take,
          `run waits for the handler of job ${job.offset} after its timeout; pass concurrency to run other jobs meanwhile`,
        );
        hasEnded = await this.#endsInTime(handled, shift.late);
      }
      if (hasEnded) {
        await handled;
        continue;
      }
      if (shift.late.aborted && !Job.hasSucceeded(job)) Job.interrupt(job);
      void take.failUnsettled(TIMED_OUT);
      void take.end();
    }
  }

  /** False if the grace period or the take's job timeout ends first. @param {Promise<void>} handled @param {AbortSignal} late @param {Take} [take] */
  async #endsInTime(handled, late, take) {
    let hasEnded = false;
    const ended = Promise.allSettled([handled]).then(() => (hasEnded = true));
    const left = () => take?.timeLeft() ?? Infinity;
    do {
      await until(late, (wake) => {
        void ended.then(wake);
        const delay = Math.min(Math.max(left(), 0), TIMER_MAX_MS);
        const timer = left() < Infinity ? setTimeout(wake, delay) : undefined;
        return () => clearTimeout(timer);
      }).catch(() => {});
    } while (!hasEnded && !late.aborted && left() > 0);
    return hasEnded;
  }

  /**
   * A job that this leaves unsettled is failed or released by its take.
   * @param {Job & import('../index.js').Job<any>} job @param {Take} take @param {Shift} shift
   */
  async #handle(job, take, shift) {
    try {
      refuseGenerator(await shift.handler(job));
    } catch (error) {
      if (Job.isInterrupted(job)) return;
      Job.note(job, error);
      if (Job.noRoom(job) && !job.settled && !job.signal.aborted) return;
      const reason = toReason(error);
      this.#warn(take, `the handler of job ${job.offset} has thrown ${reason}`);
      if (await this.#isShuttingDown(shift, error)) Job.interrupt(job);
      else if (!job.settled) await job.fail({ reason });
    }
    if (Job.isExplicit(job) || Job.isInterrupted(job)) return;
    Job.succeed(job);
    const acked = job.ack();
    // After the loss of a job, the loop may have gone on.
    if (!job.signal.aborted && !this.#isStopping()) this.#sources[0].takeAhead();
    await acked.catch((error) => {
      // Another handler may have blocked the loop until the session ended.
      if (error.number !== codes.OUTCOME_UNKNOWN) throw error;
      return job.ack();
    });
  }

  /** The signal that stops the worker may also have stopped what the handler needs. @param {Shift} shift @param {unknown} error */
  async #isShuttingDown(shift, error) {
    const { signal } = this.#stopped;
    await this.#hearSignals();
    if (isOfShutdown(error)) await pause(SIGNAL_MS, signal).catch(() => {});
    return (shift.signalled && signal.aborted) || this.#isShutDown();
  }

  /** Up to `count` jobs; none if the worker has stopped. @param {number} count @param {AbortSignal} [signal] */
  async #next(count, signal) {
    if (this.#busy) throw new TypeError('a worker serves one caller: call work for each loop');
    this.#busy = true;
    this.#listenToSignals();
    const first = firstOf([this.#options.signal, signal, this.#stopped.signal]);
    try {
      // The error of `run` may end the process, so its last jobs are given back first.
      if (this.#isInRun && this.#options.signal?.aborted) await this.#endTakes();
      return await this.#find(count, first);
    } catch (error) {
      const ended = this.#endTakes().then(() => {
        if (!signal?.aborted) this.#leaveSignals?.(); // otherwise only one wait has ended
      });
      if (!this.#stopped.signal.aborted || error !== this.#stopped.signal.reason) throw error;
      await ended;
      return [];
    } finally {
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
      // On a busy machine, the renewer may need longer to start than a lease lasts.
      const starting = take && this.#place.renewer?.starting;
      if (starting) await unlessAborted(starting, signal);
      signal.throwIfAborted();
      if (!take || take.spent) continue;
      this.#take = take;
      return take.start(count, this.#neighbours);
    }
  }

  /** Never rejects. */
  #endTakes() {
    for (const source of this.#sources) source.endTake();
    return Promise.all(this.#sources.flatMap((source) => [...source.ending]));
  }

  /** @param {Take} take @param {string} text */
  #warn(take, text) {
    warn(this.#place.client, take.path, text);
  }
}
