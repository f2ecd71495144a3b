// A document that follows a subtree by whole writes. Pure.
//
// It has one watch for its path, and one for each mount point below. When the mount points change, it loads everything
// again. One write can change two subtrees that are mounted from the same group, so their watches advance together.

import { Buffer, isUtf8 } from 'node:buffer';
import { Document } from './document.js';
import { DongtingError } from './errors.js';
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
const MOUNT = 8;
const LOCK_OR_TOPIC = 2 | 32;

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
    if (failed) {
      this.error = failed.watch.error;
      if (this.error instanceof DongtingError && this.error.code === 'DENIED') {
        this.error.message += '; a mirror needs the permission watch';
      }
      this.close();
    } else if (!this.#follow()) {
      this.#drop();
      this.#core.alarms.after(RELOAD_MS, () => this.over || this.#add(this.path, 0));
    }
  }

  /** @param {string} path @param {number} group */
  #add(path, group) {
    const watch = new Watch(this.#core, path, { initial: true }, this.#wake);
    watch.notify = this.#wake;
    this.#parts.set(path, { watch, writes: new Writes(watch, true), group });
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
      if (node?.[0] & MOUNT || (this.#parts.get(path) ?? part) !== part) {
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
