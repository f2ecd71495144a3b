// The items of a directory, or the results of a search, as far as they have been loaded.

import { isOutage } from './api.js';
import { forgetOnSignIn, read } from './stale.js';
import { expireTypes, isTypesKey } from './types.js';

const PAGE = 1000;
const PREVIEW_MAX = 160; // characters
const REFRESH_MS = 10000;
const RETRY_MS = 3000;

/** One spelling for all the ways to write a path in a URL. @param {string} path */
export const canonical = (path) =>
  path.replace(/%([\da-f]{2})|[^\w~@/-]/gi, (found, digits) => {
    if (found === '.') return '/';
    const code = digits ? parseInt(digits, 16) : found.charCodeAt(0);
    const character = String.fromCharCode(code);
    return /[\w~@-]/.test(character)
      ? character
      : `%${code.toString(16).toUpperCase().padStart(2, '0')}`;
  });

/** @typedef {{ path: string, kind?: string, bytes?: number, preview?: string }} Item */

/** @param {any} item @returns {Item} */
function brief({ path, kind, bytes, value }) {
  // Joining copies the characters. A slice alone would keep the whole value in memory.
  const preview = value?.text?.slice(0, PREVIEW_MAX).split(/\s+/).join(' ');
  return { path: canonical(path), kind, bytes, preview };
}

/** @param {Item} item */
const isShown = ({ path }) => !isTypesKey(path);

export class Listing {
  /** @param {string} directory @param {string} search empty for the directory's own items */
  constructor(directory, search) {
    this.directory = directory;
    this.search = search;
    /** @type {Item[]} */
    this.items = [];
    /** @type {string | null} Where the next page begins; null after the last one. */
    this.after = '';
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
    return this.after !== null;
  }

  /** Read it again soon, but spend no more than a fifth of the time on that. */
  expire() {
    this.dueMs = Math.min(this.dueMs, Date.now() + 4 * this.tookMs);
  }

  /** Read it again if that is due, and otherwise add a page. @param {number} wanted how many items to read again */
  async load(wanted) {
    this.busy = true;
    await (this.dueMs <= Date.now() ? this.refresh(wanted) : this.extend());
    this.busy = false;
    this.isRead = true;
  }

  /** Add the next page. */
  async extend() {
    const match = this.search && `&recursive&match=${encodeURIComponent(this.search)}`;
    const { after } = this;
    const url = `keys/${this.directory}?limit=${PAGE}${match}${after && `&after=${after}`}`;
    try {
      const page = await read(`${url}&values`).catch((error) => {
        if (error.status !== 403) throw error;
        return read(`${url}&names`); // The permission `list` is enough for this.
      });
      this.items.push(...page.items.map(brief).filter(isShown));
      this.stale ||= Boolean(page.stale);
      this.after = page.next || null;
    } catch (error) {
      this.error = /** @type {Error} */ (error);
    }
  }

  /** Read it from the start. During an outage the old items stay. @param {number} wanted how many items */
  async refresh(wanted) {
    const began = Date.now();
    const next = new Listing(this.directory, this.search);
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
forgetOnSignIn(listings);
forgetOnSignIn(searches);

/** @param {string} directory */
export function listingOf(directory) {
  const listing = listings.get(directory) ?? new Listing(directory, '');
  listings.set(directory, listing);
  return listing;
}

/** @param {string} directory @param {string} search */
export function searchOf(directory, search) {
  const id = `${directory}?${search}`;
  const listing = searches.get(id) ?? new Listing(directory, search);
  searches.clear();
  searches.set(id, listing);
  return listing;
}

/** Have all listings and types read again, after a write or a sign-in. */
export function expireListings() {
  for (const listing of [...listings.values(), ...searches.values()]) listing.expire();
  expireTypes();
}
