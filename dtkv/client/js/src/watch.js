// A watch: every change once and in order, whatever nodes, connections and mount points do. Pure, as the core is.
//
// It has a stream in each group (watch_stream.js), and takes what they queue from their merge (watch_merge.js). What
// cannot be had any more is told as `missed`; the state follows.
//
// A small state is held back until it is complete. A large state is told as it comes. If it has to begin again, it is
// taken back with `missed`, because the next state would not say what has gone meanwhile.

import { quietParts } from './past.js';
import { parseCursor, splitCluster } from './watch_cursor.js';
import { Merge } from './watch_merge.js';
import { Stream } from './watch_stream.js';

/** @import { Core } from './core.js' */
/** @import { Part, Position } from './watch_cursor.js' */
/** @import { Lane, News, Piece } from './watch_merge.js' */

const WAITING_MAX = 1000; // events; the node is told to go on below that
const WAITING_BYTES_MAX = 1 << 20; // and below so many bytes of these
const STATE_HELD_BYTES = 4 << 20; // of a state that is held back until it is complete
const EVENT_BYTES = 400; // of memory for an event, without its path and values
const IN_DOUBT = 'a transaction is in doubt, because the group that decides it does not answer';

/**
 * upTo: with it, everything up to this index was told. before: the position before its run of writes.
 * @typedef {{ type: 'put' | 'remove' | 'current' | 'missed', path: string, index: number, upTo?: number,
 *   before?: Position, cluster?: string, initial: boolean, node?: any, previous?: any, cause?: Cause }} Event
 * @typedef {'history' | 'moved' | 'future' | 'interrupted'} Cause
 */

/** Roughly the memory that an event takes. @param {Event} event */
function weight({ path, node, previous }) {
  return EVENT_BYTES + path.length + (node?.[1]?.length ?? 0) + (previous?.[1]?.length ?? 0);
}

export class Watch {
  /** @type {Error | undefined} */ error = undefined;
  over = false;
  notify = () => {}; // called after a push or the loss of a stream, even if there is nothing to take
  served = false; // nodes have taken it on
  #warning = ''; // the last one that was logged
  /** @type {Map<Lane, Stream>} */ #streams = new Map();
  /** @type {number | undefined} */ #index; // everything up to here was dealt with
  /** @type {number | undefined} */ #reached; // everything up to here has come
  // A single index says nothing about mounted subtrees. They are looked at if the node refuses it.
  /** @type {Part | undefined} */ #bare;
  #cluster; // to which its position belongs; empty until that is known
  #at = 0; // of the events
  /** @type {Event[]} */ #events = [];
  /** @type {Event[]} */ #held = []; // the beginning of a state
  #waitingBytes = 0; // of the events
  #stateBytes = 0; // of the state that has come; beyond STATE_HELD_BYTES it is told as it comes
  /** @type {Event | undefined} */ #taken = undefined;

  /**
   * @param {Core} core
   * @param {string} path
   * @param {{ depth?: number, bounds?: unknown[], initial?: boolean, after?: number | string, filters?: number,
   *   moves?: boolean }} options
   *   bounds: the two ends of a range of children
   * @param {() => void} wake there is something to take
   */
  constructor(
    core,
    path,
    { depth = 2, bounds = [], initial = false, after, filters = 0, moves = false },
    wake,
  ) {
    const [cursor, cluster] = splitCluster(String(after));
    const parts = after === undefined ? undefined : parseCursor(path, cursor);
    this.#cluster = cluster;
    if (moves && parts && parts.size > 1) {
      throw new TypeError('a watch with "moves" cannot resume from a cursor of several groups');
    }
    this.core = core;
    this.path = path;
    this.depth = depth;
    this.bounds = bounds;
    this.filters = filters;
    this.moves = moves;
    this.wake = wake;
    this.#bare = parts?.size === 1 && !moves ? parts.get(path) : undefined;
    this.merge = new Merge(path, parts, initial);
    this.#index = this.#reached = this.merge.position()?.index();
    this.#matchStreams();
  }

  /** Everything up to here was dealt with: another watch may go on behind it. */
  get index() {
    return this.#taken || this.#events.length ? this.#index : this.#reached;
  }

  /** The position after the events that have been taken, in all groups. */
  get cursor() {
    const next = this.peek();
    const text = (next ? next.before?.before(next.index) : this.merge.position())?.text();
    const cluster = next ? next.cluster : this.#cluster;
    return text && cluster ? `${text}@${cluster}` : text;
  }

  /** The path of a part that is out of touch or still loading. */
  get late() {
    const late = [...this.#streams.values()].find(
      ({ current, lane }) => !current || lane.wantsState,
    );
    const lane = late?.lane ?? this.merge.obstacle();
    return lane && this.merge.pathOf(lane);
  }

  get isBehind() {
    return this.#events.length - this.#at > WAITING_MAX || this.#waitingBytes > WAITING_BYTES_MAX;
  }

  /** What `take` would return. @returns {Event | undefined} */
  peek() {
    return this.#events[this.#at];
  }

  /** The next event; undefined: there is none yet. The one before was dealt with. */
  take() {
    this.#index = this.#taken?.upTo ?? this.#index;
    this.#taken = this.#events[this.#at];
    if (this.#taken) {
      this.#events[this.#at++] = /** @type {any} */ (undefined);
      this.#waitingBytes -= weight(this.#taken);
    }
    if (2 * this.#at >= this.#events.length) {
      this.#events = this.#events.slice(this.#at);
      this.#at = 0;
    }
    for (const stream of this.#streams.values()) stream.ack();
    return this.#taken;
  }

  close() {
    if (this.over) return;
    this.over = true;
    this.#matchStreams();
    this.wake();
  }

  /** @param {Error} error */
  fail(error) {
    this.error = error;
    this.close();
  }

  /** @param {string} text */
  warn(text) {
    if (text !== this.#warning) {
      this.core.warn?.(`the watch on ${JSON.stringify(this.path)} ${text}`);
    }
    this.#warning = text;
  }

  /** @param {Lane} lane @param {number} group @param {number} index @param {News[]} news @param {boolean} anew */
  opened(lane, group, index, news, anew) {
    if (anew && this.merge.parts.size === 1) {
      // No other stream has to begin again with it.
      this.#takeBack('interrupted');
      lane.hasGiven = false;
    }
    if (!this.merge.opened(lane, group, index, news, anew)) this.miss('interrupted');
    this.served ||= this.merge.hasBegun();
    this.#index ??= this.merge.position()?.index();
    this.advance();
    this.wake();
  }

  /** A stream is about to ask a node of this cluster. False: all begin again, because it is another one. @param {string} cluster */
  meet(cluster) {
    const isOther = this.#cluster && cluster && cluster !== this.#cluster;
    this.#cluster = cluster || this.#cluster;
    if (isOther) this.miss('future');
    return !isOther;
  }

  /** A stream cannot continue, so all begin again. @param {Cause} cause */
  miss(cause) {
    const bare = this.#bare;
    this.#bare = undefined;
    if (bare && cause === 'moved' && !this.served) {
      this.#resumeBesideMounts(bare);
      return;
    }
    this.#takeBack(cause);
    this.merge.restart();
    this.advance();
  }

  /** @param {Part} top */
  #resumeBesideMounts(top) {
    for (const stream of this.#streams.values()) stream.close();
    quietParts(this.core, this.path, top.index ?? 0, (quiet) => {
      this.#streams.clear();
      if (quiet.size) {
        this.merge = new Merge(this.path, new Map([[this.path, top], ...quiet]), false);
        this.advance();
      } else if (!this.over) this.miss('moved');
    });
  }

  /** A new state is to come. Say so if the user has anything that it replaces. @param {Cause} why */
  #takeBack(why) {
    const isLive = this.merge.isLive();
    if (isLive || this.#stateBytes > STATE_HELD_BYTES) {
      const [index, cause] = [this.#reached ?? 0, isLive ? why : 'interrupted'];
      this.#tell([{ type: 'missed', path: this.path, index, initial: false, cause }]);
    }
    this.#held = [];
    this.#stateBytes = 0;
  }

  /** Tell what can be taken from the merge. */
  advance() {
    let position = this.merge.position();
    for (let piece; !this.over && (piece = this.merge.take());) {
      const before = position;
      position = this.merge.position();
      this.#passOn(piece, before, position?.index());
      if (this.merge.gathering?.isFull) {
        this.miss('history');
        return;
      }
    }
    const obstacle = this.merge.obstacle();
    if (obstacle) {
      const cause = obstacle.isAway ? 'it does not answer' : IN_DOUBT;
      this.warn(`waits for group ${obstacle.group} to finish a transaction: ${cause}`);
    }
    this.#reached = position?.index() ?? this.#reached;
    this.#matchStreams();
    if (this.#streams.size > 1) for (const stream of this.#streams.values()) stream.ack();
    this.notify();
  }

  /** @param {Piece} piece @param {Position | undefined} before @param {number | undefined} upTo */
  #passOn({ kind, events, reached = 0 }, before, upTo) {
    let told = events;
    if (before) {
      for (const event of events) {
        event.before = before;
        event.cluster = this.#cluster;
      }
    } else {
      for (const event of events) {
        this.#held.push(event);
        this.#stateBytes += weight(event);
      }
      if (kind === 'end') {
        this.#held.push({ type: 'current', path: this.path, index: reached, initial: true });
      } else if (this.#stateBytes <= STATE_HELD_BYTES) return;
      [told, this.#held] = [this.#held, []];
    }
    if (!told.length) return;
    told[told.length - 1].upTo = upTo;
    this.#tell(told);
  }

  /** Give each lane a stream, and close all others. */
  #matchStreams() {
    for (const [lane, stream] of this.#streams) {
      if ((lane.isClosed || this.over) && this.#streams.delete(lane)) stream.close();
    }
    for (const lane of this.merge.lanes.values()) {
      if (this.over || this.#streams.has(lane)) continue;
      const stream = new Stream(this.core, this, lane);
      this.#streams.set(lane, stream);
      stream.open();
    }
  }

  /** @param {Event[]} events */
  #tell(events) {
    for (const event of events) {
      this.#events.push(event);
      this.#waitingBytes += weight(event);
    }
    this.wake();
  }
}
