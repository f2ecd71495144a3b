// A core with nodes played by the test: time passes when it says so.

import { decodeMulti } from '@msgpack/msgpack';
import { Core } from '../src/core.js';
import { encode, toText } from '../src/wire.js';

/** @import { Request } from '../src/core.js' */
/** @import { Link } from '../src/nodes.js' */
import * as protocol from '../src/protocol.js';

/**
 * A request as a node reads it.
 * @typedef {{ id: number, operation: number, group: number, body: any, options: Record<string, any>, link: Link }} Asked
 */

/** Texts for bytes, so that tests read well. @param {any} value @returns {any} */
const plain = (value) =>
  value instanceof Uint8Array ? toText(value) : Array.isArray(value) ? value.map(plain) : value;

export class World {
  /** @type {Link[]} */ opened = [];
  /** @type {Link[]} */ closed = [];
  /** @type {Link[]} */ outdated = []; // made with a client key that the key file no longer has
  lost = 0;
  sessions = 100;

  /** @param {string[]} addresses @param {ConstructorParameters<typeof Core>[1]} [options] */
  constructor(addresses, options = {}) {
    const net = {
      open: (/** @type {Link} */ link) => void this.opened.push(link),
      close: (/** @type {Link} */ link) => void this.closed.push(link),
      wake: () => {},
      reloadKey: () => this.outdated.splice(0),
    };
    this.core = new Core(net, { random: () => 0, lost: () => this.lost++, ...options });
    for (const address of addresses) this.core.nodes.add(address, true);
  }

  /** @param {string} address */
  link(address) {
    return /** @type {Link} */ (this.core.nodes.links.get(address));
  }

  /** @param {number} ms */
  pass(ms) {
    const end = this.core.alarms.now + ms;
    while (this.core.alarms.next <= end) this.core.alarms.advance(this.core.alarms.next);
    this.core.alarms.advance(end);
  }

  /** What left for a node since the last time, in frames. @param {string} address @returns {Asked[][]} */
  frames(address) {
    return this.framesOn(this.link(address));
  }

  /** @param {Link} link @returns {Asked[][]} */
  framesOn(link) {
    const frames = [];
    for (let frame; (frame = link.up && this.core.frame(link));) {
      const objects = [...decodeMulti(frame, { useBigInt64: true, mapKeyConverter: String })];
      const requests = /** @type {any[][]} */ (objects.filter(Array.isArray));
      frames.push(
        requests.map(([id, operation, group, , body, options = {}]) => {
          return { id, operation, group, body: plain(body), options, link };
        }),
      );
    }
    return frames;
  }

  /** The requests that left, but for those that this answers by itself. @param {string} address */
  asked(address) {
    return this.frames(address)
      .flat()
      .filter((request) => !this.greet(request));
  }

  /** @param {Asked} request @param {number} code @param {{ index?: number, body?: any, leader?: string }} [more] */
  answer({ id, link }, code, { index = 1, body = null, leader = '' } = {}) {
    this.core.received(link, { id, code, index, body, message: '', leader });
  }

  /** What every client asks for first. @param {Asked} request */
  greet(request) {
    if (request.operation === protocol.HELLO) {
      this.answer(request, 0, { body: [1, 0, 7, 1, 9n, { session_replies_max: 1024 }, [1], ''] });
    } else if (request.operation === protocol.CONFIG_GET) this.answer(request, 76);
    else if (request.operation === protocol.SESSION_OPEN) {
      this.answer(request, 0, { body: [++this.sessions, request.body[0]] });
    } else return false;
    return true;
  }

  /** A node is there. @param {string} address */
  up(address) {
    this.core.nodes.connected(this.link(address));
    this.asked(address);
    return this;
  }

  /** Ask for something; the outcome grows as it comes. @param {Partial<Request>} [request] */
  submit(request = {}) {
    /** @type {{ code?: number, error?: any, times: number }} */
    const outcome = { times: 0 };
    const call = this.core.submit({
      operation: protocol.PUT,
      body: encode(['a', '1']),
      paths: ['a'],
      write: true,
      timeout: 10000,
      done: (error, reply) =>
        Object.assign(outcome, { error, code: reply?.code, times: outcome.times + 1 }),
      ...request,
    });
    return { call, outcome };
  }
}
