// The items of a directory, or the results of a search, as far as they have been loaded.

import { isOutage } from './api.js';
import { MASK, canonical, inOrder, label, parent } from './format.js';
import { me, permitted, permittedBelow } from './home.js';
import { read } from './stale.js';
import { expireTypes, isTypesKey } from './types.js';
import { isMarker } from './write.js';

export const FOUND_MAX = 2000;
const PAGE = 1000;
const PREVIEW_MAX = 160; // characters
const REFRESH_MS = 10000;
const RETRY_MS = 3000;

/** @typedef {{ path: string, kind?: string, bytes?: number, preview?: string, modifiedMs?: number }} Item */

/** @param {any} item @returns {Item} */
function brief({ path, kind, bytes, value, secret, modify_time_ms: modifiedMs }) {
  // Joining copies the characters. A slice alone would keep the whole value in memory.
  const preview = secret ? MASK : value?.text?.slice(0, PREVIEW_MAX).split(/\s+/).join(' ');
  return { path: canonical(path), kind, bytes, preview, modifiedMs };
}

/** @param {Item} item */
const isShown = ({ path }) => !isTypesKey(path) && !isMarker(path);

/** A page with values, or without them if the user may only list. @param {string} url */
const readPage = (url) =>
  read(`${url}&values`).catch((error) => {
    if (error.status !== 403) throw error;
    return read(`${url}&names`);
  });

/** The page shows an invisible character by its number, and it can be typed so. @param {string} text */
const unshown = (text) =>
  text.replace(/\\u(00[01789][\da-f]|007f|20[026][\da-f]|feff)/g, (_found, digits) =>
    String.fromCharCode(parseInt(digits, 16)),
  );

/** @param {string} text */
const folded = (text) => text.toLowerCase().replaceAll('.', '/');

/**
 * The permitted keys and directories below a directory that may not be listed, and the ways to them.
 * @param {string} directory @param {(path: string) => boolean} isWanted @returns {Promise<Item[]>}
 */
async function waysDown(directory, isWanted) {
  const paths = new Set();
  for (let path of permittedBelow('list', directory)) {
    for (; path.length > directory.length; path = parent(path)) paths.add(path);
  }
  const items = [];
  for (const path of [...paths].filter(isWanted)) {
    const isKey = !path.endsWith('/');
    const item = isKey && (await read(`keys/${path}?meta`).catch(() => null));
    items.push(item ? brief(item) : { path });
  }
  return items;
}

export class Listing {
  /** @param {string} directory @param {string} search empty for the directory's own items */
  constructor(directory, search) {
    this.directory = directory;
    this.search = search;
    /** @type {Item[]} */
    this.items = [];
    /** The directories that are still to be read, and where the next page of the first one begins. */
    this.sources = search
      ? [...new Set([...permitted('list', ''), ...permittedBelow('read', '')])].filter(
          (path) => path === '' || path.endsWith('/'),
        )
      : permitted('list', directory).filter((path) => path === directory);
    this.after = '';
    this.hasBegun = false;
    /** Who sorts: the page while all fits into one answer, or else the node, or nobody. @type {'page' | 'node' | 'bytes'} */
    this.order = 'page';
    this.stale = false;
    this.busy = false;
    this.isRead = false;
    /** Why the last request failed. @type {Error | null} */
    this.error = null;
    /** When it is to be read again, and how long that took last time. */
    this.dueMs = 0;
    this.tookMs = 0;
  }

  hasMore() {
    return !this.hasBegun || this.sources.length > 0;
  }

  /** Whether it is a search that has not reached its end or its limit. */
  isSearching() {
    return this.search !== '' && this.hasMore() && !this.error && this.items.length < FOUND_MAX;
  }

  /** Read it again soon, but spend no more than a fifth of the time on that. */
  expire() {
    this.dueMs = Math.min(this.dueMs, Date.now() + 4 * this.tookMs);
  }

  /** Read it again if that is due, and otherwise add a page. @param {number} wanted how many items to read again */
  async load(wanted) {
    this.busy = true;
    const isDue = this.dueMs <= Date.now() && !(this.isRead && this.isSearching());
    await (isDue ? this.refresh(wanted) : this.extend());
    this.busy = false;
    this.isRead = true;
  }

  /** The items that no request lists. */
  async begin() {
    const { directory, search } = this;
    const found = await waysDown(directory, (path) => search !== '' || parent(path) === directory);
    const matches = (/** @type {Item} */ { path, preview }) =>
      [`/${label(path)}/`, preview ?? ''].some((text) => folded(text).includes(folded(search)));
    this.items = inOrder(found.filter(matches));
    this.hasBegun = true;
  }

  /** The next page of the first source. @returns {Promise<any>} */
  async readNext() {
    const { after, order, search, sources } = this;
    const how = search
      ? `&find=${encodeURIComponent(unshown(search))}`
      : order === 'node'
        ? '&numeric'
        : '';
    try {
      const page = await readPage(
        `keys/${sources[0]}?limit=${PAGE}${how}${after && `&after=${after}`}`,
      );
      if (search || order !== 'page' || !page.next) return page;
      this.order = 'node';
    } catch (/** @type {any} */ error) {
      if (error.status === 404 && [...me.list, ...me.read].includes(sources[0])) {
        return { items: [] };
      }
      if (error.status !== 413 || order !== 'node' || after) throw error;
      this.order = 'bytes';
    }
    return this.readNext();
  }

  /** Add the next page. */
  async extend() {
    try {
      if (!this.hasBegun) await this.begin();
      if (this.sources.length === 0) return;
      const page = await this.readNext();
      this.items.push(...page.items.map(brief).filter(isShown));
      if (this.order === 'page') {
        // A search sees a readable subtree again if it is below one that may only be listed.
        const once = new Map(this.items.map((item) => [item.path.replace(/\/$/, ''), item]));
        this.items = inOrder([...once.values()]);
      }
      this.stale ||= Boolean(page.stale);
      this.after = page.next ?? '';
      if (!this.after) this.sources.shift();
    } catch (error) {
      this.error = /** @type {Error} */ (error);
    }
  }

  /** Read it from the start. During an outage the old items stay. @param {number} wanted how many items */
  async refresh(wanted) {
    const began = Date.now();
    const next = new Listing(this.directory, this.search);
    if (this.order === 'node' && this.items.length >= PAGE) next.order = 'node';
    next.busy = true;
    this.dueMs = Infinity;
    do await next.extend();
    while (!next.error && next.hasMore() && next.items.length < wanted);
    const expired = this.dueMs;
    if (isOutage(next.error) && this.items.length > next.items.length) {
      Object.assign(this, { stale: true, error: this.hasMore() ? next.error : null });
    } else Object.assign(this, next);
    this.tookMs = Date.now() - began;
    const pause = this.stale || isOutage(this.error) ? RETRY_MS : REFRESH_MS + 20 * this.tookMs;
    this.dueMs = Math.min(expired, Date.now() + pause);
  }
}

/** The listings of the expanded directories. They outlive the view. @type {Map<string, Listing>} */
export const listings = new Map();
/** The listing of the current search, if there is one. @type {Map<string, Listing>} */
export const searches = new Map();

/** @param {string} directory */
export function listingOf(directory) {
  const listing = listings.get(directory) ?? new Listing(directory, '');
  listings.set(directory, listing);
  return listing;
}

/** @param {string} search */
export function searchOf(search) {
  const listing = searches.get(search) ?? new Listing('', search);
  searches.clear();
  searches.set(search, listing);
  return listing;
}

/** Have all listings and types read again, after a write. */
export function expireListings() {
  for (const listing of [...listings.values(), ...searches.values()]) listing.expire();
  expireTypes();
}
