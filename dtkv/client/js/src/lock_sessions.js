// The sessions of one lock. It usually has one, and is held as long as that lives.
//
// When its subtree moves, the old session remains the owner until a request succeeds under a session in the new group.
// The new group recognizes the owner by the client id, so each lock has an id of its own: otherwise a waiter could be
// taken for the holder.

import { codes } from './errors.js';
import * as protocol from './protocol.js';
import { CLOSE_MS, Session, newClientId } from './session.js';
import { encode } from './wire.js';

/** @import { Core } from './core.js' */
/** @import { Reply } from './wire.js' */

export class LockSessions {
  #core;
  #path;
  #ttl;
  #lost;
  #client = newClientId();
  /** @type {Map<number, Session>} */ #sessions = new Map(); // by group
  #owner;
  #token = 0; // of the grant
  #ended = false; // no session is opened any more

  /**
   * @param {Core} core @param {string} path @param {number} ttl in ms
   * @param {() => void} lost the owner has ended, or may have
   */
  constructor(core, path, ttl, lost) {
    this.#core = core;
    this.#path = path;
    this.#ttl = ttl;
    this.#lost = lost;
    this.#owner = this.in(core.locate([path]));
  }

  get alive() {
    return this.#owner.alive;
  }

  /** The session for a request that goes to a group. @param {number} group @returns {Session} */
  in(group) {
    if (this.#ended) return this.#owner;
    const known = this.#sessions.get(group);
    if (known && !known.over) return known;
    const lost = () => this.#ends(session);
    /** @type {Session} */
    const session = new Session(this.#core, group, this.#ttl, lost, this.#client);
    this.#sessions.set(group, session);
    return session;
  }

  /** @param {Session} session */
  #ends(session) {
    if (session !== this.#owner) return;
    this.#lost();
    this.#end(() => {}); // so that nobody waits for the lock
  }

  /** A request about the lock has been answered. @param {Session} session @param {Reply} reply */
  answered(session, { code, body }) {
    const owns =
      code === codes.SUCCESS ||
      code === codes.LOCK_BY_SELF ||
      (code === codes.LOCK_BY_OTHER && body);
    if (!owns || session === this.#owner || this.#owner.over) return;
    session.renewal = this.#owner.renewal;
    this.#owner = session;
    for (const other of this.#sessions.values()) if (other !== session) other.close(() => {});
  }

  /** Renewing the lock keeps the session alive, and notices when somebody forced the lock open. @param {number} token */
  grant(token) {
    this.#token = token;
    this.#owner.renewal = this.#request(protocol.LOCK_RENEW, token);
  }

  /** @param {number} operation @param {number} token */
  #request(operation, token) {
    return { operation, body: encode([this.#path, token]), paths: [this.#path], sessions: this };
  }

  /** Release the lock, or leave its queue. @param {() => void} done the cluster has said so, or has not answered for a while */
  release(done) {
    const token = this.#token;
    this.#token = 0;
    if (!token || !this.alive) {
      this.#end(done);
      return;
    }
    // The end of the owner releases the lock, but a group that the lock has moved to hears of that only later.
    const unlock = { ...this.#request(protocol.UNLOCK, token), write: true, timeout: CLOSE_MS };
    let left = 2;
    const step = () => void (--left || done());
    this.#core.submit({ ...unlock, done: () => this.#end(step) });
    this.#owner.close(step);
  }

  /** @param {() => void} done */
  #end(done) {
    this.#ended = true;
    let left = this.#sessions.size;
    for (const session of this.#sessions.values()) session.close(() => void (--left || done()));
  }
}
