// A watch: what comes next, and how it goes on after a lost connection. Pure, as the core is.
//
// Each stream begins behind `index`, up to which all has come, whole entries only: so nothing is lost
// and nothing comes twice. State is held back until it is complete, else a second one after a lost connection
// would not say what had gone meanwhile. What cannot be had any more is told as `missed`; the state follows.

import { DongtingError, codes } from './errors.js';
import { refusal } from './core.js';
import { encode, exact, toText } from './wire.js';

/** @import { Call, Core, Request } from './core.js' */
/** @import { Link } from './nodes.js' */
/** @import { Reply } from './wire.js' */

const WATCH_OPEN = 77;
const WATCH_REMOVE = 78;
const WATCH_ADD = 79;
const WATCH_ACK = 95;

// What a push brings.
const CHANGES = 1;
const CHANGES_MORE = 2;
const STATE = 3;
const STATE_END = 4;
const ENDED = 6;
const CUT_OFF = 7;
const ANEW = 8;

const BEAT_MS = 2000; // the node wants to hear of its stream
const OPEN_MS = 3000;
const PAUSE_MS = 50; // before the next node is asked
const WAITING_MAX = 1000; // events; the node is told to go on below that
const FINAL = [codes.CLIENT_REQ_ERROR, codes.MALFORMED, codes.DENIED]; // of watch_add: asking again changes nothing
const STALE = new Map([[5, 2]]);

/**
 * upTo: with it, everything up to this index was told.
 * @typedef {{ type: 'put' | 'remove' | 'current' | 'missed', path: string, index: number, upTo?: number,
 *   initial: boolean, node?: any, previous?: any }} Event
 */

export class Watch {
  /** @type {Error | undefined} */ error = undefined;
  over = false;
  served = false; // a node has taken it on
  /** @type {number | undefined} */ #index; // everything up to here was dealt with
  #after; // everything up to here has come
  #state; // is to come
  #at = 0; // of the events
  /** @type {Event[]} */ #events = [];
  /** @type {Event[]} */ #held = []; // more of their entry, or state, is to come
  /** @type {Event | undefined} */ #taken = undefined;
  /** @type {Call | undefined} */ #stream = undefined;
  #id = 0; // of the stream
  #seq = 0;
  #acked = 0;
  #cut = 0; // pushes in a row that say that the node hears no leader
  #refused = 0; // nodes in a row that could not go on with it
  #turn;
  /** @type {Link | undefined} */ #host = undefined; // the last node asked has referred to this one
  #group = 0;

  /**
   * @param {Core} core
   * @param {string} path
   * @param {{ depth?: number, bounds?: unknown[], initial?: boolean, after?: number, filters?: number }} options
   *   bounds: the two ends of a range of children
   * @param {() => void} wake there is something to take
   */
  constructor(core, path, { depth = 2, bounds = [], initial = false, after, filters = 0 }, wake) {
    this.core = core;
    this.path = path;
    this.depth = depth;
    this.bounds = bounds;
    this.filters = filters;
    this.wake = wake;
    this.#state = initial;
    this.#after = this.#index = after;
    this.#turn = Math.floor(core.random() * 1000); // watches spread over the nodes
    this.#open();
  }

  /** Everything up to here was dealt with: another watch may go on behind it. */
  get index() {
    return this.#taken || this.#events.length ? this.#index : this.#after;
  }

  /** The next event; undefined: there is none yet. The one before was dealt with. */
  take() {
    this.#index = this.#taken?.upTo ?? this.#index;
    this.#taken = this.#events[this.#at];
    if (this.#taken) this.#events[this.#at++] = /** @type {any} */ (undefined);
    if (this.#at === this.#events.length) {
      this.#events = [];
      this.#at = 0;
    }
    this.#ack();
    return this.#taken;
  }

  close() {
    if (this.over) return;
    const { link } = this.#stream ?? {};
    if (link?.up && this.#id) this.#ask(WATCH_REMOVE, [this.#id, null], link, () => {});
    this.over = true;
    // A stream that the node may be opening can only be ended once its id has come.
    const opening = this.#stream && !this.#id && link?.flight.has(this.#stream.id);
    if (this.#stream && !opening) this.core.settle(this.#stream, new DongtingError(codes.CLOSED));
    this.wake();
  }

  /** @param {Error} error */
  #fail(error) {
    this.error = error;
    this.close();
  }

  /** @param {number} operation @param {unknown} body @param {Link} link @param {Request['done']} done */
  #ask(operation, body, link, done) {
    const options = operation === WATCH_ACK ? STALE : undefined;
    this.core.submit({
      operation,
      body: encode(body),
      group: this.#group,
      link,
      options,
      timeout: OPEN_MS,
      done,
    });
  }

  #open() {
    const ups = this.core.nodes.ups();
    const link = this.#host?.up ? this.#host : ups[this.#turn++ % ups.length];
    this.#host = undefined;
    if (this.over) return;
    if (this.core.closed) {
      this.#fail(new DongtingError(codes.CLOSED));
      return;
    }
    if (!link) {
      this.#later();
      return;
    }
    this.#group = this.core.locate([this.path]);
    this.#id = this.#seq = this.#acked = this.#cut = 0;
    this.#held = [];
    /** @type {Call} */
    const stream = this.core.submit({
      operation: WATCH_OPEN,
      body: encode(null),
      group: this.#group,
      link,
      push: (reply) => this.#pushed(stream, link, reply),
      done: (error, reply) => {
        if (this.over || (this.#stream && this.#stream !== stream)) return;
        if (reply?.code === codes.UNKNOWN_GROUP) this.#host = this.core.nodes.named(reply);
        if (reply?.code === codes.DENIED) this.#fail(refusal(reply));
        else this.#later();
      },
    });
    this.#stream = stream;
    this.core.alarms.after(OPEN_MS, () => {
      if (!this.#id) this.#leave(stream);
    });
  }

  #later() {
    this.#stream = undefined;
    this.core.alarms.after(PAUSE_MS, () => this.#open());
  }

  /** Go on elsewhere. @param {Call} stream */
  #leave(stream) {
    if (this.#stream !== stream || stream.over) return;
    const { link } = stream;
    if (link?.up && this.#id) this.#ask(WATCH_REMOVE, [this.#id, null], link, () => {});
    this.core.settle(stream, new DongtingError(codes.STOPPING));
  }

  /** @param {Call} stream @param {Link} link */
  #add(stream, link) {
    /** @type {[number, unknown][]} */
    const options = [
      [1, this.depth],
      [5, this.filters],
      [6, 1],
    ];
    if (this.#state) options.push([4, true]);
    else if (this.#after !== undefined) options.push([3, this.#after]);
    this.#ask(
      WATCH_ADD,
      [this.#id, [[1, this.path, new Map(options), ...this.bounds]]],
      link,
      (error, reply) => {
        if (this.#stream !== stream || this.over) return;
        if (reply && FINAL.includes(reply.code)) this.#fail(refusal(reply, this.path));
        else if (!reply || reply.code) this.#leave(stream);
        else {
          const [, code, , mount, group] = reply.body[0];
          if (code) this.#refuse(stream, code, mount, group);
          else if (!this.#state && reply.index < (this.#after ?? 0)) {
            // The store has not come so far: it was restored, or that is another one's index.
            this.#miss();
            this.#leave(stream);
          } else {
            if (!this.#state) this.#index ??= this.#after ??= reply.index;
            this.served = true;
            this.wake();
          }
        }
      },
    );
  }

  /**
   * The node does not go on with the watch.
   * @param {Call} stream @param {number} code @param {Uint8Array} [mount] @param {number} [group]
   */
  #refuse(stream, code, mount, group) {
    // With a new client key the stream has ended with its connection, and the next one is on its way.
    if (code === codes.DENIED && stream.link && this.core.nodes.followKey(stream.link)) return;
    if (code === codes.MOVED && mount) {
      // Indexes of one group mean nothing in another.
      if (this.served) this.#miss();
      this.core.places.learn(toText(mount), group ?? 0);
    } else if (code === codes.COMPACTED || code === codes.LAGGED) {
      // Another node's history may reach further back.
      if (++this.#refused >= this.core.nodes.ups().length) this.#miss();
    } else {
      this.#fail(new DongtingError(code, this.path));
      return;
    }
    this.#leave(stream);
  }

  #miss() {
    this.#refused = 0;
    this.#state = true;
    this.#held = [];
    this.#tell([{ type: 'missed', path: this.path, index: this.#after ?? 0, initial: false }]);
  }

  /** @param {Event[]} events */
  #tell(events) {
    for (const event of events) this.#events.push(event);
    this.wake();
  }

  /** @param {Call} stream @param {Link} link */
  #beat(stream, link) {
    this.core.alarms.after(BEAT_MS, () => {
      if (this.#stream !== stream || this.over) return;
      this.#ask(WATCH_ACK, [this.#id, this.#acked], link, (error, reply) => {
        if (reply?.code === codes.WATCH_UNKNOWN) this.#leave(stream);
      });
      this.#beat(stream, link);
    });
  }

  /** Have the node go on, unless the user is behind. */
  #ack() {
    const link = this.#stream?.link;
    if (!link || this.#acked === this.#seq || this.#events.length - this.#at > WAITING_MAX) return;
    this.#acked = this.#seq;
    this.#ask(WATCH_ACK, [this.#id, this.#seq], link, () => {});
  }

  /** @param {Call} stream @param {Link} link @param {Reply} reply */
  #pushed(stream, link, reply) {
    const [kind, seq, items] = reply.body;
    if (this.#stream !== stream) return;
    if (kind === 0) this.#id = exact(seq);
    if (this.over) {
      this.#leave(stream);
      return;
    }
    if (kind === 0) {
      this.#add(stream, link);
      this.#beat(stream, link);
      return;
    }
    this.#cut = kind === CUT_OFF ? this.#cut + 1 : 0;
    if (exact(seq) !== ++this.#seq || this.#cut === 3) {
      this.#leave(stream); // a push was lost, or the node is cut off from the others
      return;
    }
    if (kind === ENDED) {
      const [, code, , mount, group] = items[0];
      this.#refuse(stream, code, mount, group);
      return;
    }
    this.#read(kind, items, reply.index);
    if (kind !== CUT_OFF && kind !== 5) this.#ack();
  }

  /** @param {number} kind @param {any[]} items @param {number} index */
  #read(kind, items, index) {
    if (kind === ANEW) this.#miss();
    else if (kind === CHANGES || kind === CHANGES_MORE || kind === STATE) {
      for (const [, at, operation, path, node, previous] of items) {
        const type = operation === 1 ? 'put' : 'remove';
        const initial = kind === STATE;
        this.#held.push({ type, path: toText(path), index: exact(at), initial, node, previous });
      }
    } else if (kind === STATE_END) {
      this.#state = false;
      this.#held.push({ type: 'current', path: this.path, index, initial: true });
    }
    if (this.#state || kind === CHANGES_MORE) return;
    this.#refused = 0;
    this.#after = index;
    const last = this.#held.at(-1);
    if (!last) return;
    last.upTo = index;
    const events = this.#held;
    this.#held = [];
    this.#tell(events);
  }
}
