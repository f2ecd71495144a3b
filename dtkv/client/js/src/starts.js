// The call that makes a watch or a reader cannot wait until it has begun, so its caller has to.
//
// Awaiting it does that. One that begins now and is not awaited may still be iterated at once, and the store's own
// writes then wait for it. If the caller has gone on to wait for something else, it would miss writes, and is refused.

import { until } from './abort.js';

const UNAWAITED =
  'this would miss what was written before it began; await the call that makes it, or its ready()';

/** Whether a path is `top` or below it. @param {string} path @param {string} top */
const within = (path, top) => !top || path === top || path.startsWith(`${top}.`);

export class Starts {
  #client;
  /** @type {Map<Promise<unknown>, string>} */ #pending = new Map(); // with the path of each

  /** @param {import('./client.js').Client} client */
  constructor(client) {
    this.#client = client;
  }

  get size() {
    return this.#pending.size;
  }

  /**
   * @template {{ ready(): Promise<void>, next(): Promise<unknown> }} T
   * @param {T} iterator @param {string} path @param {boolean} isFromNow @returns {T & PromiseLike<T>}
   */
  add(iterator, path, isFromNow) {
    /** @type {any} */ const own = iterator;
    const [ready, next] = [iterator.ready.bind(iterator), iterator.next.bind(iterator)];
    /** @param {(value: T) => unknown} resolve @param {(error: unknown) => unknown} reject */
    own.then = (resolve, reject) => {
      delete own.then; // or the promise would await its own value again
      const fail = (/** @type {unknown} */ error) => {
        own.close();
        throw error;
      };
      return own
        .ready()
        .then(() => own, fail)
        .then(resolve, reject);
    };
    if (!isFromNow) return own;
    let isLate = false;
    void Promise.resolve().then(() => (isLate = true));
    own.ready = (/** @type {[]} */ ...given) => {
      delete own.next;
      return ready(...given);
    };
    own.next = (/** @type {[]} */ ...given) => {
      if (!Object.hasOwn(own, 'next')) return next(...given); // A `for await` has kept this function.
      if (isLate) return Promise.reject(new TypeError(UNAWAITED));
      const begun = own.ready().catch(() => {});
      this.#pending.set(begun, path);
      void begun.then(() => this.#pending.delete(begun));
      return next(...given);
    };
    return own;
  }

  /** Wait for those that a write at these paths may concern. @param {string[]} paths @param {number} timeout @param {AbortSignal} [signal] */
  async wait(paths, timeout, signal) {
    const concerned = [...this.#pending]
      .filter(([, top]) => paths.some((path) => within(path, top) || within(top, path)))
      .map(([begun]) => begun);
    const limit = this.#client.limit(timeout, signal, paths);
    try {
      await until(limit.signal, (wake) => {
        void Promise.all(concerned).then(wake);
      });
    } finally {
      limit.forget();
    }
  }
}
