// The store's operations: what is asked, and how the answer reads.

import { Buffer } from 'node:buffer';
import { decode } from '@msgpack/msgpack';
import { DongtingError, codes } from './errors.js';
import { checked, joinPath } from './names.js';
import { LISTING, asking, done, writing } from './operation.js';
import {
  checkObject,
  checkOptions,
  checkSurplus,
  isRecord,
  isWhole,
  itemsOf,
  know,
  unlessIndex,
} from './options.js';
import * as protocol from './protocol.js';
import { REPLY_TOO_LARGE } from './reasons.js';
import { encode, exact, toBytes, toText } from './wire.js';

/** @import { Options, Value, PathLike as Path, Condition, Expected, Range } from '../index.js' */
/** @import { Operation } from './operation.js' */

const bits = {
  parents: protocol.PARENTS,
  previous: protocol.PREVIOUS,
  recursive: protocol.RECURSIVE,
  owned: protocol.OWNED,
  keepTtl: protocol.KEEP_TTL,
  convert: protocol.CONVERT,
  sequential: protocol.SEQUENTIAL,
  absentOk: protocol.ABSENT_OK,
  takeOver: protocol.TAKE_OVER | protocol.OWNED, // it implies owned
};

const REPLY_LIMIT =
  'the reply would exceed the limit of 4 MiB; ask for fewer values in one request';

/** This bit is set in session ids that clients choose, and clear in those that the cluster assigns. */
export const WISHED = 1n << 63n;

const RESERVED = /\.@(source|removed|(timers|producers)(\.[^.]+)?)$/; // inside a topic

/** Options that say what kind of key to create. */
const OF_NEW_KEY = ['ttl', 'owned', 'sequential'];

const OF_MKDIR = [...OF_NEW_KEY, 'parents', 'previous', 'takeOver', 'keepTtl', 'convert'];

/** The options that each operation honours. `parents` is true of one that creates nothing, whatever its value. */
const honoured = {
  put: [...OF_MKDIR, 'session'],
  putMany: ['parents', 'keepTtl', 'convert', 'sequential'],
  mkdir: OF_MKDIR,
  remove: ['parents', 'previous', 'recursive', 'absentOk'],
  removeMany: ['parents', 'recursive', 'absentOk'],
  removeRange: ['parents', 'previous', 'absentOk'],
  move: ['parents'],
  increment: ['parents', 'keepTtl', 'convert'],
  touch: ['parents'],
  compareAndSet: ['parents', 'previous', 'keepTtl', 'convert'],
  transaction: ['parents'],
  list: [...LISTING, 'count', 'mounts', 'limit'],
};

/** The flags among an operation's options, once all of them are checked. @param {string} operation @param {any} options */
function flags(operation, options) {
  const names = honoured[/** @type {keyof typeof honoured} */ (operation)] ?? [];
  checkOptions(operation, options, names);
  let sum = 0;
  for (const name in options) {
    if (options[name] && names.includes(name)) {
      sum |= bits[/** @type {keyof typeof bits} */ (name)] ?? 0;
    }
  }
  return sum;
}

/** The same for one that creates: missing directories too, unless told otherwise. @param {string} operation @param {Options} options */
const making = (operation, options) =>
  flags(operation, options) | (options.parents === undefined ? bits.parents : 0);

/** @param {unknown} value @param {string} what */
export function whole(value, what) {
  if (isWhole(value)) return value;
  throw new TypeError(`${what} must be a non-negative integer, not ${value}`);
}

const PAST_TIME = 1n << 62n; // marks milliseconds since 1970 in the place of an index
const PAST_INDEX = 1n << 61n; // marks an index that the node may answer from its retained log

/** An index; or a time, as the marked index that stands for it. @param {unknown} value */
function moment(value) {
  if (isWhole(value)) return /** @type {number} */ (value);
  if (!(value instanceof Date)) throw new TypeError(`expected an index or a Date, not ${value}`);
  if (value.getTime() > 0) return PAST_TIME | BigInt(value.getTime());
  throw new TypeError(`a time must be a valid Date after the start of 1970, not ${value}`);
}

/**
 * The ends of a diff. If one is marked, both are.
 * @param {number | Date} from @param {number | Date} to @param {boolean} isMarked
 */
function period(from, to, isMarked = from instanceof Date || to instanceof Date) {
  return [from, to].map((end) =>
    isMarked && !(end instanceof Date) ? PAST_INDEX | BigInt(moment(end)) : moment(end),
  );
}

/** @param {Path} path */
export const text = (path) =>
  Array.isArray(path) ? joinPath(path) : toText(checked(path, 'a path'));

/** @param {unknown} given @param {string} what */
export function nameOf(given, what) {
  const name = toText(checked(given, what));
  if (name && !name.includes('.')) return name;
  throw new TypeError(`${what} must be a name without dots, not "${name}"`);
}

/** @param {unknown} consumer */
export const consumerName = (consumer) => nameOf(consumer, 'a consumer');

/** @param {Value | null} bytes */
const data = (bytes) => checked(bytes, 'a value');

/** @param {string} path */
const parent = (path) => path.slice(0, Math.max(path.lastIndexOf('.'), 0));

/** The two ends of a range, as requests have them. @param {Range} range @returns {(Path | null)[]} */
export function ends(range) {
  checkObject(range, 'a range', '{ from, to } or { prefix }');
  know(range, ['from', 'to', 'prefix']);
  const { from, to, prefix } = range;
  // A prefix that is undefined by mistake is an error below: it must not have all children removed.
  if (!('prefix' in range)) return [text(from ?? ''), to === undefined ? null : text(to)];
  if (from !== undefined || to !== undefined) {
    throw new TypeError('a range takes either "prefix" or "from" and "to", not both');
  }
  const bytes = toBytes(text(/** @type {Path} */ (prefix)));
  const last = bytes.findLastIndex((byte) => byte < 0xff); // no byte follows that one
  return [
    bytes,
    last < 0 ? null : Buffer.concat([bytes.subarray(0, last), Buffer.of(bytes[last] + 1)]),
  ];
}

/** @param {Uint8Array | null} bytes @param {BufferEncoding} [encoding] @returns {any} */
export function value(bytes, encoding) {
  if (bytes === null) return null;
  const buffer = Buffer.from(bytes);
  return encoding ? buffer.toString(encoding) : buffer;
}

/** A node without its metadata. @param {any} item @param {BufferEncoding} [encoding] */
export function bareNode([kind, bytes], encoding) {
  const directory = !!(kind & (protocol.NODE_DIRECTORY | protocol.NODE_MOUNT)); // the value of a mount point is for who follows it
  return {
    value: directory ? null : value(bytes, encoding),
    directory,
    lock: !!(kind & 2),
    temporary: !!(kind & 4),
  };
}

/** A node as users see it. @param {any} item @param {BufferEncoding} [encoding] */
export function node(item, encoding, path = '') {
  if (!item) return undefined;
  const result = nodeWithMeta(item, encoding);
  return item[0] & protocol.NODE_TOPIC && !RESERVED.test(path)
    ? { ...result, topic: true }
    : result;
}

/** @param {any} item @param {BufferEncoding} [encoding] */
function nodeWithMeta(item, encoding) {
  const result = bareNode(item, encoding);
  const meta = item[2];
  if (!meta) return result;
  return {
    ...result,
    createIndex: exact(meta[0]),
    modifyIndex: exact(meta[1]),
    version: exact(meta[2]),
    childVersion: exact(meta[3]),
    createTime: new Date(exact(meta[4])),
    modifyTime: new Date(exact(meta[5])),
    writer: BigInt(meta[6]),
    owner: BigInt(meta[7]),
    ttl: exact(meta[8]),
    left: meta[9] === undefined ? undefined : exact(meta[9]),
  };
}

/**
 * The path that a refusal is about: of many, that of the one that failed.
 * @param {Operation<any>} operation @param {{ code: number, body: any }} reply
 */
export function blamed({ body, parts }, reply) {
  if (reply.code === codes.SPANS_GROUPS) return undefined; // its body has two paths, not results
  /** @type {{ items: any[][], paths: unknown[] }} */
  const all = (reply.body && parts?.(reply.body)) || { items: [[reply.code]], paths: [body[0]] };
  const path = all.paths[all.items.findIndex(([code]) => code === reply.code)];
  return typeof path === 'string' ? path : undefined;
}

/** Items of a directory as users see them. @param {string} path @param {any[][]} items @param {BufferEncoding} [encoding] */
function children(path, items, encoding) {
  return items.map(([bytes, item]) => {
    const name = toText(bytes);
    const at = path ? `${path}.${name}` : name;
    return { name, path: at, ...node(item, encoding, at) };
  });
}

/** What a write did to a node. @param {any} body @param {number} index @param {BufferEncoding} [encoding] */
function replaced(body, index, encoding) {
  return Array.isArray(body) ? { index, previous: node(body, encoding) } : { index };
}

/** The same of one that creates. @param {any} body @param {number} code @param {number} index @param {BufferEncoding} [encoding] */
function written(body, code, index, encoding) {
  const created = code === codes.SUCCESS;
  if (Array.isArray(body)) return { index, previous: node(body, encoding), created };
  return body instanceof Uint8Array ? { index, created, path: toText(body) } : { index, created };
}

/**
 * One of two operations with results of one kind, chosen atomically by a condition.
 * @template T @param {Condition} condition @param {Operation<T>} then @param {Operation<T>} otherwise
 * @returns {Operation<T>}
 */
function either(condition, then, otherwise) {
  const both = transaction({ if: [condition], then: [then], else: [otherwise] });
  return {
    ...both,
    jobs: undefined,
    also: then.also,
    read: (body, code, ...rest) =>
      code === then.also
        ? then.read(null, code, ...rest)
        : both.read(body, code, ...rest).results[0],
  };
}

/**
 * @param {Path} path @param {Value} bytes @param {Options & { session?: bigint }} options
 * @returns {Operation<ReturnType<typeof written>>}
 */
export function put(path, bytes, options = {}) {
  checkSurplus(arguments, 2);
  const { ttl, owned, sequential, session } = options;
  const at = text(path);
  const temporary = ttl !== undefined || owned || options.takeOver;
  if (temporary && session !== undefined) {
    throw new TypeError(
      '"session" cannot be combined with "ttl" or "owned": an attached key lives as long as its session',
    );
  }
  /** @type {Operation<ReturnType<typeof written>>} */
  const operation = {
    number: protocol.PUT,
    body: [at, data(bytes), making('put', options)],
    paths: [sequential ? parent(at) : at],
    write: true,
    read: written,
  };
  if (temporary) {
    operation.number = protocol.PUT_TEMP;
    operation.body.splice(2, 0, ttl ?? 0);
  } else if (session !== undefined) {
    operation.number = protocol.PUT_ATTACHED;
    operation.body.splice(2, 0, session);
    if (session !== 0n) operation.attaches = true;
  }
  return operation;
}

/** @param {Path} path @param {Options} options */
export function mkdir(path, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  const { ttl, owned, sequential } = options;
  const at = text(path);
  const temporary = ttl !== undefined || owned || options.takeOver;
  if (temporary && options.keepTtl && !sequential) {
    throw new TypeError(
      'mkdir renews a temporary directory, so it cannot keep its ttl; leave "keepTtl" out',
    );
  }
  return {
    number: temporary ? protocol.MKDIR_TEMP : protocol.MKDIR,
    body: temporary ? [at, ttl ?? 0, making('mkdir', options)] : [at, making('mkdir', options)],
    paths: [sequential ? parent(at) : at],
    write: true,
    also: codes.DIR_EXISTS,
    read: written,
  };
}

/** @param {Path} path @param {Options} options */
export function remove(path, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  const at = text(path);
  return {
    number: protocol.REMOVE,
    body: [at, flags('remove', options)],
    paths: [parent(at)],
    write: true,
    also: codes.NOT_FOUND,
    /** @type {Operation<{ index: number, previous?: any } | false>['read']} */
    read: (body, code, index, encoding) =>
      code !== codes.NOT_FOUND && replaced(body, index, encoding),
  };
}

/** An end that is missing by mistake would remove more than was meant. @param {Range | 'all'} range */
function endsOfRemoval(range) {
  if (range === 'all') return ends({});
  checkObject(range, 'a range', "{ from, to }, { prefix } or 'all'");
  const given = Object.values(range);
  if (!given.length || given.some((end) => (end ?? '').length === 0)) {
    throw new TypeError(
      "a bound of the range is missing or empty; leave an open end out, or pass 'all' to remove all keys",
    );
  }
  return ends(range);
}

/** @param {Path} path @param {Range | 'all'} range @param {Options} options */
export function removeRange(path, range, options = {}) {
  checkSurplus(arguments, 2);
  const at = text(path);
  if (options.recursive) {
    throw new TypeError(
      'removeRange does not take "recursive": it removes only keys, and leaves directories',
    );
  }
  const bounds = endsOfRemoval(range);
  const how = flags('removeRange', options);
  return writing(protocol.RANGE_REMOVE, [at, ...bounds, how], (body, code, index, encoding) => ({
    index,
    count: exact(body[2]),
    ...(options.previous && { previous: children(at, body[0], encoding) }),
  }));
}

/** @param {Path} from @param {Path} to @param {Options} options */
export function move(from, to, options = {}) {
  checkSurplus(arguments, 2);
  const paths = [text(from), text(to)];
  const body = [...paths, making('move', options ?? {})];
  return { number: protocol.MOVE, body, paths: paths.map(parent), write: true, read: done };
}

/** @param {Path} path @param {Options} options */
export function get(path, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  const at = text(path);
  return {
    number: protocol.GET,
    body: [at, flags('get', options)],
    paths: [at],
    write: false,
    also: codes.NOT_FOUND,
    /** @type {Operation<any>['read']} */
    read: (body, code, index, encoding) => (body ? value(body[1], encoding) : undefined),
  };
}

/** @param {Path} path @param {Options} options */
export function stat(path, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  const at = text(path);
  return {
    number: protocol.GET,
    body: [at, flags('stat', options) | protocol.META],
    paths: [at],
    write: false,
    also: codes.NOT_FOUND,
    /** @type {Operation<any>['read']} */
    read: (body, code, index, encoding) => node(body, encoding, at),
  };
}

/** @param {Path} path @param {number | bigint} delta @param {Options} options */
export function increment(path, delta = 1, options = {}) {
  checkSurplus(arguments, 2);
  const at = text(path);
  const how = making('increment', options ?? {});
  return writing(protocol.INCREMENT, [at, delta, how], (body) => BigInt(body[0]));
}

/** @param {Path} path @param {number} ttl in ms @param {Options} options */
export function touch(path, ttl, options = {}) {
  checkSurplus(arguments, 2);
  const at = text(path);
  flags('touch', options);
  return writing(protocol.UPDATE_TTL, [at, whole(ttl, 'a ttl')], done);
}

/** What compareAndSet compares, in the order of the protocol's numbers. */
const expectations = ['value', 'version', 'index'];

/** The other members of what put, remove, stat and list return. */
const besideExpectations = [
  'created',
  'previous',
  'path',
  'name',
  'directory',
  'lock',
  'temporary',
  'topic',
  'createIndex',
  'modifyIndex',
  'childVersion',
  'createTime',
  'modifyTime',
  'writer',
  'owner',
  'ttl',
  'left',
];

/**
 * The conditions of compareAndSet, as names and operands.
 * @param {any} expected @returns {[string, any][]}
 */
function conditionsOf(expected) {
  if (expected === null) return [['value', null]];
  const form = 'null, { value }, { version } or { index }';
  checkObject(expected, 'the condition of compareAndSet', form);
  const present = expectations.filter((name) => name in expected);
  if (!present.length) {
    throw new TypeError(
      `the condition of compareAndSet must be ${form}, not { ${Object.keys(expected).join(', ')} }`,
    );
  }
  const known = [...expectations, ...besideExpectations];
  const other = Object.keys(expected).find((name) => !known.includes(name));
  if (other !== undefined) {
    throw new TypeError(
      `compareAndSet cannot compare "${other}"; pass only what must match, such as { value, version }`,
    );
  }
  if (present.some((name) => expected[name] === undefined)) {
    throw new TypeError(
      'a condition of compareAndSet is undefined; leave it out, or pass null to require a missing key',
    );
  }
  if (present.length > 1 && expected.value === null) {
    throw new TypeError('a condition of compareAndSet is null; leave it out');
  }
  return present.map((name) => [
    name,
    name === 'value' && expected.value === null ? null : operandOf(name, expected[name]),
  ]);
}

/** An operand that is missing must not travel as nil, which means "not there". @param {string} name @param {unknown} operand */
function operandOf(name, operand) {
  return name === 'value'
    ? checked(operand, 'the value of a condition')
    : whole(operand, `"${name}" in a condition`);
}

/** @param {Path} path @param {Expected} expected @param {Value | null} bytes @param {Options} options */
export function compareAndSet(path, expected, bytes, options = {}) {
  checkSurplus(arguments, 3);
  const at = text(path);
  const asked = conditionsOf(expected);
  const isRemoval = bytes === null;
  options ??= {};
  if (isRemoval) {
    // No key can be created, and none gets a new lifetime.
    options = Object.fromEntries(
      Object.entries(options).filter(([name]) => !OF_NEW_KEY.includes(name)),
    );
  }
  const rest = [isRemoval ? null : data(bytes), making('compareAndSet', options)];
  /** @param {[string, any]} condition @returns {Operation<{ index: number, previous?: any } | false>} */
  const comparing = ([name, operand]) => ({
    number: protocol.COMPARE_AND_SET,
    body: [at, expectations.indexOf(name), operand, ...rest],
    paths: [at],
    write: true,
    also: codes.CAS_MISMATCH,
    read: (body, code, index, encoding) =>
      code !== codes.CAS_MISMATCH && replaced(body, index, encoding),
  });
  // No key has this index, so the write fails in the usual way if a further condition does not hold.
  const failing = comparing(['index', Number.MAX_SAFE_INTEGER]);
  return asked
    .slice(1)
    .reduce(
      (sofar, each) =>
        either(/** @type {Condition} */ ({ path: at, [each[0]]: each[1] }), sofar, failing),
      comparing(asked[0]),
    );
}

/** @param {Path[]} paths @param {Options} options */
export function getMany(paths, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  const all = itemsOf(paths, 'paths', 'an array').map(text);
  return {
    number: protocol.BATCH_GET,
    body: [all, flags('getMany', options)],
    paths: all,
    write: false,
    /** @type {Operation<any[]>['read']} */
    read: (body, code, index, encoding, applied) =>
      body.map((/** @type {any[]} */ [each, item], /** @type {number} */ i) => {
        if (!each || each === codes.NOT_FOUND) return item ? value(item[1], encoding) : undefined;
        const error =
          each === codes.BATCH_TOO_LARGE
            ? new DongtingError(each, `${all[i]}: ${REPLY_LIMIT}`, { reason: REPLY_TOO_LARGE })
            : new DongtingError(each, all[i]);
        if (applied) return error;
        throw error;
      }),
  };
}

/** The paths and values that putMany was given. @param {any} entries @returns {[Path, Value][]} */
function pairsOf(entries) {
  if (isRecord(entries)) return Object.entries(entries);
  const pairs = itemsOf(entries, 'entries', 'an object, a Map or an array of [path, value] pairs');
  const wrong = pairs.findIndex(
    (pair) => !Array.isArray(pair) || pair.slice(2).some((more) => more !== undefined),
  );
  if (wrong < 0) return pairs;
  throw new TypeError(
    `entry ${wrong + 1} must be a [path, value] pair; to give each key its own options, use a transaction of op.put`,
  );
}

/** @param {Iterable<[Path, Value]> | Record<string, Value>} entries @param {Options} options */
export function putMany(entries, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  const pairs = pairsOf(entries);
  const paths = pairs.map(([path]) => text(path));
  const items = pairs.map(([, bytes], i) => [paths[i], data(bytes)]);
  return {
    number: protocol.BATCH_PUT,
    body: [items, making('putMany', options ?? {}) | protocol.ATOMIC],
    paths,
    write: true,
    parts: (/** @type {any[][]} */ items) => ({ items, paths }),
    read: done,
  };
}

/** @param {Path[]} paths @param {Options} options */
export function removeMany(paths, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  const all = itemsOf(paths, 'paths', 'an array').map(text);
  return {
    number: protocol.BATCH_REMOVE,
    body: [all, flags('removeMany', options) | protocol.ATOMIC],
    paths: all.map(parent),
    write: true,
    parts: (/** @type {any[][]} */ items) => ({ items, paths: all }),
    read: done,
  };
}

/** Number and operand of what a transaction asks. @type {Record<string, number>} */
const conditions = {
  version: 2,
  index: 3,
  value: 4,
  token: 5,
  childVersion: 6,
  createIndex: 7,
  topicEnd: 10,
};

// What can be compared, and how, in the order of the protocol's numbers.
const fields = ['version', 'index', 'createIndex', 'value', 'owner'];
const relations = ['equal', 'notEqual', 'less', 'greater'];

/** Is this an operand that names its relation? @param {unknown} operand */
const relates = (operand) =>
  typeof operand === 'object' && operand !== null && !(operand instanceof Uint8Array);

/** @param {string} name @param {any} operand */
function comparison(name, operand) {
  const [[relation, given] = ['', undefined], ...more] = Object.entries(
    relates(operand) ? operand : { equal: operand },
  );
  if (!fields.includes(name)) {
    throw new TypeError(`"${name}" cannot be compared; expected one of: ${fields.join(', ')}`);
  }
  if (!relations.includes(relation) || more.length) {
    throw new TypeError(`a comparison must have exactly one of ${relations.join(', ')}`);
  }
  return [fields.indexOf(name), relations.indexOf(relation), operandOf(name, given)];
}

/** @param {Condition & { range?: Range }} condition */
function holds(condition) {
  if ('position' in condition) {
    know(condition, ['path', 'consumer', 'position']);
    const { path, consumer, position } = condition;
    return [11, `${text(path)}.${consumerName(consumer)}`, operandOf('position', position)];
  }
  const { path, range, ...asked } = condition;
  if (range === undefined && 'range' in condition) {
    throw new TypeError(
      'a condition has "range: undefined"; write "range: {}" to check all children, or leave "range" out',
    );
  }
  const [[name, operand] = ['', undefined], ...more] = Object.entries(asked);
  if (!name || more.length) {
    throw new TypeError(
      'a condition must have exactly one test, such as "value" or "version"; use a separate condition for each test',
    );
  }
  if (range !== undefined) return [9, text(path), [...comparison(name, operand), ...ends(range)]];
  if (name === 'owner' || relates(operand)) return [8, text(path), comparison(name, operand)];
  if (name === 'exists') {
    if (typeof operand !== 'boolean') {
      throw new TypeError(`"exists" in a condition must be true or false, not ${operand}`);
    }
    if (operand && !text(path)) {
      throw new TypeError('the path of a condition is empty, so it always exists; leave it out');
    }
    return [operand ? 0 : 1, text(path)];
  }
  if (!Object.hasOwn(conditions, name)) throw new TypeError(`unknown condition "${name}"`);
  return [conditions[name], text(path), operandOf(name, operand)];
}

/** @param {any} branches */
function checkBranches(branches) {
  checkObject(branches, 'a transaction', '{ if, then, else }');
  know(branches, ['if', 'then', 'else']);
  if ('if' in branches && !Array.isArray(branches.if)) {
    throw new TypeError(
      `"if" must be a list of conditions, not ${branches.if}; leave it out for none`,
    );
  }
  for (const condition of branches.if ?? []) {
    checkObject(condition, 'a condition', 'an object with a path');
  }
  for (const name of ['then', 'else']) {
    const { [name]: list = [] } = branches;
    if (!Array.isArray(list) || !list.every((operation) => Array.isArray(operation?.paths))) {
      throw new TypeError(
        `"${name}" must be a list of operations made by op.put, op.get and the like`,
      );
    }
  }
}

/**
 * @param {{ if?: Condition[], then?: Operation<any>[], else?: Operation<any>[] }} branches
 * @param {Options} options
 */
export function transaction(branches, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  checkBranches(branches);
  if (options.parents !== undefined && !options.parents) {
    throw new TypeError('a transaction does not take "parents"; set it on the operations');
  }
  const { if: questions = [], then = [], else: otherwise = [] } = branches;
  const all = [...then, ...otherwise];
  const write = all.some((operation) => operation.write);
  /** @param {boolean} succeeded */
  const branch = (succeeded) => (succeeded ? then : otherwise);
  /** One in another travels packed, and so does its answer. @param {Operation<any>[]} list */
  const asked = (list) =>
    list.map(({ number, body }) => [number, number === protocol.TRANSACTION ? encode(body) : body]);
  return {
    number: protocol.TRANSACTION,
    body: [questions.map(holds), asked(then), asked(otherwise), flags('transaction', options)],
    paths: [...questions.map(({ path }) => text(path)), ...all.flatMap(({ paths }) => paths)],
    write,
    jobs: all.flatMap(({ jobs }) => jobs ?? []),
    guards: all.flatMap(({ guards }) => guards ?? []),
    ...(all.some(({ attaches }) => attaches) && { attaches: true }),
    /** @type {Operation<any>['parts']} */
    parts: ([succeeded, items]) => ({ items, paths: branch(succeeded).map(({ body }) => body[0]) }),
    /** @type {Operation<{ succeeded: boolean, results: any[], index: number }>['read']} */
    read: (body, code, index, encoding, applied) => {
      const [succeeded, items] =
        body instanceof Uint8Array ? decode(body, { useBigInt64: true }) : body;
      const results = branch(succeeded).map(({ read }, i) =>
        read(items[i][1], items[i][0], index, encoding, applied || write),
      );
      return { succeeded, results, index };
    },
  };
}

/**
 * A page of what is in a directory.
 * @param {Path} path
 * @param {Options & { values?: boolean, meta?: boolean, count?: boolean, mounts?: boolean,
 *   range?: Range, reverse?: boolean, at?: number | Date, limit?: number }} options
 * @param {Uint8Array} [after] the page before, as it said
 */
export function list(path, options = {}, after = undefined) {
  checkSurplus(arguments, 1);
  if (Number.isInteger(options)) [options, after] = [{}, undefined]; // the index and the array of map
  const { values = true, meta, count, mounts, reverse } = options;
  const range = options.range ?? undefined;
  const past = options.at ? moment(options.at) : undefined;
  const limit = options.limit === Infinity ? undefined : options.limit;
  if (meta && !values) {
    throw new TypeError('"meta" brings the values too; leave "values: false" out');
  }
  // A node would read the current state.
  if (!past && isWhole(options.at)) {
    throw new TypeError('option "at" must be 1 or more; leave it out to read the current state');
  }
  const at = text(path);
  let what = values ? 0 : protocol.KEYS_ONLY;
  if (count) what = protocol.COUNT_ONLY;
  else if (mounts) what = protocol.MOUNTS_ONLY | protocol.KEYS_ONLY;
  else if (meta) what = protocol.META;
  const how = flags('list', options) | what | (reverse ? protocol.REVERSE : 0);
  // Only list goes below the children, and only range_list goes backwards or into the past.
  const ranged = range !== undefined || reverse || past !== undefined;
  if (ranged && options.recursive) {
    throw new TypeError(
      '"range", "reverse" and "at" apply to the children of one directory, and cannot be used with "recursive"',
    );
  }
  const bounds = ends(range === undefined ? {} : range);
  if (after) bounds[reverse ? 1 : 0] = after;
  return {
    number: ranged ? protocol.RANGE_LIST : protocol.LIST,
    body: ranged ? [at, ...bounds, how, limit, null, past] : [at, how, limit, null, after ?? null],
    paths: [at],
    write: false,
    replays: options.at instanceof Date,
    /** @type {Operation<{ items: any[], next: Uint8Array | null, count: number }>['read']} */
    read: ([items, next, number], code, index, encoding) => ({
      items: children(at, items, encoding),
      next,
      count: exact(number),
    }),
  };
}

const kinds = ['', 'created', 'removed', 'changed'];

/**
 * A page of what became of nodes between two indexes.
 * @param {Path} path @param {number | Date} from @param {number | Date} to @param {Options} options
 * @param {Uint8Array} [after]
 */
export function diff(path, from, to = 0, options = {}, after = undefined) {
  checkSurplus(arguments, 3);
  const at = text(path);
  const rest = [...period(from, to ?? 0), flags('diff', options), null, after ?? null];
  const operation = asking(
    protocol.DIFF,
    [at, ...rest],
    ([items, next], code, index, encoding) => ({
      items: items.map((/** @type {any[]} */ [kind, name, before, now]) => ({
        type: kinds[kind],
        path: toText(name),
        before: node(before, encoding)?.value,
        after: node(now, encoding)?.value,
      })),
      next,
    }),
  );
  return { ...operation, replays: from instanceof Date || to instanceof Date };
}

/** The value at an older index or time. @param {Path} path @param {number | Date} index @param {Options} options */
export function getAt(path, index, options = {}) {
  checkSurplus(arguments, 2);
  const body = [text(path), moment(index), flags('getAt', options)];
  return { ...get(path), number: protocol.GET_AT, body, replays: index instanceof Date };
}

const states = ['absent', 'key', 'directory', 'erased', 'unknown'];

/**
 * A page of a diff that lists each write.
 * @param {Path} path @param {number | Date} since @param {number | Date} until @param {Options} options
 * @param {Uint8Array} [after]
 */
export function log(path, since, until = 0, options = {}, after = undefined) {
  checkSurplus(arguments, 3);
  flags('diff', options);
  /** @type {[string, ...unknown[]]} */
  const body = [
    text(path),
    ...period(since, until ?? 0, true),
    protocol.PREVIOUS,
    null,
    after ?? null,
  ];
  const kind = (/** @type {any} */ state) => (state instanceof Uint8Array ? 'key' : states[state]);
  const operation = asking(protocol.DIFF, body, ([items], code, index, encoding) => {
    const value = (/** @type {any} */ state) =>
      state instanceof Uint8Array ? node([0, state], encoding)?.value : undefined;
    return {
      items: items.map((/** @type {any[]} */ [at, ms, , writer, message, , name, before, now]) => ({
        index: exact(at),
        time: new Date(exact(ms)),
        writer: toText(writer),
        message: toText(message),
        path: toText(name),
        beforeKind: kind(before),
        before: value(before),
        afterKind: kind(now),
        after: value(now),
      })),
    };
  });
  return { ...operation, replays: true };
}

/** @param {number} index @param {Options} options */
export function forget(index, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  flags('forget', options);
  const body = [whole(index, 'an index')];
  return { number: protocol.FORGET, body, paths: [], write: true, read: done };
}

/** @param {number | bigint} number @param {number} ttl in ms @param {Options} options */
export function openSession(number, ttl, options = {}) {
  checkSurplus(arguments, 2);
  flags('openSession', options);
  /** @type {Operation<bigint>['read']} */
  const read = ([id]) => BigInt(id);
  const body = [WISHED | BigInt(number), whole(ttl, 'a ttl')];
  return { number: protocol.SESSION_OPEN_AS, body, paths: [], write: true, plain: true, read };
}

/** No write, in that it may be sent again. @param {bigint} id @param {Options} options */
export function keepSession(id, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  flags('keepSession', options);
  const body = [whole(id, 'a session id')];
  return {
    number: protocol.SESSION_KEEPALIVE,
    body,
    paths: [],
    write: false,
    read: () => undefined,
  };
}

/** @param {bigint} id @param {Options} options */
export function closeSession(id, options = {}) {
  checkSurplus(arguments, 1);
  options = unlessIndex(options);
  flags('closeSession', options);
  const body = [whole(id, 'a session id')];
  return { number: protocol.SESSION_CLOSE, body, paths: [], write: true, plain: true, read: done };
}

/** A session with a page of its paths. @param {bigint} id @param {Options} options @param {Uint8Array} [after] */
export function sessionInfo(id, options = {}, after = undefined) {
  checkSurplus(arguments, 1);
  if (Number.isInteger(options)) [options, after] = [{}, undefined]; // the index and the array of map
  flags('sessionInfo', options);
  return {
    number: protocol.SESSION_GET,
    body: [whole(id, 'a session id'), after],
    paths: [],
    write: false,
    /** @type {Operation<{ ttl: number, left: number, paths: string[], next: Uint8Array | null }>['read']} */
    read: ([[, ttl, left], paths, next]) => ({
      ttl: exact(ttl),
      left: exact(left),
      paths: paths.map(toText),
      next,
    }),
  };
}

/** @param {number} number @param {Uint8Array | string} bytes @param {boolean} write @param {Options} options */
export function command(number, bytes, write, options = {}) {
  checkSurplus(arguments, 3);
  flags(write ? 'command' : 'query', options);
  return {
    number: write ? protocol.COMMAND : protocol.QUERY,
    body: [number, bytes],
    paths: [],
    write,
    /** @type {Operation<{ number: number, bytes: any }>['read']} */
    read: ([answer, data], code, index, encoding) => ({
      number: Number(answer),
      bytes: value(data, encoding),
    }),
  };
}

/** @param {Options} options @returns {Operation<Record<string, unknown>>} */
export function status(options = {}) {
  checkSurplus(arguments, 0);
  flags('status', options);
  return { number: protocol.STATUS, body: [], paths: [], write: false, read: (body) => body };
}
