// One work queue as a worker sees it: asks for takes, and outlasts outages.

import { pause, unlessAborted } from './abort.js';
import { DongtingError, codes } from './errors.js';
import { RETRY_MS, WAIT_MS } from './reader.js';
import { Take, warn } from './take.js';
import { BLOCKS } from './topics.js';

/** @import { Workplace } from './take.js' */
/** @import { Queue, WorkOptions } from '../index.js' */

const IDLE_MS = 60000; // how long a take waits at the node, unless its lease is shorter
// The same with drain, doubled up to the second: only a new take shows that other clients have finished.
const DRAIN_MS = [20, 500];
export const PASSING = [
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
  ['keys', 'too many of its keys are waiting'],
]);

export class Source {
  missed = 0;
  /** @type {Queue['blocked']} */ blocked = null;
  /** @type {Set<Promise<void>>} */ ending = new Set(); // of earlier takes
  askedAt = -Infinity;
  answered = false; // a take was answered while it was still wanted
  drained = false; // with drain: a take that was still wanted has found nothing unfinished
  hadJobs = false; // the latest take was given some
  silent = false; // other partitions do not wait for it until it has answered
  waited = 0; // how long aborted calls have waited for it since it last answered
  stalled = false; // an outage has been warned of, and has not ended
  answeringGroup = 0; // where it has last answered; 0: in the store's own group, or never
  #place;
  #options;
  #working;
  #queueId = 0;
  #emptyTakes = 0; // since the last job
  /** @type {Take | undefined} */ #take;
  /** @type {Take | undefined} */ #ahead; // its successor, if that was asked for early

  /**
   * @param {Workplace} place @param {string} path @param {WorkOptions & { timeout: number, partitioned: boolean, inGrace: () => boolean, isShutDown: () => boolean }} options
   * @param {() => boolean} working its worker runs, or is within its grace period
   */
  constructor(place, path, options, working) {
    this.path = path;
    this.#place = place;
    this.#options = options;
    this.#working = working;
  }

  /** The take that has or may get jobs to hand out. A spent one is ended. */
  current() {
    if (this.#take?.spent) {
      this.#end(this.#take);
      this.#take = undefined;
    }
    return this.#take;
  }

  endTake() {
    for (const take of [this.#take, this.#ahead]) if (take) this.#end(take);
    this.#take = this.#ahead = undefined;
  }

  /** If the take's last job is being acknowledged, send the next take in the same frame. */
  takeAhead() {
    if (this.#options.partitioned || !this.#working()) return;
    if (!this.#take?.spent || this.#place.client.now >= this.#take.aheadUntil) return;
    this.#ahead ??= this.#newTake(0, true);
    this.#ahead.asked.catch(() => {}); // #ask reports it
  }

  /** @param {number} wait in ms */
  #newTake(wait, isAhead = false) {
    const request = { wait, queueId: this.#queueId, isAhead, followsJobs: this.hadJobs };
    return new Take(this.#place, this.path, this.#options, request, this.#working);
  }

  /** @param {Take} take */
  #end(take) {
    /** @type {Promise<void>} */
    const ended = take.end().then(() => void this.ending.delete(ended));
    this.ending.add(ended);
  }

  /** Wait until a take has unstarted jobs, or the queue is drained. @param {AbortSignal} signal */
  async find(signal) {
    let take;
    while (!take && !this.drained) take = await this.step(signal);
    return take;
  }

  /** Send the next request, if one is needed. Returns the take once its jobs can start. @param {AbortSignal} signal */
  async step(signal) {
    signal.throwIfAborted();
    if (this.#place.closing) throw new DongtingError(codes.CLOSED);
    const take = this.current();
    if (take?.holding) this.#emptyTakes = 0;
    if (take?.unstarted.length && !take.doubtful) return take;
    let confirmed = false;
    try {
      if (!take) await this.#ask(signal);
      else if (take.unstarted.length) confirmed = await unlessAborted(take.extend(), signal);
      else await this.#read(take, signal);
      if (take?.unstarted.length) this.hadJobs = true;
      this.stalled = this.silent = false;
      this.waited = 0;
      this.answeringGroup = this.#place.client.core.places.locate([this.path]);
    } catch (/** @type {any} */ error) {
      const crowded = error?.number === codes.OVER_QUOTA && this.#queueId; // too many workers wait
      if (!PASSING.includes(error?.number) && !crowded) throw error;
      if (!this.stalled) this.#warn(`still trying to get a job: ${error.message}`);
      this.stalled = this.silent = true;
      await pause(RETRY_MS, signal);
    }
    return confirmed ? take : undefined;
  }

  get #drainWait() {
    return Math.min(DRAIN_MS[0] * 2 ** this.#emptyTakes, DRAIN_MS[1]);
  }

  /** @param {Take} take @param {AbortSignal} signal */
  async #read(take, signal) {
    const { client } = this.#place;
    const began = Math.min(client.now, take.reading);
    await take.read(this.#options.drain ? this.#drainWait : WAIT_MS, signal);
    // A rest leaves the link to the client's other workers.
    if (take.isGivenBack) await pause(client.now - began, signal);
  }

  /** @param {AbortSignal} signal */
  async #ask(signal) {
    // The first take does not wait, so its OVER_QUOTA means that the queue cannot be created.
    const wait = this.#options.drain ? this.#drainWait : IDLE_MS;
    const take = this.#ahead ?? this.#newTake(this.#queueId ? wait : 0);
    [this.#take, this.#ahead] = [take, undefined];
    const [id, , count, , missed, block, unfinished] = await unlessAborted(take.asked, signal);
    const blocked = BLOCKS[block];
    if (missed > this.missed) {
      this.#warn(`${missed} messages in all were deleted before they were finished`);
    }
    if (blocked !== this.blocked && LIMITS.has(blocked)) {
      this.#warn(`the queue starts no new jobs, because ${LIMITS.get(blocked)}`);
    }
    [this.#queueId, this.missed, this.blocked] = [id, missed, blocked];
    [this.askedAt, this.hadJobs] = [this.#place.client.now, count > 0];
    if (!count) this.#emptyTakes++;
    take.awaitsDrain = Boolean(this.#options.drain) && unfinished > 0;
    if (take !== this.#take) return;
    [this.answered, this.drained] = [true, Boolean(this.#options.drain) && !unfinished];
    if (this.drained) this.#wakeOthers();
  }

  /** The node does not tell waiting takes that the queue is drained. Once they end, their workers ask again. */
  #wakeOthers() {
    for (const take of this.#place.takes) {
      if (take.path === this.path && take.awaitsDrain && !take.holding) void take.end();
    }
  }

  /** @param {string} text */
  #warn(text) {
    warn(this.#place.client, this.path, text);
  }
}
