// Following AbortSignals without leaving anything on them.

import { setMaxListeners } from 'node:events';

/**
 * Call back when a signal is aborted, or at once if it is already. Returns how to stop listening.
 * @param {AbortSignal | undefined} signal @param {() => void} abort
 */
export function onAbort(signal, abort) {
  if (signal?.aborted) abort();
  if (!signal || signal.aborted) return () => {};
  setMaxListeners(0, signal); // one may end any number of calls
  signal.addEventListener('abort', abort, { once: true });
  return () => signal.removeEventListener('abort', abort);
}

/** A signal that is aborted with the first of several. @param {(AbortSignal | undefined)[]} signals */
export const firstOf = (signals) => AbortSignal.any(signals.filter((signal) => !!signal));

/**
 * Wait until `begin` calls back; reject with the signal's reason if that comes first.
 * @param {AbortSignal | undefined} signal
 * @param {(wake: () => void) => (() => void) | void} begin returns how to stop waiting
 * @returns {Promise<void>}
 */
export async function until(signal, begin) {
  signal?.throwIfAborted();
  const { promise: woken, resolve } = Promise.withResolvers();
  const wake = () => resolve(undefined);
  const stop = begin(wake);
  const forget = onAbort(signal, wake);
  await woken;
  forget();
  stop?.();
  signal?.throwIfAborted();
}

/** @param {number} delay in ms @param {AbortSignal} signal */
export function pause(delay, signal) {
  return until(signal, (wake) => {
    const timer = setTimeout(wake, delay);
    return () => clearTimeout(timer);
  });
}

/** Callers that wait for the same recurring event. Unlike a promise, it keeps nothing of an aborted wait. */
export class Waiters {
  /** @type {Set<() => void>} */ #waiting = new Set();

  /** @param {AbortSignal} [signal] */
  wait(signal) {
    return until(signal, (wake) => {
      this.#waiting.add(wake);
      return () => void this.#waiting.delete(wake);
    });
  }

  wake() {
    for (const wake of this.#waiting) wake();
  }
}

/** The signal ends only the wait. @template T @param {Promise<T>} promise @param {AbortSignal} signal */
export async function unlessAborted(promise, signal) {
  const settled = Promise.allSettled([promise]);
  await until(signal, (wake) => void settled.then(wake));
  return promise;
}
