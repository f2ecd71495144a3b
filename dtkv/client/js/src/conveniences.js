// Operations that are built from other operations.

import { isUtf8 } from 'node:buffer';
import { codes } from './errors.js';
import { get, put, text, transaction } from './operations.js';
import { checkOptions, checkSurplus } from './options.js';
import { toText } from './wire.js';

/** @import { Options, PathLike as Path, Value } from '../index.js' */
/** @import { Operation } from './operations.js' */

/** @param {Path} path @param {Options} options @returns {Operation<boolean>} */
export function exists(path, options) {
  return { ...get(path, options), read: (body, code) => code !== codes.NOT_FOUND };
}

/** @param {Path} path @param {'UTF-8' | 'JSON'} format @param {Options} options @returns {Operation<any>} */
export function getAs(path, format, options) {
  const read = (/** @type {any} */ body) => {
    const bytes = body?.[1];
    if (!bytes) return undefined;
    const problem = `the value of ${JSON.stringify(text(path))} is not ${format}`;
    if (!isUtf8(bytes)) throw new SyntaxError(problem);
    if (format === 'UTF-8') return toText(bytes);
    try {
      return JSON.parse(toText(bytes).replace(/^\ufeff/, ''));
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
