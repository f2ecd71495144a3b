// A client key: from the text of its file to what a socket needs. The rules are those of transport/security/key_file.c.

import { Buffer } from 'node:buffer';
import { createPrivateKey, createPublicKey } from 'node:crypto';
import { lines } from './zpl.js';

/** @typedef {{ publicKey: string, secretKey: string, clusterKeys: string[], endpoints: string[] }} Key keys are Z85 */

const Z85 = '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#';
const KEY_BYTES = 32;
const CLUSTER_KEYS_MAX = 2;
const X25519_PKCS8 = Buffer.from('302e020100300506032b656e04220420', 'hex'); // what comes before a secret key [RFC 8410]
const REMEDY = 'make a client key with: dtctl key new FILE --cluster KEY';

/** @param {Buffer} key */
function toZ85(key) {
  let text = '';
  for (let at = 0; at < KEY_BYTES; at += 4) {
    for (let place = 4; place >= 0; place--) {
      text += Z85[Math.floor(key.readUInt32BE(at) / 85 ** place) % 85];
    }
  }
  return text;
}

/** The bytes of a key written as Z85 or as hex digits. @param {string} text */
function decodeKey(text) {
  if (/^[\da-f]{64}$/i.test(text)) return Buffer.from(text, 'hex');
  if (text.length !== 40) throw new TypeError('a key must have 40 characters, or 64 hex digits');
  const key = Buffer.alloc(KEY_BYTES);
  for (let word = 0; word < KEY_BYTES / 4; word++) {
    const digits = Array.from(text.slice(5 * word, 5 * word + 5), (letter) => Z85.indexOf(letter));
    const number = digits.reduce((sum, digit) => 85 * sum + digit);
    if (digits.includes(-1) || number > 0xffffffff) {
      throw new TypeError('this is not a key: a character was changed');
    }
    key.writeUInt32BE(number, 4 * word);
  }
  return key;
}

/** @param {Buffer} secret */
function publicHalf(secret) {
  const key = createPrivateKey({
    key: Buffer.concat([X25519_PKCS8, secret]),
    format: 'der',
    type: 'pkcs8',
  });
  return createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-KEY_BYTES);
}

/** What the lines of a file have said so far. */
class Reading {
  section = 'curve';
  kind = 'client';
  /** @type {Map<string, Buffer>} */ own = new Map(); // public-key and secret-key of the section `curve`
  /** @type {Buffer[]} */ clusterKeys = [];
  /** @type {string[]} */ endpoints = [];

  /** Metadata is known in any section. Other names are ignored, because zcert's files have more. @param {string} name @param {string} value */
  take(name, value) {
    if (name === 'kind') {
      if (value !== 'client' && value !== 'cluster') {
        throw new TypeError('it must be client or cluster');
      }
      this.kind = value;
    } else if (name === 'endpoints') {
      this.endpoints = value.split(/[,\s]+/).filter(Boolean);
    } else if (name === 'cluster-key') {
      this.clusterKeys.push(
        ...value
          .split(/[, \t]+/)
          .filter(Boolean)
          .map(decodeKey),
      );
      if (this.clusterKeys.length > CLUSTER_KEYS_MAX) {
        throw new TypeError(`there are more than ${CLUSTER_KEYS_MAX} cluster keys`);
      }
    } else if (this.section === 'curve' && (name === 'public-key' || name === 'secret-key')) {
      const key = decodeKey(value);
      if (this.own.get(name)?.equals(key) === false) {
        throw new TypeError('a different value is given above; are these two files in one?');
      }
      this.own.set(name, key);
    }
  }

  /** @returns {Key} */
  finish() {
    const [publicKey, secretKey] = [this.own.get('public-key'), this.own.get('secret-key')];
    if (!publicKey) {
      throw new TypeError(
        secretKey ? 'it has a secret-key but no public-key' : `there is no key in it; ${REMEDY}`,
      );
    }
    if (this.kind === 'cluster') {
      throw new TypeError(`it is a cluster key, which only nodes may have; ${REMEDY}`);
    }
    if (!secretKey) throw new TypeError('it is the public half of a key: it has no secret-key');
    if (!this.clusterKeys.length) {
      throw new TypeError('it has no cluster-key; add one with: dtctl key trust FILE CLUSTER');
    }
    if (!publicHalf(secretKey).equals(publicKey)) {
      throw new TypeError('its public-key does not belong to its secret-key');
    }
    return {
      publicKey: toZ85(publicKey),
      secretKey: toZ85(secretKey),
      clusterKeys: this.clusterKeys.map(toZ85),
      endpoints: this.endpoints,
    };
  }
}

/** Throws a TypeError that says what is wrong and shows no secret. @param {string} text of the file */
export function readKey(text) {
  const reading = new Reading();
  for (const { number, name, value } of lines(text)) {
    try {
      if (value === undefined) reading.section = name;
      else reading.take(name, value);
    } catch (error) {
      throw new TypeError(`line ${number}: ${name}: ${/** @type {Error} */ (error).message}`, {
        cause: error,
      });
    }
  }
  return reading.finish();
}
