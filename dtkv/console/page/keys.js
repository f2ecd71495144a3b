// The Keys view: the tree with its search, and the selected key or directory beside it.

import { watch } from './api.js';
import { createKey } from './actions.js';
import { showDirectory } from './directory.js';
import { button, h, stored } from './dom.js';
import { parent, shown, topicOf } from './format.js';
import { drafts, place } from './kept.js';
import { canonical, expireListings, listings } from './listing.js';
import { keyTree } from './tree.js';
import { expireTypes, isTypesKey } from './types.js';
import { showValue } from './value.js';

const TYPING_MS = 250;

/** The search field, and a line that says where it searches. @param {ReturnType<typeof keyTree>} tree @param {string} directory */
function searchField(tree, directory) {
  const line = h('div.status');
  const field = h('input', {
    type: 'search',
    value: place.search,
    'aria-label': 'Search names',
  });
  const describe = () => {
    const scope = place.search ? place.scope : directory;
    field.placeholder = scope ? `Search in ${shown(scope.slice(0, -1))}` : 'Search all names';
    line.hidden = !place.search || !scope;
    if (line.hidden) return;
    line.replaceChildren(
      h('span', {}, 'In ', stored(shown(scope.slice(0, -1)))),
      button('Search everywhere', () => search(''), '.quiet'),
    );
  };
  const search = (/** @type {string} */ scope) => {
    tree.search(field.value.trim(), scope);
    describe();
  };
  let waits = 0;
  field.addEventListener('input', () => {
    clearTimeout(waits);
    waits = window.setTimeout(() => search(place.search ? place.scope : directory), TYPING_MS);
  });
  field.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== 'ArrowDown') return;
    event.preventDefault();
    tree.focus();
  });
  describe();
  return { field, line };
}

/** Links to the other keys that have unsaved edits. @param {string} open */
function unsaved(open) {
  const paths = drafts.paths().filter((path) => path !== open);
  return (
    paths.length > 0 &&
    h(
      'div.status.unsaved',
      {},
      'Unsaved edits:',
      paths.map((path) => h('a', { href: `#/keys/${path}` }, stored(shown(path)))),
    )
  );
}

/**
 * @param {string} address the path of a directory or a key
 * @param {AbortSignal} signal ends with the view
 */
export async function showKeys(address, signal) {
  const path = canonical(address);
  const isKey = path !== '' && !path.endsWith('/');
  const directory = isKey ? parent(path) : path;
  if (!path.startsWith(place.scope)) place.scope = directory;
  for (const listing of listings.values()) if (listing.error) listing.expire();

  const tree = keyTree(path, signal);
  const { field, line } = searchField(tree, directory);
  const panel = h('section.value.card', { 'aria-label': isKey ? 'Key' : 'Directory' });
  const selected = isKey
    ? await showValue(panel, path, signal, tree.redraw)
    : await showDirectory(panel, path, signal);
  const topic = topicOf(selected.node());

  // One connection tells of both: what changes in this directory, and the key that is open.
  watch(`${directory}?depth=children&names`, signal, (event, data) => {
    if (event === 'change') {
      listings.get(directory)?.expire();
      const paths = data.changes.map((/** @type {any} */ change) => canonical(change.path));
      const isRetyped = paths.some(isTypesKey);
      if (isRetyped) expireTypes();
      if (!isKey || isRetyped || paths.includes(path)) selected.refresh();
    } else if (event === 'away' || event === 'end') {
      expireListings();
      selected.refresh();
    }
  });

  return h(
    `div.keys${isKey ? '.open' : ''}`,
    {},
    h(
      'section.tree.card',
      { 'aria-label': 'Tree' },
      h(
        'div.tools',
        {},
        field,
        topic
          ? h('a', { href: `#/topics/${topic}` }, 'Open topic')
          : button('New key', () => createKey(directory), '.main'),
      ),
      line,
      tree.parts,
      unsaved(path),
    ),
    panel,
  );
}
