// Tells a slow node from a dead one. docs/internals/CLIENTS.md, "Slow or dead", gives the rule.

import * as protocol from './protocol.js';
import { encode } from './wire.js';

/** @import { Call, Core, Request } from './core.js' */
/** @import { Link } from './nodes.js' */

export const LOOK_MS = 500; // between looks at a connection that owes answers
const SILENCE_MAX_MS = 60000;
const LATE_MS = 1000; // a call that has made no progress for so long is looked into
const LOST_MS = 10000; // and is then sent again, although its node answers pings
const BYTES_PER_S_MIN = 16384; // no link or disk is assumed to be slower
const RENEWALS = [protocol.LOCK_RENEW, protocol.TAKE_EXTEND, protocol.SESSION_KEEPALIVE];
const SHORT_REPLIES = [...RENEWALS, protocol.PING, protocol.PUT, protocol.SESSION_OPEN];

/** A group carries out its writes in order, and its reads apart from those. @param {Call} call */
const queueOf = ({ group, request }) => 2 * group + (request.write ? 1 : 0);

/** What is known about one connection whose replies are late. */
export class Silence {
  #core;
  #link;
  #pinged = Infinity; // when the oldest unanswered ping was sent
  #deposed = -Infinity; // when another node last named another leader for a late write
  /** @type {Map<number, { id: number, time: number }>} */ #progress = new Map(); // the last call done in each queue

  /** @param {Core} core @param {Link} link */
  constructor(core, link) {
    this.#core = core;
    this.#link = link;
  }

  /** A ping is late, so other replies may be waiting behind the same data. */
  get isBackedUp() {
    return this.#core.alarms.now - this.#pinged >= LOOK_MS;
  }

  /** May the reply be crossing? A call that was just cut off elsewhere has had no time to show that. @param {Call} call */
  mayHoldUp({ cutOffAt }) {
    const { now } = this.#core.alarms;
    return this.isBackedUp || (cutOffAt <= now && now - cutOffAt < 2 * LATE_MS);
  }

  /** The node answers on a second connection, so this one is busy with data, unless a proxy has swallowed it. */
  get isReceiving() {
    const { twin, patience } = this.#link;
    return this.isBackedUp && Boolean(twin?.up && this.#core.alarms.now - twin.heard <= patience);
  }

  ping() {
    this.#pinged = Math.min(this.#pinged, this.#core.alarms.now);
    const [link, done] = [this.#link, () => void (this.#pinged = Infinity)];
    return this.#core.submit({ operation: protocol.PING, body: encode(null), link, done });
  }

  /** The group has carried out a call. @param {Call} call */
  noteProgress(call) {
    if (RENEWALS.includes(call.request.operation)) return;
    this.#progress.set(queueOf(call), { id: call.id, time: this.#core.alarms.now });
  }

  /** How long the writes and large reads in flight may take. */
  #loadMs() {
    let bytes = 0;
    for (const { request } of this.#link.flight.values()) {
      if (request.write || request.body.length >= BYTES_PER_S_MIN) bytes += request.body.length;
    }
    return Math.floor(bytes / BYTES_PER_S_MIN) * 1000;
  }

  /**
   * May a large message explain why nothing has arrived since the link's ping? Node.js cannot see a reply that has
   * partly arrived, so a second connection shows whether the node runs. A connection that a proxy has swallowed looks
   * the same, so only a call that has been cut off before waits, and only on a link that has worked since. The read
   * of a job that is already held waits at once, because its lease leaves no time for two transfers.
   */
  isCrossing() {
    const [link, { now }] = [this.#link, this.#core.alarms];
    const calls = [...link.flight.values()];
    const isRepeating = calls.some(
      ({ cutOffAt, request }) => cutOffAt <= link.heard || request.isComing,
    );
    const mayReceive = calls.some(
      ({ request, leftAt, due }) =>
        leftAt <= link.pinged &&
        !SHORT_REPLIES.includes(request.operation) &&
        (now - link.pinged < SILENCE_MAX_MS || (due < Infinity && !request.link)),
    );
    const twin = mayReceive ? this.#core.nodes.twinOf(link) : undefined;
    twin?.silence?.ping();
    if (isRepeating && twin && now - twin.heard <= link.patience) return true;
    return this.#deposed < link.pinged && now - link.pinged < this.#loadMs();
  }

  /** The link is about to be closed for its silence. */
  giveUp() {
    const [link, { alarms, nodes }] = [this.#link, this.#core];
    const calls = [...link.flight.values()];
    // A call that was cut off elsewhere, and found this link silent as well, says nothing about the link's speed.
    const mayBeSlow = calls.some(
      ({ request, cutOffAt }) =>
        request.operation !== protocol.PING && (cutOffAt === Infinity || cutOffAt <= link.heard),
    );
    if (mayBeSlow) link.patience = Math.min(2 * link.patience, SILENCE_MAX_MS);
    for (const call of calls) call.cutOffAt = Math.min(call.cutOffAt, alarms.now);
    if (!link.twin?.up) return;
    // The node runs, so other links may have been swallowed too. These pings travel ahead of the repeated calls.
    for (const other of nodes.ups()) if (other !== link) other.silence?.ping();
  }

  /** Look into the calls that are late. */
  check() {
    const [core, link, { now }] = [this.#core, this.#link, this.#core.alarms];
    const loadMs = this.#loadMs();
    const doubted = new Set();
    let wantsPing = false;
    for (const call of [...link.flight.values()]) {
      const { request, leftAt } = call;
      const isRenewal = RENEWALS.includes(request.operation);
      if (request.operation === protocol.PING || call.hasPushed) continue;
      wantsPing ||= now - leftAt >= (isRenewal ? LOOK_MS / 2 : LATE_MS);
      if (request.link) continue;
      const last = this.#progress.get(queueOf(call));
      const isOvertaken = last && last.id > call.id;
      const quiet = now - Math.max(leftAt, last && !isOvertaken ? last.time : 0);
      const patience = LOST_MS * 2 ** call.silences + (isOvertaken ? 0 : loadMs);
      if (this.isBackedUp) {
        // The lease of a take's jobs cannot be extended before the reply has brought its token.
        const twin = (isRenewal || request.operation === protocol.TAKE) && core.nodes.twinOf(link);
        if (twin) core.resend(call, twin);
        else if (request.write && loadMs && quiet >= LATE_MS) doubted.add(call.group);
      } else if (quiet >= patience && !request.plain) {
        call.silences++;
        core.nodes.leave(call.group, link);
        core.resend(call);
      }
    }
    if (wantsPing && !link.pinged) this.ping();
    for (const group of doubted) this.#askForLeader(group);
  }

  /** @param {number} group */
  #askForLeader(group) {
    const { nodes, alarms } = this.#core;
    /** @type {Request['done']} */
    const done = (error, reply) => {
      const leader = reply && !reply.code && Number(reply.body.leader);
      if (!leader || leader === this.#link.node) return;
      this.#deposed = alarms.now;
      const link = nodes.greetedAs(leader);
      if (link) nodes.prefer(group, link);
    };
    const request = { operation: protocol.CONFIG_GET, body: encode(null), group, timeout: LATE_MS };
    for (const link of nodes.ups()) {
      if (link !== this.#link) this.#core.submit({ ...request, link, done });
    }
  }
}
