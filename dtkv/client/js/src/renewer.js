// Has a thread extend the leases of a store's jobs while the event loop is blocked (renewer_thread.js).

import { Worker as Thread } from 'node:worker_threads';
import { ownFile } from './bundle.js';

/** @import { Client } from './client.js' */
/** @import { KeySource } from './key_source.js' */

/** A take that has a token. `until` is its job timeout, by Date.now, for the `started` offsets. @typedef {{ path: string, token: number, lease: number, until: number, started: (number | bigint)[] }} Lease */

/** On a busy machine, the thread may need much of such a lease to connect, so it does that in advance. */
const SHORT_LEASE_MS = 10000;

export class Renewer {
  /** @type {Promise<void> | undefined} */ starting; // until the thread is ready for all leases so far; never rejects
  #hasStarted = () => {};
  #client;
  #settings;
  #keys;
  /** @type {Thread | undefined} */ #thread;
  #hasShortLeases = false;
  #isOver = false;

  /** @param {Client} client @param {{ addresses: string[], group?: number, ttl: number }} settings @param {KeySource} [keys] */
  constructor(client, settings, keys) {
    this.#client = client;
    this.#settings = settings;
    this.#keys = keys;
  }

  /** Without a lease, the take is forgotten. @param {number} id of a take @param {Lease} [lease] */
  note(id, lease) {
    if (lease && !this.#isOver) this.#prepare(lease.lease <= SHORT_LEASE_MS);
    this.#thread?.postMessage({ id, lease });
  }

  close() {
    this.#isOver = true;
    this.#hasStarted();
    this.#thread?.postMessage({ closes: true });
    this.#thread = undefined;
  }

  /** @param {boolean} isShort */
  #prepare(isShort) {
    if (this.#thread && (this.#hasShortLeases || !isShort)) return;
    this.#hasShortLeases = isShort;
    this.starting ??= new Promise((resolve) => {
      this.#hasStarted = () => {
        this.starting = undefined;
        this.#thread?.unref();
        resolve();
      };
    });
    if (!this.#thread) this.#start();
    this.#thread?.postMessage({ prepares: true, isShort });
  }

  #start() {
    const fail = (/** @type {any} */ error) => {
      this.close();
      this.#client.core.warn?.(`leases are not extended while the event loop is blocked: ${error}`);
    };
    try {
      const workerData = { ...this.#settings, key: this.#keys?.key, begun: Date.now() };
      const file = ownFile('renewer_thread.js');
      const thread = (this.#thread = new Thread(file, { workerData, execArgv: [] }));
      thread.on('error', fail);
      thread.on('message', (prepared) => {
        if (!prepared) thread.postMessage({ isAwake: true, key: this.#keys?.key });
        else if (prepared.isShort === this.#hasShortLeases) this.#hasStarted();
      });
    } catch (error) {
      fail(error);
    }
  }
}
