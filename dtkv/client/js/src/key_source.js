// Where a store's key comes from: a text, or a file that may be replaced while the store is open.

import { Buffer } from 'node:buffer';
import { closeSync, constants, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { readKey } from './key.js';
import { decodeText } from './zpl.js';

/**
 * `reload` reads the file again. If that fails, `key` stays as it is and the reason is returned.
 * @typedef {{ key: import('./key.js').Key, reload (): string | undefined }} KeySource
 */

const FILE_BYTES_MAX = 16384;

/**
 * The group of another user's file may read it: that is how root hands a key to a service.
 * @param {import('node:fs').Stats} file
 */
function isOpenToOthers(file) {
  if (!process.geteuid || !file.isFile()) return false; // Windows has no such permissions
  return (file.mode & (file.uid === process.geteuid() ? 0o077 : 0o007)) !== 0;
}

/** @param {string | Uint8Array} content @param {string} what for messages */
function parse(content, what) {
  try {
    if (content.length > FILE_BYTES_MAX) {
      throw new TypeError(`it has more than ${FILE_BYTES_MAX} bytes`);
    }
    return readKey(typeof content === 'string' ? content : decodeText(Buffer.from(content)));
  } catch (error) {
    throw new TypeError(`${what} cannot be used: ${/** @type {Error} */ (error).message}`, {
      cause: error,
    });
  }
}

/** @param {import('node:fs').PathLike} path @param {number} flags */
function load(path, flags) {
  const descriptor = openSync(path, flags);
  try {
    const bytes = Buffer.alloc(FILE_BYTES_MAX + 1);
    let length = 0;
    for (let got = 1; got > 0 && length < bytes.length; length += got) {
      got = readSync(descriptor, bytes, length, bytes.length - length, null);
    }
    const key = parse(bytes.subarray(0, length), `the key in ${path}`);
    if (isOpenToOthers(fstatSync(descriptor))) {
      throw new TypeError(`others can read the secret key in this file; run: chmod 600 ${path}`);
    }
    return key;
  } finally {
    closeSync(descriptor);
  }
}

/** @param {string | Uint8Array} text @returns {KeySource} */
export function keyOfText(text) {
  return { key: parse(text, 'the key'), reload: () => undefined };
}

/** @param {import('node:fs').PathLike} given @returns {KeySource} */
export function keyOfFile(given) {
  const path = typeof given === 'string' ? resolve(given) : given; // the program may change its directory
  const key = load(path, constants.O_RDONLY);
  const regular = statSync(path).isFile(); // a pipe can be read only once
  return {
    key,
    reload() {
      try {
        if (regular) this.key = load(path, constants.O_RDONLY | constants.O_NONBLOCK);
        return undefined;
      } catch (error) {
        return /** @type {Error} */ (error).message;
      }
    },
  };
}
