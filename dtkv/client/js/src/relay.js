// Connections of a worker thread. Their sockets live in a helper process (relay_process.js).
//
// The zeromq module aborts the whole process when a worker thread ends while one of its sockets is being read.
// Closing the sockets on the way out is not enough: worker.terminate(), and process.exit() in the main thread,
// stop a worker without running any of its code. The helper ends when its channel closes, however the worker ended.

import { startHelper } from './helper.js';

/** @import { Connection, News, Target } from './dealer.js' */

/**
 * To the helper: open a connection (target), send on it (frame), or close it (neither).
 * @typedef {{ id: number, target?: Target, frame?: Uint8Array }} Order
 */

/** @type {Relay | undefined} */
let current; // all stores of a thread share one

class Relay {
  /** @type {Map<number, (news: News) => void>} */ #listeners = new Map(); // by id of the connection
  #lastId = 0;
  #child;

  constructor() {
    this.#child = startHelper('relay_process.js', []);
    this.#child.on('message', (/** @type {{ id: number, news: News }} */ { id, news }) =>
      this.#listeners.get(id)?.(news),
    );
    this.#child.on('error', (error) => this.#ended(startFailure(error)));
    this.#child.on('disconnect', () =>
      this.#ended('the helper process of this worker thread has exited'),
    );
  }

  /** @param {string} message */
  #ended(message) {
    if (current === this) current = undefined;
    for (const tell of [...this.#listeners.values()]) tell({ type: 'error', message });
  }

  /** @param {Order} order */
  #order(order) {
    if (this.#child.connected) this.#child.send(order, () => {}); // after a failure, 'disconnect' follows
  }

  /** @param {Target} target @param {(news: News) => void} tell @returns {Connection} */
  dial(target, tell) {
    const id = ++this.#lastId;
    this.#listeners.set(id, tell);
    this.#order({ id, target });
    return {
      send: (frame) => this.#order({ id, frame }),
      close: () => {
        if (this.#listeners.delete(id)) this.#order({ id });
      },
    };
  }
}

/** @param {any} error */
function startFailure(error) {
  return `cannot start the helper process that a worker thread needs: ${error.message}`;
}

/**
 * As dial() of dealer.js.
 * @param {Target} target @param {(news: News) => void} tell
 * @returns {Connection}
 */
export function dial(target, tell) {
  try {
    current ??= new Relay();
  } catch (error) {
    setImmediate(tell, { type: 'error', message: startFailure(error) });
    return { send() {}, close() {} };
  }
  return current.dial(target, tell);
}
