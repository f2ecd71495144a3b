// The addresses behind one endpoint, and which of them is tried next.
//
// The rules are those of the C client (transport/resolver_name.h). A name is looked up whenever its connection is
// down. What a lookup found stays until another lookup finds something. IPv4 comes first, and the first lookup asks
// for nothing else, because some name servers are slow to answer for IPv6.

import { isIP } from 'node:net';
import { lookup } from './lookup.js';

export class Host {
  name = ''; // empty: the endpoint has an address already
  /** @type {string[]} */ endpoints = []; // with addresses in place of the name
  why = ''; // the last lookup found nothing
  #port = '';
  #turn = 0;
  #lookups = 0;
  /** @type {Promise<void> | undefined} */ #lookup = undefined;

  /** @param {string} endpoint */
  constructor(endpoint) {
    const [, name, port] = /^tcp:\/\/([^[\]:]+):(\d+)$/.exec(endpoint) ?? [];
    if (!name || isIP(name)) this.endpoints = [endpoint];
    else [this.name, this.#port] = [name, port];
  }

  /** The endpoint whose turn it is; undefined while no address is known. @returns {string | undefined} */
  get endpoint() {
    return this.endpoints[this.#turn];
  }

  /** Give the next address its turn. */
  advance() {
    this.#turn = (this.#turn + 1) % (this.endpoints.length || 1);
  }

  /** Look the name up, unless that is being done. Never rejects. */
  refresh() {
    this.#lookup ??= this.#find().finally(() => (this.#lookup = undefined));
    return this.#lookup;
  }

  async #find() {
    try {
      const found = await lookup(this.name, this.#lookups++ ? 0 : 4);
      const endpoints = found.map(
        ({ address, family }) => `tcp://${family === 6 ? `[${address}]` : address}:${this.#port}`,
      );
      const { endpoint = '' } = this;
      // Name servers rotate their answers. Known addresses keep their order, so that each gets its turn.
      const all = [
        ...new Set([...this.endpoints.filter((known) => endpoints.includes(known)), ...endpoints]),
      ];
      this.endpoints = all.sort((a, b) => Number(a.includes('[')) - Number(b.includes('[')));
      this.#turn = Math.max(this.endpoints.indexOf(endpoint), 0);
    } catch (error) {
      this.why = `host "${this.name}" is unknown: ${/** @type {Error} */ (error).message}`;
    }
  }
}
