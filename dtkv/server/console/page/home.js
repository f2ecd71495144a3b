// The signed-in principal and the subtrees in which it has permissions. The node still checks every request.

import { get, isOutage, restartWith } from './api.js';
import { canonical, inOrder } from './format.js';
import { restartWithDrafts } from './kept.js';

const PATIENCE_MS = 2000;
const ITEMS_MAX = 10000;
const TIMER_MS_MAX = 2 ** 31;

/** @typedef {'list' | 'read' | 'watch' | 'write'} Right */
/** @typedef {{ principal: string | null, writer: string | null, operate: boolean } & Record<Right, string[]>} Account */

/** @type {Account} */
const UNKNOWN = {
  principal: null,
  writer: null,
  operate: true,
  list: [''],
  read: [''],
  watch: [''],
  write: [],
};

export const me = { ...UNKNOWN, isKnown: false };

/** Sends `known` when the node has first said who the user is. */
export const identity = new window.EventTarget();

/** @type {ReturnType<typeof setTimeout> | undefined} */
let expiry;

/** A node that does not answer cannot refuse the token. @param {number} [ms] */
function expireIn(ms = Infinity) {
  clearTimeout(expiry);
  if (ms < TIMER_MS_MAX) {
    expiry = setTimeout(() => restartWith('refusal', 'The token has expired.'), ms);
  }
}

/** Ask the node. What the page shows may be no longer permitted, so a loss of permissions ends the visit. @param {AbortSignal} signal */
export async function renewMe(signal) {
  const found = await get('self?write', signal);
  const old = { ...me };
  for (const right of ['list', 'read', 'watch', 'write']) {
    found[right] = found[right].map(canonical);
  }
  Object.assign(me, found, { isKnown: true });
  expireIn(found.expires_in_ms);
  if (!old.isKnown) identity.dispatchEvent(new window.Event('known'));
  const hasLost = (/** @type {Right} */ right) => old[right].some((top) => !may(right, top));
  if (
    old.isKnown &&
    (hasLost('list') || hasLost('read') || hasLost('watch') || old.operate > me.operate)
  ) {
    restartWithDrafts((path) => may('read', path));
  }
}

/** Ask the node, unless it has answered before. @param {AbortSignal} signal */
export async function learnMe(signal) {
  if (me.isKnown) return;
  const stop = AbortSignal.any([signal, AbortSignal.timeout(PATIENCE_MS)]);
  await renewMe(stop).catch(() => {}); // The view shows what is wrong.
}

/** The principal's name if this is its id. The node names writers only to those who may list all principals. @param {string} id */
export const ownName = (id) => (id === me.writer ? me.principal : null);

/** @param {string} path @param {string} top */
export const isWithin = (path, top) =>
  top === '' || `${path}/`.startsWith(top.replace(/\/?$/, '/'));

/** @param {Right} right @param {string} path */
export const may = (right, path) => me[right].some((top) => isWithin(path, top));

/** The permitted subtrees and keys below a path that is not permitted itself. @param {Right} right @param {string} path */
export const permittedBelow = (right, path) =>
  may(right, path) ? [] : me[right].filter((top) => isWithin(top, path));

/** What to ask for in place of a path. With nothing permitted, the node is left to say why. @param {Right} right @param {string} path */
export function permitted(right, path) {
  const below = permittedBelow(right, path);
  return below.length > 0 ? below : [path];
}

/** Where the principal starts: in the only directory that it may read, apart from that for markers, or else in the root. */
export function home() {
  const tops = me.read.filter((top) => !top.startsWith('once/'));
  return tops.length === 1 && tops[0].endsWith('/') ? tops[0] : '';
}

/**
 * All pages of a list, from each permitted subtree, in numeric order.
 * @param {string} kind the route, such as 'locks/'
 * @param {Right} right the permission that it needs
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {string} [query] further parameters, each after an ampersand
 */
export async function listAll(kind, right, path, signal, query = '') {
  const below = permittedBelow(right, path).filter((top) => top.endsWith('/'));
  /** @type {any[]} */
  const pages = [];
  let length = 0;
  let isCut = false;
  for (const top of path === '' && !may(right, path) ? below : permitted(right, path)) {
    let after = '';
    do {
      isCut = length >= ITEMS_MAX;
      if (isCut) break;
      const url = `${kind}${top}?limit=1000${query}${after && `&after=${after}`}`;
      const page = await get(url, signal).catch((error) => {
        if (isOutage(error) && error.status !== 0 && top !== path) {
          return { items: [], left_out: [{ path: top, error: error.name }] };
        }
        if (error.status !== 404 || !me[right].includes(top)) throw error;
        return { items: [] }; // A team's directory may not exist yet.
      });
      pages.push(page);
      length += page.items.length;
      after = page.next;
    } while (after);
  }
  const gaps = pages.flatMap((page) => page.left_out ?? []);
  return {
    items: inOrder(pages.flatMap((page) => page.items)),
    left_out: [...new Map(gaps.map((gap) => [gap.path, gap])).values()],
    pasts: pages.flatMap((page) => page.past ?? []),
    isCut,
  };
}
