// Calls that version 0.2.0 accepted, and that occur in correct programs as well as in mistaken ones. They keep working,
// with a warning.

import process from 'node:process';

/** @type {Set<string>} */ const warned = new Set();

/** @param {string} code without its prefix @param {string} message one of a bounded number */
export function warnOnce(code, message) {
  if (warned.has(message)) return;
  warned.add(message);
  process.emitWarning(message, { code: `DONGTING_${code}` });
}

/** Calls that create keys, but only permanent ones with the given names. */
const CREATING = ['putMany', 'increment', 'compareAndSet'];

/** The calls that took any object of the type Options. */
const CALLS = [
  ...CREATING,
  ...['get', 'getAt', 'getMany', 'stat', 'list', 'count', 'diff', 'holders', 'status', 'query'],
  ...['put', 'mkdir', 'remove', 'removeMany', 'removeRange', 'move', 'touch', 'transaction'],
  ...['forget', 'openSession', 'keepSession', 'closeSession', 'sessionInfo', 'command'],
];

/** Options that say what kind of key to create. */
export const OF_NEW_KEY = ['ttl', 'owned', 'sequential'];

const OTHERS = [
  ...['parents', 'previous', 'recursive', 'absentOk', 'keepTtl', 'convert'],
  ...['timeout', 'signal', 'encoding', 'stale', 'minIndex'], // on an operation of a transaction
];

/**
 * Whether a call that has no use for an option may go on without it, so that programs can share objects of options.
 * @param {string} call @param {string} name
 */
export function mayIgnore(call, name) {
  if (OF_NEW_KEY.includes(name)) return CALLS.includes(call) && !CREATING.includes(call);
  return (CALLS.includes(call) && OTHERS.includes(name)) || (call === 'count' && name === 'limit');
}
