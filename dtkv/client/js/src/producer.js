// A named producer, of one topic or of all partitions of a partitioned topic.
//
// Its numbers stand for one batch only. So once a batch may be in a topic without the caller knowing, it sends no other.

import { setTimeout as sleep } from 'node:timers/promises';
import { DongtingError, OutcomeUnknownError, codes, naming } from './errors.js';
import { partitionOf } from './murmur.js';
import { nameOf, text, value } from './operations.js';
import { checkOptions, optionsAt } from './options.js';
import { PUBLISH, done, field, operation, toBatch } from './topics.js';
import { exact, toText } from './wire.js';

/** @import { NewMessage, Options, Path, ProducerInfo } from '../index.js' */
/** @import { Run } from './job.js' */
/** @import { Fields } from './topics.js' */

/** @typedef {Options & { timeout: number }} Defaults */

const PRODUCER_OPEN = 155;
const PRODUCER_REMOVE = 156;
export const PRODUCER_LIST = 157;
const CHECKPOINT_BYTES_MAX = 256;
const RETRY_MS = 50;

/** @param {any[]} producer @param {BufferEncoding} [encoding] @returns {ProducerInfo<any>} */
export const toProducer = ([name, epoch, sequence, checkpoint, time], encoding) => ({
  name: toText(name),
  epoch: exact(epoch),
  sequence: exact(sequence),
  checkpoint: value(checkpoint, encoding),
  time: new Date(exact(time)),
});

/** @param {Path} path @param {Path} name @param {object} options */
export function producerRemove(path, name, options) {
  checkOptions('producerRemove', options, []);
  return operation(PRODUCER_REMOVE, [text(path), nameOf(name, 'a producer')], done);
}

export class Producer {
  #run;
  #paths;
  #opened; // by partition
  #defaults;
  #sequence;
  #checkpoint;
  #busy = false;
  #inDoubt = false;

  /** @param {Run} run @param {readonly string[]} paths @param {Path} name @param {Defaults} options */
  static async open(run, paths, name, options) {
    const named = nameOf(name, 'a producer');
    const read = (/** @type {any[]} */ body) => toProducer(body, options.encoding);
    const calls = paths.map((path) =>
      run(() => operation(PRODUCER_OPEN, [path, named], read), [options], 0),
    );
    await Promise.allSettled(calls); // a call that is left running could fence the next producer
    return new Producer(run, paths, await Promise.all(calls), { ...options, signal: undefined });
  }

  /** @param {Run} run @param {readonly string[]} paths @param {ProducerInfo<any>[]} opened @param {Defaults} defaults */
  constructor(run, paths, opened, defaults) {
    this.#run = run;
    this.#paths = paths;
    this.#opened = opened;
    this.#defaults = defaults;
    const lowest = opened.reduce((a, b) => (b.sequence < a.sequence ? b : a));
    this.#sequence = lowest.sequence;
    this.#checkpoint = lowest.checkpoint;
  }

  get sequence() {
    return this.#sequence;
  }

  get checkpoint() {
    return this.#checkpoint;
  }

  get epoch() {
    return this.#opened[0].epoch;
  }

  /** @param {Iterable<NewMessage>} messages */
  async publish(messages) {
    const given = optionsAt(arguments, 1);
    checkOptions('publish', given, ['checkpoint', 'timeout', 'signal']);
    const { timeout = this.#defaults.timeout, signal } = given;
    const [batch, checkpoint] = [
      toBatch(messages),
      field(given.checkpoint ?? null, 'a checkpoint'),
    ];
    this.#check(checkpoint);
    const options = { ...this.#defaults, timeout, signal };
    const calls = this.#split(batch, checkpoint).map((body) => this.#send(body, options));
    this.#busy = true;
    const results = await Promise.allSettled(calls);
    this.#busy = false;
    const errors = results.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
    if (errors.length) {
      const doubt = errors.find((error) =>
        [codes.OUTCOME_UNKNOWN, codes.DUPLICATE].includes(error?.number),
      );
      this.#inDoubt = Boolean(doubt) || errors.length < results.length;
      throw doubt ?? errors[0];
    }
    this.#sequence += batch.length;
    this.#checkpoint = value(checkpoint, options.encoding);
    return this.#paths.length === 1 ? calls[0] : undefined;
  }

  /** @param {Buffer | null} checkpoint */
  #check(checkpoint) {
    if (checkpoint && checkpoint.length > CHECKPOINT_BYTES_MAX) {
      throw new TypeError(
        `a checkpoint may have ${CHECKPOINT_BYTES_MAX} bytes, not ${checkpoint.length}`,
      );
    }
    if (this.#busy) throw new TypeError('a producer sends one batch at a time: await publish');
    if (!this.#inDoubt) return;
    const message =
      `the last batch of producer ${JSON.stringify(this.#opened[0].name)} may have been published: ` +
      'open the producer again, and continue from its sequence or checkpoint';
    throw Object.assign(new DongtingError(codes.CLOSED, message), { message });
  }

  /**
   * The body of a publish for each partition that has not passed the batch.
   * @param {Fields[]} batch @param {Buffer | null} checkpoint @returns {[string, ...unknown[]][]}
   */
  #split(batch, checkpoint) {
    const [count, first, end] = [this.#paths.length, this.#sequence, this.#sequence + batch.length];
    /** @type {Fields[][]} */ const parts = this.#paths.map(() => []);
    batch.forEach((fields, i) => {
      const place = fields[1] ? partitionOf(fields[1], count) : (first + i) % count;
      if (first + i >= this.#opened[place].sequence) parts[place].push(fields);
    });
    return this.#opened.flatMap(({ name, epoch, sequence }, place) => {
      const numbers = [name, epoch, Math.max(sequence, first), end, checkpoint];
      return sequence < end ? [[this.#paths[place], parts[place], numbers]] : [];
    });
  }

  /** The numbers make a retry safe even in a new session. @param {[string, ...unknown[]]} body @param {Defaults} options */
  async #send(body, options) {
    const deadline = performance.now() + options.timeout;
    const left = () => Math.max(deadline - performance.now(), 0);
    const publish = operation(PUBLISH, body, exact);
    for (let maybeSent = false; ; maybeSent = true) {
      const also = maybeSent ? codes.DUPLICATE : undefined;
      try {
        return await this.#run(() => ({ ...publish, also }), [{ ...options, timeout: left() }], 0);
      } catch (/** @type {any} */ error) {
        naming(error, body[0]);
        if (!(error instanceof OutcomeUnknownError)) {
          throw maybeSent ? new OutcomeUnknownError(error?.message, { cause: error }) : error;
        }
        if (left() <= RETRY_MS || options.signal?.aborted) throw error;
      }
      await sleep(RETRY_MS);
    }
  }
}
