// A watch as an async iterator.

import { Waiters, onAbort } from './abort.js';
import { ClosingIterator } from './iterator.js';
import { bareNode, ends } from './operations.js';
import { signalOfWait } from './options.js';
import { Watch } from './watch.js';
import { Writes } from './writes.js';

/** @import { Client } from './client.js' */
/** @import { Event } from './watch.js' */
/** @import { Change, WatchOptions } from '../index.js' */

/** An event as users see it. @param {Event} event @param {BufferEncoding} [encoding] @returns {Change<any>} */
function change({ type, path, index, initial, node: after, previous, cause }, encoding) {
  if (type === 'missed') return { type, index, cause: cause ?? 'history' };
  if (type === 'current') return { type, index };
  const before = previous && { previous: bareNode(previous, encoding).value };
  if (type === 'remove') return { type, path, index, ...before };
  const { value, directory, temporary } = bareNode(after, encoding);
  const created = !initial && Number(after[2]?.[2]) === 1; // its version
  return { type, path, index, value, directory, temporary, initial, created, ...before };
}

export class Changes extends ClosingIterator {
  #client;
  #encoding;
  #signal;
  #watch;
  #writes; // if the items are whole writes
  #waiters = new Waiters();
  /** @type {(() => void) | undefined} */ #forget = undefined;

  /** @param {Client} client @param {string} path @param {WatchOptions} options */
  constructor(
    client,
    path,
    { depth, range, initial, after, previous, moves, values = true, encoding, signal },
    byWrite = false,
  ) {
    super();
    this.#client = client;
    this.#encoding = encoding;
    this.#signal = signal;
    const filters = (values ? 0 : 4) | (previous ? 8 : 0);
    const bounds = range === undefined ? [] : ends(range);
    const wake = () => this.#wake();
    this.#watch = client.enter(
      (core) => new Watch(core, path, { depth, bounds, initial, after, filters, moves }, wake),
    );
    this.#writes = byWrite ? new Writes(this.#watch, initial) : undefined;
    if (this.#watch.over) return;
    client.watches.add(this);
    this.#forget = onAbort(signal, () => this.close());
  }

  get index() {
    return this.#watch.index;
  }

  get cursor() {
    return this.#watch.cursor;
  }

  /** The watch has something to take, is served now, or has ended. */
  #wake() {
    if (this.#watch?.over) {
      this.#forget?.();
      this.#client.watches.delete(this);
    }
    this.#waiters.wake();
  }

  /** Resolves when a node serves it: later changes are told. Takes `{ signal }`. */
  async ready() {
    const signal = signalOfWait('ready', arguments);
    signal?.throwIfAborted();
    while (!this.#watch.served && !this.#watch.over) await this.#waiters.wait(signal);
    this.#check();
  }

  #check() {
    if (this.#watch.error) throw this.#watch.error;
    this.#signal?.throwIfAborted();
  }

  /**
   * Takes `{ signal }`. A wait that it aborts takes no change: the next call gets it.
   * @returns {Promise<IteratorResult<any, undefined>>}
   */
  async next() {
    const signal = signalOfWait('next', arguments);
    while (!this.#watch.over) {
      signal?.throwIfAborted();
      const value = this.#client.enter(() => this.#take());
      if (value) return { done: false, value };
      if (!this.#watch.over) await this.#waiters.wait(signal);
    }
    this.#check();
    return { done: true, value: undefined };
  }

  #take() {
    if (!this.#writes) {
      const event = this.#watch.take();
      return event && change(event, this.#encoding);
    }
    const write = this.#writes.take();
    const changes = write?.events.map((event) => change(event, this.#encoding));
    return write && { index: write.index, changes, reset: write.reset };
  }

  close() {
    this.#client.enter(() => this.#watch.close());
  }
}
