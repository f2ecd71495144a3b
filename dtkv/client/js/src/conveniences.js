// Operations that are built from other operations.

import { isUtf8 } from 'node:buffer';
import { codes } from './errors.js';
import { get, put, text, transaction } from './operations.js';
import { checkOptions, checkSurplus } from './options.js';
import { toText } from './wire.js';

/** @import { Options, PathLike as Path, Value } from '../index.js' */
/** @import { Operation } from './operation.js' */

/** @param {Path} path @param {Options} options @returns {Operation<boolean>} */
export function exists(path, options) {
  return { ...get(path, options), read: (body, code) => code !== codes.NOT_FOUND };
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** @param {string} token */
const isBig = (token) => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));

/** @param {any} value @param {any} quoted the same value, with its big integers as strings */
function withBigInts(value, quoted) {
  if (typeof value !== typeof quoted) return BigInt(quoted);
  if (value && typeof value === 'object') {
    for (const name of Object.keys(value)) value[name] = withBigInts(value[name], quoted[name]);
  }
  return value;
}

/** JSON.parse alone rounds integers from 2^53 on. @param {string} json */
function parseJson(json) {
  const value = JSON.parse(json);
  if (!/\d{16}/.test(json)) return value;
  const quoted = json.replace(STRING_OR_NUMBER, (token) => (isBig(token) ? `"${token}"` : token));
  return withBigInts(value, JSON.parse(quoted));
}

/** @param {Path} path @param {'UTF-8' | 'JSON'} format @param {Options} options @returns {Operation<any>} */
export function getAs(path, format, options) {
  const read = (/** @type {any} */ body, /** @type {number} */ code) => {
    if (code === codes.NOT_FOUND) return undefined;
    const bytes = body?.[1];
    if (!bytes) {
      const key = JSON.stringify(text(path));
      throw new TypeError(`${key} is a directory: "mirror" reads it as one value`);
    }
    const problem = `the value of ${JSON.stringify(text(path))} is not ${format}`;
    if (!isUtf8(bytes)) throw new SyntaxError(problem);
    if (format === 'UTF-8') return toText(bytes);
    try {
      return parseJson(toText(bytes).replace(/^\ufeff/, ''));
    } catch (cause) {
      throw new SyntaxError(problem, { cause });
    }
  };
  return { ...get(path, options), read };
}

/** JSON.stringify would write null or {} for these. @param {string} name @param {unknown} value */
function refuseLoss(name, value) {
  const infinite = typeof value === 'number' && !Number.isFinite(value);
  if (infinite || value instanceof Map || value instanceof Set) {
    throw new TypeError(`JSON cannot represent ${value}`);
  }
  return value;
}

/** @param {Path} path @param {unknown} value @param {Options} options */
export function putJson(path, value, options = {}) {
  checkSurplus(arguments, 2);
  return put(path, JSON.stringify(value, refuseLoss), options);
}

/** @param {Path} path @param {Value} value @param {Options} options @returns {Operation<boolean>} */
export function putIfAbsent(path, value, options) {
  checkOptions('putIfAbsent', options, ['ttl', 'owned', 'session', 'parents']);
  const whole = transaction({ if: [{ path, exists: false }], then: [put(path, value, options)] });
  return { ...whole, jobs: undefined, read: ([succeeded]) => succeeded };
}
