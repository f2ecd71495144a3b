// Makes the connections that the core asks for: to which address, with which key, and why one has ended.

import { isMainThread } from 'node:worker_threads';
import { ownFile } from './bundle.js';
import { dial as dialHere } from './dealer.js';
import { askForGreeting } from './greeting.js';
import { Host } from './host.js';
import { KEY_REFUSED, UNKNOWN_HOST } from './reasons.js';
import { dial as dialByRelay } from './relay.js';
import { replies } from './wire.js';

/** @import { Core } from './core.js' */
/** @import { Connection, News } from './dealer.js' */
/** @import { KeySource } from './key_source.js' */
/** @import { Link, Net } from './nodes.js' */
/** @import { Reply } from './wire.js' */

/**
 * How a link is reached. `clusterKey` says which of the file's cluster keys is tried.
 * `mechanism` is the last result of askForGreeting, which explains the next failures.
 * @typedef {{ host: Host, clusterKey: number, mechanism?: string, isAsking?: boolean }} Route
 */

/**
 * One attempt to connect. It has no connection while its host is being looked up.
 * @typedef {{ link: Link, route: Route, connection?: Connection, publicKey?: string }} Attempt
 */

const dial = isMainThread ? dialHere : dialByRelay;
const ADDRESS_MS = 1000; // for one of several addresses to accept, in the first round

/** @implements {Net} */
export class Sockets {
  /** @type {Map<Link, Attempt>} */ #attempts = new Map();
  /** @type {WeakMap<Link, Route>} */ #routes = new WeakMap();
  #reloaded = false; // the key file was read since the last frame came: once is enough for all its replies

  /** @param {KeySource | undefined} keys @param {(what: (core: Core) => void) => void} enter the core, to tell it something */
  constructor(keys, enter) {
    if (!isMainThread) ownFile('relay_process.js'); // without it, no attempt to connect can succeed
    this.keys = keys;
    this.enter = enter;
  }

  /** @param {Link} link */
  open(link) {
    const route = this.#routes.get(link.first ?? link) ?? {
      host: new Host(link.address),
      clusterKey: 0,
    };
    const attempt = { link, route };
    const { host } = route;
    this.#routes.set(link, route);
    this.#attempts.set(link, attempt);
    if (host.name) {
      link.stalled = `the lookup of host "${host.name}" has not finished`;
      link.stalledReason = UNKNOWN_HOST;
      void host.refresh().then(() => this.#resolved(attempt));
    }
    if (host.endpoint) this.#dial(attempt, host.endpoint);
  }

  /** @param {Attempt} attempt */
  #resolved(attempt) {
    const { link, route, connection } = attempt;
    if (this.#attempts.get(link) !== attempt || connection) return;
    if (route.host.endpoint) this.#dial(attempt, route.host.endpoint);
    else this.#drop(link, route.host.why, UNKNOWN_HOST);
  }

  /** @param {Attempt} attempt @param {string} endpoint */
  #dial(attempt, endpoint) {
    const { link, route } = attempt;
    const key = this.keys?.key;
    const curve = key && {
      curvePublicKey: key.publicKey,
      curveSecretKey: key.secretKey,
      // While the cluster key is changed there are two, and a socket looks for one.
      curveServerKey: key.clusterKeys[route.clusterKey % key.clusterKeys.length],
    };
    const addresses = route.host.endpoints.length;
    const connectTimeout = addresses > 1 && link.failures < addresses ? ADDRESS_MS : 0;
    link.stalled = 'no answer';
    link.stalledReason = 0;
    attempt.publicKey = key?.publicKey;
    attempt.connection = dial({ endpoint, connectTimeout, curve }, (news) => {
      if (this.#attempts.get(link) === attempt) this.#take(attempt, news);
    });
  }

  /** @param {Attempt} attempt @param {News} news */
  #take({ link, route }, news) {
    if (news.type === 'frame') {
      this.#reloaded = false;
      this.enter((core) => deliver(core, link, news.frame));
    } else if (news.type === 'open') {
      route.mechanism = undefined;
      this.enter((core) => core.nodes.connected(link));
    } else if (news.type === 'accepted') this.enter((core) => core.nodes.accepted(link));
    else if (news.type === 'error') this.#drop(link, news.message);
    else if (news.type === 'lost') this.#drop(link, 'the connection was lost');
    else if (news.type === 'unreachable') {
      this.#drop(link, 'nothing accepts connections at this address');
    } else {
      const unusable = this.keys?.reload();
      const denied = news.type === 'denied';
      const why = denied
        ? "the node does not know this client's key"
        : mismatch(Boolean(this.keys), route.mechanism);
      if (!denied) void askAgain(route);
      const more = unusable ? ` (reading the key file again failed: ${unusable})` : '';
      this.#drop(link, why + more, denied ? KEY_REFUSED : 0);
    }
  }

  reloadKey() {
    if (!this.#reloaded) this.keys?.reload();
    this.#reloaded = true;
    const current = this.keys?.key.publicKey;
    return [...this.#attempts.values()]
      .filter(({ publicKey }) => publicKey && publicKey !== current)
      .map(({ link }) => link);
  }

  /** @param {Link} link @param {string} why @param {number} [reason] */
  #drop(link, why, reason) {
    this.enter((core) => core.nodes.disconnected(link, why, reason));
  }

  /** What is asked for until the event loop turns travels in one frame, unless `flush` comes first. @param {Link} link */
  wake(link) {
    const attempt = this.#attempts.get(link);
    setImmediate(() => {
      if (attempt && this.#attempts.get(link) === attempt) this.flush(link);
    });
  }

  /** Send what is in the outbox now. @param {Link} link */
  flush(link) {
    const connection = this.#attempts.get(link)?.connection;
    this.enter((core) => {
      for (let frame; (frame = core.frame(link));) connection?.send(frame);
    });
  }

  /** @param {Link} link */
  close(link) {
    const attempt = this.#attempts.get(link);
    this.#attempts.delete(link);
    if (!attempt?.connection) return;
    attempt.connection.close();
    if (link.first || (link.up && !link.failures)) return; // an address and a key that worked are tried once more
    const { route } = attempt;
    route.clusterKey = (route.clusterKey + 1) % (this.keys?.key.clusterKeys.length ?? 1);
    if (route.clusterKey === 0) route.host.advance();
  }
}

/** @param {Route} route */
async function askAgain(route) {
  if (route.isAsking) return;
  route.isAsking = true;
  route.mechanism = await askForGreeting(route.host.endpoint ?? '');
  route.isAsking = false;
}

/** Why a handshake failed, if the node did not say. @param {boolean} encrypts @param {string} [mechanism] */
function mismatch(encrypts, mechanism) {
  if (mechanism === '') {
    return "no node greets at this address: the node behind a tunnel or load balancer may be down, or this is not a node's client endpoint";
  }
  if (!encrypts) {
    return mechanism === 'CURVE'
      ? 'the node encrypts connections, so it may want a key: pass keyFile'
      : 'the handshake failed: the node may be down, or may want a key (pass keyFile)';
  }
  if (mechanism === 'NULL') return 'the node does not encrypt connections; leave the key out';
  return mechanism === 'CURVE'
    ? "the handshake failed: the key file's cluster-key is not this node's cluster key"
    : 'the handshake failed: the node may be down, or the key may be wrong';
}

/** @param {Core} core @param {Link} link @param {Uint8Array} frame */
function deliver(core, link, frame) {
  /** @type {Reply[]} */
  let all;
  try {
    all = [...replies(frame)];
  } catch {
    core.nodes.disconnected(
      link,
      'this is not the client endpoint of a node; it may be a peer endpoint or another service',
    );
    return;
  }
  for (const reply of all) core.received(link, reply);
}
