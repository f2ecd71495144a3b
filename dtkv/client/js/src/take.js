// One take of a work queue: its jobs, their lease, and how they are given back.
//
//     asked ---> waiting ---> holding ---> ending       `end` may come in any state
//
// The request is never aborted: only its reply has the token that gives the jobs back.

import { refusal } from './core.js';
import { codes } from './errors.js';
import { ACTIONS, Job } from './job.js';
import * as protocol from './protocol.js';
import { toMessage } from './topics.js';
import { encode, exact } from './wire.js';

/** @import { Alarm } from './alarms.js' */
/** @import { Client } from './client.js' */
/** @import { Run } from './job.js' */
/** @import { Session } from './session.js' */
/** @import { WorkOptions } from '../index.js' */

/**
 * What a store shares with its workers.
 * @typedef {object} Workplace
 * @property {Client} client
 * @property {Run} run
 * @property {import('./renewer.js').Renewer} [renewer]
 * @property {Set<Take>} takes those that have not ended
 * @property {Set<() => void>} loops each makes a loop stop listening to signals
 * @property {boolean} closing no more jobs are taken
 */

const UNSETTLED = 'the worker left the job unsettled';
const NOT_APPLIED = 'the transaction or request that should have settled the job was not applied';
const INTERRUPTED = 'its worker stops';
const LOST = 'lost before the start, which can cost an attempt';
const UNANSWERED = 'a request for jobs got no answer, so unstarted jobs may lose an attempt';
const TOO_SLOW =
  'and is offered to other workers; on this link, use a longer lease, or take fewer jobs at once';
export const TIMED_OUT = 'the job timeout has passed';
const READ_FROM = 0; // asks for the job's message in the reply to a take
const SHORT_JOB = 0.01; // of the lease; after a longer job, an unnoticed outage could lose the next take
const LOOK_MS = 1000; // a running job notices a lost connection after so long
const BEAT_MS = 100; // a job with neighbours looks so often whether the event loop was blocked
const REST_MS = 1000; // a worker starts no job for so long after the store had no room
const NO_ROOM_DELAY_MS = 5000; // longer than the rest, so that a job that never fits lets others pass

/** @param {Job[]} jobs */
function nameJobs(jobs) {
  if (jobs.length === 1) return `job ${jobs[0].offset}`;
  return `${jobs.length} jobs from offset ${jobs[0].offset} to ${jobs[jobs.length - 1].offset}`;
}

/** Is the job lost, or even its queue? @param {any} error */
const isGone = (error) =>
  [codes.NOT_HELD, codes.NOT_FOUND, codes.NOT_TOPIC, codes.WRONG_CONSUMER].includes(error?.number);

/** @param {Client} client @param {string} path of a queue @param {string} text */
export function warn(client, path, text) {
  const escape = (/** @type {string} */ letter) =>
    `\\x${letter.charCodeAt(0).toString(16).padStart(2, '0')}`;
  client.core.warn?.(`${path}: ${text}`.replace(/\p{Cc}/gu, escape));
}

export class Take {
  static #count = 0;
  #id = Take.#count++;
  token = 0;
  aheadUntil = -Infinity; // until then, the next take may go with the last ack
  #timeoutAt = Infinity; // of the started jobs
  #neighbours = 0; // other handlers, which may block the event loop
  #credit = 0; // so many ms of that do not count towards the job timeout
  #looked = 0; // when that was last measured
  awaitsDrain = false; // its worker waits for unfinished messages
  restUntil = 0; // its worker starts no job before this time
  reading = Infinity; // since when its next page is due
  isGivenBack = false; // that page has taken too long
  /** @type {Job[]} */ unstarted = []; // read, but not handed to the application
  /** @type {Job[]} */ #started = [];
  #workerRuns;
  #place;
  #client;
  #options;
  #lease = 0; // in ms
  #renewed; // the lease has not started before this time
  #losses; // of connections, when the leader last heard of this take
  #offset = 0; // of the next page
  #unread = 0; // of the jobs that the reply counted; retention may hide some
  #readAll = false;
  #releases = true; // false: take_end is needless, or would return a used attempt
  /** @type {Session | undefined} */ #session;
  /** @type {Alarm | undefined} */ #keeper; // set once it has been given jobs
  /** @type {Alarm | undefined} */ #minder; // set while a page is being read
  /** @type {Alarm | undefined} */ #timer; // of the job timeout
  /** @type {Promise<void> | undefined} */ #failing;
  /** @type {Promise<void> | undefined} */ #ending;

  /**
   * @param {Workplace} place @param {string} path @param {WorkOptions & { timeout: number, partitioned: boolean, inGrace: () => boolean, isShutDown: () => boolean }} options
   * @param {{ wait: number, queueId: number, isAhead: boolean, followsJobs: boolean }} request
   * @param {() => boolean} working its worker runs, or is within its grace period
   */
  constructor(place, path, options, { wait, queueId, isAhead, followsJobs }, working) {
    this.working = () => working() && !(options.partitioned && this.#ending);
    this.path = path;
    this.#workerRuns = working;
    this.#place = place;
    this.#client = place.client;
    this.#options = options;
    this.#renewed = place.client.now;
    this.#losses = place.client.core.nodes.losses;
    // An early take outlasts an outage with its ack, or nobody would learn of its job.
    // An idle worker that stops need not wait for the cluster.
    const persists = isAhead ? working : () => followsJobs && options.inGrace();
    this.asked = this.#ask([options.batch ?? 1, wait, options.lease, queueId, READ_FROM], persists);
    place.takes.add(this);
  }

  /** It has no more jobs to hand out, and will get none. */
  get spent() {
    const over = !this.token || this.#ending !== undefined || this.#session?.over;
    return over || (this.#readAll && !this.unstarted.length);
  }

  /** It has been given jobs. */
  get holding() {
    return this.#keeper !== undefined;
  }

  /** An extension is overdue, as after a pause of the program. The jobs may be lost. */
  get doubtful() {
    this.#client.notice();
    return this.#unheard || this.#client.now > this.#renewed + (this.#lease * 2) / 3;
  }

  /** The leader takes a closed connection for a dead worker, until an extension comes on a new one. */
  get #unheard() {
    return this.#client.core.nodes.losses > this.#losses;
  }

  /**
   * Read the next page of jobs into `unstarted`, unless it takes longer than a lease.
   * @param {number} wait in ms @param {AbortSignal} signal
   */
  async read(wait, signal) {
    const sent = this.#client.now;
    this.reading = Math.min(this.reading, sent + (this.#keeper ? 0 : wait));
    this.#mindArrival(this.reading);
    try {
      const body = await this.#request(protocol.TAKE_READ, [this.token, this.#offset, wait], {
        wait,
        signal,
      });
      if (this.isGivenBack) return;
      this.reading = Infinity;
      if (this.#keeper || body[4].length) this.#accept(body);
      else this.#renewed = sent;
    } catch (/** @type {any} */ error) {
      if (![codes.NOT_HELD, codes.CORRUPT].includes(error?.number)) throw error;
      // An unreadable job must use up its attempts, or it would stop every worker for ever.
      this.#releases = Boolean(this.#keeper) && error.number === codes.NOT_HELD;
      void this.end();
      if (error.number === codes.CORRUPT) throw error;
    } finally {
      this.#client.core.alarms.cancel(this.#minder);
      this.#minder = undefined;
    }
  }

  /**
   * Keep the jobs while their page crosses the link, but offer them to other workers after a lease.
   * @param {number} since the last look
   */
  #mindArrival(since) {
    const end = this.reading + this.#lease;
    const due = Math.min(since + this.#lease / 3, end);
    const minder = (this.#minder = this.#after(due - this.#client.now, async () => {
      const isOver = () => this.#minder !== minder || this.#ending;
      if (isOver()) return;
      const extension = this.#request(protocol.TAKE_EXTEND, [this.token, this.#lease]);
      const looked = this.#client.now;
      const holds = await extension.then(Boolean, () => false);
      if (isOver()) return;
      if (!holds) this.reading = this.#client.now; // it has no jobs, or the group is down
      if (!holds || due < end) return this.#mindArrival(looked);
      const text = `a job has not arrived within its lease of ${this.#lease} ms, ${TOO_SLOW}`;
      warn(this.#client, this.path, text);
      this.isGivenBack = true;
      void this.end();
    }));
  }

  /** Hand jobs to the application. From now on, they are never released for it. @param {number} count */
  start(count, neighbours = 0) {
    this.#neighbours = neighbours;
    this.#started = this.unstarted.splice(0, count);
    this.restartTimer();
    return [...this.#started];
  }

  restartTimer() {
    const { jobTimeout } = this.#options;
    if (jobTimeout === undefined || this.#ending) return;
    this.#client.core.alarms.cancel(this.#timer);
    this.#looked = this.#client.now;
    this.#timeoutAt = this.#looked + jobTimeout;
    this.#credit = this.#neighbours * jobTimeout;
    this.#tellRenewer(Date.now() + jobTimeout);
    this.#watchTime(jobTimeout);
  }

  /** The ms until the job timeout. Nobody knows which handler has blocked the event loop, so each gets that time back. */
  timeLeft() {
    const { now } = this.#client;
    const blocked = Math.min(now - this.#looked, this.#credit);
    if (now - this.#looked > 2 * BEAT_MS && blocked > 0 && !this.#ending) {
      this.#credit -= blocked;
      this.#timeoutAt += blocked;
      this.#tellRenewer(Date.now() + this.#timeoutAt - now);
    }
    this.#looked = now;
    return this.#timeoutAt - now;
  }

  /** @param {number} left in ms */
  #watchTime(left) {
    const timer = (this.#timer = this.#after(this.#credit ? Math.min(left, BEAT_MS) : left, () => {
      if (this.#timer !== timer) return;
      const rest = this.timeLeft();
      if (rest > 0) this.#watchTime(rest);
      else void this.end(TIMED_OUT);
    }));
  }

  /** @param {number} until */
  #tellRenewer(until) {
    const { path, token } = this;
    const started = this.#started.map((job) => job.offset);
    this.#place.renewer?.note(this.#id, { path, token, lease: this.#lease, until, started });
  }

  /** Jobs that a shutdown has interrupted, or for whose results the store had no room, are released instead. Never rejects. */
  async failUnsettled(reason = UNSETTLED) {
    this.#client.core.alarms.cancel(this.#timer);
    this.#timer = undefined;
    const jobs = this.#started.splice(0).filter((job) => !job.settled);
    if (jobs.length) this.#failing = this.#fail(jobs, reason);
    await this.#failing;
  }

  /** False: the jobs are lost. @param {() => boolean} [persists] */
  async extend(persists) {
    const [sent, losses] = [this.#client.now, this.#client.core.nodes.losses];
    try {
      await this.#request(protocol.TAKE_EXTEND, [this.token, this.#lease], { persists });
    } catch (error) {
      if (!isGone(error)) throw error;
      void this.end('its lease or session has ended, or its queue has changed');
      return false;
    }
    this.#renewed = Math.max(this.#renewed, sent);
    this.#losses = Math.max(this.#losses, losses);
    return true;
  }

  /** Stop extending the lease, fail the unsettled jobs and release the unstarted ones. Never rejects. */
  end(reason = UNSETTLED) {
    this.#ending ??= this.#finish(reason);
    return this.#ending;
  }

  /**
   * @param {number} operation @param {unknown[]} rest of the body
   * @param {{ wait?: number, signal?: AbortSignal, persists?: () => boolean }} options
   */
  async #request(operation, rest, { wait = 0, signal, persists } = {}) {
    const [body, timeout] = [encode([this.path, ...rest]), this.#options.timeout + wait];
    const write = operation !== protocol.TAKE_READ;
    const request = { operation, body, paths: [this.path], write, timeout, persists };
    const reading = { patient: !write, isComing: !write && this.holding };
    const reply = await this.#client.request({ ...request, ...reading }, signal);
    if (reply.code) throw refusal(reply, this.path);
    return reply.body;
  }

  /** @param {unknown[]} rest of the body @param {() => boolean} [persists] @returns {Promise<number[]>} */
  async #ask(rest, persists) {
    const reply = await this.#request(protocol.TAKE, rest, { persists });
    const body = reply.slice(0, 7).map(exact);
    [, this.token, this.#unread, this.#lease] = body;
    this.#session = this.#client.core.sessionAt(this.path);
    if (this.token && !this.#ending) this.#tellRenewer(Infinity);
    if (this.#unread) this.#keep(this.#renewed);
    const hasBacklog = this.#unread > 0 && body[6] > this.#unread;
    if (hasBacklog) this.aheadUntil = this.#renewed + this.#lease * SHORT_JOB;
    if (reply[7]) this.#accept(reply[7]);
    return body;
  }

  /** @param {any[]} body of the reply to a read */
  #accept([, attempt, end, first, items]) {
    if (!this.#keeper) this.#keep(this.#renewed);
    this.#offset = exact(first);
    for (const item of items) {
      const message = toMessage(item, this.#offset++, this.#options.encoding);
      this.unstarted.push(new Job(this, this.#place.run, message, exact(attempt)));
    }
    this.#unread -= items.length;
    this.#readAll = this.#offset >= exact(end);
  }

  /** The callback runs outside the core. @param {number} delay in ms @param {() => void} run */
  #after(delay, run) {
    return this.#client.enter((core) => core.alarms.after(delay, () => process.nextTick(run)));
  }

  /** Extend the lease a third of its length after a time, or after a lost connection. @param {number} since */
  #keep(since) {
    if (this.#ending) return;
    const left = since + this.#lease / 3 - this.#client.now;
    this.#keeper = this.#after(Math.min(left, LOOK_MS), async () => {
      if (left > LOOK_MS && !this.#unheard) return this.#keep(since);
      const sent = this.#client.now;
      await this.extend(() => !this.#ending && !this.#overdue).catch(() => {
        if (this.#overdue) void this.end('its partition was unavailable for a whole lease');
      }); // any other failure makes the take doubtful
      this.#keep(sent);
    });
  }

  /** A worker that has other partitions to serve waits for this one only as long as the lease. */
  get #overdue() {
    return this.#options.partitioned && this.#client.now > this.#renewed + this.#lease;
  }

  /**
   * Each job has its own request: a range would be refused if an ack of unknown outcome had settled one.
   * @param {Job[]} jobs @param {string} reason
   */
  async #fail(jobs, reason) {
    /** @type {unknown[]} */ const errors = [];
    const calls = jobs.map((job) =>
      this.#giveBack(job, reason).catch((error) => {
        errors.push(error);
        return isGone(error) ? '' : `may stay held until the lease ends: ${error.message}`;
      }),
    );
    const fates = await Promise.all(calls);
    for (const fate of new Set(fates.filter(Boolean))) {
      const alike = jobs.filter((job, i) => fates[i] === fate);
      warn(this.#client, this.path, `${nameJobs(alike)} ${fate}`);
    }
    if (!errors.every(isGone)) this.#releases = false;
    if (errors.length) void this.end();
  }

  /** Returns what to say about the job. @param {Job} job @param {string} reason */
  async #giveBack(job, reason) {
    if (Job.hasSucceeded(job) && !Job.noRoom(job)) {
      await this.#request(protocol.SETTLE, [this.token, ACTIONS.ack, job.offset]);
      return 'was acknowledged late';
    }
    if (Job.isInterrupted(job) || (reason === UNSETTLED && this.#options.isShutDown())) {
      Job.interrupt(job);
      Job.lose(job, INTERRUPTED);
      await this.#request(protocol.SETTLE, [this.token, ACTIONS.release, job.offset]);
      return `was released, because ${INTERRUPTED}`;
    }
    const noRoom = Job.noRoom(job);
    const why = Job.isExplicit(job) && reason === UNSETTLED ? NOT_APPLIED : reason;
    const how = noRoom
      ? [ACTIONS.release, job.offset, 1, NO_ROOM_DELAY_MS]
      : [ACTIONS.fail, job.offset, 1, null, why];
    if (noRoom) this.restUntil = this.#client.now + REST_MS;
    Job.lose(job, noRoom || why);
    await this.#request(protocol.SETTLE, [this.token, ...how], { persists: this.working });
    return noRoom ? `will be retried without using an attempt: ${noRoom}` : `failed: ${why}`;
  }

  /** @param {string} reason */
  async #finish(reason) {
    this.#client.core.alarms.cancel(this.#keeper);
    this.#place.renewer?.note(this.#id);
    await this.asked.catch((error) => {
      const isLast = !this.#workerRuns(); // otherwise the outage is reported
      if (isLast && error.number === codes.OUTCOME_UNKNOWN) {
        warn(this.#client, this.path, UNANSWERED);
      }
    });
    await this.failUnsettled(reason);
    const hasMore = this.unstarted.length || this.#unread > 0 || !this.#readAll;
    if (this.token && this.#releases && hasMore) {
      const hasJobs = this.#unread > 0 || this.#offset > 0;
      const persists = () => hasJobs && this.#options.inGrace();
      const ending = this.#request(protocol.TAKE_END, [this.token], { persists });
      const released = await ending.catch((error) => {
        if (!hasJobs || isGone(error)) return;
        warn(this.#client, this.path, `unstarted jobs may lose an attempt: ${error.message}`);
      });
      if (released === 0 && this.unstarted.length) {
        warn(this.#client, this.path, `${nameJobs(this.unstarted)}: ${LOST}`);
      }
    }
    this.#place.takes.delete(this);
  }
}
