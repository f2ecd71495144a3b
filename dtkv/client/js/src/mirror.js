// A mirror as users see it: its value, its callbacks, and waiting for it.

import { inspect } from 'node:util';
import { Waiters, onAbort } from './abort.js';
import { find, valueOf } from './document.js';
import { DongtingError, codes, naming } from './errors.js';
import { splitPath } from './names.js';
import * as op from './operations.js';
import { checkOptions, optionsAt } from './options.js';
import { Subtree } from './subtree.js';

/** @import { Client } from './client.js' */
/** @import { MirrorOptions } from '../index.js' */

export class Mirror {
  #client;
  #subtree;
  #waiters = new Waiters();
  #due = false; // an advance is scheduled
  #closed = false; // by the user, and not by an error
  #forget = () => {};

  /** @param {Client} client @param {string} path @param {MirrorOptions<any> & { timeout: number }} options */
  static async open(client, path, { timeout, signal, onChange, onStale }) {
    const mirror = new Mirror(client, path);
    try {
      await mirror.waitFor((value) => value !== undefined || mirror.error, { timeout, signal });
      if (mirror.error) throw mirror.error;
    } catch (error) {
      const { late } = mirror.#subtree;
      mirror.close();
      throw late && /** @type {any} */ (error)?.code === 'TIMEOUT' ? naming(error, late) : error;
    }
    mirror.#forget = onAbort(signal, () => mirror.close());
    setImmediate(() => mirror.#callBack(onChange, onStale)); // once the caller has the mirror
    return mirror;
  }

  /** @param {Client} client @param {string} path */
  constructor(client, path) {
    this.#client = client;
    const wake = () => {
      if (!this.#due) setImmediate(() => this.#advance());
      this.#due = true;
    };
    this.#subtree = client.enter((core) => new Subtree(core, path, wake));
    client.watches.add(this);
  }

  get value() {
    return valueOf(this.#root);
  }

  /** @type {import('../index.js').Mirror['get']} */
  get(path) {
    return find(this.#root, splitPath(op.text(path)));
  }

  get #root() {
    if (this.#subtree.over && this.error && !this.#closed) throw this.error;
    return this.#subtree.root;
  }

  get stale() {
    return this.#subtree.stale;
  }

  get error() {
    return this.#subtree.error;
  }

  #advance() {
    const { root, error } = this.#subtree;
    this.#due = false;
    this.#client.enter(() => this.#subtree.advance());
    if (root !== undefined && this.error && this.error.message !== error?.message) {
      const state = this.#subtree.over ? 'has ended' : 'keeps its last value';
      this.#warn(`${state}: ${this.error.message}`);
    }
    if (this.#subtree.over) this.#release();
    this.#waiters.wake();
  }

  /** @param {string} text */
  #warn(text) {
    this.#client.core.warn?.(`the mirror of ${JSON.stringify(this.#subtree.path)} ${text}`);
  }

  /** @param {MirrorOptions<any>['onChange']} onChange @param {MirrorOptions<any>['onStale']} onStale */
  async #callBack(onChange, onStale) {
    for (let value, stale = false; !this.#closed;) {
      const latest = onChange && valueOf(this.#subtree.root);
      if (!Object.is(value, latest)) await this.#call(onChange, (value = latest));
      else if (stale === this.stale) {
        if (this.#subtree.over) return;
        await this.#waiters.wait();
        continue;
      }
      if (stale !== this.stale) await this.#call(onStale, (stale = this.stale));
    }
  }

  /** @param {((argument: any) => unknown) | undefined} callback @param {unknown} argument */
  async #call(callback, argument) {
    try {
      if (!this.#closed) await callback?.(argument);
    } catch (error) {
      this.#warn(`has a callback that failed: ${inspect(error)}`);
    }
  }

  /** @type {import('../index.js').Mirror['waitFor']} */
  async waitFor(condition) {
    const options = optionsAt(arguments, 1);
    checkOptions('waitFor', options, ['timeout', 'signal']);
    const { timeout = Infinity, signal } = options;
    const limit = this.#client.limit(timeout, signal, [this.#subtree.path]);
    try {
      while (!condition(this.value)) {
        if (this.#subtree.over) throw this.error ?? new DongtingError(codes.CLOSED);
        await this.#waiters.wait(limit.signal);
      }
      return this.value;
    } finally {
      limit.forget();
    }
  }

  #release() {
    this.#forget();
    this.#client.watches.delete(this);
  }

  close() {
    this.#closed = true;
    this.#client.enter(() => this.#subtree.close());
    this.#release();
    this.#waiters.wake();
  }

  async [Symbol.asyncDispose]() {
    this.close();
  }
}
