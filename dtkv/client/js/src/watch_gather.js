// The writes that a merge keeps back until they contain whole transactions (docs/design/sharding.md). Pure. C and Python have the same
// module.

/** @import { Event } from './watch.js' */
/** @import { Position } from './watch_cursor.js' */

/**
 * Tie: comes before the events of an entry of a transaction across groups. `others` has a group and a ticket for each
 * other entry that concerns the watch.
 * Settled: once everything up to `index` has been taken from a stream, no entry with a ticket up to `ticket` follows.
 * Missing: an entry that has not come yet; group 0 stands for every entry that has been promised by now. `source` is the
 * group whose tie has named it. isSought: the streams have been reopened since then.
 * @typedef {{ type: 'tie', index: number, ticket: number, others: number[] }} Tie
 * @typedef {{ index: number, ticket: number, isInDoubt: boolean }} Settled
 * @typedef {{ group: number, ticket: number, source?: number, isSought?: boolean }} Missing
 */

const WEIGHT_MAX = 64 << 20;
const WRITE_WEIGHT = 4096; // a write weighs this, plus its bytes

export class Gathering {
  /** @type {Map<string, Missing>} */ missing = new Map();
  /** @type {Event[]} */ events = [];
  #seen = new Set();
  #weight = 0;

  /** @param {Position} [before] without it, a state is ending, so events are told as they come */
  constructor(before) {
    this.before = before;
    if (!before) this.missing.set('', { group: 0, ticket: 0 });
  }

  /** So much has been kept that the watch has to give up. */
  get isFull() {
    return this.#weight > WEIGHT_MAX;
  }

  /** @param {number} source @param {Tie} tie */
  note(source, { ticket: own, others }) {
    this.#seen.add(`${source}.${own}`);
    this.missing.delete(`${source}.${own}`);
    for (let at = 0; at + 1 < others.length; at += 2) {
      const [group, ticket] = [others[at], others[at + 1]];
      const key = `${group}.${ticket}`;
      if (this.#seen.has(key) || this.missing.has(key)) continue;
      this.missing.set(key, { group, ticket, source });
    }
  }

  /** @param {Event[]} events */
  keep(events) {
    for (const event of events) {
      this.events.push(event);
      this.#weight += event.path.length + (event.node?.[1]?.length ?? 0);
    }
    if (events.length) this.#weight += WRITE_WEIGHT;
  }
}
