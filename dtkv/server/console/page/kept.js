// What the Keys view keeps until its user signs out: unsaved edits, the search and the state of the tree.

import { restart, storage, visit } from './visit.js';

const DRAFT = 'draft:';
const PLACE = 'tree';

/**
 * An edit, and the index of the value that it began with. It has the key's mark and type, in case the key goes.
 * @typedef {{ text: string, index: number, secret?: boolean, type?: string }} Draft
 */

/** Drafts for which the browser's storage had no room. @type {Map<string, Draft>} */
const unstored = new Map();

export const drafts = {
  /** @param {string} path @returns {Draft | null} */
  get: (path) => unstored.get(path) ?? JSON.parse(storage.get(DRAFT + path) ?? 'null'),
  /** @param {string} path @param {Draft} draft */
  set(path, draft) {
    drafts.drop(path);
    try {
      storage.set(DRAFT + path, JSON.stringify(draft));
    } catch {
      unstored.set(path, draft);
    }
  },
  /** @param {string} path */
  drop(path) {
    unstored.delete(path);
    storage.remove(DRAFT + path);
  },
  paths: () => [
    ...unstored.keys(),
    ...storage
      .names()
      .filter((name) => name.startsWith(DRAFT))
      .map((name) => name.slice(DRAFT.length)),
  ],
};

/** Begin again as the same user, who keeps only some drafts. @param {(path: string) => boolean} isKept */
export const restartWithDrafts = (isKept) =>
  restart((name) => name === 'key' || (name.startsWith(DRAFT) && isKept(name.slice(DRAFT.length))));

/**
 * @type {{ path: string | null, search: string, hasOpened: boolean, expanded: Record<string, number>, top: number, foundTop: number }}
 * `path` was open last, and `hasOpened` says that the ways to a team's directories were expanded.
 * `expanded` has the number of loaded items of
 * each expanded directory. `top` and `foundTop` say how far the tree and the search results are scrolled.
 */
export const place = {
  path: null,
  search: '',
  hasOpened: false,
  expanded: {},
  top: 0,
  foundTop: 0,
  ...JSON.parse(storage.get(PLACE) ?? '{}'),
};

window.addEventListener('pagehide', () => storage.set(PLACE, JSON.stringify(place)));
window.addEventListener('beforeunload', (event) => {
  if (unstored.size > 0 && !visit.aborted) event.preventDefault();
});
