// A watch: what comes next, and how it goes on after a lost connection. Pure, as the core is.
//
// Each stream begins behind `index`, up to which all has come, whole entries only: so nothing is lost
// and nothing comes twice. What cannot be had any more is told as `missed`; the state follows.
//
// A small state is held back until it is complete. A large state is told as it comes. If its node is lost, it is taken
// back with `missed`, because the next state would not say what has gone meanwhile.
//
// When a subtree moves, its old group ends the watch with an index at which the new group continues. The watch is then
// arriving: it follows every MOVED, keeping its index, until a group accepts it.

import { DongtingError, codes } from './errors.js';
import { refusal } from './core.js';
import { movePause } from './places.js';
import * as protocol from './protocol.js';
import { NO_PERMISSION } from './reasons.js';
import { encode, exact, toText } from './wire.js';

/** @import { Call, Core, Request } from './core.js' */
/** @import { Link } from './nodes.js' */
/** @import { Reply } from './wire.js' */

const BEAT_MS = 2000; // the node wants to hear of its stream
const OPEN_MS = 3000;
const PAUSE_MS = 50; // before the next node is asked
const HOPS_AT_ONCE = 3; // from group to group; then the new group is not ready yet
const WAITING_MAX = 1000; // events; the node is told to go on below that
const WAITING_BYTES_MAX = 1 << 20; // and below so many bytes of these
const STATE_HELD_BYTES = 4 << 20; // of a state that is held back until it is complete
const EVENT_BYTES = 400; // of memory for an event, without its path and values
const MUTE_BEATS = 3; // answered without a push, although the node was free to send one
const FINAL = [codes.CLIENT_REQ_ERROR, codes.MALFORMED, codes.DENIED]; // of watch_add: asking again changes nothing
const WITH_EVENTS = [protocol.CHANGES, protocol.CHANGES_MORE, protocol.STATE]; // kinds of pushes
const STALE = new Map([[5, 2]]);

/**
 * upTo: with it, everything up to this index was told.
 * @typedef {{ type: 'put' | 'remove' | 'current' | 'missed', path: string, index: number, upTo?: number,
 *   initial: boolean, node?: any, previous?: any, cause?: Cause }} Event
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
  #accepted = false; // by the node of the present stream
  served = false; // a node has taken it on
  /** @type {number | undefined} */ #index; // everything up to here was dealt with
  #after; // everything up to here has come
  #state; // is to come
  #at = 0; // of the events
  /** @type {Event[]} */ #events = [];
  /** @type {Event[]} */ #held = []; // more of their entry, or state, is to come
  #waitingBytes = 0; // of the events
  #stateBytes = 0; // of the state that has come; beyond STATE_HELD_BYTES it is told as it comes
  #toldPart = false; // of a state that is not complete
  #mute = 0; // beats since the last push
  /** @type {Event | undefined} */ #taken = undefined;
  /** @type {Call | undefined} */ #stream = undefined;
  #id = 0; // of the stream
  #seq = 0;
  #acked = 0;
  #cut = 0; // pushes in a row that say that the node hears no leader
  #refused = 0; // nodes in a row that could not go on with it
  #limited = 0; // refusals for a limit since it was last served
  #warned = false; // of these
  #turn;
  /** @type {Link | undefined} */ #host = undefined; // the last node asked has referred to this one
  #group = 0; // that is asked; 0: where the path is known to live
  #origin = 0; // the group that has promised to continue behind #after; 0: none
  #arriving = false; // the old group has sent all its changes, and no group has accepted it since
  #hops = 0; // from group to group since it was last served
  #hopping = false; // the last node asked has only shown the way

  /**
   * @param {Core} core
   * @param {string} path
   * @param {{ depth?: number, bounds?: unknown[], initial?: boolean, after?: number, filters?: number,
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
    this.core = core;
    this.path = path;
    this.depth = depth;
    this.bounds = bounds;
    this.filters = filters;
    this.moves = moves;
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

  get group() {
    return this.#group;
  }

  /** Everything up to here has come; undefined while a state is coming. */
  get reached() {
    return this.#state ? undefined : this.#after;
  }

  /** A node that hears its leader is sending the changes. */
  get current() {
    return this.#accepted && !this.#state && !this.#cut;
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
    this.#ack();
    return this.#taken;
  }

  close() {
    if (this.over) return;
    const { link } = this.#stream ?? {};
    if (link?.up && this.#id) {
      this.#ask(protocol.WATCH_REMOVE, [this.#id, null], link, this.core.delayClose());
    }
    this.over = true;
    // A stream that the node may be opening can only be ended once its id has come.
    const opening = this.#stream && !this.#id && link?.flight.has(this.#stream.id);
    if (this.#stream && !opening) this.core.settle(this.#stream, new DongtingError(codes.CLOSED));
    this.wake();
  }

  /** @param {Error} error */
  #fail(error) {
    // Nodes tell a watch only the code.
    if (error instanceof DongtingError && error.code === 'DENIED') error.reason ||= NO_PERMISSION;
    this.error = error;
    this.close();
  }

  /** @param {number} operation @param {unknown} body @param {Link} link @param {Request['done']} done */
  #ask(operation, body, link, done) {
    const options = operation === protocol.WATCH_ACK ? STALE : undefined;
    const [group, timeout] = [this.#group, OPEN_MS];
    this.core.submit({ operation, body: encode(body), group, link, options, timeout, done });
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
    // Not looked up each time: other calls may have learned of a move before this group has sent all its changes.
    this.#group ||= this.core.locate([this.path]);
    this.#id = this.#seq = this.#acked = this.#cut = this.#mute = this.#stateBytes = 0;
    this.#held = [];
    if (this.#toldPart) this.#miss('interrupted');
    /** @type {Call} */
    const stream = this.core.submit({
      operation: protocol.WATCH_OPEN,
      body: encode(null),
      group: this.#group,
      link,
      push: (reply) => this.#pushed(stream, link, reply),
      done: (error, reply) => {
        if (this.over || (this.#stream && this.#stream !== stream)) return;
        if (reply?.code === codes.UNKNOWN_GROUP) this.#referred(reply);
        if (reply?.code === codes.DENIED) this.#fail(refusal(reply));
        else if (reply?.code === codes.TOO_MANY_WATCHES) this.#overLimit(reply);
        else this.#later();
      },
    });
    this.#stream = stream;
    this.core.alarms.after(OPEN_MS, () => {
      if (!this.#id) this.#leave(stream);
    });
  }

  /**
   * Each node has its own limits, so all are asked. A watch that was served keeps trying, because its own earlier
   * stream may be what fills the limit.
   * @param {Reply} reply
   */
  #overLimit(reply) {
    const error = refusal(reply, this.path);
    const byAll = ++this.#limited >= this.core.nodes.ups().length;
    if (byAll && !this.served) {
      this.#stream = undefined;
      this.#fail(error);
      return;
    }
    if (byAll && !this.#warned) {
      this.#warned = true;
      this.core.warn?.(`still trying to resume the watch on ${this.path}: ${error.message}`);
    }
    this.#later();
  }

  /** The node does not have the group. @param {Reply} reply */
  #referred(reply) {
    this.#host = this.core.nodes.named(reply);
    this.#hopping = this.#arriving;
    if (this.#host || this.#group === this.core.home) return;
    if (++this.#refused <= 2 * this.core.nodes.links.size) return;
    // The group has been removed, perhaps after its subtree has moved.
    this.core.places.forget(this.#group);
    this.#group = this.#refused = 0;
    if (this.#origin || this.#arriving) this.#miss('moved');
  }

  #later() {
    let pause = PAUSE_MS;
    if (this.#hopping) {
      pause = ++this.#hops <= HOPS_AT_ONCE ? 0 : movePause(this.#hops - HOPS_AT_ONCE - 1);
    }
    this.#hopping = this.#accepted = false;
    this.#stream = undefined;
    this.notify();
    this.core.alarms.after(pause, () => this.#open());
  }

  /** Go on elsewhere. @param {Call} stream */
  #leave(stream) {
    if (this.#stream !== stream || stream.over) return;
    const { link } = stream;
    if (link?.up && this.#id) this.#ask(protocol.WATCH_REMOVE, [this.#id, null], link, () => {});
    this.core.settle(stream, new DongtingError(codes.STOPPING));
  }

  /** @param {Call} stream @param {Link} link */
  #add(stream, link) {
    /** @type {[number, unknown][]} */
    const options = [
      [1, this.depth],
      [5, this.filters],
      [6, 1],
      [7, !this.#state && this.#group === this.#origin], // also when false: this client can follow a move
      [9, true],
    ];
    if (this.moves) options.push([8, true]);
    if (this.#state) options.push([4, true]);
    else if (this.#after !== undefined) options.push([3, this.#after]);
    const watch = [1, this.path, new Map(options), ...this.bounds];
    this.#ask(protocol.WATCH_ADD, [this.#id, [watch]], link, (error, reply) => {
      if (this.#stream !== stream || this.over) return;
      if (reply && FINAL.includes(reply.code)) this.#fail(refusal(reply, this.path));
      else if (!reply || reply.code) this.#leave(stream);
      else this.#added(stream, reply);
    });
  }

  /** @param {Call} stream @param {Reply} reply */
  #added(stream, { body, index, message }) {
    const [, code, , mount, group] = body[0];
    if (code === codes.TOO_MANY_WATCHES) this.#fail(new DongtingError(code, message || this.path));
    else if (code) this.#refuse(stream, code, { mount, group });
    else if (!this.#state && index < (this.#after ?? 0)) {
      // The store has not come so far: it was restored, or that is another one's index.
      this.#miss('future');
      this.#leave(stream);
    } else {
      if (!this.#state) this.#index ??= this.#after ??= index;
      this.#origin = this.#group;
      this.#arriving = false;
      this.#hops = this.#limited = 0;
      this.#warned = false;
      this.served = this.#accepted = true;
      this.wake();
    }
  }

  /**
   * The node does not go on with the watch.
   * @param {Call} stream @param {number} code
   * @param {{ mount?: Uint8Array, group?: number, resume?: number }} moved resume: nothing up to this index was missed
   */
  #refuse(stream, code, { mount, group = 0, resume }) {
    // With a new client key the stream has ended with its connection, and the next one is on its way.
    if (code === codes.DENIED && stream.link && this.core.nodes.followKey(stream.link)) return;
    if (code === codes.MOVED && mount) {
      if (resume !== undefined && !this.#state) {
        this.#after = resume;
        this.#origin = group;
        this.#arriving = true;
      } else if (this.#origin && !this.#arriving) this.#miss('moved'); // its index means nothing in that group
      this.core.places.learn(toText(mount), group);
      this.#hopping = true;
      this.#leave(stream);
      this.#group = group || this.core.home;
      return;
    }
    if (code === codes.COMPACTED || code === codes.LAGGED) {
      // Another node's history may reach further back.
      if (++this.#refused >= this.core.nodes.ups().length) this.#miss('history');
    } else {
      this.#fail(new DongtingError(code, this.path));
      return;
    }
    this.#leave(stream);
  }

  /** @param {Cause} cause */
  #miss(cause) {
    this.#refused = this.#origin = this.#stateBytes = 0;
    this.#arriving = this.#toldPart = false;
    this.#state = true;
    this.#held = [];
    this.#tell([
      { type: 'missed', path: this.path, index: this.#after ?? 0, initial: false, cause },
    ]);
  }

  /** @param {Event[]} events */
  #tell(events) {
    for (const event of events) {
      this.#events.push(event);
      this.#waitingBytes += weight(event);
    }
    this.wake();
  }

  /** @param {Call} stream @param {Link} link */
  #beat(stream, link) {
    this.core.alarms.after(BEAT_MS, () => {
      if (this.#stream !== stream || this.over) return;
      if (!this.#isBehind()) this.#acked = this.#seq; // pushes without events count against the window too
      const free = this.#acked === this.#seq;
      this.#ask(protocol.WATCH_ACK, [this.#id, this.#acked], link, (error, reply) => {
        if (this.#stream !== stream) return;
        // If the connection had no room for the last pushes, no later one shows the gap: the window is full.
        const mute = free && reply?.code === 0 && ++this.#mute > MUTE_BEATS;
        if (mute || reply?.code === codes.WATCH_UNKNOWN) this.#leave(stream);
      });
      this.#beat(stream, link);
    });
  }

  #isBehind() {
    return this.#events.length - this.#at > WAITING_MAX || this.#waitingBytes > WAITING_BYTES_MAX;
  }

  /** Have the node go on, unless the user is behind. */
  #ack() {
    const link = this.#stream?.link;
    if (!link || this.#acked === this.#seq || this.#isBehind()) return;
    this.#acked = this.#seq;
    this.#ask(protocol.WATCH_ACK, [this.#id, this.#seq], link, () => {});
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
    this.notify();
    this.#mute = 0;
    this.#cut = kind === protocol.CUT_OFF ? this.#cut + 1 : 0;
    if (exact(seq) !== ++this.#seq || this.#cut === 3) {
      this.#leave(stream); // a push was lost, or the node is cut off from the others
      return;
    }
    if (kind === protocol.ENDED) {
      const [, code, index, mount, group, complete] = items[0];
      const resume = complete === 1 ? exact(index) : undefined;
      this.#refuse(stream, code, { mount, group, resume });
      return;
    }
    this.#read(kind, items, reply.index);
    if (kind !== protocol.CUT_OFF && kind !== protocol.PROGRESS) this.#ack();
  }

  /** @param {number} kind @param {any[]} items @param {number} index */
  #read(kind, items, index) {
    if (kind === protocol.ANEW) this.#miss(items[0][2] === codes.MOVED ? 'moved' : 'history');
    else if (WITH_EVENTS.includes(kind)) {
      for (const [, at, operation, path, node, previous] of items) {
        const type = operation === 1 ? 'put' : 'remove';
        const initial = kind === protocol.STATE;
        /** @type {Event} */
        const event = { type, path: toText(path), index: exact(at), initial, node, previous };
        this.#held.push(event);
        if (this.#state) this.#stateBytes += weight(event);
      }
    } else if (kind === protocol.STATE_END) {
      this.#state = this.#toldPart = false;
      this.#held.push({ type: 'current', path: this.path, index, initial: true });
    }
    if (kind === protocol.CHANGES_MORE || (this.#state && this.#stateBytes <= STATE_HELD_BYTES)) {
      return;
    }
    const last = this.#held.at(-1);
    if (this.#state) this.#toldPart = true;
    else {
      this.#refused = 0;
      this.#origin = this.#group;
      this.#after = index;
      if (last) last.upTo = index;
    }
    if (!last) return;
    const events = this.#held;
    this.#held = [];
    this.#tell(events);
  }
}
