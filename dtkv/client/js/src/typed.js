// Writes that change a directory's `%types`: read its parts, and commit only if all are unchanged.

import { Buffer, isUtf8 } from 'node:buffer';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { KINDS, isNames, isTypesKey, parseTypes, plainForm } from './document.js';
import { DongtingError, codes } from './errors.js';
import { unescape } from './names.js';
import * as op from './operations.js';
import { checkOptions, guardsOf, ownOptions } from './options.js';
import { toText } from './wire.js';

/** @import { Condition, PathLike as Path, Store, Value } from '../index.js' */

/**
 * Without `put`, the path must exist. The members `joins` of `%types` must list its name, and `leaves` must not.
 * @typedef {{ path: string, put?: any, joins: string[], leaves: string[] }} Change
 * @typedef {{ store: Store<any>, timeout: number, valueMax: number }} Context
 * @typedef {Record<string, any>} Part
 */

const PART_BYTES = 256 << 10;
const PAUSE_MS = 50;
const MARKS = ['secret', 'quoted', 'bare', 'single', 'bare_name', 'php', 'mysql', 'systemd'];
const MEMBERS = ['list', ...KINDS, 'order', ...MARKS];

/** @param {string} prefix @param {number} number */
const partPath = (prefix, number) => `${prefix}%types${number ? number + 1 : ''}`;

/** @param {string} a @param {string} b */
const byName = (a, b) => Buffer.compare(Buffer.from(unescape(a)), Buffer.from(unescape(b)));

/** As the node writes it. @param {Part} part */
function encoded(part) {
  const members = Object.entries(part)
    .filter(([member, names]) => names?.length !== 0 || !MEMBERS.includes(member))
    .sort(([a], [b]) => MEMBERS.indexOf(a) - MEMBERS.indexOf(b));
  return JSON.stringify(Object.fromEntries(members));
}

/** @param {Part} part @param {string} member @returns {string[]} */
function namesIn(part, member) {
  if (isNames(part[member])) return part[member] ?? [];
  throw new DongtingError(codes.INVALID_VALUE, `"${member}" in %types must be a list of names`);
}

/** The texts of the new parts. @param {Part[]} old @param {string} name @param {Change} change @param {number} bytesMax */
function edited(old, name, { joins, leaves }, bytesMax) {
  const parts = old.length ? old.map((part) => ({ ...part })) : [{}];
  for (const part of parts) {
    for (const member of leaves) part[member] = namesIn(part, member).filter((x) => x !== name);
  }
  for (const member of joins) {
    if (parts.some((part) => namesIn(part, member).includes(name))) continue;
    const last = parts[parts.length - 1];
    const grown = { ...last, [member]: [...namesIn(last, member), name].sort(byName) };
    if (Buffer.byteLength(encoded(grown)) <= bytesMax) Object.assign(last, grown);
    else parts.push({ [member]: [name] });
  }
  const texts = parts.map(encoded);
  while (texts.at(-1) === '{}') texts.pop(); // readers stop at the first missing part
  return texts;
}

/** The parts of one directory. They may be out of date, so they are used only with their conditions. */
class Known {
  /** @type {Part[]} */ parts = [];
  /** @type {Condition[]} */ conditions = [];
  /** @type {Map<string, Set<string>>} */ #names = new Map();

  /** @param {string} prefix */
  constructor(prefix) {
    this.prefix = prefix;
  }

  /** @param {(path: string) => Promise<any>} stat */
  async read(stat) {
    for (;;) {
      const path = partPath(this.prefix, this.parts.length);
      const node = await stat(path);
      this.conditions.push(node ? { path, index: node.modifyIndex } : { path, exists: false });
      if (!node) return this;
      this.parts.push(parseTypes(path, node.value && isUtf8(node.value) && toText(node.value)));
    }
  }

  /** @param {string} name @param {Change} change */
  agrees(name, { joins, leaves }) {
    /** @param {string} member */
    const lists = (member) => {
      const names =
        this.#names.get(member) ?? new Set(this.parts.flatMap((part) => namesIn(part, member)));
      this.#names.set(member, names);
      return names.has(name);
    };
    return !leaves.some(lists) && joins.every(lists);
  }
}

/** @type {WeakMap<object, Known>} */
const lastKnown = new WeakMap();

/**
 * One attempt's transaction, and the parts unless it changes them.
 * @param {(path: string) => Promise<any>} stat @param {Change} change @param {number} bytesMax @param {Known} [last]
 */
async function plan(stat, change, bytesMax, last) {
  const { path, put } = change;
  /** @type {Condition[]} */ const conditions = [];
  let prefix = path.slice(0, path.lastIndexOf('.') + 1);
  let name = path.slice(prefix.length);
  if (!put) {
    const node = await stat(path);
    if (!node) throw new DongtingError(codes.NOT_FOUND, `${JSON.stringify(path)} does not exist`);
    if (node.topic || node.lock) throw new TypeError('a topic or a lock cannot be masked');
    if (path) conditions.push({ path, createIndex: node.createIndex });
    if (node.directory) [prefix, name] = [path && `${path}.`, '.'];
  }
  const known =
    last?.prefix === prefix && last.agrees(name, change)
      ? last
      : await new Known(prefix).read(stat);
  const then = put ? [put] : [];
  const branches = { if: [...conditions, ...known.conditions], then };
  if (known.agrees(name, change)) return { branches, known };
  const old = known.parts;
  const texts = edited(old, name, change, bytesMax);
  for (let i = 0; i < Math.max(old.length, texts.length); i++) {
    if (!texts[i]) then.push(op.remove(partPath(prefix, i)));
    else if (!old[i] || texts[i] !== encoded(old[i])) {
      then.push(op.put(partPath(prefix, i), texts[i]));
    }
  }
  return { branches };
}

/** @param {Context} context @param {Change} change @param {any} options */
async function commit({ store, timeout, valueMax }, change, options) {
  const shown = JSON.stringify(change.path);
  if (/^@|\p{Surrogate}/u.test(change.path) || isTypesKey(change.path)) {
    throw new TypeError(`${shown} cannot have a type or a mark`);
  }
  const guard = guardsOf(options);
  const deadline = performance.now() + (options.timeout ?? timeout);
  /** @returns {any} */
  const request = () => ({
    signal: options.signal,
    timeout: Math.ceil(deadline - performance.now()),
    encoding: null,
  });
  do {
    const last = lastKnown.get(store);
    const { branches, known } = await plan(
      (path) => store.stat(path, request()),
      change,
      Math.min(PART_BYTES, valueMax),
      last,
    );
    const guarding = guard.length && branches.then.length ? { guard } : {};
    const outcome = await store.transaction(branches, { ...request(), ...guarding });
    if (outcome.succeeded && known) lastKnown.set(store, known);
    else lastKnown.delete(store);
    if (outcome.succeeded) return outcome.results[0];
    if (!known || known !== last) await sleep(Math.random() * PAUSE_MS);
  } while (performance.now() < deadline);
  throw new DongtingError(codes.BUSY, `the types beside ${shown} keep changing`);
}

/** @param {Context} context @param {Path} path @param {Value} value @param {any} options */
export function putTyped(context, path, value, options) {
  const own = ownOptions(options);
  checkOptions('putTyped', own, ['type', 'secret', 'ttl', 'owned', 'parents']);
  const { type, secret, ...rest } = own;
  const put = op.put(path, value, rest);
  const joins = KINDS.filter((kind) => kind === type);
  if (joins.length && !plainForm(toText(value), type)) {
    throw new TypeError(
      `the value for ${JSON.stringify(op.text(path))} does not fit the type ${type}`,
    );
  }
  if (secret) joins.push('secret');
  const leaves = [...KINDS, 'bare'].filter((member) => type && member !== type);
  return commit(context, { path: op.text(path), put, joins, leaves }, options);
}

/** @param {Context} context @param {Path} path @param {any} options */
export async function markSecret(context, path, options) {
  checkOptions('markSecret', ownOptions(options), []);
  await commit(context, { path: op.text(path), joins: ['secret'], leaves: [] }, options);
}
