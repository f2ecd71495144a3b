// What becomes of a call: where it goes, and when it is sent again.
//
// Pure, as all that it knows (nodes.js, session.js, places.js, watch.js): bytes and time are given to it, and `net`
// is told what to do. A call waits for a node, lies in a connection's outbox, or is in flight; a retry waits for its alarm.
//
//   - Each call is settled once.
//   - A write of which any attempt may have been carried out is never reported as not done.
//   - What was given up before it left is not sent any more.

import { Alarms } from './alarms.js';
import { DongtingError, OutcomeUnknownError, codes } from './errors.js';
import { Nodes } from './nodes.js';
import { DOUBT_MS, Places, movePause } from './places.js';
import { SESSION_KEEPALIVE, SESSION_OPEN, SESSION_OPEN_AS } from './protocol.js';
import { BEFORE_PAST } from './reasons.js';
import { Session, newClientId } from './session.js';
import { Writer, toText } from './wire.js';

/** @import { Alarm } from './alarms.js' */
/** @import { LockSessions } from './lock_sessions.js' */
/** @import { Link, Net } from './nodes.js' */
/** @import { Reply } from './wire.js' */

const FRAME_BYTES = 1 << 20; // what piled up travels in frames of about this size
const ENVELOPE_BYTES = 64; // enough for what usually surrounds the body of a request
const CLOSE_DELAY_MS = 1000; // for the nodes to hear that the watches have ended
const HOPS_AT_ONCE = 4; // from group to group; then a mount point is being changed
const PROLONG_MIN_MS = 2000; // a timeout that restarts leaves a node time to answer
const MEMBERS_MS = 200; // to learn the other replicas of a group, and to connect to them
const TIMEOUT_MAX_MS = 600000;
const SWITCHING =
  'the subtree is switching groups; a move ends by itself, but if a mount or unmount was interrupted, run it again';
const ARRIVING = 'replies were still arriving over a slow link; give a longer timeout';
const UNSERVED = [
  codes.NOT_LEADER,
  codes.NOT_READY,
  codes.STOPPING,
  codes.TIMEOUT,
  codes.OUTCOME_UNKNOWN,
  codes.UNKNOWN_GROUP,
];
const LABEL = 12; // an option of these operations:
const LABELLED = new Set([SESSION_OPEN, SESSION_OPEN_AS, SESSION_KEEPALIVE]);
const REVOKED = [codes.DENIED, codes.SESSION_UNKNOWN]; // a revoked key does not see its principal's sessions either

/**
 * @typedef {object} Request
 * @property {number} operation
 * @property {Uint8Array} body
 * @property {string[]} [paths] that say which group it goes to
 * @property {number} [group] that alone is asked
 * @property {Link} [link] that alone is asked
 * @property {boolean} [write] it happens once, however often it is sent
 * @property {boolean} [plain] a write without a number, as those about sessions: not sent again once it may have happened
 * @property {Session} [session] of a write that needs a certain one
 * @property {LockSessions} [sessions] of a write that needs one of these, in whichever group it goes to
 * @property {bigint} [client] the client id to send, if it is not that of the write's session or of the core
 * @property {number} [timeout] in ms
 * @property {() => boolean} [persists] while true, the timeout restarts; a write keeps its number, so it learns what it has done
 * @property {boolean} [isComing] its reply is known to have data, which may be large
 * @property {boolean} [patient] the timeout restarts while its link is backed up
 * @property {Map<number, unknown>} [options] of the protocol
 * @property {(reply: Reply) => void} [push] many replies come, until one has a code
 * @property {(error: Error | undefined, reply: Reply | undefined, sentAt: number) => void} done
 */

/** A request on its way. */
export class Call {
  /** @param {Omit<Request, 'done'>} request @param {Request['done']} done */
  constructor(request, done) {
    this.request = request;
    this.done = done;
    this.id = 0;
    this.group = 0; // where it goes
    /** @type {Session | undefined} */ this.session = undefined; // that gave it its number
    this.seq = 0;
    this.maybe = false; // an attempt may have been carried out
    this.sentAt = 0; // of the earliest attempt that an answer may be about
    this.leftAt = 0; // of the last attempt
    this.silences = 0; // how often its patience has doubled
    this.cutOffAt = Infinity; // when it first lost a connection that had fallen silent
    this.hasPushed = false;
    this.due = Infinity;
    this.routedAt = 0; // when its group was chosen
    this.attempts = 0;
    this.hops = 0; // from group to group
    this.freezes = 0; // how often the store of the present group has answered BUSY
    this.led = 0; // the group that the last MOVED named
    /** @type {Reply | undefined} */ this.refused = undefined; // how, the last time
    /** @type {Set<Link> | undefined} */ this.asked = undefined; // whose past is too short
    this.over = false;
    /** @type {Link | undefined} */ this.link = undefined; // whose outbox or flight it is in
    /** @type {Set<Call> | undefined} */ this.queue = undefined; // in which it waits
    /** @type {Alarm | undefined} */ this.limit = undefined;
    /** @type {Alarm | undefined} */ this.retry = undefined;
  }
}

/** @param {Reply} reply @param {string} [subject] what it is about, if the node does not say */
export function refusal({ code, message, reason, body }, subject) {
  const paths =
    code === codes.SPANS_GROUPS &&
    body?.map((/** @type {any[]} */ [path]) => toText(path) || 'the root').join(' and ');
  return new DongtingError(code, message || paths || subject, { reason });
}

export class Core {
  alarms = new Alarms();
  /** @type {Map<number, Session>} */ #sessions = new Map(); // by group
  /** @type {Set<Session>} */ open = new Set(); // sessions, those of locks too
  places = new Places();
  /** @type {Set<Call>} */ #waiting = new Set(); // for any node
  /** @type {Set<Call>} */ #resting = new Set(); // before the next attempt
  #id = 0;
  #closing = false;
  /** @type {Set<{ ended?: () => void }>} */ #delays = new Set(); // requests that close() waits for
  closed = false;
  client = newClientId();
  label = ''; // names this program in the list of sessions
  // What nodes say in their greeting.
  frameMax = 8 << 20;
  valueMax = 1 << 20;
  itemsMax = 10000;
  window = 1000; // writes of a session on their way

  /**
   * @param {Net} net
   * @param {{ group?: number, ttl?: number, random?: () => number, ready?: () => void,
   *   lost?: () => void, warn?: (text: string) => void }} options
   *   ready: a node has answered; lost: a session expired, with what it owned
   */
  constructor(net, { group = 0, ttl = 10000, random = Math.random, ready, lost, warn }) {
    this.net = net;
    this.home = group;
    this.ttl = ttl;
    this.random = random;
    this.ready = ready;
    this.lost = lost;
    this.warn = warn;
    this.nodes = new Nodes(this);
  }

  // Calls.

  /** @param {Request} request */
  submit(request) {
    return this.start(request, request.done);
  }

  /** @param {Omit<Request, 'done'>} request @param {Request['done']} done */
  start(request, done) {
    const call = new Call(request, done);
    call.routedAt = this.alarms.now;
    if (request.timeout !== undefined) this.#limit(call, request.timeout);
    if (this.closed) this.settle(call, new DongtingError(codes.CLOSED));
    else if (request.body.length > this.frameMax - 1000) {
      this.settle(
        call,
        new DongtingError(codes.TOO_BIG, `a request may have at most ${this.frameMax} bytes`),
      );
    } else this.route(call);
    return call;
  }

  /** @param {Call} call @param {number} timeout in ms */
  #limit(call, timeout) {
    const first = !call.limit;
    call.due = this.alarms.now + timeout;
    call.limit = this.alarms.after(timeout, () => {
      if (call.request.patient && call.link?.silence?.mayHoldUp(call)) {
        this.#limit(call, timeout);
        return;
      }
      const limit = call.session?.pacer.holds(call) ? call.session.limit : undefined;
      const switching = call.refused?.code === codes.MOVED && call.hops > HOPS_AT_ONCE;
      const arriving = call.cutOffAt < Infinity && call.link?.silence?.isReceiving;
      const error =
        switching || arriving
          ? new DongtingError(codes.TIMEOUT, switching ? SWITCHING : ARRIVING)
          : this.timedOut(call.group, limit ?? call.refused);
      if (this.#isStranded(call)) this.places.forget(call.group);
      if (call.request.persists?.()) {
        if (first) this.warn?.(`still trying to settle or extend a job: ${error.message}`);
        this.#limit(call, Math.max(timeout, PROLONG_MIN_MS));
      } else this.cancel(call, error);
    });
  }

  /** The error of a call that has timed out. @param {number} group @param {Reply} [refused] its last answer */
  timedOut(group, refused) {
    const reason = this.nodes.reasonOf(group) || refused?.reason;
    return new DongtingError(codes.TIMEOUT, this.#troubleOf(group, refused), { reason });
  }

  /** Why a call has timed out; empty if no cause is known. @param {number} group @param {Reply} [refused] */
  #troubleOf(group, refused) {
    const why = this.nodes.troubleOf(group) || (refused && refusal(refused).message);
    if (why) return why;
    const reply = [...this.open].find((each) => each.group === group && each.refusal)?.refusal;
    return reply ? `cannot open a session: ${refusal(reply).message}` : '';
  }

  /** Give up a call. @param {Call} call @param {Error} why */
  cancel(call, why) {
    const unknown = call.request.write && (call.maybe || call.link?.flight.has(call.id));
    const options = { cause: why, reason: why instanceof DongtingError ? why.reason : 0 };
    this.settle(call, unknown ? new OutcomeUnknownError(why?.message, options) : why);
  }

  /** @param {Call} call @param {Error | undefined} error @param {Reply} [reply] */
  settle(call, error, reply) {
    if (call.over) return;
    call.over = true;
    this.alarms.cancel(call.limit);
    this.alarms.cancel(call.retry);
    call.queue?.delete(call);
    call.link?.outbox.delete(call);
    call.link?.flight.delete(call.id);
    call.session?.release(call);
    if (reply?.body || error instanceof OutcomeUnknownError) {
      call.session?.idleAck.note(call, reply);
    }
    call.done(error, reply, call.sentAt);
  }

  /** Send a call to where its paths live. @param {Call} call */
  route(call) {
    const { group, paths, session, sessions, write, plain } = call.request;
    call.group = session?.group ?? group ?? (call.led || this.locate(paths ?? []));
    if (!write || plain) this.send(call);
    else if (session) session.take(call);
    else if (this.#closing) {
      this.cancel(call, new DongtingError(codes.CLOSED));
    } // nobody would close a new session
    else (sessions?.in(call.group) ?? this.session(call.group)).take(call);
  }

  /** The attempt in flight counts as lost. @param {Call} call @param {Link} [link] for the next one */
  resend(call, link) {
    if (!call.link?.flight.delete(call.id)) return;
    call.link = undefined;
    call.maybe = true;
    if (link) this.send(call, link);
    else this.#resume(call);
  }

  /** @param {Call} call @param {Link} [link] */
  send(call, link = call.request.link ?? this.nodes.choose(call.group)) {
    if (link?.up) {
      call.link = link;
      link.outbox.add(call);
      if (link.outbox.size === 1) this.net.wake(link);
    } else if (call.request.link) {
      this.settle(call, new DongtingError(codes.STOPPING, 'the connection was closed'));
    } else {
      call.queue = this.#waiting;
      call.queue.add(call);
    }
  }

  /** @param {Call} call @param {number} [delay] in ms */
  #again(call, delay = this.backoff(call.attempts++)) {
    call.queue = this.#resting;
    call.queue.add(call);
    call.retry = this.alarms.after(delay, () => {
      this.#resting.delete(call);
      this.#resume(call);
    });
  }

  /** @param {Call} call */
  #resume(call) {
    if (this.alarms.now - call.routedAt >= DOUBT_MS && this.doubt(call)) return;
    if (call.request.plain && call.maybe) {
      this.cancel(call, new Error('no node has confirmed or refused the write'));
    } else if (call.session) call.session.pacer.send(call);
    else this.route(call);
  }

  /** Only a cached mount point has led it to a group that does not serve it. @param {Call} call */
  #isStranded({ request, group, led, refused }) {
    const isRemembered = !request.session && !request.group && !request.link && !led;
    return (
      isRemembered &&
      group > 0 &&
      group !== this.home &&
      (!refused || UNSERVED.includes(refused.code))
    );
  }

  /**
   * The subtree may have left a group that is unavailable. Only a call that has done nothing there starts again.
   * @param {Call} call @returns {boolean} whether it has
   */
  doubt(call) {
    if (!this.#isStranded(call)) return false;
    this.places.forget(call.group);
    if (call.maybe && call.request.write) return false;
    this.#hop(call, 0);
    return true;
  }

  /** How long to wait before the next attempt. @param {number} attempts @param {number} [most] in ms */
  backoff(attempts, most = 500) {
    return Math.min(10 * 2 ** attempts, most) * (0.5 + this.random() / 2);
  }

  /** The session whose writes happen once. @param {number} group */
  session(group) {
    let session = this.#sessions.get(group);
    if (!session || session.over) {
      session = new Session(this, group, this.ttl, (certain) => certain && this.lost?.());
      this.#sessions.set(group, session);
    }
    return session;
  }

  /** The session that the last write to a path has used. @param {string} path */
  sessionAt(path) {
    return this.#sessions.get(this.locate([path]));
  }

  /** The group in which all these paths live, as far as it is known. @param {string[]} paths */
  locate(paths) {
    return this.places.locate(paths) || this.home;
  }

  /** A node is there: go on with what waits for one. */
  proceed() {
    // If only a second connection is up, the calls come back here.
    for (const call of [...this.#waiting]) {
      if (this.#waiting.delete(call)) this.#resume(call);
    }
  }

  /** A connection has ended. @param {Link} link @param {string} why */
  dropped(link, why) {
    const sent = [...link.flight.values()];
    const calls = [...sent, ...link.outbox];
    link.flight.clear();
    link.outbox.clear();
    for (const call of sent) call.maybe = true;
    for (const call of calls) {
      call.link = undefined;
      if (call.request.link) this.settle(call, new DongtingError(codes.STOPPING, why));
      else this.#resume(call);
    }
  }

  // What travels.

  /** The next frame for a node; undefined: there is nothing to send. @param {Link} link */
  frame(link) {
    if (!link.outbox.size) return undefined;
    const [first] = link.outbox;
    const expected = link.outbox.size * (first.request.body.length + ENVELOPE_BYTES);
    const writer = new Writer(Math.min(expected, FRAME_BYTES));
    const client = this.#clientOf(first);
    writer.map(2);
    writer.pair(1, client);
    writer.pair(4, true); // strict checking: the node refuses what it does not understand
    for (const call of link.outbox) {
      if (this.#clientOf(call) !== client) break;
      if (writer.length > 100 && writer.length + call.request.body.length > FRAME_BYTES) break;
      link.outbox.delete(call);
      call.id = ++this.#id;
      // A numbered write that is repeated may be answered with the stored reply to an earlier attempt.
      if (!(call.session && call.maybe && call.sentAt)) call.sentAt = this.alarms.now;
      call.leftAt = this.alarms.now;
      link.flight.set(call.id, call);
      this.#write(writer, call);
    }
    return writer.finish();
  }

  /** @param {Call} call */
  #clientOf({ request, session }) {
    return request.client ?? session?.client ?? this.client;
  }

  /** @param {Writer} writer @param {Call} call */
  #write(writer, { request, id, group, due, session, seq }) {
    const { options } = request;
    const hasLabel = LABELLED.has(request.operation) && this.label !== '';
    const count = (session ? 3 : 0) + (hasLabel ? 1 : 0) + (options?.size ?? 0);
    const left =
      due === Infinity
        ? 0
        : Math.ceil(Math.min(Math.max(due - this.alarms.now, 1), TIMEOUT_MAX_MS));
    writer.array(count ? 6 : 5);
    writer.number(id);
    writer.number(request.operation);
    writer.number(group);
    writer.number(left);
    writer.raw(request.body);
    if (count) writer.map(count);
    if (session) {
      writer.pair(1, seq);
      writer.pair(2, session.id);
      writer.pair(3, session.ack);
    }
    if (options) for (const [key, value] of options) writer.pair(key, value);
    if (hasLabel) writer.pair(LABEL, this.label);
  }

  /** @param {Link} link @param {Reply} reply */
  received(link, reply) {
    link.heard = this.alarms.now;
    link.pinged = 0;
    const call = link.flight.get(reply.id);
    if (!call) return; // it was given up
    if (call.request.push && reply.code === 0) {
      call.hasPushed = true;
      call.request.push(reply);
      return;
    }
    if (REVOKED.includes(reply.code) && this.nodes.followKey(link, call)) return;
    link.flight.delete(reply.id);
    call.link = undefined;
    if (call.request.link) this.settle(call, undefined, reply);
    else {
      this.nodes.served(link);
      if (reply.index && reply.code < 64) link.silence?.noteProgress(call);
      this.#answered(call, reply, link);
    }
  }

  /** @param {Call} call @param {Reply} reply @param {Link} link */
  #answered(call, reply, link) {
    const { session, group } = call;
    call.refused = reply;
    switch (reply.code) {
      case codes.NOT_LEADER:
      case codes.UNKNOWN_GROUP:
        this.#redirect(call, reply, link);
        return;
      case codes.DISK_FAILED:
      case codes.OUTCOME_UNKNOWN:
        call.maybe = true;
        this.nodes.leave(group, link);
        this.#again(call);
        return;
      case codes.NOT_READY:
      case codes.STOPPING:
      case codes.TOO_STALE:
        this.nodes.leave(group, link);
        this.#again(call);
        return;
      case codes.READ_ONLY:
      case codes.TIMEOUT:
        if (!call.request.persists?.()) break;
        this.#again(call);
        return;
      case codes.BUSY:
        session?.noteLimit(reply);
        if (!reply.index || !call.request.write) this.#again(call);
        else {
          // The store has frozen a subtree for the end of a move. That is not overload.
          call.attempts = 0;
          this.#again(call, movePause(call.freezes++));
        }
        return;
      case codes.COMPACTED:
        if (reply.reason === BEFORE_PAST && this.#askNextReplica(call, link)) return;
        break;
      case codes.SESSION_WINDOW_FULL:
        session?.noteLimit(reply);
        if (!session?.refused(call)) this.#again(call);
        return;
      case codes.MOVED:
        if (this.#moved(call, reply)) return;
        break;
      case codes.SPANS_GROUPS:
        if (!call.led && this.misled(call)) return;
        break;
      case codes.SESSION_UNKNOWN:
        if (!session) break;
        session.expired();
        if (call.maybe) this.cancel(call, refusal(reply));
        else if (call.request.session) break;
        else {
          call.session = undefined;
          this.route(call);
        }
        return;
      case codes.SESSION_SEQ_STALE:
        if (!session) break;
        this.cancel(call, refusal(reply));
        return;
    }
    if (reply.code === codes.SUCCESS && !call.maybe) session?.renewed(call.sentAt);
    if (session) call.request.sessions?.answered(session, reply);
    this.#finish(call, reply);
  }

  /** Replicas keep different pasts. False: all known nodes have been asked. @param {Call} call @param {Link} link */
  #askNextReplica(call, link) {
    const isFirst = !call.asked;
    const asked = (call.asked ??= new Set()).add(link);
    const next = this.nodes.ups().find((other) => !asked.has(other));
    if (isFirst) this.nodes.ask(link, call.group);
    if (next) {
      asked.add(next);
      this.nodes.prefer(call.group, next);
      this.#resume(call);
    } else if (isFirst) this.#again(call, MEMBERS_MS);
    return isFirst || next !== undefined;
  }

  /** An answer to the last attempt; from 64 on it says nothing of those before. @param {Call} call @param {Reply} reply */
  #finish(call, reply) {
    if (reply.code >= 64 && this.#isStranded(call)) this.places.forget(call.group);
    if (reply.code >= 64 && call.maybe) this.cancel(call, refusal(reply));
    else this.settle(call, undefined, reply);
  }

  /** Another node leads, or has the group. @param {Call} call @param {Reply} reply @param {Link} link */
  #redirect(call, reply, link) {
    const leader = this.nodes.named(reply);
    this.nodes.redirected(call.group, reply, link);
    if (
      !leader &&
      reply.code === codes.UNKNOWN_GROUP &&
      ++call.attempts > 2 * this.nodes.links.size
    ) {
      // No node knows the group, so it cannot say what an earlier attempt did.
      if ((call.maybe && call.request.write) || !this.misled(call)) this.#finish(call, reply);
    } else if (leader?.up && leader !== link) {
      this.nodes.prefer(call.group, leader);
      // Two nodes that name each other are not asked in a tight loop.
      if (++call.attempts < 4) this.#resume(call);
      else this.#again(call);
    } else {
      this.nodes.leave(call.group, link);
      this.#again(call);
    }
  }

  /** It did nothing, since what it is about lives elsewhere. False: that is the answer. @param {Call} call @param {Reply} reply */
  #moved(call, reply) {
    const { session, group } = call.request;
    const [first, target, others] = reply.body;
    for (const mount of Array.isArray(others) ? [first, ...others] : [first]) {
      this.places.learn(toText(mount), target);
    }
    if (session || group) return false;
    this.#hop(call, target);
    return true;
  }

  /** The remembered mount points that led to the call's group may be out of date. False: none did. @param {Call} call */
  misled(call) {
    const { session, group } = call.request;
    if (session || group || call.group === this.home || call.hops > HOPS_AT_ONCE) return false;
    this.places.forget(call.group);
    this.#hop(call, 0);
    return true;
  }

  /** Start again in another group. @param {Call} call @param {number} group 0: where its paths are known to live */
  #hop(call, group) {
    call.queue?.delete(call);
    call.queue = undefined;
    call.session?.release(call);
    call.session = undefined;
    // Had a lost attempt been carried out, its session would have answered with the stored reply.
    call.maybe = false;
    call.led = group;
    call.routedAt = this.alarms.now;
    call.attempts = call.freezes = 0;
    if (++call.hops <= HOPS_AT_ONCE) this.route(call);
    else this.#again(call, movePause(call.hops - HOPS_AT_ONCE - 1));
  }

  /** Make close() wait until the returned function is called, but for CLOSE_DELAY_MS at most. */
  delayClose() {
    /** @type {{ ended?: () => void }} */
    const delay = {};
    const end = () => {
      this.alarms.cancel(limit);
      if (this.#delays.delete(delay)) delay.ended?.();
    };
    const limit = this.alarms.after(CLOSE_DELAY_MS, end);
    this.#delays.add(delay);
    return end;
  }

  /** End everything; `done` is called once the cluster knows, or cannot be told. @param {() => void} done */
  close(done) {
    this.#closing = true;
    const open = [...this.open];
    let left = open.length + this.#delays.size + 1;
    const closed = () => {
      if (--left) return;
      this.#end();
      done();
    };
    for (const delay of this.#delays) delay.ended = closed;
    for (const session of open) session.close(closed);
    closed();
  }

  #end() {
    this.closed = true;
    const closed = new DongtingError(codes.CLOSED);
    const links = this.nodes.all();
    const calls = links.flatMap((link) => [...link.flight.values(), ...link.outbox]);
    for (const call of [...calls, ...this.#waiting, ...this.#resting]) this.cancel(call, closed);
    this.nodes.close();
  }
}
