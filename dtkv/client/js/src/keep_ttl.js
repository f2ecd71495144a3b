// Warns when `put` with `keepTtl` and a lifetime has gone to a group below feature level 11, which
// renews an existing key.

import process from 'node:process';
import { status } from './operations.js';
import { encode } from './wire.js';

const LEVEL = 11;

export class KeepTtl {
  #client;
  /** @type {Set<number>} */ #asked = new Set(); // groups

  /** @param {import('./client.js').Client} client */
  constructor(client) {
    this.#client = client;
  }

  /**
   * Ask a group for its level after its first such write. This never fails, because the write has happened.
   * @param {string[]} paths of the write @param {number} timeout in ms @param {AbortSignal} [signal]
   */
  async check(paths, timeout, signal) {
    const group = this.#client.core.locate(paths);
    if (this.#asked.has(group)) return;
    this.#asked.add(group);
    const { number, body } = status();
    const request = { operation: number, body: encode(body), paths, write: false, timeout };
    const reply = await this.#client.request(request, signal).catch(() => undefined);
    if (reply?.code !== 0) this.#asked.delete(group);
    else if ((reply.body?.level ?? 0) < LEVEL) {
      process.emitWarning(
        `a group below feature level ${LEVEL} ignores "keepTtl" beside "ttl" or "owned", and renews the key; upgrade all nodes, and then run: dtctl level raise`,
        { code: 'DONGTING_IGNORED_OPTION' },
      );
    }
  }
}
