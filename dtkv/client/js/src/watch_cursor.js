// Where a watch is in each group, and that position as text. Pure.
//
// The text is a list like "1.812,2.40:db:cache@3fa9". Each entry has a group, an index, and the paths of the parts that
// are at that index, relative to the watched path. The first entry also stands for the watched path itself. The end is
// the cluster's id in hexadecimal, which plain indexes and cursors of 0.6.0 lack.

import { Buffer } from 'node:buffer';
import { toBytes, toText } from './wire.js';

/**
 * A subtree without the parts below it. Group 0: not known for the watched path; any other part has left for its
 * parent's group. The index is null until the watch has begun, and 0 if the part has just been mounted.
 * @typedef {{ group: number, index: number | null }} Part
 * @typedef {Map<string, Part>} Parts by path
 */

const ENTRY = /^(\d{1,10})\.(\d{1,19})((?::(?:[\w.-]|=[0-9A-F]{2})+)*)$/;

/** @param {string} path */
const bytesOf = (path) => toBytes(path).toString('latin1');

/** @param {string} bytes */
const escape = (bytes) =>
  bytes.replace(
    /[^\w.-]/g,
    (byte) => `=${Buffer.from(byte, 'latin1').toString('hex').toUpperCase()}`,
  );

/** @param {string} text */
function unescape(text) {
  const bytes = text.replace(/=(..)/g, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  return toText(Buffer.from(bytes, 'latin1'));
}

export class Position {
  /**
   * @param {string} top the watched path
   * @param {Parts} parts never changed
   * @param {Map<number, number | undefined>} reached by group: how far its stream has come since
   */
  constructor(top, parts, reached) {
    this.top = top;
    this.parts = parts;
    this.reached = reached;
  }

  /** Everything up to this index of its group has come for a part. */
  index(path = this.top) {
    const { group, index } = /** @type {Part} */ (this.parts.get(path));
    return Math.max(index ?? 0, group || path === this.top ? (this.reached.get(group) ?? 0) : 0);
  }

  /** The position just before a write, if this one is before the run of writes that contains it. @param {number} index */
  before(index) {
    if (this.parts.size > 1) return this; // then each write is a run of its own
    const [{ group }] = this.parts.values();
    return new Position(this.top, this.parts, new Map([[group, index - 1]]));
  }

  text() {
    const skipped = this.top ? this.top.length + 1 : 0;
    const [first, ...others] = [...this.parts]
      .map(([path, { group }]) => ({
        group,
        index: this.index(path),
        name: bytesOf(path.slice(skipped)),
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    const entries = new Map([[`${first.group}.${first.index}`, '']]);
    for (const { group, index, name } of others.sort(
      (a, b) => a.group - b.group || a.index - b.index,
    )) {
      const head = `${group}.${index}`;
      entries.set(head, `${entries.get(head) ?? ''}:${escape(name)}`);
    }
    return [...entries].map(([head, names]) => head + names).join(',');
  }
}

/** A cursor without its cluster, and that cluster or ''. @param {string} cursor */
export function splitCluster(cursor) {
  const [, rest = cursor, cluster = ''] = /^(.*)@([0-9a-f]{1,16})$/.exec(cursor) ?? [];
  return [rest, cluster];
}

/** The parts of a cursor, which may also be a plain index. @param {string} top @param {string} cursor */
export function parseCursor(top, cursor) {
  /** @type {Parts} */
  const parts = new Map();
  for (const text of (/^\d+$/.test(cursor) ? `0.${cursor}` : cursor).split(',')) {
    const [, group, index, names = ''] = ENTRY.exec(text) ?? [];
    const paths = names
      .split(':')
      .slice(1)
      .map((name) => (top && `${top}.`) + unescape(name));
    if (!parts.size) paths.push(top);
    const count = parts.size + paths.length;
    if (Number(group) < 2 ** 32 && Number.isSafeInteger(Number(index))) {
      for (const path of paths) parts.set(path, { group: Number(group), index: Number(index) });
    }
    if (!paths.length || parts.size !== count) {
      const shown = JSON.stringify(cursor);
      throw new TypeError(`option "after" must be an index or the cursor of a watch, not ${shown}`);
    }
  }
  return parts;
}
