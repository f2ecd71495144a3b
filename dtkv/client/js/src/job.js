// One attempt at a message of a work queue, and the operations that settle it.

import { Buffer } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';
import { inspect } from 'node:util';
import { DongtingError, codes } from './errors.js';
import { writing } from './operation.js';
import { transaction } from './operations.js';
import { checkOptions, checkSurplus, itemsOf, unlessIndex } from './options.js';
import * as protocol from './protocol.js';
import { topicOf } from './queues.js';

/** @import { Message } from '../index.js' */
/** @import { Operation } from './operation.js' */
/** @import { Take } from './take.js' */

/** Runs an operation as a method of the store does. @typedef {<T>(make: (own: any) => Operation<T>, given: ArrayLike<any>, place: number) => Promise<T>} Run */

export const ACTIONS = {
  ack: protocol.ACK,
  fail: protocol.FAIL,
  reject: protocol.REJECT,
  release: protocol.RELEASE,
};
export const NO_ROOM = [codes.TOPIC_FULL, codes.OVER_QUOTA, codes.NO_SPACE, codes.NO_MEMORY]; // not the fault of a job

/** Text that a node accepts, for anything that can be thrown. @param {unknown} reason */
export function toReason(reason) {
  const isText = typeof reason === 'string' || reason instanceof Error;
  const bytes = Buffer.from(isText ? String(reason) : inspect(reason));
  if (bytes.length <= protocol.REASON_BYTES_MAX) return bytes.toString();
  return `${new StringDecoder().write(bytes.subarray(0, protocol.REASON_BYTES_MAX - 3))}...`;
}

export class Job {
  #take;
  #run;
  #settled = false;
  #explicit = false;
  #noRoom = '';
  #interrupted = false;
  #succeeded = false;
  #lost = new AbortController();

  /** @param {Take} take @param {Run} run @param {Message<any>} message @param {number} attempt */
  constructor(take, run, message, attempt) {
    this.#take = take;
    this.#run = run;
    this.value = message.value;
    this.key = message.key;
    this.headers = message.headers;
    this.offset = message.offset;
    this.time = message.time;
    this.attempt = attempt;
    this.token = take.token;
  }

  get message() {
    const { value, key, headers, offset, time } = this;
    return { value, key, headers, offset, time };
  }

  get topic() {
    return topicOf(this.#take.path);
  }

  get settled() {
    return this.#settled;
  }

  get signal() {
    return this.#lost.signal;
  }

  ack() {
    return this.#settle('ack', [], arguments);
  }

  fail() {
    return this.#settle('fail', ['delay', 'reason'], arguments);
  }

  reject() {
    return this.#settle('reject', ['reason'], arguments);
  }

  release() {
    return this.#settle('release', ['delay'], arguments);
  }

  async extend() {
    if (arguments.length) throw new TypeError('extend takes no arguments: pass "lease" to work');
    const extend = () =>
      this.#take.extend(this.#take.working).catch((error) => {
        throw Job.explain([this], error);
      });
    if (this.#settled || this.signal.aborted || !(await extend())) {
      throw new DongtingError(codes.NOT_HELD, this.#take.path);
    }
    this.#take.restartTimer();
  }

  /** @param {keyof typeof ACTIONS} action @param {string[]} names of its options @param {IArguments} given */
  #settle(action, names, given) {
    const make = (/** @type {object} */ own) => {
      checkOptions(action, own, names);
      return Job.#settling([this], action, own);
    };
    return this.#run(make, given, 0);
  }

  /**
   * @param {Job[]} jobs consecutive ones of one take
   * @param {keyof typeof ACTIONS} action @param {{ delay?: number, reason?: unknown }} options
   */
  static #settling(jobs, action, { delay, reason }) {
    const { path, token } = jobs[0].#take;
    const why = reason === undefined || reason === null ? null : toReason(reason);
    const rest = [token, ACTIONS[action], jobs[0].offset, jobs.length, delay, why];
    for (const job of jobs) job.#explicit = true;
    const settle = writing(protocol.SETTLE, [path, ...rest], (body, code, index) => {
      for (const job of jobs) job.#settled = true;
      return { index };
    });
    return { ...settle, jobs };
  }

  /** An acknowledgement for each run of consecutive jobs. @param {Job[]} jobs */
  static acks(jobs) {
    /** @type {Job[][]} */ const runs = [];
    jobs.forEach((job, i) => {
      const follows = i && jobs[i - 1].#take === job.#take && jobs[i - 1].offset + 1 === job.offset;
      if (follows) runs[runs.length - 1].push(job);
      else runs.push([job]);
    });
    return runs.map((run) => Job.#settling(run, 'ack', {}));
  }

  /** Its worker runs, or is within its grace period. @param {Job} job */
  static isWanted(job) {
    return job.#take.working();
  }

  /** An operation to settle it was made, so it is never acknowledged implicitly. @param {Job} job */
  static isExplicit(job) {
    return job.#explicit;
  }

  /** What to throw for an error of a request about jobs, which may have been given up meanwhile. @param {Job[]} jobs @param {any} error */
  static explain(jobs, error) {
    if (![codes.TIMEOUT, codes.READ_ONLY].includes(error?.number)) return error;
    return jobs.find((job) => job.signal.aborted)?.signal.reason ?? error;
  }

  /** Record how the latest work on it has ended. @param {Job} job @param {unknown} [error] */
  static note(job, error) {
    const isFull = error instanceof DongtingError && NO_ROOM.includes(error.number);
    job.#noRoom = isFull ? error.message : '';
  }

  /** The error's message, if the store had no room for its results. @param {Job} job */
  static noRoom(job) {
    return job.#noRoom;
  }

  /** Its worker shuts down, so its take releases it instead of failing it. @param {Job} job */
  static interrupt(job) {
    job.#interrupted = true;
  }

  /** @param {Job} job */
  static isInterrupted(job) {
    return job.#interrupted;
  }

  /** `run` acknowledges it, so its take neither fails nor releases it. @param {Job} job */
  static succeed(job) {
    job.#succeeded = true;
  }

  /** @param {Job} job */
  static hasSucceeded(job) {
    return job.#succeeded;
  }

  /** @param {Job} job @param {string} why */
  static lose(job, why) {
    job.#lost.abort(new DongtingError(codes.NOT_HELD, why));
  }
}

/** @param {unknown} given a job, or a list of them @returns {Operation<{ index: number }>} */
export function ack(given, options = {}) {
  checkSurplus(arguments, 1);
  checkOptions('ack', unlessIndex(options), []);
  const jobs = given instanceof Job ? [given] : itemsOf(given, 'jobs', 'a job or a list of jobs');
  // An empty list would leave the transaction around it unfenced.
  const areJobs = jobs.length > 0 && jobs.every((job) => job instanceof Job);
  if (!areJobs || new Set(jobs).size < jobs.length) {
    throw new TypeError('jobs must be one or more different jobs from a worker');
  }
  const parts = Job.acks(jobs);
  if (parts.length === 1) return parts[0];
  const whole = transaction({ then: parts });
  return { ...whole, read: (...reply) => ({ index: whole.read(...reply).index }) };
}
