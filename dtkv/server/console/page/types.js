// The types of keys, as the node reports them for each directory.

import { decoded, parent } from './format.js';
import { read } from './stale.js';

const REFRESH_MS = 30000;
const KNOWN_MAX = 2000; // directories

const DAY = String.raw`\d{4}-\d\d-\d\d`;
const MINUTE = String.raw`([01]\d|2[0-3]):[0-5]\d`;
const TIME = String.raw`${MINUTE}:([0-5]\d|60)(\.\d+)?`;
const DATE = new RegExp(`^(${TIME}|${DAY}([Tt ]${TIME}([Zz]|[-+]${MINUTE})?)?)$`);
const NUMBER = /^([ \t]*-?((0|[1-9]\d*)(\.\d*)?|\.\d+)([eE][-+]?\d+)?[ \t]*|-?inf|nan)$/;
const BOOLEAN =
  /^[ \t\f\r\n]*(true|yes|on|t|y|1|enabled|false|no|off|f|n|0|disabled)[ \t\f\r\n]*$/i;

/** A value without its final line ends, or nothing if it has several lines. @param {string} text */
const line = (text) => /^([^\r\n]+)[\r\n]*$/.exec(text)?.[1] ?? '';

/** @param {string} text */
function isDate(text) {
  if (!DATE.test(text)) return false;
  const day = text.slice(0, 10);
  return text[2] === ':' || Boolean(new Date(day).toJSON()?.startsWith(day));
}

/** @typedef {{ id: string, name: string, fits: (text: string) => boolean, example: string }} Type */

/** By their names in the API. The rules are those of protocol_scalar_read. @type {Record<string, Type>} */
export const TYPES = {
  number: {
    id: 'number',
    name: 'number',
    fits: (text) => NUMBER.test(line(text)),
    example: '20 or -1.5',
  },
  boolean: {
    id: 'boolean',
    name: 'boolean',
    fits: (text) => BOOLEAN.test(text),
    example: 'true or false',
  },
  null: { id: 'null', name: 'null', fits: (text) => line(text) === 'null', example: 'null' },
  datetime: {
    id: 'datetime',
    name: 'date',
    fits: (text) => isDate(line(text)),
    example: '2025-01-31 or 2025-01-31T10:00:00Z',
  },
};

/**
 * `keys` has the types by name. `parts` counts the `%types` keys, and `malformed` is the path of a bad one.
 * @typedef {{ keys: Map<string, Type>, isList: boolean, parts: number, malformed?: string }} Types
 */

/** By directory, oldest first. @type {Map<string, { types: Types, dueMs: number }>} */
const known = new Map();

/** Whether this is the path of a `%types` key. @param {string} path */
export const isTypesKey = (path) => /(^|\/)%25types([2-9]|[1-9]\d+)?$/.test(path);

/** @param {string} directory @returns {Promise<Types>} */
async function readTypes(directory) {
  const { keys, list, parts, malformed } = (await read(`keys/${directory}?types`)).types;
  const typed = new Map(Object.entries(keys).map(([name, type]) => [name, TYPES[type]]));
  return { keys: typed, isList: list, parts, malformed };
}

/** Read a directory's types again. If that fails, the last known ones stay. @param {string} directory */
export async function loadTypes(directory) {
  /** @type {Types} */
  const types = { keys: new Map(), isList: false, parts: 0 };
  const entry = known.get(directory) ?? { types, dueMs: 0 };
  entry.dueMs = Date.now() + REFRESH_MS;
  known.delete(directory);
  known.set(directory, entry);
  if (known.size > KNOWN_MAX) known.delete([...known.keys()][0]);
  entry.types = await readTypes(directory).catch(() => entry.types);
  document.dispatchEvent(new window.Event('listed')); // The tree may not be the caller.
  return entry.types;
}

/** @param {string} directory */
export const areTypesDue = (directory) => (known.get(directory)?.dueMs ?? 0) <= Date.now();

/** Have all types read again when they are next shown. */
export function expireTypes() {
  for (const entry of known.values()) entry.dueMs = 0;
}

/** The directory whose `%types` keys describe an item. @param {string} path */
export const describer = (path) => (path.endsWith('/') ? path : parent(path));

/** The type that is recorded for a key. @param {string} path @param {Types | undefined} types of its directory */
export function recordedType(path, types) {
  try {
    return types?.keys.get(decoded(path.slice(parent(path).length)));
  } catch {
    return undefined; // Only a name that is text can be listed.
  }
}

/**
 * The name of an item's type as far as it is known, or undefined for text and for a plain directory.
 * @param {string} path @param {string} [text] the value of a key
 */
export function typeName(path, text) {
  if (path.endsWith('/')) return known.get(path)?.types.isList ? 'list' : undefined;
  return typeOf(path, text)?.name;
}

/** The type of a key with this value, as far as it is known. @param {string} path @param {string} [text] */
export function typeOf(path, text) {
  const type = recordedType(path, known.get(parent(path))?.types);
  return text !== undefined && type?.fits(text) ? type : undefined;
}
