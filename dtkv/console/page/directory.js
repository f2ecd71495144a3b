// The panel of a directory: what it is, and what can be done with all of it.

import { moveOrCopy, removeDirectory } from './actions.js';
import { blank, h } from './dom.js';
import { count, topicOf } from './format.js';
import { showHistory } from './history.js';
import { button, facts, fill, follow, heading, staleNotice } from './panel.js';
import { read } from './stale.js';
import { exportDirectory, importFile } from './transfer.js';

/** @param {HTMLElement} panel @param {string} path @param {AbortSignal} signal */
export async function showDirectory(panel, path, signal) {
  /** @type {any} */
  let node = null;
  const notes = h('div', { role: 'alert' });
  const tools = h('div.tools');
  const list = h('dl');
  let items = '';

  const refresh = follow(path, signal, ({ node: found, error }) => {
    node = found;
    const isGone = error?.status === 404;
    const isPlain = node?.kind === 'directory' && path !== '';
    fill(
      notes,
      staleNotice(node ?? error),
      error && h('p.empty', {}, isGone ? 'This directory does not exist.' : error.message),
    );
    fill(
      tools,
      !topicOf(node) && [
        button('Import', () => importFile(path)),
        !isGone && button('Export', () => exportDirectory(path)),
        button('History', () => showHistory(path, refresh)),
        isPlain && button('Rename', () => moveOrCopy('move', path)),
        isPlain && button('Copy', () => moveOrCopy('copy', path)),
        path !== '' &&
          !isGone &&
          button('Remove directory', () => removeDirectory(path), '.quiet.bad'),
      ],
    );
    if (!node) return list.replaceChildren();
    const show = () => fill(list, facts(path, node, ['Items', items]));
    show();
    read(`keys/${path}?count`).then(
      (answer) => {
        items = count(answer.count);
        if (node) show();
      },
      () => {}, // The tree shows why the directory cannot be listed.
    );
  });
  await refresh();
  panel.append(
    h('div', {}, heading(path)),
    notes,
    tools,
    list,
    blank(
      'Select a key to see its value',
      'Up and Down move in the tree, Right expands, Left collapses, and Enter opens.',
    ),
  );
  return { node: () => node, refresh };
}
