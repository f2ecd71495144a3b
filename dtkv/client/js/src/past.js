// A diff over all groups below a path. Each group answers for its own part of the past, and refers to the other parts.

import { Buffer } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import { DongtingError, codes } from './errors.js';
import * as protocol from './protocol.js';
import { encode, exact, toBytes, toText } from './wire.js';

/** @import { Core } from './core.js' */
/** @import { Parts } from './watch_cursor.js' */
/** @import { Operation } from './operation.js' */
/** @typedef {{ path?: Uint8Array, group?: number, ticket: Uint8Array }} Part */
/** @typedef {{ body: any[], show: (items: any[]) => any[] }} Page `show` makes items what users see */
/** @typedef {(part: Part, after?: Uint8Array) => Promise<Page>} Ask */

const [CREATED, REMOVED, CHANGED] = [1, 2, 3];
const READINGS_MAX = 3;
const TICKET_OF_MOUNT = 3; // The first byte for a subtree that was mounted during the diff,
const TICKET_OF_OLD_MOUNT = 1; // and before it.
const CLOCKS_APART_MS = 500; // A write that is so near to an index may have come after it.
const QUIET_MS = 5000; // for a group to show that a mounted subtree has not changed

/**
 * The operation for a page of one part.
 * @param {Operation<{ items: any[] }>} whole the operation for one group @param {Part} part
 * @returns {Operation<Page>}
 */
export function diffPart({ read, ...whole }, { path, group, ticket }) {
  const body = path ? [path, 0, 0, ...whole.body.slice(3)] : whole.body;
  return {
    ...whole,
    body: [...body, ticket],
    group,
    read: (reply, code, index, encoding) => ({
      body: reply,
      show: (items) => read([items, null], code, index, encoding).items,
    }),
  };
}

/** In the order of paths, a directory's contents follow it directly. @param {Uint8Array} path */
const sortKey = (path) =>
  Buffer.from(path.map((byte) => (byte === 46 ? 0 : byte < 46 ? byte + 1 : byte))).toString(
    'latin1',
  );

/**
 * A part lists each path that was written, and a mount replaces a directory by one in another group. Nodes without
 * values come with hashes.
 * @param {any[]} item @param {Set<string>} mounted the sort keys of the paths that were mounted
 */
const isSame = ([, path, before, now, , , beforeHash, nowHash], mounted) =>
  (isDeepStrictEqual(before, now) && isDeepStrictEqual(beforeHash, nowHash)) ||
  (before?.[0] === protocol.NODE_DIRECTORY && before[0] === now?.[0] && mounted.has(sortKey(path)));

/** The history of a group goes with it. @param {any} error @returns {never} */
function unlessGone(error) {
  if (error?.number !== codes.UNKNOWN_GROUP) throw error;
  const why = 'the subtree has been in a group that no node knows';
  throw new DongtingError(codes.COMPACTED, why, { cause: error });
}

/**
 * The pages of all parts after a path. `mounted` gets the sort keys of the paths that were mounted.
 * @param {Ask} ask @param {Uint8Array} [start] @param {Set<string>} [mounted]
 */
async function* allPages(ask, start, mounted) {
  /** @type {Map<string, Part>} */
  const parts = new Map([['', { ticket: new Uint8Array() }]]);
  for (const part of parts.values()) {
    for (let /** @type {Uint8Array | null | undefined} */ after = start; after !== null;) {
      /** @type {Page} */ const reply = await ask(part, after).catch(unlessGone);
      const [, next, referrals] = reply.body;
      yield reply;
      for (const [path, group, ticket] of referrals) {
        if (!group) {
          throw new DongtingError(
            codes.COMPACTED,
            `${toText(path)} was mounted or unmounted in between`,
          );
        }
        if (ticket[0] === TICKET_OF_MOUNT) mounted?.add(sortKey(path));
        parts.set(`${group} ${Buffer.from(ticket).toString('hex')} ${sortKey(path)}`, {
          path,
          group,
          ticket,
        });
      }
      after = next;
    }
  }
}

/**
 * The items of all parts after a path, merged and in order.
 * @param {Ask} ask @param {Uint8Array} [start]
 */
async function merged(ask, start) {
  /** @type {Map<string, any[]>} */ const items = new Map();
  /** @type {Set<string>} */ const mounted = new Set();
  for await (const page of allPages(ask, start, mounted)) {
    for (const item of page.body[0]) {
      const key = sortKey(item[1]);
      const known = items.get(key) ?? item;
      const [early, late] = [item[4] < known[4] ? item : known, item[5] > known[5] ? item : known];
      const kind = !early[2] ? CREATED : !late[3] ? REMOVED : CHANGED;
      items.set(key, [kind, item[1], early[2], late[3], early[4], late[5], early[6], late[7]]);
    }
  }
  return [...items]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, item]) => item)
    .filter((item) => !isSame(item, mounted));
}

/**
 * A transaction may commit between the reads of two groups. Two equal readings show the moment between them.
 * @param {Ask} ask @param {Uint8Array | undefined} start @param {((text: string) => void) | undefined} warn
 */
async function steady(ask, start, warn) {
  let items = await merged(ask, start);
  for (let readings = 1; warn && readings < READINGS_MAX; readings++) {
    const before = items;
    items = await merged(ask, start);
    if (isDeepStrictEqual(items, before)) return items;
  }
  warn?.(
    'the subtree kept changing while its groups were read, so the diff may show only a part of a transaction; give an end index',
  );
  return items;
}

/**
 * The differences, page by page.
 * @param {Ask} ask @param {(text: string) => void} [warn] for a diff up to the present
 * @returns {AsyncGenerator<any[]>}
 */
export async function* diffPages(ask, warn) {
  for (let /** @type {Uint8Array | null | undefined} */ after = undefined; after !== null;) {
    /** @type {Page} */ const page = await ask({ ticket: new Uint8Array() }, after);
    const [items, next, referrals = []] = page.body;
    yield page.show(referrals.length ? await steady(ask, after, warn) : items);
    after = referrals.length ? null : next;
  }
}

/** The changes of a diff that lists each write, newest write first. Its parts may overlap. @param {Ask} ask */
export async function allWrites(ask) {
  const changes = new Map();
  for await (const { body, show } of allPages(ask)) {
    for (const each of show(body[0])) changes.set(`${each.index} ${+each.time} ${each.path}`, each);
  }
  return [...changes.values()].sort(
    (one, other) => other.time - one.time || other.index - one.index,
  );
}

/**
 * The children that a directory had before it changed groups: the present ones, with the changes taken back.
 * @param {string} top @param {() => Promise<any[][] | undefined>} list the present items with their metadata
 * @param {Ask} ask for the diff since then, with metadata
 * @returns {Promise<any[][] | undefined>} items as a node sends them; undefined if the changes cannot be told apart
 */
export async function childrenBeforeMove(top, list, ask) {
  const byName = (/** @type {any[][]} */ items = []) =>
    new Map(items.map((item) => [sortKey(item[0]), item]));
  const present = await list();
  const [children, changes] = [byName(present), await merged(ask)];
  const remaining = byName(await list());
  const skipped = top ? toBytes(top).length + 1 : 0;
  const own = changes.find(([, path]) => path.length < skipped);
  if (own ? !own[2] : !present) throw new DongtingError(codes.NOT_FOUND, top);
  if (own && !(own[2][0] & protocol.NODE_DIRECTORY)) {
    throw new DongtingError(codes.PARENT_NOT_DIR, top);
  }
  const changed = byName(
    changes
      .filter(([, path]) => path.length > skipped && !path.includes(46, skipped))
      .map(([, path, before]) => [path.subarray(skipped), before]),
  );
  // A diff leaves out what was created and removed again, but the first listing may have seen it.
  for (const [key, [, node]] of children) {
    if (!changed.has(key) && remaining.get(key)?.[1][2][0] !== node[2][0]) return undefined;
  }
  return [...new Map([...children, ...changed])]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, item]) => item)
    .filter(([, node]) => node);
}

/**
 * Find where the subtrees are now that were mounted below a path at an index. `done` gets none if one may have changed.
 * @param {Core} core @param {string} top @param {number} index @param {(quiet: Parts) => void} done
 */
export function quietParts(core, top, index, done) {
  /** @type {Parts} */ const quiet = new Map();
  /** @type {Map<string, { path: string, group?: number, ticket: Uint8Array, isMounted: boolean }>} */
  const parts = new Map([['', { path: top, ticket: new Uint8Array(), isMounted: false }]]);
  const waiting = parts.values();
  const askNext = () => {
    const part = waiting.next().value;
    if (!part) return done(quiet);
    const { path, group, ticket } = part;
    const range = [toBytes(path), group ? 0 : index, 0];
    core.submit({
      operation: protocol.DIFF,
      body: encode([...range, protocol.KEYS_ONLY, 1, null, ticket, CLOCKS_APART_MS]),
      paths: group ? [] : [top],
      group,
      timeout: QUIET_MS,
      done: (_, reply) => {
        if (!reply || reply.code || (part.isMounted && reply.body[0].length)) {
          return done(new Map());
        }
        let isLast = part.isMounted;
        for (const [bytes, group, ticket] of reply.body[2]) {
          if (!group) return done(new Map());
          const isMounted = part.isMounted || ticket[0] === TICKET_OF_OLD_MOUNT;
          const next = { path: toText(bytes), group, ticket, isMounted };
          isLast &&= next.path !== path;
          if (isMounted || next.path === top) {
            parts.set(`${group} ${[...ticket]} ${next.path}`, next);
          }
        }
        if (group && isLast) quiet.set(path, { group, index: exact(reply.index) });
        askNext();
      },
    });
  };
  askNext();
}
