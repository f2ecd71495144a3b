// Delays SIGTERM and SIGINT until the workers that are in `run` have finished or released their jobs.
//
// Afterwards the signal ends the process, as it would have without them. A program that listens to the signal itself
// decides what happens, so its workers only learn that a signal has come.

import { constants } from 'node:os';

const SIGNALS = /** @type {const} */ (['SIGTERM', 'SIGINT']);
const AGAIN_MS = 1000; // a signal that is repeated sooner has only come by two ways

/** @typedef {{ notice(): void, stop(): void, giveUp(): void, isIdle?(): boolean }} Listener */

/** @type {Set<Listener>} */ const listeners = new Set();
/** @type {{ signal: NodeJS.Signals, at: number } | undefined} */ let delayed;
let mayContinueJobs = false; // a worker has left during the delay, while the program may still work on its jobs

/** @param {NodeJS.Signals} signal */
function onSignal(signal) {
  for (const listener of listeners) listener.notice();
  if (!delayed && process.listenerCount(signal) > 1) {
    process.off(signal, onSignal); // some libraries end the process only if they are the last to listen
    return;
  }
  delayed ??= { signal, at: performance.now() };
  const isRepeated = performance.now() - delayed.at >= AGAIN_MS;
  for (const listener of listeners) listener[isRepeated ? 'giveUp' : 'stop']();
}

/** Process 1 ignores a signal that has no listener, and would continue its released jobs. @param {NodeJS.Signals} signal */
function raise(signal) {
  if (process.pid === 1 && mayContinueJobs && !process.listenerCount(signal)) {
    process.exit(128 + constants.signals[signal]);
  }
  process.kill(process.pid, signal);
}

/** Returns a function to call when the worker has no more jobs. It may be called twice. @param {Listener} listener */
export function onShutdown(listener) {
  if (!listeners.size) for (const signal of SIGNALS) process.prependListener(signal, onSignal);
  listeners.add(listener);
  if (delayed) listener.stop();
  return () => {
    if (!listeners.delete(listener)) return;
    if (delayed && !listener.isIdle?.()) mayContinueJobs = true;
    if (listeners.size) return;
    for (const signal of SIGNALS) process.off(signal, onSignal);
    if (delayed) raise(delayed.signal);
    delayed = undefined;
  };
}

/** Does an error say that such a signal has ended a child process? @param {any} error */
export function isOfShutdown(error) {
  const isExit = [error?.code, error?.status, error?.exitCode].some((n) => n === 143 || n === 130);
  return isExit || SIGNALS.includes(error?.signal) || /\bSIG(TERM|INT)\b/.test(error?.message);
}
