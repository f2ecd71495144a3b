// A document that follows a subtree by whole writes. Pure.
//
// It has one watch for its path, and one for each mount point below. When the mount points change, it loads everything
// again. One write can change two subtrees that are mounted from the same group, so their watches advance together.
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

/**
 * group: that its mount point names, or 0 for the subtree's own path. index: of the last write that was applied.
 * @typedef {{ watch: Watch, writes: Writes, group: number, index?: number }} Part
 */

const RELOAD_MS = 50; // mount points are briefly inconsistent while a subtree moves
const LOCK_OR_TOPIC = protocol.NODE_LOCK | protocol.NODE_TOPIC;

/** @param {Uint8Array | null} bytes @returns {Stored} */
const stored = (bytes) => bytes && (isUtf8(bytes) ? toText(bytes) : Buffer.from(bytes));

export class Subtree {
  /** @type {any} */ value = undefined; // until it is loaded
  /** @type {Error | undefined} */ error = undefined;
  stale = true;
  over = false;
  #core;
  #wake;
  #document;
  /** @type {Map<string, Part>} */ #parts = new Map(); // by path
  /** @type {Map<string, Stored> | undefined} */ #loading; // collects the keys until all parts have their state
  #watchesParent = false; // the only part is the directory of the key at `path`
  #untyped = false; // that directory cannot be watched, or is in another group
  #changed = false; // since the document was last rendered

  /** @param {Core} core @param {string} path @param {() => void} wake must have `advance` called later */
  constructor(core, path, wake) {
    this.path = path;
    this.#core = core;
    this.#wake = wake;
    this.#document = new Document(path);
    this.#add(path, 0);
  }

  /** The path of a watch that is out of touch or still loading. */
  get late() {
    return [...this.#parts].find(([, { watch }]) => !watch.current)?.[0];
  }

  close() {
    this.over = this.stale = true;
    this.#drop();
  }

  /** Apply the writes that have come. */
  advance() {
    if (!this.#parts.size) return;
    const failed = [...this.#parts.values()].find(({ watch }) => watch.error);
    this.stale = true;
    const error = failed?.watch.error;
    const denied = error instanceof DongtingError && error.code === 'DENIED';
    if (denied && this.#watchesParent) {
      const mirror = `the mirror of ${JSON.stringify(this.path)}`;
      this.#core.warn?.(`${mirror} has no type without the permission watch on its directory`);
      this.#replaceWatch(true);
    } else if (error) {
      if (denied) error.message += '; a mirror needs the permission watch';
      this.error = error;
      this.close();
    } else if (!this.#follow()) {
      this.#drop();
      this.#core.alarms.after(RELOAD_MS, () => this.over || this.#add(this.path, 0));
    }
  }

  /** @param {string} path @param {number} group */
  #add(path, group) {
    const [watched, depth] = this.#watchesParent ? [this.#document.parent, 1] : [path, 2];
    const watch = new Watch(this.#core, watched, { initial: true, depth }, this.#wake);
    watch.notify = this.#wake;
    this.#parts.set(path, { watch, writes: new Writes(watch, true), group });
  }

  /** Change between the subtree's own path and the directory above it. */
  #replaceWatch(untyped = false) {
    this.#watchesParent = !this.#watchesParent;
    this.#untyped = untyped;
    this.#drop();
    this.#add(this.path, 0);
  }

  /** @param {Part} [keep] */
  #drop(keep) {
    for (const [path, part] of this.#parts) {
      if (part !== keep && this.#parts.delete(path)) part.watch.close();
    }
  }

  /** False: everything has to be loaded again. */
  #follow() {
    /** By group: the index that all its watches have. @type {Record<number, number>} */
    const horizons = { 0: Infinity };
    for (const { watch, group, index } of this.#parts.values()) {
      if (!group) continue;
      if (watch.reached === undefined ? index !== undefined : watch.group !== group) return false;
      horizons[group] = Math.min(horizons[group] ?? Infinity, watch.reached ?? 0);
    }
    for (const part of this.#parts.values()) {
      for (let write; (write = part.writes.take(horizons[part.group]));) {
        if (!this.#apply(part, write)) return false;
        if (part.watch.over) return true; // it has been replaced
      }
    }
    const isWhole = (/** @type {Part} */ { watch, group, index }) =>
      watch.reached !== undefined && index !== undefined && index <= horizons[group];
    if ([...this.#parts.values()].every(isWhole)) this.#publish();
    return true;
  }

  /** @param {Part} part @param {Write} write */
  #apply(part, { index, events, reset }) {
    if (reset && !part.group) {
      this.#drop(part);
      this.#loading = new Map();
    } else if (reset && part.index !== undefined) return false;
    part.index = index;
    this.#changed = true;
    const keys = this.#loading ?? this.#document;
    for (const { path, node } of events) {
      if (!this.path && path.startsWith('@')) continue;
      if (this.#watchesParent && path === this.path) {
        if (node?.[0] & (protocol.NODE_DIRECTORY | protocol.NODE_MOUNT)) {
          this.#replaceWatch(Boolean(node[0] & protocol.NODE_MOUNT));
          return true;
        }
      } else if (this.#watchesParent && !this.#document.isTypes(path)) continue;
      if (node?.[0] & protocol.NODE_MOUNT || (this.#parts.get(path) ?? part) !== part) {
        if (!reset || this.#parts.has(path)) return false;
        const group = Number(toText(node[1])); // 0: the subtree has left
        if (group) this.#add(path, group);
      } else if (!node || node[0] & LOCK_OR_TOPIC) keys.delete(path);
      else keys.set(path, stored(node[1]));
    }
    return true;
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
      if (this.#changed) [this.value, this.error] = [this.#document.render(), undefined];
    } catch (error) {
      this.error = /** @type {Error} */ (error);
    }
    this.#loading = undefined;
    this.#changed = false;
    this.stale = Boolean(this.error) || this.late !== undefined;
  }
}
