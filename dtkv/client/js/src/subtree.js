// A document that follows a subtree by whole writes. Pure.
//
// The type of a key is in its directory's `%types`. So when the path turns out to be a key, the mirror watches that
// directory instead, which gives the value and the type of each write together. It returns to its own path if that
// becomes a directory, or if the watch is denied.

import { Buffer, isUtf8 } from 'node:buffer';
import { Document } from './document.js';
import { DongtingError } from './errors.js';
import * as protocol from './protocol.js';
import { Watch } from './watch.js';
import { toText } from './wire.js';
import { Writes } from './writes.js';

/** @import { Core } from './core.js' */
/** @import { Stored } from './document.js' */
/** @import { Write } from './writes.js' */

const LOCK_OR_TOPIC = protocol.NODE_LOCK | protocol.NODE_TOPIC;

/** @param {Uint8Array | null} bytes @returns {Stored} */
const stored = (bytes) => bytes && (isUtf8(bytes) ? toText(bytes) : Buffer.from(bytes));

export class Subtree {
  /** @type {unknown} */ root = undefined; // what the document has last rendered
  /** @type {Error | undefined} */ error = undefined;
  stale = true;
  over = false;
  #core;
  #wake;
  #document;
  #watch;
  #writes;
  /** @type {Map<string, Stored> | undefined} */ #loading; // the keys of a state that has not been published
  #watchesParent = false; // the watch is on the directory of the key at `path`
  #untyped = false; // that directory cannot be watched, or is in another group
  #changed = false; // since the document was last rendered

  /** @param {Core} core @param {string} path @param {() => void} wake must have `advance` called later */
  constructor(core, path, wake) {
    this.path = path;
    this.#core = core;
    this.#wake = wake;
    this.#document = new Document(path);
    this.#watch = this.#newWatch();
    this.#writes = new Writes(this.#watch, true);
  }

  /** The path of a part that is out of touch or still loading. */
  get late() {
    return this.#watch.late;
  }

  close() {
    this.over = this.stale = true;
    this.#watch.close();
  }

  /** Apply the writes that have come. */
  advance() {
    if (this.over) return;
    this.stale = true;
    const { error } = this.#watch;
    const denied = error instanceof DongtingError && error.code === 'DENIED';
    if (denied && this.#watchesParent) {
      const mirror = `the mirror of ${JSON.stringify(this.path)}`;
      this.#core.warn?.(`${mirror} has no type without the permission watch on its directory`);
      this.#replaceWatch(true);
    } else if (error) {
      if (denied) error.message += '; a mirror needs the permission watch';
      this.error = error;
      this.close();
    } else {
      for (let write; (write = this.#writes.take());) this.#apply(write);
      if (this.#watch.merge.isLive()) this.#publish();
    }
  }

  #newWatch() {
    // The key's type is in the key's own group, so the mount points beside it do not matter.
    const [path, options] = this.#watchesParent
      ? [this.#document.parent, { depth: 1, moves: true }]
      : [this.path, {}];
    const watch = new Watch(this.#core, path, { initial: true, ...options }, this.#wake);
    watch.notify = this.#wake;
    return watch;
  }

  /** Change between the subtree's own path and the directory above it. */
  #replaceWatch(untyped = false) {
    this.#watchesParent = !this.#watchesParent;
    this.#untyped = untyped;
    this.#watch.close();
    this.#watch = this.#newWatch();
    this.#writes = new Writes(this.#watch, true);
  }

  /** @param {Write} write */
  #apply({ events, reset }) {
    if (reset) this.#loading = new Map();
    this.#changed = true;
    const keys = this.#loading ?? this.#document;
    for (const { path, node } of events) {
      if (!this.path && path.startsWith('@')) continue;
      if (this.#watchesParent && path === this.path) {
        if (node?.[0] & (protocol.NODE_DIRECTORY | protocol.NODE_MOUNT)) {
          this.#replaceWatch(Boolean(node[0] & protocol.NODE_MOUNT));
          return;
        }
      } else if (this.#watchesParent && !this.#document.isTypes(path)) continue;
      if (!node || node[0] & LOCK_OR_TOPIC) keys.delete(path);
      else keys.set(path, stored(node[1]));
    }
  }

  #publish() {
    if (this.#loading) this.#document.replace(this.#loading);
    if (!this.#watchesParent) {
      this.#untyped &&= this.#document.needsTypes;
      if (this.#document.needsTypes && !this.#untyped) {
        this.#replaceWatch();
        return;
      }
    }
    try {
      if (this.#changed) [this.root, this.error] = [this.#document.render(), undefined];
    } catch (error) {
      this.error = /** @type {Error} */ (error);
    }
    this.#loading = undefined;
    this.#changed = false;
    this.stale = Boolean(this.error) || this.late !== undefined;
  }
}
