// Connections of a worker thread. Their sockets live in a helper process (relay_process.js).
//
// The zeromq module aborts the whole process when a worker thread ends while one of its sockets is being read.
// Closing the sockets on the way out is not enough: worker.terminate(), and process.exit() in the main thread,
// stop a worker without running any of its code. The helper ends when its channel closes, however the worker ended.

import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';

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
    this.#child = fork(fileURLToPath(new URL('./relay_process.js', import.meta.url)), {
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: '' }, // no debugger or loader of the application
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      detached: true, // Ctrl-C is for the application, which may still want to close its stores
    });
    this.#child.on('message', (/** @type {{ id: number, news: News }} */ { id, news }) => this.#listeners.get(id)?.(news));
    this.#child.on('error', (error) => this.#ended(startFailure(error)));
    this.#child.on('disconnect', () => this.#ended('the helper process of this worker thread has ended'));
    // The timer of an open store keeps the thread alive; the helper must not.
    this.#child.unref();
    this.#child.channel?.unref();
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
  const reason = error.code === 'EMFILE' || error.code === 'ENFILE' ? 'too many open files' : error.message;
  return `cannot start the helper process that a worker thread needs: ${reason}`;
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
