// The table of what a directory contains. It shares its listing with the tree.

import { badge, button, h, stored, table } from './dom.js';
import { label, moment, parent } from './format.js';
import { place } from './kept.js';
import { listingOf } from './listing.js';
import { fill } from './panel.js';
import { details } from './tree.js';

const PAGE = 100;

/** @param {import('./listing.js').Item} item */
function cells(item) {
  const { path, modifiedMs } = item;
  const isDirectory = path.endsWith('/');
  const own = stored(label(path.slice(parent(path).length).replace('/', '')));
  const [value, ...kinds] = details(item);
  return [
    h(`a${isDirectory ? '.directory' : ''}`, { href: `#/keys/${path}` }, own),
    h('div.cell', {}, value, kinds, isDirectory && !kinds.some(Boolean) && badge('directory')),
    modifiedMs && !isDirectory ? moment(modifiedMs) : '',
  ];
}

/** @param {string} directory @param {AbortSignal} signal */
export function contents(directory, signal) {
  const box = h('div.contents');
  let length = PAGE;
  let listing = listingOf(directory);

  function more() {
    length += PAGE;
    load();
  }

  function draw() {
    const { items, error, isRead } = listing;
    if (box.matches(':active')) return; // A new row would swallow the click.
    fill(
      box,
      items.length > 0 && table(['Name', 'Value', 'Modified'], items.slice(0, length), cells),
      items.length === 0 &&
        !error &&
        h('p.empty', {}, isRead ? 'This directory is empty.' : 'Loading…'),
      items.length > 0 && (items.length > length || listing.hasMore()) && button('Show more', more),
    );
  }

  // The tree loads only what is in its own sight.
  async function load() {
    listing = listingOf(directory);
    const lacksItems = listing.hasMore() && !listing.error && listing.items.length < length;
    if (!listing.busy && (lacksItems || listing.dueMs <= Date.now())) {
      await listing.load(Math.max(length, place.expanded[directory] ?? 0));
    }
    document.dispatchEvent(new window.Event('listed'));
  }

  document.addEventListener('listed', draw, { signal });
  draw();
  return { box, load };
}
