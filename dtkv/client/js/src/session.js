// A session: numbers writes, so that each happens once, and keeps itself alive.
//
// Opened with its first write. A number is settled when its reply has come, or when its call was given up:
// the cluster forgets replies below the lowest that is not settled, and refuses what still arrives under them.

import { randomBytes } from 'node:crypto';
import { DongtingError, codes } from './errors.js';
import { IdleAck } from './idle_ack.js';
import { Pacer } from './pacer.js';
import { DOUBT_MS } from './places.js';
import * as protocol from './protocol.js';
import { encode, exact } from './wire.js';

/** @import { Alarm } from './alarms.js' */
/** @import { Call, Core, Request } from './core.js' */
/** @import { Reply } from './wire.js' */

export const CLOSE_MS = 2000; // for the cluster to take note
const LABEL_BEATS = 10; // a node that has restarted learns the label only from a keepalive
const RENEWALS = [protocol.LOCK_RENEW, protocol.TAKE_EXTEND];

/**
 * After a subtree has moved, its new group recognizes the owner of a key or lock by the client id, which must be unique
 * and at least 2^32. The id that hello offers will not do: all clients of one principal get the same.
 */
export const newClientId = () => (randomBytes(8).readBigUInt64BE() >> 2n) + (1n << 32n);

export class Session {
  id = 0; // 0: not open yet
  over = false;
  /** @type {Set<Call>} */ #queue = new Set(); // not numbered yet
  /** @type {Set<number>} */ #open = new Set(); // numbers that are not settled
  #seq = 0;
  #renewals = 0;
  /** The lowest number whose reply has not come. */
  ack = 1;
  /** @type {Reply | undefined} */ #limit = undefined; // the last refusal that named a limit
  #limitEnd = 0; // it explains delays until the writes below this number are settled
  /** @type {Call | undefined} */ #opening = undefined;
  /** @type {(() => void)[] | undefined} */ #closers = undefined; // wait for the cluster to hear of its end
  #until = 0; // it lives at the cluster for certain
  /** @type {Alarm | undefined} */ #beat = undefined;
  /** @type {Alarm | undefined} */ #end = undefined;
  /** @type {Alarm | undefined} */ #patience = undefined; // of the closers
  /** Another write that keeps it alive, and has to succeed. @type {Pick<Request, 'operation' | 'body' | 'paths' | 'sessions'> | undefined} */
  renewal = undefined;

  /**
   * @param {Core} core
   * @param {number} group
   * @param {number} ttl in ms
   * @param {(certain: boolean) => void} lost what it owned is gone, or may be: nothing was heard for its time to live
   * @param {bigint} [client] the client id of its requests
   */
  constructor(core, group, ttl, lost, client = core.client) {
    this.client = client;
    this.core = core;
    this.group = group;
    this.ttl = ttl;
    this.lost = lost;
    this.pacer = new Pacer(core);
    this.idleAck = new IdleAck(this);
    core.open.add(this);
  }

  /** The number that the next write gets. */
  get next() {
    return this.#seq + 1;
  }

  /** The refusal that names the limit which delays its writes, if one is known. */
  get limit() {
    return this.ack < this.#limitEnd ? this.#limit : undefined;
  }

  /** A write got BUSY or SESSION_WINDOW_FULL. @param {Reply} reply */
  noteLimit(reply) {
    if (!reply.message) return;
    this.#limit = reply;
    this.#limitEnd = this.next;
  }

  /** The last refusal of the request to open it, while that request is being retried. */
  get refusal() {
    return this.#opening?.refused;
  }

  get alive() {
    return !this.over && this.core.alarms.now < this.#until;
  }

  /** Number a write and send it, as soon as there is room. @param {Call} call */
  take(call) {
    if (this.over) {
      this.core.settle(call, new DongtingError(codes.SESSION_UNKNOWN));
      return;
    }
    const congested = this.pacer.active || this.next - this.ack >= this.core.window;
    if (congested && this.id && RENEWALS.includes(call.request.operation)) {
      // A renewal may happen twice, so it goes without a number rather than wait behind other writes.
      call.session = this;
      call.seq = 0;
      this.core.send(call);
      return;
    }
    if (this.id && !congested && !this.#queue.size) {
      this.#number(call);
      return;
    }
    call.queue = this.#queue;
    this.#queue.add(call);
    this.#pump();
  }

  /** @param {Call} call */
  release(call) {
    if (!this.#open.delete(call.seq)) return;
    while (this.ack <= this.#seq && !this.#open.has(this.ack)) this.ack++;
    this.pacer.forget(call);
    if (this.pacer.active) this.pacer.advance(this.ack, !this.#open.size && !this.#queue.size);
    this.#pump();
  }

  /** A write got SESSION_WINDOW_FULL. True: it is sent again in its round. @param {Call} call */
  refused(call) {
    if (this.over || !this.pacer.refused(call)) return false;
    this.pacer.advance(this.ack, false);
    return true;
  }

  #pump() {
    if (!this.#queue.size) return;
    if (!this.id) this.#begin();
    if (!this.id) return;
    for (const call of this.#queue) {
      if (this.#seq + 1 - this.ack >= this.core.window) return;
      this.#queue.delete(call);
      this.#number(call);
    }
  }

  /** @param {Call} call */
  #number(call) {
    call.queue = undefined;
    call.session = this;
    call.seq = ++this.#seq;
    this.#open.add(call.seq);
    this.pacer.send(call);
  }

  #begin() {
    if (this.#opening) return;
    // The writes that wait for it make no attempts of their own.
    const doubt = this.core.alarms.after(DOUBT_MS, () => {
      for (const call of [...this.#queue]) this.core.doubt(call);
    });
    /** @type {Request['done']} */
    const done = (error, reply, sentAt) => {
      this.#opening = undefined;
      this.core.alarms.cancel(doubt);
      if (!reply || reply.code) {
        const isGone = reply?.code === codes.UNKNOWN_GROUP;
        if (isGone) this.core.places.forget(this.group);
        for (const call of [...this.#queue]) {
          if (!isGone || !this.core.misled(call)) this.core.settle(call, error, reply);
        }
        if (this.over) this.#closed();
        return;
      }
      this.id = exact(reply.body[0]);
      this.ttl = exact(reply.body[1]);
      if (this.over) this.#say();
      else {
        this.renewed(sentAt);
        this.#live(sentAt);
        this.#pump();
      }
    };
    const call = this.core.submit({
      operation: protocol.SESSION_OPEN,
      body: encode([this.ttl]),
      client: this.client,
      group: this.group,
      persists: () => [...this.#queue].some(({ request }) => request.persists?.()),
      done,
    });
    if (!call.over) this.#opening = call;
  }

  /** The cluster heard of it not before this time. @param {number} sentAt */
  renewed(sentAt) {
    // Clocks may differ by a hundredth in speed.
    this.#until = Math.max(this.#until, sentAt + 0.99 * this.ttl);
    this.#end ??= this.core.alarms.after(this.#until - this.core.alarms.now, () => {
      this.#end = undefined;
      if (this.alive) this.renewed(sentAt);
      else if (!this.over) this.lost(false);
    });
  }

  /** Renew it a third of its ttl after a time. @param {number} since */
  #live(since) {
    this.#beat = this.core.alarms.after(since + this.ttl / 3 - this.core.alarms.now, () => {
      /** @type {Request['done']} */
      const done = (error, reply, sentAt) => {
        if (this.over) return;
        if (reply?.code === codes.SUCCESS) this.renewed(sentAt);
        else if (reply && reply.code < 64) this.expired();
        // The group has been removed, and the time to live has passed since the last renewal.
        else if (reply?.code === codes.UNKNOWN_GROUP && !this.alive) this.expired();
        if (!this.over) this.#live(reply?.code === codes.SUCCESS ? sentAt : this.core.alarms.now);
      };
      const { renewal, ttl: timeout } = this;
      const session = renewal?.sessions ? undefined : this;
      if (renewal) this.core.submit({ ...renewal, write: true, session, timeout, done });
      else this.#ask(protocol.SESSION_KEEPALIVE, done);
      if (renewal && ++this.#renewals % LABEL_BEATS === 0) {
        this.#ask(protocol.SESSION_KEEPALIVE, () => {});
      }
    });
  }

  /** The request is repeated until the session would expire anyway. @param {number} operation @param {Request['done']} done */
  #ask(operation, done) {
    const { client, group, ttl } = this;
    this.core.submit({ operation, body: encode([this.id]), client, group, timeout: ttl, done });
  }

  #finish() {
    this.over = true;
    this.core.open.delete(this);
    this.core.alarms.cancel(this.#beat);
    this.core.alarms.cancel(this.#end);
  }

  /** The cluster does not know it any more. */
  expired() {
    if (this.over) return;
    this.#finish();
    for (const call of this.pacer.stop()) this.core.send(call); // each gets SESSION_UNKNOWN in turn
    for (const call of this.#queue) {
      this.#queue.delete(call);
      call.queue = undefined;
      if (call.request.session) this.core.settle(call, new DongtingError(codes.SESSION_UNKNOWN));
      else this.core.route(call);
    }
    this.lost(true);
  }

  /** End it, and what it owns. @param {() => void} done the cluster has said so, or has not answered for a while */
  close(done) {
    if (!this.over) {
      this.#finish();
      for (const call of this.#queue) this.core.settle(call, new DongtingError(codes.CLOSED));
      for (const call of this.pacer.stop()) this.core.cancel(call, new DongtingError(codes.CLOSED));
      // If the request to open it has left, its answer closes the session. Otherwise it need not leave.
      const opening = this.#opening;
      if (opening && !opening.link?.flight.has(opening.id)) {
        this.core.settle(opening, new DongtingError(codes.CLOSED));
      } else if (opening) this.#linger();
      if (this.id) this.#say();
    }
    if (this.#closers) this.#closers.push(done);
    else done();
  }

  /** Let callers of `close` wait for the cluster, for CLOSE_MS at most. Closing the store waits too. */
  #linger() {
    if (this.#closers) return;
    this.#closers = [];
    this.#patience = this.core.alarms.after(CLOSE_MS, () => this.#closed());
    this.core.open.add(this);
  }

  #closed() {
    const closers = this.#closers ?? [];
    this.#closers = undefined;
    this.core.alarms.cancel(this.#patience);
    this.core.open.delete(this);
    for (const closer of closers) closer();
  }

  /** Tell the cluster of its end. */
  #say() {
    this.#linger();
    this.#ask(protocol.SESSION_CLOSE, () => this.#closed());
  }
}
