// The nodes a client knows, its connections to them, and who of them leads.
//
// There is a connection to each: when one dies the next is asked at once. Members are learned from any of them.

import { refusal } from './core.js';
import { codes } from './errors.js';
import * as protocol from './protocol.js';
import { CONNECTION_LIMIT, KEY_REFUSED, UNKNOWN_HOST, UNREACHABLE } from './reasons.js';
import { LOOK_MS, Silence } from './silence.js';
import { encode, exact, toText } from './wire.js';

/** @import { Alarm } from './alarms.js' */
/** @import { Call, Core, Request } from './core.js' */
/** @import { Reply } from './wire.js' */

const DIAL_MS = 3000; // for a connection to be made
const HANDSHAKE_MS = 10000; // and then for its handshake, which takes four round trips
const BLOCKED_MS = 10; // a look that is this late may follow a blocked event loop
const SILENCE_MS = 1500; // a ping is answered at once, or the node is left
const REDIRECT_MS = 3000; // a redirect explains a timeout for so long; a call that waits is redirected more often
const REFRESH_MS = 30000; // between questions who the members are
const CAUSES = [KEY_REFUSED, CONNECTION_LIMIT, UNREACHABLE, UNKNOWN_HOST]; // the first that applies wins

/**
 * What `net` is told of a connection: open and close it; there is something in its outbox.
 * `reloadKey` reads the key file again, and returns the links that were made with another client key than it has now.
 * @typedef {{ open (link: Link): void, close (link: Link): void, wake (link: Link): void, reloadKey (): Link[] }} Net
 */

/** A node's address, and the connection to it. */
export class Link {
  up = false;
  node = 0; // the id with which the node greeted on this connection
  cluster = ''; // and that of its cluster, in hexadecimal
  heard = 0;
  pinged = 0; // 0: no ping is unanswered
  failures = 0; // in a row
  patience = SILENCE_MS; // for the answer to a ping, which may stand behind a large message
  why = ''; // it is not up
  reason = 0; // that goes with `why`
  limited = false; // the node refused the last connection for a limit, which `why` names
  stalled = 'no answer'; // why not, if the attempt to connect takes too long
  stalledReason = 0;
  /** @type {Set<Call>} */ outbox = new Set();
  /** @type {Map<number, Call>} */ flight = new Map();
  /** @type {Alarm | undefined} */ alarm = undefined;
  /** @type {Silence | undefined} */ silence = undefined; // of the last connection
  /** @type {Link | undefined} */ twin = undefined; // a second connection, made when this one is backed up
  /** @type {Link | undefined} */ first = undefined; // whose twin this is

  /** @param {string} address @param {boolean} given by the user, who knows better than nodes do */
  constructor(address, given) {
    this.address = address;
    this.given = given;
  }
}

export class Nodes {
  losses = 0; // of connections on which a node has greeted
  #core;
  /** @type {Map<string, Link>} */ links = new Map(); // by address
  /** @type {Map<number, Link>} */ #leaders = new Map(); // of groups: who is asked first
  /** @type {Map<number, { reply: Reply, from: Link, time: number }>} */ #redirects = new Map(); // the last of each group

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
    core.alarms.after(REFRESH_MS, () => this.#refresh());
  }

  /** @param {string} address @param {boolean} [given] by the user */
  add(address, given = false) {
    let link = this.links.get(address);
    if (!link) {
      link = new Link(address, given);
      this.links.set(address, link);
      this.#dial(link);
    }
    return link;
  }

  /** A second connection to the same node, unless it is still being made. @param {Link} link */
  twinOf(link) {
    if (!link.twin && !link.first) {
      link.twin = new Link(link.address, false);
      link.twin.first = link;
      this.#dial(link.twin);
    }
    return link.twin?.up && [0, link.node].includes(link.twin.node) ? link.twin : undefined;
  }

  /** All links, twins included. */
  all() {
    return [...this.links.values()].flatMap((link) => (link.twin ? [link, link.twin] : [link]));
  }

  /** @param {Link} link */
  #dial(link) {
    this.#expect(link, DIAL_MS);
    this.#core.net.open(link);
  }

  /** @param {Link} link @param {number} limit in ms */
  #expect(link, limit) {
    link.alarm = this.#core.alarms.after(limit, () =>
      this.disconnected(link, link.stalled, link.stalledReason),
    );
  }

  /** The handshake begins. @param {Link} link */
  accepted(link) {
    if (link.up) return;
    this.#core.alarms.cancel(link.alarm);
    this.#expect(link, HANDSHAKE_MS);
  }

  /** @param {Link} link */
  connected(link) {
    if (link.up || !this.all().includes(link)) return;
    this.#core.alarms.cancel(link.alarm);
    link.up = true;
    link.silence = new Silence(this.#core, link);
    link.pinged = 0;
    link.heard = this.#core.alarms.now;
    this.#mind(link);
    this.#greet(link);
    this.#core.proceed();
  }

  /** The connection is gone, or is to be. @param {Link} link @param {string} why @param {number} [reason] */
  disconnected(link, why, reason = 0) {
    if (!this.all().includes(link)) return;
    link.why = why;
    link.reason = reason;
    link.limited = false;
    this.#core.net.close(link);
    this.#core.alarms.cancel(link.alarm);
    if (link.node) this.losses++;
    link.up = false;
    link.node = 0;
    if (link.first) link.first.twin = undefined;
    else {
      const pause = this.#core.backoff(link.failures++, 2000);
      link.alarm = this.#core.alarms.after(pause, () => this.#dial(link));
    }
    for (const [group, leader] of this.#leaders) if (leader === link) this.#leaders.delete(group);
    this.#core.dropped(link, why);
  }

  /**
   * A node gave an answer that a revoked key gets: it keeps such a connection open, so no handshake fails.
   * If the key file has a new client key, the old key's connections end, and what was on them is sent again.
   * @param {Link} link @param {Call} [refused] the call that was answered so, and has done nothing
   * @returns {boolean} whether this link has ended
   */
  followKey(link, refused) {
    const outdated = this.#core.net.reloadKey();
    const ends = outdated.includes(link);
    if (ends && refused) {
      link.flight.delete(refused.id);
      link.outbox.add(refused);
    }
    for (const each of outdated) this.disconnected(each, 'the client key has changed');
    return ends;
  }

  /** A node did what it was asked for. @param {Link} link */
  served(link) {
    link.patience = SILENCE_MS;
  }

  /**
   * Notice a node that has stopped to answer.
   * @param {Link} link @param {import('./core.js').Call} [ping] the last one
   */
  #mind(link, ping) {
    link.alarm = this.#core.alarms.after(LOOK_MS, (late) => {
      const now = this.#core.alarms.now;
      // While a ping has not left, the event loop has not turned, so no answer could be read either.
      const isUnsure = link.pinged && late > BLOCKED_MS;
      if (isUnsure && (late > LOOK_MS || (ping && link.outbox.has(ping)))) link.pinged = now;
      if (link.pinged && !link.silence?.isCrossing() && now - link.pinged > link.patience) {
        link.silence?.giveUp();
        this.disconnected(link, 'the node has stopped answering');
        return;
      }
      if (isUnsure || (!link.pinged && link.flight.size && now - link.heard >= LOOK_MS)) {
        link.pinged ||= now;
        ping = link.silence?.ping();
      }
      if (late <= LOOK_MS) link.silence?.check();
      this.#mind(link, ping);
    });
  }

  /** @param {Link} link */
  #greet(link) {
    const body = encode([1, 1, 'javascript']);
    /** @type {Request['done']} */
    const done = (error, reply) => {
      if (!reply) return;
      if (reply.code) {
        this.disconnected(link, refusal(reply).message, reply.reason);
        link.limited = reply.code === codes.BUSY;
        return;
      }
      const [, , , node, , limits, groups, version] = reply.body;
      if (/^0\.[1-6]\./.test(toText(version))) {
        this.disconnected(
          link,
          'the node is older than 0.7.0, the oldest supported version: upgrade it',
        );
        return;
      }
      const core = this.#core;
      core.frameMax = exact(limits.frame_bytes_max || core.frameMax);
      core.valueMax = exact(limits.value_bytes_max || core.valueMax);
      core.itemsMax = exact(limits.batch_items_max || core.itemsMax);
      core.window = Math.min(core.window, exact(limits.session_replies_max || core.window));
      core.home ||= groups[0] ?? 0;
      if (!core.home) {
        this.disconnected(link, 'the node has no group yet');
        return;
      }
      link.node = Number(node);
      link.cluster = reply.body[2] ? reply.body[2].toString(16) : '';
      link.failures = link.reason = 0;
      link.limited = false;
      this.ask(link);
      core.ready?.();
    };
    this.#core.submit({ operation: protocol.HELLO, body, group: 0, link, done });
  }

  /** Learn where the members are. @param {Link} [link] @param {number} group */
  ask(link, group = this.#core.home) {
    /** @type {Request['done']} */
    const done = (error, reply) => {
      if (!reply || reply.code) return; // who may not ask is told leaders as they are needed
      const addresses = new Set(
        reply.body.members.map((/** @type {any} */ member) => toText(member.service ?? '')),
      );
      for (const address of addresses) if (address) this.add(address);
      if (group !== this.#core.home) return;
      for (const known of this.links.values()) {
        if (known.given || known.up || addresses.has(known.address)) continue;
        if (known.twin) this.disconnected(known.twin, 'the node has left the group');
        this.#core.alarms.cancel(known.alarm);
        this.#core.net.close(known);
        this.links.delete(known.address);
      }
    };
    this.#core.submit({
      operation: protocol.CONFIG_GET,
      body: encode(null),
      group,
      link,
      timeout: REFRESH_MS,
      done,
    });
  }

  #refresh() {
    this.#core.alarms.after(REFRESH_MS, () => this.#refresh());
    if (this.#core.home) this.ask();
  }

  /** Links that work. */
  ups() {
    return [...this.links.values()].filter((link) => link.up);
  }

  /** Why no node answers; empty if one does. */
  get trouble() {
    const links = [...this.links.values()];
    return links.some((link) => link.up && !link.failures)
      ? ''
      : links.map((link) => `${link.address}: ${link.why || link.stalled}`).join(', ');
  }

  /**
   * The link to the node that a redirect names. Behind tunnels its address may lead nowhere, or to another node,
   * while another endpoint leads to it.
   * @param {Reply} reply
   */
  named({ leader, leaderId }) {
    if (!leader) return undefined;
    const link = this.add(leader);
    return link.node === Number(leaderId) ? link : (this.greetedAs(leaderId) ?? link);
  }

  /** @param {Reply['leaderId']} id */
  greetedAs(id) {
    return id ? this.ups().find((link) => link.node === Number(id)) : undefined;
  }

  /** A node has sent a call to another one. @param {number} group @param {Reply} reply @param {Link} from */
  redirected(group, reply, from) {
    this.#redirects.set(group, { reply, from, time: this.#core.alarms.now });
  }

  /** Why calls to a group do not get through; empty if no reason is known. @param {number} group */
  troubleOf(group) {
    const { trouble } = this;
    const last = this.#redirects.get(group);
    if (trouble || !last || this.#core.alarms.now - last.time > REDIRECT_MS) return trouble;
    const { code, leader: address, leaderId } = last.reply;
    const leader = this.links.get(address);
    if (!leader || this.greetedAs(leaderId)) return '';
    if (leader.limited) return `${address}: ${leader.why}`;
    if (leader.up && leader !== last.from && !(leaderId && leader.node)) return '';
    const role = code === codes.NOT_LEADER ? 'leads' : 'has';
    const why = leader.up ? 'another node answers at that address' : leader.why || leader.stalled;
    return (
      `node ${leaderId} ${role} group ${group} at ${address}, which cannot be reached from here (${why}); ` +
      'if you connect through a tunnel, add an endpoint for that node'
    );
  }

  /** The reason that goes with `troubleOf`, or 0. @param {number} group */
  reasonOf(group) {
    if (!this.troubleOf(group)) return 0;
    const leader = this.links.get(this.#redirects.get(group)?.reply.leader ?? '');
    const found = this.trouble
      ? [...this.links.values()].map((link) => (link.why ? link.reason : link.stalledReason))
      : [leader?.reason, leader?.limited ? 0 : UNREACHABLE];
    return CAUSES.find((cause) => found.includes(cause)) ?? 0;
  }

  /** Whom to ask. @param {number} group */
  choose(group) {
    let link = this.#leaders.get(group);
    if (!link?.up) {
      const ups = this.ups();
      link = ups[Math.floor(this.#core.random() * ups.length)];
      if (link) this.#leaders.set(group, link);
    }
    return link;
  }

  /** Ask another node next. @param {number} group @param {Link} link */
  leave(group, link) {
    const ups = this.ups();
    if (ups.length) this.#leaders.set(group, ups[(ups.indexOf(link) + 1) % ups.length]);
  }

  /** Who leads. @param {number} group @param {Link} link */
  prefer(group, link) {
    this.#leaders.set(group, link);
  }

  close() {
    for (const link of this.all()) this.#core.net.close(link);
    this.links.clear();
  }
}
