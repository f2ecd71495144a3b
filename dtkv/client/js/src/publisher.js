// Publishes a stream of messages in order, with one request in flight.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { Waiters } from './abort.js';
import { DongtingError, OutcomeUnknownError, codes } from './errors.js';
import { optionsAt, signalOfWait } from './options.js';
import { toFields } from './topics.js';

/** @import { Fields } from './topics.js' */

/**
 * What the publishers of a store share with it.
 * @typedef {object} Publishers
 * @property {Set<() => Promise<void>>} unsettled a flush for each one that is sending, or has failed unnoticed
 * @property {boolean} closing no more messages are accepted
 */

const BATCH_BYTES = 1 << 20;
const QUEUE_BYTES = 2 * BATCH_BYTES; // the request in flight, and the next one
const FIELD_BYTES = 64; // counted for each field besides its length, so that empty messages fill the queue too

// After these refusals a smaller batch may succeed. Where a publisher stops must not depend on how it packed messages.
const DIVISIBLE = [
  codes.BATCH_TOO_LARGE,
  codes.CLIENT_REQ_ERROR,
  codes.OVER_QUOTA,
  codes.TOO_BIG,
  codes.TOPIC_FULL,
  codes.VALUE_TOO_LONG,
];

/** @param {Fields} fields */
const sizeOf = (fields) =>
  fields.reduce((sum, field) => sum + FIELD_BYTES + (field?.length ?? 0), 0);

export class Publisher {
  published = 0;
  uncertain = 0;
  /** @type {number | undefined} */ lastOffset;
  #store;
  #request;
  /** @type {Fields[]} */ #queue = []; // unacknowledged messages; #send runs while there are any
  #bytes = 0; // of the queue
  #batchMax = Infinity; // in messages
  /** @type {{ error: unknown } | undefined} */ #failure;
  /** @type {{ error: unknown } | undefined} */ #invalid; // a message was not accepted; those before it are still sent
  #settle = () => this.#drain(undefined);
  #closed = false;
  #waiters = new Waiters();

  /** @param {Publishers} store @param {(batch: Fields[]) => Promise<number>} request returns the first offset */
  constructor(store, request) {
    this.#store = store;
    this.#request = request;
  }

  /** The message is queued before the wait, so that calls keep their order. @param {unknown} value */
  async publish(value) {
    this.#check();
    if (this.#invalid) throw this.#invalid.error;
    if (this.#store.closing) throw new DongtingError(codes.CLOSED);
    if (this.#closed) throw new DongtingError(codes.CLOSED, 'the publisher is closed');
    let fields;
    try {
      fields = toFields(value, optionsAt(arguments, 1));
    } catch (error) {
      this.#invalid = { error };
      throw error;
    }
    this.#bytes += sizeOf(fields);
    if (this.#queue.push(fields) === 1) void this.#send();
    while (this.#bytes >= QUEUE_BYTES && !this.#failure) await this.#waiters.wait();
    this.#check();
  }

  /** Takes `{ signal }`. */
  async flush() {
    await this.#drain(signalOfWait('flush', arguments));
    if (this.#invalid) throw this.#invalid.error;
  }

  /** Takes `{ signal }`. */
  async close() {
    const signal = signalOfWait('close', arguments);
    this.#closed = true;
    await this.#drain(signal);
    if (this.#invalid) throw this.#invalid.error;
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  /** @param {AbortSignal | undefined} signal */
  async #drain(signal) {
    const goal = this.published + this.#queue.length;
    while (this.published < goal && !this.#failure) await this.#waiters.wait(signal);
    this.#check();
  }

  /** Throw the error that has stopped the publisher. Closing the store then need not report it. */
  #check() {
    if (!this.#failure) return;
    this.#store.unsettled.delete(this.#settle);
    throw this.#failure.error;
  }

  async #send() {
    this.#store.unsettled.add(this.#settle);
    await nextTurn(); // the messages of one turn of the event loop share a request
    while (this.#queue.length) {
      const { count, bytes } = this.#batch();
      try {
        this.lastOffset = (await this.#request(this.#queue.slice(0, count))) + count - 1;
        this.published += count;
        this.#queue.splice(0, count);
        this.#bytes -= bytes;
        if (count === this.#batchMax) this.#batchMax += (count >> 3) + 1;
      } catch (error) {
        this.#refused(error, count);
      }
      this.#waiters.wake();
    }
    if (!this.#failure) this.#store.unsettled.delete(this.#settle);
  }

  #batch() {
    let [count, bytes] = [0, 0];
    for (const fields of this.#queue) {
      const size = sizeOf(fields);
      if (count && (bytes + size > BATCH_BYTES || count === this.#batchMax)) break;
      count++;
      bytes += size;
    }
    return { count, bytes };
  }

  /** @param {any} error @param {number} count of the batch's messages */
  #refused(error, count) {
    if (count > 1 && DIVISIBLE.includes(error?.number)) {
      this.#batchMax = count >> 1;
      return;
    }
    this.uncertain = error instanceof OutcomeUnknownError ? count : 0;
    this.#failure = { error };
    this.#queue = [];
    process.emitWarning(
      `a publisher has stopped after ${this.published} messages: ${error?.message ?? error}`,
      'DongtingWarning',
    );
  }
}
