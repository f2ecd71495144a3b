// Paths as lists of names. In a segment, "." is "%2E", "%" is "%25", and the empty name is "%-".

import { toText } from './wire.js';

/** @param {unknown} given @param {string} what */
export function checked(given, what) {
  if (typeof given === 'string' || given instanceof Uint8Array) return given;
  throw new TypeError(`${what} must be text or bytes, not ${given}`);
}

/** @param {unknown} name */
const escape = (name) =>
  toText(checked(name, 'a name')).replaceAll('%', '%25').replaceAll('.', '%2E') || '%-';

/** @param {string} segment */
export const unescape = (segment) =>
  segment === '%-' ? '' : segment.replaceAll('%2E', '.').replaceAll('%25', '%');

/** @param {readonly (string | Uint8Array)[]} names */
export function joinPath(names) {
  if (!Array.isArray(names)) throw new TypeError(`names must be an array, not ${names}`);
  return Array.from(names, escape).join('.');
}

/** @param {string | Uint8Array} path */
export function splitPath(path) {
  const text = toText(checked(path, 'a path'));
  const segments = text ? text.split('.') : [];
  if (!segments.includes('')) return segments.map(unescape);
  throw new TypeError(
    `the path ${JSON.stringify(text)} has an empty segment; the empty name is written %-`,
  );
}
