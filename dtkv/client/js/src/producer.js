// A named producer, of one topic or of all partitions of a partitioned topic.
//
// Its numbers stand for one batch only. So once a batch may be in a topic without the caller knowing, it sends no other.

import { Buffer } from 'node:buffer';
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  DongtingError,
  OutcomeUnknownError,
  PartlyPublishedError,
  codes,
  naming,
} from './errors.js';
import { partitionOf } from './murmur.js';
import { done, writing } from './operation.js';
import { nameOf, text, value } from './operations.js';
import { checkOptions, optionsAt } from './options.js';
import * as protocol from './protocol.js';
import { field, toBatch } from './topics.js';
import { exact, toText } from './wire.js';

/** @import { NewMessage, Options, PathLike as Path, ProducerInfo } from '../index.js' */
/** @import { Run } from './job.js' */
/** @import { Fields } from './topics.js' */

/** @typedef {Options & { timeout: number }} Defaults */
/** @typedef {{ frameMax: number, valueMax: number, itemsMax: number }} Limits */
/** @typedef {ProducerInfo<any> & { digest?: Buffer }} Opened */
/** @typedef {[path: string, part: Fields[], numbers: unknown[]]} Body */

const RETRY_MS = 50;
const NO_DIGEST = Buffer.alloc(8);
const TRIAL_EPOCH = 0; // no producer has it, so a node only checks the size of such a publish
const FIELD_BYTES = 8; // the most that the encoding adds to a field
const DOUBTS = [codes.OUTCOME_UNKNOWN, codes.DUPLICATE, codes.OUT_OF_SEQUENCE];

/** @param {Buffer} digest @param {Fields} fields */
function digestAfter(digest, [content, key]) {
  const head = Buffer.concat([digest], 16);
  head.writeUInt32LE(key ? key.length + 1 : 0, 8);
  head.writeUInt32LE(content ? content.length + 1 : 0, 12);
  const hash = createHash('sha256').update(head);
  if (key) hash.update(key);
  if (content) hash.update(content);
  return hash.digest().subarray(0, digest.length);
}

/** Whether a node might refuse one request with these messages for its size. @param {Fields[]} part @param {Limits} limits */
function isLarge(part, { frameMax, valueMax, itemsMax }) {
  let [total, headers] = [0, 0];
  for (const fields of part) {
    const [bytes, count] = [fields[0]?.length ?? 0, (fields.length - 1) >> 1];
    const size = fields.reduce((sum, each) => sum + FIELD_BYTES + (each?.length ?? 0), 0);
    if (
      bytes > valueMax ||
      size - bytes > protocol.KEY_AND_HEADERS_BYTES_MAX ||
      count > protocol.HEADERS_MAX
    ) {
      return true;
    }
    total += size;
    headers += count;
  }
  return (
    total > frameMax / 2 || part.length + Math.floor(headers / protocol.HEADERS_PER_ITEM) > itemsMax
  );
}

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
  return writing(protocol.PRODUCER_REMOVE, [text(path), nameOf(name, 'a producer')], done);
}

export class Producer {
  #run;
  #paths;
  #opened; // by partition
  #defaults;
  #limits;
  #sequence;
  #digest; // at #sequence; not used with a single partition
  #checkpoint;
  #busy = false;
  #inDoubt = false;

  /** @param {Run} run @param {readonly string[]} paths @param {Path} name @param {Defaults} options @param {Limits} limits */
  static async open(run, paths, name, options, limits) {
    const named = nameOf(name, 'a producer');
    const read = (/** @type {any[]} */ body) => ({
      ...toProducer(body, options.encoding),
      digest: body[5] && Buffer.from(body[5]),
    });
    const calls = paths.map((path) =>
      run(() => writing(protocol.PRODUCER_OPEN, [path, named], read), [options], 0),
    );
    await Promise.allSettled(calls); // a call that is left running could fence the next producer
    const opened = await Promise.all(calls);
    return new Producer(run, paths, opened, { ...options, signal: undefined }, limits);
  }

  /** @param {Run} run @param {readonly string[]} paths @param {Opened[]} opened @param {Defaults} defaults @param {Limits} limits */
  constructor(run, paths, opened, defaults, limits) {
    this.#run = run;
    this.#paths = paths;
    this.#opened = opened;
    this.#defaults = defaults;
    this.#limits = limits;
    const lowest = opened.reduce((a, b) => (b.sequence < a.sequence ? b : a));
    this.#sequence = lowest.sequence;
    this.#digest = lowest.digest ?? NO_DIGEST;
    this.#checkpoint = lowest.checkpoint;
  }

  get sequence() {
    return this.#sequence;
  }

  get replayUntil() {
    return Math.max(this.#sequence, ...this.#opened.map((at) => at.sequence));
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
    const batch = toBatch(messages);
    const checkpoint = field(given.checkpoint ?? null, 'a checkpoint');
    this.#check(checkpoint);
    const options = { ...this.#defaults, timeout, signal };
    const several = this.#paths.length > 1;
    const digest = several ? this.#checkReplay(batch) : NO_DIGEST;
    const places = batch.map((fields, i) => this.#place(this.#sequence + i, fields));
    const bodies = this.#split(batch, places, several ? [checkpoint, digest] : [checkpoint]);
    /** @type {number[]} */ const offsets = []; // sparse, by partition
    /** @type {any[]} */ const errors = []; // likewise
    this.#busy = true;
    try {
      if (several) await this.#checkSize(bodies, options);
      const calls = bodies.map((body, place) =>
        this.#send(body, options).then(
          (offset) => (offsets[place] = offset),
          (error) => (errors[place] = error),
        ),
      );
      await Promise.all(calls);
    } finally {
      this.#busy = false;
    }
    if (errors.length) {
      const arrived =
        offsets.length > 0 || errors.some((one) => one instanceof OutcomeUnknownError);
      this.#inDoubt = arrived || errors.some((one) => DOUBTS.includes(one?.number));
      throw several && arrived ? this.#partly(places, offsets, errors) : Object.values(errors)[0];
    }
    this.#sequence += batch.length;
    this.#digest = digest;
    this.#checkpoint = value(checkpoint, options.encoding);
    return several ? undefined : offsets[0];
  }

  /** @param {Buffer | null} checkpoint */
  #check(checkpoint) {
    if (checkpoint && checkpoint.length > protocol.CHECKPOINT_BYTES_MAX) {
      throw new TypeError(
        `a checkpoint may have ${protocol.CHECKPOINT_BYTES_MAX} bytes, not ${checkpoint.length}`,
      );
    }
    if (this.#busy) throw new TypeError('a producer sends one batch at a time: await publish');
    if (!this.#inDoubt) return;
    const message =
      `the last batch of producer ${JSON.stringify(this.#opened[0].name)} may have been published: ` +
      'open the producer again, and continue from its sequence or checkpoint';
    throw Object.assign(new OutcomeUnknownError(message), { message });
  }

  /** Compare with each partition whose sequence the batch reaches, and return the digest after it. @param {Fields[]} batch */
  #checkReplay(batch) {
    const digests = [this.#digest];
    batch.forEach((fields, i) => digests.push(digestAfter(digests[i], fields)));
    this.#opened.forEach(({ name, sequence, digest }, place) => {
      const found = digests[sequence - this.#sequence];
      if (!found || found.equals(digest ?? NO_DIGEST)) return;
      const message =
        `${this.#paths[place]} has other messages among the first ${sequence} of producer ${JSON.stringify(name)}, ` +
        'so the batch was not sent: publish the same messages in the same order as before, or use a new name';
      throw Object.assign(new DongtingError(codes.OUT_OF_SEQUENCE, message), { message });
    });
    return digests[batch.length];
  }

  /**
   * A part that can never be published must stop the batch before other partitions take theirs.
   * @param {Body[]} bodies @param {Defaults} options
   */
  async #checkSize(bodies, options) {
    try {
      for (const [path, part, [name, , ...rest]] of Object.values(bodies)) {
        if (!isLarge(part, this.#limits)) continue;
        await this.#send([path, part, [name, TRIAL_EPOCH, ...rest]], options);
      }
    } catch (error) {
      this.#inDoubt = error instanceof OutcomeUnknownError;
      throw error;
    }
  }

  /** A message's partition, or null if that already has it. @param {number} number @param {Fields} fields */
  #place(number, [, key]) {
    const place = key ? partitionOf(key, this.#paths.length) : number % this.#paths.length;
    return number < this.#opened[place].sequence ? null : place;
  }

  /**
   * A sparse array with the body of a publish for each partition that has not passed the batch.
   * @param {Fields[]} batch @param {(number | null)[]} places @param {(Buffer | null)[]} stored
   */
  #split(batch, places, stored) {
    const [first, end] = [this.#sequence, this.#sequence + batch.length];
    /** @type {Body[]} */ const bodies = [];
    this.#opened.forEach(({ name, epoch, sequence }, place) => {
      const numbers = [name, epoch, Math.max(sequence, first), end, ...stored];
      if (sequence < end) bodies[place] = [this.#paths[place], [], numbers];
    });
    places.forEach((place, i) => place === null || bodies[place][1].push(batch[i]));
    return bodies;
  }

  /** @param {(number | null)[]} places @param {number[]} offsets @param {unknown[]} errors */
  #partly(places, offsets, errors) {
    const duplicate = new DongtingError(codes.DUPLICATE);
    const results = places.map((place) => {
      if (place === null) return duplicate;
      if (place in offsets) return { topic: this.#paths[place], offset: offsets[place]++ };
      const cause = errors[place];
      return cause instanceof Error ? cause : new Error('aborted', { cause });
    });
    const [cause] = Object.values(errors);
    const details =
      `${cause}; some partitions may have their part of the batch: ` +
      'open the producer again, and publish the same messages from its sequence on';
    return Object.assign(new PartlyPublishedError(details, results), { cause });
  }

  /** The numbers make a retry safe even in a new session. @param {Body} body @param {Defaults} options */
  async #send(body, options) {
    const deadline = performance.now() + options.timeout;
    const left = () => Math.max(deadline - performance.now(), 0);
    const trial = body[2][1] === TRIAL_EPOCH;
    const publish = writing(protocol.PUBLISH, body, trial ? () => 0 : exact);
    for (let maybeSent = false; ; maybeSent = true) {
      const also = trial ? codes.FENCED : maybeSent ? codes.DUPLICATE : undefined;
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
