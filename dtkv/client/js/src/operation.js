// The form that all operations have, and what they share. All that operations.js exports is public, and this is not.

/**
 * An operation, to be carried out by itself or in a transaction.
 * @template T
 * @typedef {object} Operation
 * @property {number} number
 * @property {unknown[]} body
 * @property {string[]} paths that say where it lives
 * @property {number} [group] that alone is asked
 * @property {boolean} write
 * @property {boolean} [plain] a write that no session makes happen once
 * @property {import('./job.js').Job[]} [jobs] that it may settle
 * @property {unknown[]} [guards] the values of its options `guard`, which are for the whole request
 * @property {boolean} [attaches] it names a session by id, so it goes to that session's group
 * @property {boolean} [replays] the node may have to replay its log for it
 * @property {number} [also] a code that is no failure
 * @property {(body: any) => { items: any[][], paths: unknown[] }} [parts] of a reply to many
 * @property {(body: any, code: number, index: number, encoding?: BufferEncoding, applied?: boolean) => T} read
 *   applied: it is part of a transaction that writes, so an exception would deny a write that has happened
 */

/**
 * A write whose body begins with its path.
 * @template T @param {number} number @param {[string, ...unknown[]]} body @param {Operation<T>['read']} read
 * @returns {Operation<T>}
 */
export const writing = (number, body, read) => ({
  number,
  body,
  paths: [body[0]],
  write: true,
  read,
});

/** The same for an operation that may be sent again. @type {typeof writing} */
export const asking = (number, body, read) => ({
  number,
  body,
  paths: [body[0]],
  write: false,
  read,
});

/** @type {Operation<{ index: number }>['read']} */
export const done = (body, code, index) => ({ index });

/** The options of both `list` and `count`. */
export const LISTING = ['recursive', 'absentOk', 'values', 'meta', 'range', 'reverse', 'at'];
