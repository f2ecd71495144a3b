// The tree of keys with a preview of each value, or the results of a search in its place.

import { badge, h, icon, stored } from './dom.js';
import { count, label, parent, size } from './format.js';
import { me } from './home.js';
import { drafts, place } from './kept.js';
import { longList } from './list.js';
import { FOUND_MAX, listingOf, listings, searchOf } from './listing.js';
import { areTypesDue, describer, loadTypes, typeName } from './types.js';

const TICK_MS = 250;
const CHEVRON = 'M6 4l4 4-4 4';
const FOLDER = 'M1.5 3.5h4.5l1.5 2h7v7.5h-13z';
const FILE = 'M3.5 1.5h6l3 3v10h-9zM6 8h4M6 11h4';

/** @typedef {import('./listing.js').Listing} Listing */
/**
 * A row shows an item of its listing, or else a note. `more` marks where the next page belongs.
 * @typedef {{ id: string, depth: number, listing: Listing, item?: import('./listing.js').Item, note?: string, more?: boolean }} Row
 */

/** The row that ends a listing, if it needs one. @param {Listing} listing @param {number} depth @returns {Row[]} */
function ending(listing, depth) {
  const row = { id: `${listing.directory}?end`, depth, listing };
  if (listing.search && listing.hasMore() && !listing.isSearching()) return [];
  if (listing.error) return [{ ...row, note: listing.error.message }];
  if (!listing.hasMore()) {
    return listing.items.length > 0
      ? []
      : [{ ...row, note: listing.search ? 'No matches.' : 'Empty' }];
  }
  return [{ ...row, note: listing.search ? 'Searching…' : 'Loading…', more: true }];
}

/** How far a search has come. @param {Listing} listing */
function progress(listing) {
  const found = `${count(listing.items.length)} found`;
  if (!listing.hasMore()) return h('span', {}, found);
  if (listing.isSearching()) return h('span', {}, `${found} so far`);
  const why = listing.error?.message ?? 'Type more to narrow it.';
  return h(
    'span',
    {},
    badge('Incomplete', 'warn'),
    ` The search stopped early, with ${found}. ${why}`,
  );
}

/** @param {Row[]} rows gets the rows of a directory @param {string} directory @param {number} depth @param {string} open */
function addRows(rows, directory, depth, open) {
  const listing = listingOf(directory);
  const add = (/** @type {import('./listing.js').Item} */ listed) => {
    // A listing of names alone does not say which of them are directories.
    const asDirectory = `${listed.path}/`;
    const isDirectory =
      !listed.kind &&
      (asDirectory in place.expanded || me.read.some((top) => top.startsWith(asDirectory)));
    const item = isDirectory ? { path: asDirectory } : listed;
    rows.push({ id: item.path, depth, listing, item });
    if (item.path.endsWith('/') && item.path in place.expanded) {
      addRows(rows, item.path, depth + 1, open);
    }
  };
  // The way to what is open is shown even if it is on a later page, or in a directory that may not be listed.
  const step = open.startsWith(directory) && /^[^/]+\/?/.exec(open.slice(directory.length));
  const path = step && directory + step[0];
  if (
    path &&
    listing.hasMore() &&
    !listing.items.some((item) => [item.path, `${item.path}/`].includes(path))
  ) {
    add({ path });
  }
  if (listing.order === 'bytes') {
    const note = 'Too large for numeric order: 10 comes before 2.';
    rows.push({ id: `${directory}?order`, depth, listing, note });
  }
  listing.items.forEach(add);
  rows.push(...ending(listing, depth));
}

/** @param {import('./listing.js').Item} item */
export function details({ path, kind, bytes, preview }) {
  const type = typeName(path, preview);
  const isValue = kind === 'value' || kind === 'temporary';
  return [
    h(
      'span.preview',
      {},
      isValue &&
        (preview === undefined ? h('i', {}, `binary, ${size(bytes ?? 0)}`) : stored(preview)),
    ),
    type && h('span.type', {}, type),
    kind && kind !== 'value' && kind !== 'directory' && badge(kind, isValue ? '' : 'info'),
  ];
}

/**
 * @param {string} open the path of the selected key or directory
 * @param {AbortSignal} signal
 */
export function keyTree(open, signal) {
  const hadFocus = Boolean(document.activeElement?.closest('.long'));
  let reveals = open !== place.path && !hadFocus; // The user came by a link from elsewhere.
  let restores = true; // The scroll position waits for the rows that it needs.
  let busy = false;
  /** @type {Row[]} */
  let rows = [];
  /** @type {Row[]} */
  let seen = [];
  if (open !== place.path) {
    for (let path = open; path; path = parent(path)) {
      if (path.endsWith('/')) place.expanded[path] ??= 0;
    }
  }
  place.path = open;
  if (!place.hasOpened) {
    place.hasOpened = true;
    for (const top of me.read) {
      for (let path = parent(top); path; path = parent(path)) place.expanded[path] ??= 0;
    }
  }

  const status = h('div.status', { role: 'status' });
  const list = longList({
    draw,
    drawn(part) {
      seen = part;
      load();
    },
  });
  const scrolled = () => (place.search ? 'foundTop' : 'top');

  /** @param {Row} row */
  function draw({ item, depth, note }) {
    const element = item ? entry(item) : h('div.entry.note', { title: note }, h('span', {}, note));
    element.style.setProperty('--depth', depth);
    return element;
  }

  /** @param {import('./listing.js').Item} item */
  function entry(item) {
    const { path } = item;
    const isDirectory = path.endsWith('/');
    const expands = isDirectory && !place.search;
    const own = path.slice(place.search ? 0 : parent(path).length).replace(/\/$/, '');
    return h(
      `a.entry${isDirectory ? '.directory' : ''}`,
      {
        href: `#/keys/${path}`,
        'aria-current': path === open ? 'true' : null,
        'aria-expanded': expands ? path in place.expanded : null,
        onclick(/** @type {any} */ event) {
          if (!expands || (path !== open && !event.target.closest('.twist'))) return;
          event.preventDefault();
          toggle(path);
        },
      },
      h('span.twist', {}, expands && icon(CHEVRON)),
      icon(isDirectory ? FOLDER : FILE),
      h('span.label', {}, stored(own.split('/').map(label).join('.'))),
      details(item),
      drafts.get(path) && badge('unsaved', 'warn'),
    );
  }

  /** @param {string} directory */
  function toggle(directory) {
    if (directory in place.expanded) {
      delete place.expanded[directory];
      listings.delete(directory);
    } else place.expanded[directory] = 0;
    update();
  }

  function update() {
    if (signal.aborted || !list.box.isConnected) return;
    const found = place.search ? searchOf(place.search) : null;
    rows = found?.items.map((item) => ({ id: item.path, depth: 0, listing: found, item })) ?? [];
    if (found) rows.push(...ending(found, 0));
    else addRows(rows, '', 0, open);
    list.box.ariaLabel = found ? 'Search results' : 'Keys';
    list.set(rows);
    if (restores) {
      list.box.scrollTop = place[scrolled()];
      if (list.find(open) >= 0) list.choose(list.find(open));
      restores = rows.some((row) => !row.listing.isRead);
      if (reveals && !restores && list.find(open) >= 0) list.move(list.find(open));
      reveals &&= restores;
      list.show();
    }
    const parts = [
      rows.some((row) => row.listing.stale) &&
        h('span', {}, badge('Stale', 'warn'), ' This list may be out of date.'),
      found && progress(found),
    ].filter(Boolean);
    if (parts.map((part) => part.textContent).join('') !== status.textContent) {
      status.replaceChildren(...parts);
    }
  }

  /** Make the next request that the rows need. One at a time leaves connections for the rest of the page. */
  async function load() {
    if (busy || signal.aborted) return;
    const unread = restores ? rows.find((row) => !row.listing.isRead && !row.listing.busy) : null;
    const found = place.search ? searchOf(place.search) : null;
    const candidates = found ? [{ listing: found, more: found.isSearching() }] : seen;
    const row =
      unread ??
      candidates.find(
        ({ listing, more }) => !listing.busy && (more || listing.dueMs <= Date.now()),
      );
    const untyped = seen.find(({ item }) => item?.kind && areTypesDue(describer(item.path)));
    if (!row && !untyped) return;
    busy = true;
    if (row) await loadListing(row.listing);
    else if (untyped) await loadTypes(describer(untyped.id));
    busy = false;
    document.dispatchEvent(new window.Event('listed'));
  }

  /** @param {Listing} listing */
  async function loadListing(listing) {
    const { directory, search } = listing;
    await listing.load(
      search ? FOUND_MAX * Number(listing.isRead) : (place.expanded[directory] ?? 0),
    );
    if (!search && !listing.error && (!directory || directory in place.expanded)) {
      place.expanded[directory] = listing.items.length;
    }
  }

  list.box.addEventListener('scroll', () => {
    if (!restores && list.box.clientHeight > 0) place[scrolled()] = list.box.scrollTop;
  });
  list.box.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
    const row = list.current();
    if (!row || place.search || event.altKey || !['ArrowLeft', 'ArrowRight'].includes(event.key)) {
      return;
    }
    event.preventDefault();
    const isExpanded = row.id.endsWith('/') && row.id in place.expanded;
    if (event.key === 'ArrowRight') {
      if (isExpanded) list.move(list.find(row.id) + 1);
      else if (row.id.endsWith('/')) toggle(row.id);
    } else if (isExpanded) toggle(row.id);
    else if (row.depth > 0) list.move(list.find(row.listing.directory));
  });

  // A request may end after the view that made it, so each view hears of them all.
  document.addEventListener('listed', update, { signal });
  const ticks = setInterval(() => document.hidden || load(), TICK_MS);
  const sizes = new ResizeObserver(() => {
    if (hadFocus && restores) list.box.focus({ preventScroll: true });
    update();
  });
  sizes.observe(list.box);
  signal.addEventListener('abort', () => {
    clearInterval(ticks);
    sizes.disconnect();
  });

  return {
    parts: [list.box, status],
    redraw: list.show,
    focus() {
      list.box.focus();
      list.move(0);
    },
    /** Show the results of a search, or the tree again. @param {string} text */
    search(text) {
      Object.assign(place, { search: text, foundTop: 0 });
      restores = true;
      update();
    },
  };
}
