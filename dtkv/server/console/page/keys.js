// The Keys view: the tree with its search, and the selected key or directory beside it.

import { get, watch } from './api.js';
import { createKey } from './actions.js';
import { showDirectory } from './directory.js';
import { button, h, stored } from './dom.js';
import { canonical, parent, shown, topicOf } from './format.js';
import { home, may, permittedBelow } from './home.js';
import { drafts, place } from './kept.js';
import { expireListings, listings } from './listing.js';
import { keyTree } from './tree.js';
import { expireTypes, isTypesKey } from './types.js';
import { showValue } from './value.js';

const TYPING_MS = 250;

/** @param {ReturnType<typeof keyTree>} tree */
function searchField(tree) {
  const field = h('input', {
    type: 'search',
    value: place.search,
    placeholder: 'Search paths and values',
    'aria-label': 'Search paths and values',
  });
  let waits = 0;
  field.addEventListener('input', () => {
    clearTimeout(waits);
    waits = window.setTimeout(() => tree.search(field.value.trim()), TYPING_MS);
  });
  field.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== 'ArrowDown') return;
    event.preventDefault();
    tree.focus();
  });
  return field;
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
 * @returns {Promise<HTMLElement>}
 */
export async function showKeys(address, signal) {
  const path = canonical(address);
  const isKey = path !== '' && !path.endsWith('/');
  // A listing of names alone shows a directory like a key.
  if (
    isKey &&
    !may('read', path) &&
    (may('list', path) || permittedBelow('list', path).length > 0)
  ) {
    const isDirectory = await get(`keys/${path}/?names&limit=1`, signal).then(
      () => true,
      () => !may('list', path),
    );
    if (isDirectory && !signal.aborted) {
      window.history.replaceState(null, '', `#/keys/${path}/`);
      return showKeys(`${path}/`, signal);
    }
  }
  const directory = isKey ? parent(path) : path;
  for (const listing of listings.values()) if (listing.error) listing.expire();

  const tree = keyTree(path, signal);
  const field = searchField(tree);
  const panel = h('section.value.card', { 'aria-label': isKey ? 'Key' : 'Directory' });
  const selected = isKey
    ? await showValue(panel, path, signal, tree.redraw)
    : await showDirectory(panel, path, signal);
  const topic = topicOf(selected.node());

  // One watch tells of both: what changes in this directory, and the key that is open.
  watch(`${directory}?depth=children&names`, signal, (event, data) => {
    if (event === 'changes' && data.length > 0) {
      listings.get(directory)?.expire();
      const paths = data.map((/** @type {any} */ change) => canonical(change.path));
      const isRetyped = paths.some(isTypesKey);
      if (isRetyped) expireTypes();
      if (!isKey || isRetyped || paths.includes(path)) selected.refresh();
    } else if (event === 'missed' || (event === 'away' && !document.hidden)) {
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
          : button(
              'New key',
              () => createKey(may('read', directory) ? directory : home()),
              '.main',
            ),
      ),
      tree.parts,
      unsaved(path),
    ),
    panel,
  );
}
