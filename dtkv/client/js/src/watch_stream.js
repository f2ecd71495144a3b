// The stream of one lane of a watch: every change in one group once and in order. Pure, as the core is.
//
// It continues after the last index of which everything has come, whole entries only, at another node if need be.
//
// A node that is not sent the option `parts` ends the stream when the subtree moves, with an index at which the new
// group continues. The stream is then arriving: it follows every MOVED, keeping its index, until a group accepts it.

import { DongtingError, codes } from './errors.js';
import { refusal } from './core.js';
import { movePause } from './places.js';
import * as protocol from './protocol.js';
import { NO_PERMISSION } from './reasons.js';
import { encode, exact, toText } from './wire.js';

/** @import { Call, Core, Request } from './core.js' */
/** @import { Link } from './nodes.js' */
/** @import { Event, Watch } from './watch.js' */
/** @import { Tie } from './watch_gather.js' */
/** @import { Lane, News, Stop } from './watch_merge.js' */
/** @import { Reply } from './wire.js' */

const BEAT_MS = 2000; // the node wants to hear of its stream
const OPEN_MS = 3000;
const PAUSE_MS = 50; // before the next node is asked
const HOPS_AT_ONCE = 3; // from group to group; then the new group is not ready yet
const HOPS_QUIET = 30; // about a second; then the stream counts as lost
const AWAY_AFTER = 3; // failures in a row, after which other lanes need not wait for this one
const GONE_AFTER = 40; // answers that the group does not exist, beyond two from each node
const MUTE_BEATS = 3; // answered without a push, although the node was free to send one
const FINAL = [codes.CLIENT_REQ_ERROR, codes.MALFORMED, codes.DENIED]; // of watch_add: asking again changes nothing
const WITH_EVENTS = [protocol.CHANGES, protocol.CHANGES_MORE, protocol.STATE]; // kinds of pushes
const SETTLING = [protocol.CHANGES, protocol.PROGRESS, protocol.CUT_OFF];
const STALE = new Map([[5, 2]]);
const TIE = 3; // in the place of an item's operation

/** @param {any[][]} parts @returns {News[]} */
const newsOf = (parts) =>
  parts.map(([path, group, index]) => ({
    path: toText(path),
    place: group === undefined ? undefined : { group, index: index === null ? null : exact(index) },
  }));

/** @param {any[]} stop @returns {Stop} */
const stopOf = ([parts, path, isMove]) => ({
  news: newsOf(parts),
  path: path && toText(path),
  isMove,
});

/** @param {any[]} item @param {boolean} initial @returns {Event | Tie} */
function eventOf(item, initial) {
  const [, at, operation, path, node, previous] = item;
  const index = exact(at);
  if (operation === TIE) {
    return { type: 'tie', index, ticket: exact(path), others: item.slice(4).map((n) => exact(n)) };
  }
  const type = operation === 1 ? 'put' : 'remove';
  return { type, path: toText(path), index, initial, node, previous };
}

export class Stream {
  #watch;
  #over = false;
  #isLost; // no node serves it, and not just because of a move
  #after; // everything up to here has come
  #state; // is to come
  /** @type {any[]} */ #held = []; // more of their entry is to come
  #mute = 0; // beats since the last push
  /** @type {Call | undefined} */ #stream = undefined;
  #cutOffAt = Infinity; // of the last stream, which the next one repeats
  #id = 0; // of the stream
  #isAdded = false; // the node has accepted the watch on this stream
  #seq = 0;
  #acked = 0;
  #cut = 0; // pushes in a row that say that the node hears no leader
  #failures = 0; // since it was last served
  #refused = 0; // nodes in a row that could not go on with it
  #limited = 0; // refusals for a limit since it was last served
  #warned = false; // of these
  #turn;
  /** @type {Link | undefined} */ #host = undefined; // the last node asked has referred to this one
  #group; // that is asked; 0: where the path is known to live
  #isRemembered = false; // only the cache has named that group
  #origin; // the group that has promised to continue behind #after; 0: none
  #arriving; // the old group has sent all its changes, and no group has accepted it since
  #hops = 0; // from group to group since it was last served
  #hopping = false; // the last node asked has only shown the way

  /** @param {Core} core @param {Watch} watch @param {Lane} lane */
  constructor(core, watch, lane) {
    this.core = core;
    this.path = watch.path;
    this.lane = lane;
    this.#watch = watch;
    this.#state = lane.wantsState;
    this.#after = lane.after;
    this.#origin = lane.group;
    this.#group = lane.group || (lane.isSequel ? core.home : 0);
    this.#arriving = lane.isSequel;
    this.#isLost = !lane.isSequel;
    this.#turn = Math.floor(core.random() * 1000); // watches spread over the nodes
  }

  /** A node that hears its leader is sending the changes, or the subtree is just changing groups. */
  get current() {
    return !this.#isLost && !this.#cut;
  }

  close() {
    if (this.#over) return;
    const { link } = this.#stream ?? {};
    if (link?.up && this.#id) {
      this.#ask(protocol.WATCH_REMOVE, [this.#id, null], link, this.core.delayClose());
    }
    this.#over = true;
    // A stream that the node may be opening can only be ended once its id has come.
    const opening = this.#stream && !this.#id && link?.flight.has(this.#stream.id);
    if (this.#stream && !opening) this.core.settle(this.#stream, new DongtingError(codes.CLOSED));
  }

  /** @param {Error} error */
  #fail(error) {
    // Nodes tell a watch only the code.
    if (error instanceof DongtingError && error.code === 'DENIED') error.reason ||= NO_PERMISSION;
    this.#watch.fail(error);
  }

  /** @param {number} operation @param {unknown} body @param {Link} link @param {Request['done']} done */
  #ask(operation, body, link, done) {
    const options = operation === protocol.WATCH_ACK ? STALE : undefined;
    const request = { operation, body: encode(body), group: this.#group, link, options };
    this.core.submit({ ...request, timeout: OPEN_MS, patient: true, done });
  }

  open() {
    const ups = this.core.nodes.ups();
    const link = this.#host?.up ? this.#host : ups[this.#turn++ % ups.length];
    this.#host = undefined;
    if (this.#over) return;
    if (this.core.closed) {
      this.#fail(new DongtingError(codes.CLOSED));
      return;
    }
    if (!link) {
      this.#later();
      return;
    }
    if (!this.#watch.meet(link.cluster)) return;
    // Not looked up each time: other calls may have learned of a move before this group has sent all its changes.
    if (!this.#group) {
      this.#group = this.core.locate([this.path]);
      this.#isRemembered = this.#group !== this.core.home;
    }
    this.#id = this.#seq = this.#acked = this.#cut = this.#mute = 0;
    this.#isAdded = false;
    this.#held = [];
    /** @type {Call} */
    const stream = this.core.submit({
      operation: protocol.WATCH_OPEN,
      body: encode(null),
      group: this.#group,
      link,
      push: (reply) => this.#pushed(stream, link, reply),
      done: (error, reply) => {
        if (this.#over || (this.#stream && this.#stream !== stream)) return;
        this.#cutOffAt = this.#stream?.cutOffAt ?? this.#cutOffAt;
        if (reply?.code === codes.UNKNOWN_GROUP) this.#referred(reply);
        if (reply?.code === codes.DENIED) this.#fail(refusal(reply));
        else if (reply?.code === codes.TOO_MANY_WATCHES) this.#overLimit(reply);
        else this.#later();
      },
    });
    this.#stream = stream;
    stream.cutOffAt = this.#cutOffAt;
    const check = () => {
      if (this.#id) return;
      if (!stream.over && stream.link?.silence?.isBackedUp) this.core.alarms.after(OPEN_MS, check);
      else this.#leave(stream);
    };
    this.core.alarms.after(OPEN_MS, check);
  }

  /**
   * Each node has its own limits, so all are asked. A watch that was served keeps trying, because its own earlier
   * stream may be what fills the limit.
   * @param {Reply} reply
   */
  #overLimit(reply) {
    const error = refusal(reply, this.path);
    const byAll = ++this.#limited >= this.core.nodes.ups().length;
    if (byAll && !this.#watch.served) {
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
    this.#hopping = this.#arriving && this.#hops < HOPS_QUIET;
    if (this.#host || this.#group === this.core.home) return;
    const patience = this.#arriving ? GONE_AFTER : 0; // Not every node has heard of a new group yet.
    if (++this.#refused <= 2 * this.core.nodes.links.size + patience) return;
    // The group has been removed, perhaps after its subtree has moved.
    this.core.places.forget(this.#group);
    this.#group = this.#refused = 0;
    if (this.#origin || this.#arriving) this.#watch.miss('moved');
  }

  #later() {
    if (this.#over) return;
    let pause = PAUSE_MS;
    if (this.#hopping) {
      pause = ++this.#hops <= HOPS_AT_ONCE ? 0 : movePause(this.#hops - HOPS_AT_ONCE - 1);
    }
    this.#isLost ||= !this.#hopping || this.#hops >= HOPS_QUIET;
    if (!this.#hopping) this.lane.isAway = ++this.#failures >= AWAY_AFTER;
    if (this.#isRemembered && this.#failures >= AWAY_AFTER) {
      // The subtree may have left that group.
      this.core.places.forget(this.#group);
      this.#group = 0;
    }
    this.#hopping = false;
    this.#stream = undefined;
    this.#watch.advance();
    this.core.alarms.after(pause, () => this.open());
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
    const { depth, filters, moves, bounds, merge } = this.#watch;
    /** @type {[number, unknown][]} */
    const options = [
      [1, depth],
      [5, filters],
      [7, !this.#state && this.#group === this.#origin], // also when false: this client can follow a move
      [9, true],
      moves ? [8, true] : [10, merge.request(this.lane)],
    ];
    if (this.#state) options.push([4, true]);
    else if (this.#after !== undefined) options.push([3, this.#after]);
    const watches = [[1, this.path, new Map(options), ...bounds]];
    this.#ask(protocol.WATCH_ADD, [this.#id, watches], link, (error, reply) => {
      if (this.#stream !== stream || this.#over) return;
      if (reply && FINAL.includes(reply.code)) this.#fail(refusal(reply, this.path));
      else if (!reply || reply.code) this.#leave(stream);
      else this.#added(stream, reply);
    });
  }

  /** @param {Call} stream @param {Reply} reply */
  #added(stream, { body, index, message }) {
    this.#isRemembered = false;
    const [, code, , ...more] = body[0];
    if (code === codes.TOO_MANY_WATCHES) this.#fail(new DongtingError(code, message || this.path));
    else if (code === codes.LAGGED) this.#watch.miss('moved');
    else if (code) this.#refuse(stream, code, { mount: more[0], group: more[1] });
    else if (!this.#state && index < (this.#after ?? 0)) {
      // The store has not come so far: it was restored, or that is another one's index.
      this.#watch.miss('future');
    } else {
      this.#isAdded = true;
      if (!this.#state) this.#after ??= index;
      this.#origin = this.#group;
      this.#arriving = this.#warned = this.#isLost = false;
      this.#hops = this.#limited = this.#failures = 0;
      this.#watch.opened(this.lane, more[0] ?? 0, index, newsOf(more[1] ?? []), this.#state);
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
      this.core.places.learn(toText(mount), group);
      if (resume !== undefined && !this.#state) {
        this.#after = resume;
        this.#origin = group;
        this.#arriving = true;
        this.#watch.merge.add(this.lane, 'writes', [], resume); // The old group's later indexes do not count there.
      } else if (this.#origin && !this.#arriving) this.#watch.miss('moved'); // its index means nothing in that group
      this.#hopping = true;
      this.#leave(stream);
      this.#group = group || this.core.home;
      return;
    }
    if (code === codes.BUSY) {
      // A part is on its way to this group.
      this.#hopping = true;
      if (this.#hops > this.#watch.merge.patience(this.lane)) this.#watch.miss('moved');
    } else if (code === codes.COMPACTED || code === codes.LAGGED) {
      // Another node's history may reach further back.
      if (++this.#refused >= this.core.nodes.ups().length) this.#watch.miss('history');
    } else {
      this.#fail(new DongtingError(code, this.path));
      return;
    }
    this.#leave(stream);
  }

  /** @param {Call} stream @param {Link} link */
  #beat(stream, link) {
    this.core.alarms.after(BEAT_MS, () => {
      if (this.#stream !== stream || this.#over) return;
      if (!this.#isBehind()) this.#acked = this.#seq; // pushes without events count against the window too
      const free = this.#acked === this.#seq;
      this.#ask(protocol.WATCH_ACK, [this.#id, this.#acked], link, (error, reply, sentAt) => {
        if (this.#stream !== stream) return;
        const isPrompt = reply && this.core.alarms.now - sentAt < BEAT_MS / 2;
        if (isPrompt && !this.#state && !this.#held.length) {
          // Nothing large is crossing any more.
          stream.cutOffAt = Infinity;
          this.core.nodes.served(link);
        }
        // If the connection had no room for the last pushes, no later one shows the gap: the window is full.
        const mute = free && reply?.code === 0 && ++this.#mute > MUTE_BEATS;
        if (mute || reply?.code === codes.WATCH_UNKNOWN) this.#leave(stream);
      });
      this.#beat(stream, link);
    });
  }

  #isBehind() {
    return this.lane.queue.length > 0 || this.#watch.isBehind;
  }

  /** Have the node go on, unless the user is behind. */
  ack() {
    const link = this.#stream?.link;
    if (!link || this.#over || this.#acked === this.#seq || this.#isBehind()) return;
    this.#acked = this.#seq;
    this.#ask(protocol.WATCH_ACK, [this.#id, this.#seq], link, () => {});
  }

  /** @param {Call} stream @param {Link} link @param {Reply} reply */
  #pushed(stream, link, reply) {
    const [kind, seq, items, , stop, settled = reply.index, isInDoubt = false] = reply.body;
    if (this.#stream !== stream) return;
    if (kind === 0) this.#id = exact(seq);
    if (this.#over) {
      this.#leave(stream);
      return;
    }
    if (kind === 0) {
      this.#add(stream, link);
      this.#beat(stream, link);
      return;
    }
    this.#mute = 0;
    this.#cut = kind === protocol.CUT_OFF ? this.#cut + 1 : 0;
    if (exact(seq) !== ++this.#seq || this.#cut === 3) {
      this.#leave(stream); // a push was lost, or the node is cut off from the others
      return;
    }
    if (!this.#isAdded) {
      // The index of an empty stream says nothing about the watch. Any other push shows a lost reply.
      if (kind !== protocol.PROGRESS && kind !== protocol.CUT_OFF) this.#leave(stream);
      return;
    }
    if (kind === protocol.ENDED) {
      const [, code, index, mount, group, complete] = items[0];
      const resume = complete === 1 ? exact(index) : undefined;
      if (code === codes.LAGGED && mount === codes.MOVED) this.#watch.miss('moved');
      else this.#refuse(stream, code, { mount, group, resume });
      return;
    }
    this.#read(kind, items, reply.index, stop ? stopOf(stop) : undefined);
    if (SETTLING.includes(kind) && settled && !this.#state && !stop) {
      this.lane.settled = { index: reply.index, ticket: exact(settled), isInDoubt };
    }
    this.#watch.advance();
    if (kind !== protocol.CUT_OFF && kind !== protocol.PROGRESS) this.ack();
  }

  /** @param {number} kind @param {any[]} items @param {number} index @param {Stop} [stop] */
  #read(kind, items, index, stop) {
    const { lane } = this;
    const { merge } = this.#watch;
    if (kind === protocol.ANEW) {
      // The node has lost changes to the state that it was sending.
      this.#held = [];
      this.#watch.opened(lane, lane.group, lane.horizon ?? 0, [], true);
      return;
    }
    for (const item of WITH_EVENTS.includes(kind) ? items : []) {
      this.#held.push(eventOf(item, kind === protocol.STATE));
    }
    if (kind === protocol.STATE_END) {
      this.#state = false;
      this.#after = index;
      merge.add(lane, 'end', [], index);
      return;
    }
    if (kind === protocol.CHANGES_MORE) return;
    const events = this.#held;
    this.#held = [];
    if (!this.#state) {
      this.#refused = 0;
      this.#origin = this.#group;
      this.#after = Math.max(index, this.#after ?? 0);
      merge.add(lane, 'writes', events, this.#after, stop);
      if (stop) this.close();
    } else if (events.length) merge.add(lane, 'state', events);
  }
}
