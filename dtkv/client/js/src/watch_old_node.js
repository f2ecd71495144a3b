// Serves a lane of a watch at a node of version 0.3.0 or earlier, which ignores the option `parts`. Pure.
//
// Each part gets an ordinary watch, all in one stream, so that a write stays whole. The state shows the mount points, so
// it is kept back until it is complete. Such a node cannot hand a part over: when the mount points change, the watch
// begins again. Python has the same module.

import * as protocol from './protocol.js';
import { toText } from './wire.js';

/** @import { Event, Watch } from './watch.js' */
/** @import { Parts } from './watch_cursor.js' */
/** @import { Lane, News } from './watch_merge.js' */

/** @param {any} node */
const isMount = (node) => Boolean(node?.[0] & protocol.NODE_MOUNT);

/** @param {any} node */
export const leadsAway = (node) => isMount(node) && toText(node[1] ?? '') !== '0';

export class OldNode {
  #watch;
  #after;
  /** @type {Parts} */ #own = new Map();
  /** @type {Parts} */ #below = new Map();
  /** @type {Map<string, Event>} */ #keys = new Map();

  /** @param {Watch} watch @param {Lane} lane @param {number | undefined} after */
  constructor(watch, lane, after) {
    this.#watch = watch;
    this.#after = after;
    for (const [path, part] of watch.merge.near(lane)) {
      const isOwn = part.group === lane.group && (part.group || path === watch.path);
      (isOwn ? this.#own : this.#below).set(path, part);
    }
    this.statesLeft = after === undefined ? this.#own.size : 0;
  }

  /** For watch_add. */
  watches() {
    const { path: top, depth, filters, bounds } = this.#watch;
    return [...this.#own].map(([path, { index }], at) => {
      /** @type {[number, unknown][]} */
      const options = [
        [1, path === top || depth === 2 ? depth : 0],
        [5, filters],
        [7, this.#after !== undefined],
        [9, this.#own.size === 1],
        this.#after === undefined ? [4, true] : [3, Math.max(this.#after, index ?? 0)],
      ];
      return [at + 1, path, new Map(options), ...(path === top ? bounds : [])];
    });
  }

  /** @param {Event} event */
  changesMounts({ path, node }) {
    return this.#below.has(path) || (isMount(node) && path !== this.#watch.path);
  }

  /** @param {Event[]} events */
  keep(events) {
    for (const event of events) {
      this.#keys.delete(event.path);
      if (event.node) this.#keys.set(event.path, event);
    }
  }

  /** The parts that the complete state has shown. Undefined: it lacks one that was known. @returns {News[] | undefined} */
  news() {
    const found = new Map();
    for (const [path, { node }] of this.#keys) {
      if (leadsAway(node)) found.set(path, Number(toText(node[1])));
    }
    for (const [path, { group }] of this.#below) {
      if (found.get(path) !== group) return undefined;
      found.delete(path);
    }
    return [...found].map(([path, group]) => ({ path, place: { group, index: null } }));
  }

  takeState() {
    const events = [...this.#keys.values()].filter(({ node }) => !isMount(node));
    this.#keys = new Map();
    return events;
  }
}
