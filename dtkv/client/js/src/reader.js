// A topic as an async iterator.
//
// The request for a page outlives a wait that is aborted, and the next wait finds its messages or its error. Nothing is
// fetched while nobody waits, so a reader holds one page at most, and one that is dropped needs no cleanup.

import { Waiters, onAbort, pause } from './abort.js';
import { DongtingError, TrimmedError, codes } from './errors.js';
import { ClosingIterator } from './iterator.js';
import { consumerName } from './operations.js';
import { reading, signalOfWait } from './options.js';
import * as protocol from './protocol.js';
import { toMessage, topicGet } from './topics.js';
import { encode, exact } from './wire.js';

/** @import { Client } from './client.js' */
/** @import { Reply } from './wire.js' */
/** @import { Message, ReaderOptions } from '../index.js' */

const STARTS = {
  first: [protocol.START_FIRST, 0],
  last: [protocol.START_END, 1],
  end: [protocol.START_END, 0],
};
export const WAIT_MS = 2000; // in the node, at the end of the topic; a node that is cut off is noticed this much later
export const RETRY_MS = 250; // between requests during an outage

/** @param {ReaderOptions['start']} start */
export function toStart(start = 'first') {
  if (start instanceof Date) return [protocol.START_TIME, Math.max(start.getTime(), 0)];
  return typeof start === 'string' ? STARTS[start] : [protocol.START_OFFSET, start];
}

export class Reader extends ClosingIterator {
  #client;
  #path;
  #options;
  #start;
  #consumer;
  #topicId;
  /** @type {number | undefined} */ #position;
  #stop = Infinity; // the offset at which the read ends
  /** @type {any[][]} */ #page = []; // the message at #position is the last item
  /** @type {TrimmedError | undefined} */ #gap; // until it is skipped
  /** @type {unknown} */ #error; // of the last request, until a wait reports it
  #fetching = false;
  #stalled = false; // an outage has been warned of, and has not ended
  #closed = new AbortController();
  #waiters = new Waiters();

  /** @param {Client} client @param {string} path @param {ReaderOptions & { timeout: number }} options */
  constructor(client, path, options) {
    super();
    this.#client = client;
    this.#path = path;
    this.#options = options;
    this.#start = toStart(options.start);
    this.#consumer = options.consumer === undefined ? '' : consumerName(options.consumer);
    this.#topicId = options.topicId;
  }

  get position() {
    return this.#position;
  }

  get topicId() {
    return this.#topicId;
  }

  /** Takes `{ signal }`. */
  async ready() {
    const signal = signalOfWait('ready', arguments);
    while (this.#isOpen(signal) && this.#position === undefined) await this.#advance(signal);
  }

  /** Takes `{ signal }`. @returns {Promise<IteratorResult<Message<any>, undefined>>} */
  async next() {
    const signal = signalOfWait('next', arguments);
    while (this.#isOpen(signal) && (this.#position ?? 0) < this.#stop) {
      if (this.#gap) throw this.#gap;
      const item = this.#page.pop();
      if (item && this.#position !== undefined) {
        return { done: false, value: toMessage(item, this.#position++, this.#options.encoding) };
      }
      await this.#advance(signal);
    }
    return { done: true, value: undefined };
  }

  skip() {
    if (this.#gap && this.#position !== undefined) this.#position += this.#gap.missed;
    this.#gap = undefined;
  }

  close() {
    this.#page = [];
    this.#closed.abort();
  }

  /** Throws if the reader or this wait has been aborted. @param {AbortSignal | undefined} signal */
  #isOpen(signal) {
    this.#options.signal?.throwIfAborted();
    signal?.throwIfAborted();
    return !this.#closed.signal.aborted;
  }

  /** Report the last request's error, or wait for the next request to end. @param {AbortSignal | undefined} signal */
  #advance(signal) {
    const error = this.#error;
    this.#error = undefined;
    if (error) throw error;
    if (!this.#fetching) void this.#fetch();
    return this.#waiters.wait(signal);
  }

  async #fetch() {
    this.#fetching = true;
    const forget = onAbort(this.#options.signal, () => this.close());
    try {
      this.#accept(await this.#ask());
    } catch (error) {
      this.#failed(error);
    }
    forget();
    this.#fetching = false;
    this.#waiters.wake();
  }

  async #ask() {
    let [start, wait, topicId] = [this.#start, 0, this.#topicId];
    if (this.#stalled) await pause(RETRY_MS, this.#closed.signal);
    if (this.#position !== undefined) {
      start = [protocol.START_OFFSET, this.#position];
      wait = this.#options.follow ? WAIT_MS : 0;
    } else if (this.#consumer) {
      const lookup = topicGet(this.#path);
      const { body, code, index } = await this.#request(lookup.number, lookup.body, 0);
      const topic = lookup.read(body, code, index);
      const consumer = topic.consumers.get(this.#consumer);
      if (consumer?.queue) throw new DongtingError(codes.WRONG_CONSUMER, this.#path);
      if (consumer) start = [protocol.START_OFFSET, consumer.position];
      topicId ||= topic.id;
    }
    const body = [this.#path, ...start, null, null, wait, topicId];
    return this.#request(protocol.TOPIC_READ, body, wait);
  }

  /** @param {number} operation @param {unknown[]} body @param {number} wait in ms */
  async #request(operation, body, wait) {
    const timeout = this.#options.timeout + wait;
    const options = reading(this.#options);
    const request = { operation, body: encode(body), paths: [this.#path], timeout, options };
    // A read that gave up would be repeated, and only fill the link with copies.
    const patient = operation === protocol.TOPIC_READ;
    const reply = await this.#client.request({ ...request, patient }, this.#closed.signal);
    if (reply.code !== codes.SUCCESS && reply.code !== codes.TRIMMED) {
      throw new DongtingError(reply.code, this.#details(reply), { reason: reply.reason });
    }
    // A replica that lags behind this reply would deny the topic or the offset.
    if (this.#options.stale) this.#options.minIndex = reply.index;
    return reply;
  }

  /** @param {Reply} reply */
  #details({ message }) {
    return message ? `${this.#path}: ${message}` : this.#path;
  }

  /** @param {Reply} reply */
  #accept(reply) {
    const [id, first, end, offset] = reply.body.slice(0, 4).map(exact);
    if (reply.code) this.#gap = new TrimmedError(this.#details(reply), first - offset);
    if (!this.#options.follow) this.#stop = Math.min(this.#stop, end);
    this.#topicId = id;
    this.#position = offset;
    this.#page = reply.body[4].reverse();
    this.#stalled = false;
  }

  /** The core retries until its timeout, so that is how every outage shows here. @param {any} error */
  #failed(error) {
    if (error.number !== codes.TIMEOUT || !this.#options.follow || this.#position === undefined) {
      this.#error = error;
    } else if (!this.#stalled) {
      this.#stalled = true;
      this.#client.core.warn?.(`still trying to read the topic ${this.#path}: ${error.message}`);
    }
  }
}
