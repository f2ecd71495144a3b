// Checks what callers pass as options. An option is honoured or a TypeError.

import { Buffer } from 'node:buffer';
import { inspect } from 'node:util';
import { joinPath } from './names.js';

/** @typedef {[what: string, fits: (value: any) => boolean]} Kind */

/** @param {unknown} value */
export const isWhole = (value) =>
  (typeof value === 'bigint' || Number.isInteger(value)) && /** @type {number} */ (value) >= 0;

/** @param {unknown} value */
const isFlag = (value) =>
  typeof value === 'boolean' || value === 0 || value === 1 || value === null;

/** @param {unknown} value */
const isBytes = (value) => typeof value === 'string' || value instanceof Uint8Array;

/** An object that maps names to values, and is no collection. @param {any} value */
export const isRecord = (value) =>
  Object.prototype.toString.call(value) === '[object Object]' &&
  !(Symbol.iterator in value) &&
  !(Symbol.asyncIterator in value);

/** @type {Kind} */ const FLAG = ['true or false', isFlag];
/** @type {Kind} */ const WHOLE = ['a non-negative integer', isWhole];
/** @type {Kind} */ const TIME = [
  'a number of milliseconds',
  (value) => typeof value === 'number' && !Number.isNaN(value), // a deadline may have passed
];
/** @type {Kind} */ const BYTES = ['text or bytes', isBytes];
/** @type {Kind} */ const CALLBACK = ['a function', (value) => typeof value === 'function'];
/** @type {Kind} */ const CHECKED_WHERE_USED = ['', () => true];

const WEEK_MS = 7 * 86400000;

/** @param {number} low @param {number} high @returns {Kind} */
const between = (low, high) => [
  `an integer from ${low} to ${high}`,
  (value) => isWhole(value) && value >= low && value <= high,
];

/** @param {Kind} kind @param {string[]} names */
const allOf = (kind, names) => Object.fromEntries(names.map((name) => [name, kind]));

/** Flags that are off unless they are given. Switching one off asks for nothing, so any call accepts that. */
const SWITCHES = [
  'previous',
  'recursive',
  'owned',
  'takeOver',
  'keepTtl',
  'convert',
  'sequential',
  'absentOk',
  'meta',
  'reverse',
  'initial',
  'shared',
];

/** Every option of the package. @type {Map<string, Kind>} */
const KINDS = new Map(
  Object.entries({
    ...allOf(FLAG, [...SWITCHES, 'parents', 'values', 'count', 'mounts', 'moves']),
    ...allOf(FLAG, ['untilConsumed', 'refuseWhenFull', 'existOk', 'follow', 'keepExisting']),
    ...allOf(FLAG, ['declare', 'secret', 'types']),
    type: [
      "'text', 'number', 'boolean', 'null' or 'datetime'",
      (value) => ['text', 'number', 'boolean', 'null', 'datetime'].includes(value),
    ],
    ...allOf(FLAG, ['paused', 'orderByKey', 'fair', 'drain', 'handleSignals']),
    ...allOf(WHOLE, ['ttl', 'session', 'minIndex', 'permits', 'group']),
    at: [`${WHOLE[0]}, or a Date`, (value) => isWhole(value) || value instanceof Date],
    after: [`${WHOLE[0]}, or a cursor`, (value) => isWhole(value) || typeof value === 'string'],
    ...allOf(WHOLE, ['keep', 'maxBytes', 'maxMessages', 'topicId']),
    ...allOf(WHOLE, ['queueId', 'maxAttempts', 'maxOpen', 'rate', 'ratePerKey']),
    ...allOf(between(1000, WEEK_MS), ['ratePeriod', 'ratePerKeyPeriod']),
    jitterPercent: ['a whole number from 0 to 100', (value) => isWhole(value) && value <= 100],
    ...allOf(between(0, WEEK_MS), ['backoff', 'maxBackoff', 'delay', 'grace']),
    ...allOf(BYTES, ['value', 'consumer']),
    ...allOf(['a string', (value) => typeof value === 'string'], ['cron', 'zone']),
    ...allOf(CALLBACK, ['onChange', 'onStale']),
    ...allOf(CHECKED_WHERE_USED, ['checkpoint', 'reason', 'headers', 'range', 'guard']),
    limit: [WHOLE[0], (value) => isWhole(value) || value === Infinity],
    depth: ['0, 1 or 2', (value) => [0, 1, 2].includes(value)],
    timeout: TIME,
    stale: ['true, false or a number of milliseconds', (value) => isFlag(value) || isWhole(value)],
    signal: [
      'an AbortSignal',
      (value) => value === null || typeof value.throwIfAborted === 'function',
    ],
    encoding: ['the name of an encoding', (value) => value === null || Buffer.isEncoding(value)],
    key: [BYTES[0], (value) => value === null || isBytes(value)],
    keyFile: ['a path', (value) => value === null || isBytes(value) || value instanceof URL],
    start: [
      "'first', 'last', 'end', an offset or a Date",
      (value) =>
        ['first', 'last', 'end'].includes(value) ||
        isWhole(value) ||
        (value instanceof Date && !Number.isNaN(value.getTime())),
    ],
    lease: between(100, WEEK_MS),
    batch: between(1, 1000),
    concurrency: between(1, 10000),
    jobTimeout: ['a number of milliseconds above 0', (value) => TIME[1](value) && value > 0],
    state: [
      "'held', 'delayed', 'ready' or 'dead'",
      (value) => ['held', 'delayed', 'ready', 'dead'].includes(value),
    ],
  }),
);

/** Options that belong to a whole request. An operation in a transaction cannot have its own. */
const OF_REQUEST = ['timeout', 'signal', 'encoding', 'guard', 'stale', 'minIndex'];

/** Options that contradict each other. */
const CONFLICTS = [
  ['keepTtl', 'takeOver'],
  ['keepTtl', 'convert'],
  ['permits', 'shared'],
  ['initial', 'after'],
  ['keyFile', 'key'],
];

/** Options that make a write depend on the identity of its topic or queue. */
const IDS = ['topicId', 'queueId'];

/** Options for which null means the same as undefined. */
const NULLABLE = ['range', 'at', 'limit', 'value', 'permits', 'group', 'timeout'];

/** @param {unknown} value */
const shown = (value) => inspect(value, { depth: 0, maxStringLength: 40, breakLength: Infinity });

/** Throws unless this is an object whose members can be read by name. @param {any} value @param {string} what @param {string} form */
export function checkObject(value, what, form) {
  if (Object.prototype.toString.call(value) !== '[object Object]') {
    throw new TypeError(`${what} must be ${form}, not ${shown(value)}`);
  }
}

/** Throws if an object has a member with another name. @param {object} object @param {string[]} names */
export function know(object, names) {
  for (const name in object) {
    if (!names.includes(name)) {
      throw new TypeError(`unknown option "${name}"; expected one of: ${names.join(', ')}`);
    }
  }
}

/** @param {string} name @param {unknown} value */
function checkValue(name, value) {
  const kind = KINDS.get(name);
  if (!kind) throw new TypeError(`unknown option "${name}"`);
  if (value === undefined || kind[1](value)) return;
  throw new TypeError(
    `option "${name}" must be ${kind[0]}${name === 'key' ? '' : `, not ${shown(value)}`}`,
  );
}

/**
 * Throws unless a call can honour all of these options.
 * @param {string} call its name @param {any} options @param {string[]} names of those that it honours
 */
export function checkOptions(call, options, names) {
  checkObject(options, `the last argument of ${call}`, 'an object of options');
  /** @param {string} name */
  const asks = (name) =>
    names.includes(name) &&
    (name === 'after' ? options[name] !== undefined : Boolean(options[name]));
  /** A ttl that is null by mistake must not lead to a permanent key. @param {string} name */
  const isNullable = (name) =>
    name === 'ttl' ? !names.includes(name) || options.owned : NULLABLE.includes(name);
  let count = 0;
  for (const name in options) {
    if (options[name] === null && isNullable(name)) continue;
    count++;
    checkValue(name, options[name]);
    if (options[name] === undefined && IDS.includes(name) && call !== 'read') {
      throw new TypeError(`option "${name}" is undefined; leave it out to do without that check`);
    }
    if (names.includes(name)) continue;
    const asksNothing = options[name] === undefined || (SWITCHES.includes(name) && !options[name]);
    if (asksNothing && name !== 'guard') continue;
    const hint =
      OF_REQUEST.includes(name) && !names.includes('signal')
        ? '; in a transaction, pass this option to store.transaction'
        : '; leave it out';
    throw new TypeError(`unknown option "${name}" for ${call}${hint}`);
  }
  const conflict = count > 1 && CONFLICTS.find((pair) => pair.every(asks));
  if (conflict) {
    throw new TypeError(
      `options "${conflict[0]}" and "${conflict[1]}" contradict each other; give only one`,
    );
  }
}

/**
 * Throws if an object comes after the options, where it would be ignored. Arrays are let through, because map and
 * forEach pass one to their callback.
 * @param {ArrayLike<any>} given all arguments of the call @param {number} place of its options, from 0
 */
export function checkSurplus(given, place) {
  for (let i = place + 1; i < given.length; i++) {
    const surplus = given[i];
    if (typeof surplus !== 'object' || surplus === null) continue;
    if (Array.isArray(surplus) || ArrayBuffer.isView(surplus)) continue;
    throw new TypeError(
      `argument ${i + 1} would be ignored: put all options in one object, as argument ${place + 1}`,
    );
  }
}

/**
 * The options among a method's arguments. As the callback of map or forEach, a method with one argument gets an index
 * and the array there, which are not options. A number alone stays an error: it may be meant as a timeout.
 * @param {ArrayLike<any>} given all arguments of the method @param {number} place of its options, from 0 @returns {any}
 */
export function optionsAt(given, place) {
  const options = given[place];
  if (place === 1 && typeof options === 'number' && given[2]?.[options] === given[0]) return {};
  checkSurplus(given, place);
  if (options instanceof AbortController) return { signal: options.signal };
  return options === undefined ? {} : withoutNulls(options);
}

/** Lets the defaults apply to options that are null. @param {any} options */
function withoutNulls(options) {
  if (!NULLABLE.some((name) => options?.[name] === null)) return options;
  /** @type {any} */
  const rest = {};
  for (const name in options) {
    if (options[name] !== null || !NULLABLE.includes(name)) rest[name] = options[name];
  }
  return rest;
}

/**
 * The items of a collection. Text is refused, and so are promises and asynchronous iterables, which would seem empty.
 * @param {any} value @param {string} what @param {string} form @returns {any[]}
 */
export function itemsOf(value, what, form) {
  if (!isBytes(value) && typeof value?.[Symbol.iterator] === 'function') return Array.from(value);
  const hint = value?.then || value?.[Symbol.asyncIterator] ? '; await it first' : '';
  throw new TypeError(`${what} must be ${form}, not ${shown(value)}${hint}`);
}

/**
 * The same for an operation of a transaction. It has no timeout, so the index alone is enough, as Array.from passes it.
 * @template T @param {T} options @returns {T}
 */
export const unlessIndex = (options) =>
  Number.isInteger(options) ? /** @type {T} */ ({}) : options;

/**
 * The signal for a wait on a watch. Callers of an iterator's next, and of a callback of then, may pass any value, so
 * only an argument that tries to limit the wait is read as options.
 * @param {string} call @param {IArguments} given all arguments of the call @returns {AbortSignal | undefined}
 */
export function signalOfWait(call, given) {
  const limits = (/** @type {unknown} */ each) =>
    ['signal', 'timeout', 'aborted'].some((name) => name in Object(each));
  if (![...given].some(limits)) return undefined;
  const options = optionsAt(given, 0);
  checkOptions(call, options, ['signal']);
  return options.signal;
}

/**
 * Checks the options that belong to the request, and returns the others, which belong to its operation.
 * @param {any} options
 */
export function ownOptions(options) {
  checkObject(options, 'the last argument', 'an object of options');
  /** @type {any} */
  const own = {};
  for (const name in options) {
    if (OF_REQUEST.includes(name)) checkValue(name, options[name]);
    else own[name] = options[name];
  }
  return own;
}

/**
 * The locks that guard a write; none without the option. A guard that is undefined is an error, because that is
 * what tryLock gives when it fails.
 * @param {import('../index.js').Options} options
 */
export function guardsOf(options) {
  if (!('guard' in options)) return [];
  const guards = [options.guard]
    .flat()
    .map((guard) =>
      Array.isArray(guard?.path) ? { path: joinPath(guard.path), token: guard.token } : guard,
    );
  if (!guards.length || !guards.every((guard) => isBytes(guard?.path) && isWhole(guard?.token))) {
    throw new TypeError(
      `option "guard" must be a lock or a list of locks, not ${shown(options.guard)}; leave it out to write without a guard`,
    );
  }
  return /** @type {{ path: string, token: number }[]} */ (guards);
}

/**
 * The locks that guard a request, from the values of all its options `guard`.
 * @param {any[]} given
 */
export function guardsAmong(given) {
  /** @type {Map<string, { path: string, token: number }>} */ const guards = new Map();
  for (const guard of given) {
    for (const each of guardsOf({ guard })) guards.set(`${each.token} ${each.path}`, each);
  }
  return [...guards.values()];
}

/**
 * The options of a read that continues in another group. An index means nothing there, but a linearizable read includes
 * that write too.
 * @template {import('../index.js').Options} T @param {T} options @returns {T}
 */
export function elsewhere(options) {
  return options?.minIndex ? { ...options, minIndex: undefined, stale: undefined } : options;
}

/** The protocol's options of a read. @param {import('../index.js').Options} options */
export function reading({ stale, minIndex }) {
  if (!stale && minIndex === undefined) return undefined;
  const map = new Map();
  if (minIndex !== undefined) map.set(4, minIndex);
  if (stale) map.set(5, 2);
  if (typeof stale === 'number') map.set(8, stale);
  return map;
}
