// The lines of a key file, as people type them and editors save them. The rules are those of base/dt_zpl.h and
// base/dt_text.h:
//
//     line  = [ name [ "=" value ] ] [ "#" comment ]
//     value = text in double or single quotes, or any text without "#", or keys in Z85 without quotes

import { Buffer } from 'node:buffer';

/** @typedef {{ number: number, name: string, value?: string }} Line a line without a value begins a section */

const LINE = /^([^ \t\u00a0=#"']+)[ \t\u00a0]*(?:=[ \t\u00a0]*(.*)|#.*)?$/s;
const BARE_KEYS = /^(?!["'])[^, \t]{40}(, *[^, \t]{40})*$/; // "#" is a digit of Z85, and begins no comment here

/** @param {string} text */
const trim = (text) => text.replace(/^[ \t\u00a0]+|[ \t\u00a0]+$/g, '');

/** The text of a file in UTF-8, or in UTF-16 with a byte order mark. @param {Buffer} bytes */
export function decodeText(bytes) {
  const start = bytes.toString('hex', 0, 4);
  const little = start.startsWith('fffe');
  const big = start.startsWith('feff');
  const unknown = () =>
    new TypeError(
      'unknown text encoding; save the file as UTF-8, or as UTF-16 with a byte order mark',
    );
  if (start === 'fffe0000' || bytes.subarray(0, 2).includes(0)) throw unknown();
  if (!little && !big) return bytes.toString();
  if (bytes.length % 2) throw unknown();
  const text = (big ? Buffer.from(bytes).swap16() : bytes).toString('utf16le');
  if (!text.isWellFormed()) throw unknown();
  return text;
}

/** @param {string} name @param {string} text after the equals sign @param {(why: string) => Error} wrong */
function readValue(name, text, wrong) {
  if (/^[\u2018-\u201f]/.test(text)) throw wrong('these are typographic quotes; write " instead');
  if (name.endsWith('-key') && BARE_KEYS.test(text)) return text;
  if (!/^["']/.test(text)) return trim(text.split('#')[0]);
  const end = text.indexOf(text[0], 1);
  if (end < 0) throw wrong('the closing quote is missing');
  if (/^[^#]/.test(trim(text.slice(end + 1)))) throw wrong('there is text after the closing quote');
  return text.slice(1, end);
}

/** Throws a TypeError that names the line, and never shows its text. @param {string} text @returns {Generator<Line>} */
export function* lines(text) {
  if (text.includes('\0')) throw new TypeError('it is not a text file');
  for (const [index, line] of text
    .replace(/^\ufeff/, '')
    .split(/\r\n|\r|\n/)
    .map(trim)
    .entries()) {
    if (!line || line.startsWith('#')) continue;
    const number = index + 1;
    const wrong = (/** @type {string} */ why) => new TypeError(`line ${number}: ${why}`);
    if ([...line].some((letter) => letter < ' ' && letter !== '\t')) {
      throw wrong('it has a control character');
    }
    const [, name, value] = LINE.exec(line) ?? [];
    if (!name) throw wrong('it does not have the form: name = value');
    yield { number, name, value: value === undefined ? undefined : readValue(name, value, wrong) };
  }
}
