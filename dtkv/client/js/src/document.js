// Keys and directories as one typed, frozen value (docs/reference/FORMATS.md). Pure.
//
// Each directory remembers its members and which children have changed since. A write costs only its changes. The value
// is built on demand, copies only the directories above a change, and shares all others with the previous value.

import { Buffer } from 'node:buffer';
import { DongtingError, codes } from './errors.js';
import { unescape } from './names.js';

/** Text, bytes that are not UTF-8, or null for a directory. @typedef {string | Buffer | null} Stored */

export const KINDS = ['number', 'boolean', 'null', 'datetime'];
const TYPES = /^%types([2-9]|[1-9]\d+)?$/;
const INDEX = /^(0|[1-9]\d*)$/;
const NUMBER = /^([ \t]*-?((0|[1-9]\d*)(\.\d*)?|\.\d+)([eE][-+]?\d+)?[ \t]*|-?inf|nan)$/;
const BOOLEAN =
  /^[ \t\f\r\n]*(?:(true|yes|on|t|y|1|enabled)|false|no|off|f|n|0|disabled)[ \t\f\r\n]*$/i;
const MINUTE = String.raw`([01]\d|2[0-3]):[0-5]\d`;
const TIME = String.raw`${MINUTE}:([0-5]\d|60)(\.\d+)?`;
const DATE = new RegExp(
  String.raw`^(${TIME}|\d{4}-\d\d-\d\d([T ]${TIME}(Z|[-+]${MINUTE})?)?)$`,
  'i',
);

const quoted = JSON.stringify;

/** For names that differ only in a decimal number. @param {string} a @param {string} b */
const byNumber = (a, b) => a.length - b.length || (a < b ? -1 : 1);

/** @param {string} path */
export const isTypesKey = (path) => TYPES.test(path.slice(path.lastIndexOf('.') + 1));

/** @param {string} text */
function isDate(text) {
  const day = text.slice(0, 10);
  return DATE.test(text) && (text[2] === ':' || new Date(day).toJSON()?.startsWith(day));
}

/** By the rule of protocol_scalar.h; undefined if the value is read as text. @param {string} value @param {string} kind */
export function plainForm(value, kind) {
  if (kind === 'boolean') {
    const found = BOOLEAN.exec(value);
    return found ? String(Boolean(found[1])) : undefined;
  }
  const line = /^([^\r\n]+)[\r\n]*$/.exec(value)?.[1] ?? '';
  const fits =
    kind === 'number' ? NUMBER.test(line) : kind === 'null' ? line === 'null' : isDate(line);
  return fits ? line.trim() : undefined;
}

/** @param {string | Buffer} value @param {string} [kind] */
function scalar(value, kind) {
  const plain = kind && typeof value === 'string' && plainForm(value, kind);
  if (!plain) return value;
  if (kind !== 'number') return kind === 'datetime' ? plain : JSON.parse(plain);
  const number = Number(plain.replace('inf', 'Infinity'));
  return !Number.isSafeInteger(number) && /^-?\d+$/.test(plain) ? BigInt(plain) : number;
}

/** @param {unknown} list */
export const isNames = (list = []) =>
  Array.isArray(list) && list.every((x) => typeof x === 'string');

/** @param {string} path @param {unknown} text */
export function parseTypes(path, text) {
  try {
    const types = JSON.parse(typeof text === 'string' ? text : '');
    const isObject = types instanceof Object && !Array.isArray(types);
    const hasFlag = isObject && [undefined, true, false].includes(types.list);
    if (hasFlag && KINDS.every((kind) => isNames(types[kind]))) return types;
  } catch {
    // It is reported below.
  }
  throw new DongtingError(
    codes.INVALID_VALUE,
    `${quoted(path)} must be a JSON object such as {"list":true,"number":["0"]}`,
  );
}

/** By segment. @param {any[]} parts @returns {Map<string, string>} */
function kindsIn(parts) {
  const kinds = new Map();
  for (const part of parts) {
    for (const kind of KINDS) for (const segment of part[kind] ?? []) kinds.set(segment, kind);
  }
  return kinds;
}

class Directory {
  /** @type {Map<string, string | Buffer | Directory>} */ children = new Map(); // by segment
  /** @type {Set<string>} */ changed = new Set(); // segments; cleared only when `render` succeeds
  /** @type {Map<string, string>} */ #kinds = new Map(); // by segment
  #hasListType = false;
  /** @type {string[]} */ #order = []; // the segments whose order is stored
  /** @type {Map<string, string>} */ #segments = new Map(); // by name

  // The last valid state. It changes only once the whole document has been checked.
  #isList = false;
  /** @type {Map<string, unknown>} */ #members = new Map(); // by name: scalars and directories
  /** @type {string[] | undefined} */ #listed; // the names that come first; undefined while the members are sorted
  /** @type {string[]} */ #indexes = []; // the names in a list that has been built
  /** @type {unknown} */ #value; // undefined until it is built

  get value() {
    return (this.#value ??= Object.freeze(this.#build()));
  }

  /** In a list, the name is a position. @param {string} name */
  member(name) {
    if (!this.#isList || !Array.isArray(this.value)) return this.#members.get(name);
    return INDEX.test(name) ? this.#members.get(this.#indexes[Number(name)]) : undefined;
  }

  /** @param {string} prefix @param {(() => void)[]} commits gets the functions that apply the changes */
  check(prefix, commits) {
    if (!this.changed.size) return;
    const hasNewTypes = [...this.changed].some((segment) => TYPES.test(segment));
    if (hasNewTypes) this.#readTypes(prefix);
    const changes = new Map();
    for (const segment of this.changed) {
      if (!TYPES.test(segment)) this.#update(changes, prefix, segment, commits);
    }
    commits.push(() => this.#commit(changes, hasNewTypes));
  }

  /** @param {Map<string, unknown>} changes by name; undefined removes @param {boolean} needsSorting */
  #commit(changes, needsSorting) {
    for (const [name, member] of changes) {
      needsSorting ||= !this.#members.has(name);
      if (member === undefined) this.#members.delete(name);
      else this.#members.set(name, member);
    }
    if (needsSorting) {
      this.#listed = this.#order.filter((segment) => this.children.has(segment)).map(unescape);
    }
    this.#isList = this.#hasListType;
    this.#value = undefined;
    this.changed.clear();
  }

  #build() {
    if (this.#isList && this.#members.keys().every((name) => INDEX.test(name))) {
      this.#indexes = [...this.#members.keys()].sort(byNumber);
      return this.#indexes.map((name) => valueOf(this.#members.get(name)));
    }
    if (this.#listed) this.#sort(this.#listed);
    // This is twice as fast as Object.fromEntries. Without a prototype, "__proto__" is an ordinary name.
    const object = Object.create(null);
    this.#members.forEach((member, name) => (object[name] = valueOf(member)));
    return Object.setPrototypeOf(object, Object.prototype);
  }

  /** @param {string[]} listed */
  #sort(listed) {
    const sorted = new Map();
    for (const name of listed.concat([...this.#members.keys()].sort())) {
      const member = this.#members.get(name);
      if (member !== undefined) sorted.set(name, member);
    }
    [this.#members, this.#listed] = [sorted, undefined];
  }

  /** @param {string} prefix */
  #readTypes(prefix) {
    const segments = [...this.children.keys()].filter((each) => TYPES.test(each)).sort(byNumber);
    const parts = segments.map((each) => parseTypes(prefix + each, this.children.get(each)));
    const kinds = kindsIn(parts);
    for (const segment of this.children.keys()) {
      if (kinds.get(segment) !== this.#kinds.get(segment)) this.changed.add(segment);
    }
    this.#kinds = kinds;
    this.#hasListType = parts.some((part) => part.list);
    this.#order = parts.flatMap((part) => (Array.isArray(part.order) ? part.order : []));
  }

  /** @param {Map<string, unknown>} changes @param {string} prefix @param {string} segment @param {(() => void)[]} commits */
  #update(changes, prefix, segment, commits) {
    const [name, child] = [unescape(segment), this.children.get(segment)];
    const other = this.#segments.get(name) ?? segment;
    if (other !== segment && this.children.has(other)) {
      if (child === undefined) return;
      const both = `${quoted(prefix + segment)} and ${quoted(prefix + other)}`;
      throw new DongtingError(codes.INVALID_VALUE, `${both} have the same name`);
    }
    if (child === undefined) {
      this.#segments.delete(name);
      changes.set(name, undefined);
      return;
    }
    this.#segments.set(name, segment);
    const isDirectory = child instanceof Directory;
    if (isDirectory) child.check(`${prefix}${segment}.`, commits);
    changes.set(name, isDirectory ? child : scalar(child, this.#kinds.get(segment)));
  }
}

/** @param {unknown} member @returns {any} */
export const valueOf = (member) => (member instanceof Directory ? member.value : member);

/** The part of a member's value that the names lead to. Of the directories on the way, only lists are built. @param {unknown} member @param {string[]} names */
export function find(member, names) {
  for (const name of names) {
    if (!(member instanceof Directory)) return undefined;
    member = member.member(name);
  }
  return valueOf(member);
}

/** The subtree at a root. All paths are whole paths at or below it, or paths for which `isTypes` is true. */
export class Document {
  #root;
  #prefix;
  #above; // the root without its last segment
  /** @type {Map<string, Stored>} */ #keys = new Map();
  #top = new Directory();

  /** @param {string} root */
  constructor(root) {
    this.#root = root;
    this.#prefix = root && `${root}.`;
    this.#above = root.slice(0, root.lastIndexOf('.') + 1);
    this.parent = this.#above.slice(0, -1);
  }

  /** Whether the path is a `%types` key in the same directory as the root. @param {string} path */
  isTypes(path) {
    return path.startsWith(this.#above) && TYPES.test(path.slice(this.#above.length));
  }

  /** Whether the root is a key, whose type is kept in its directory. */
  get needsTypes() {
    return (this.#keys.get(this.#root) ?? null) !== null && !this.isTypes(this.#root);
  }

  /** @param {string} path */
  #isBelow(path) {
    return path !== this.#root && path.startsWith(this.#prefix);
  }

  /** @param {string} path @param {Stored} value */
  set(path, value) {
    const old = this.#keys.get(path);
    if (Buffer.isBuffer(old) && Buffer.isBuffer(value) ? old.equals(value) : old === value) return;
    this.#keys.set(path, value);
    if (!this.#isBelow(path)) return;
    const segments = path.slice(this.#prefix.length).split('.');
    let directory = this.#top;
    for (const [i, segment] of segments.entries()) {
      directory.changed.add(segment);
      const { children } = directory;
      const child = children.get(segment);
      if (i === segments.length - 1 && value !== null) children.set(segment, value);
      else if (child instanceof Directory) directory = child;
      else children.set(segment, (directory = new Directory()));
    }
  }

  /** The children of a directory have to be deleted too, in any order. @param {string} path */
  delete(path) {
    if (!this.#keys.delete(path) || !this.#isBelow(path)) return;
    const segments = path.slice(this.#prefix.length).split('.');
    let directory = this.#top;
    for (const [i, segment] of segments.entries()) {
      directory.changed.add(segment);
      const child = directory.children.get(segment);
      if (i === segments.length - 1) directory.children.delete(segment);
      else if (child instanceof Directory) directory = child;
      else return;
    }
  }

  /** @param {Map<string, Stored>} keys */
  replace(keys) {
    for (const path of this.#keys.keys()) if (!keys.has(path)) this.delete(path);
    for (const [path, value] of keys) this.set(path, value);
  }

  /** A scalar or a directory, for `valueOf` and `find`. After INVALID_VALUE, the last result keeps its value. @returns {unknown} */
  render() {
    const value = this.#keys.get(this.#root) ?? null;
    if (value === null) {
      /** @type {(() => void)[]} */ const commits = [];
      this.#top.check(this.#prefix, commits);
      for (const commit of commits) commit();
      return this.#top;
    }
    const paths = [...this.#keys.keys()].filter(
      (path) => path !== this.#root && this.isTypes(path),
    );
    const kinds = kindsIn(paths.sort().map((path) => parseTypes(path, this.#keys.get(path))));
    return scalar(value, kinds.get(this.#root.slice(this.#above.length)));
  }
}
