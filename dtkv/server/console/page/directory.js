// The panel of a directory: what it is, and what can be done with all of it.

import { createDirectory, moveOrCopy, removeDirectory, setTtl } from './actions.js';
import { contents } from './contents.js';
import { badge, button, h } from './dom.js';
import { markSecret } from './form.js';
import { count, topicOf } from './format.js';
import { showHistory } from './history.js';
import { may, permittedBelow } from './home.js';
import { facts, fill, follow, heading, staleNotice } from './panel.js';
import { read } from './stale.js';
import { exportDirectory, importFile } from './transfer.js';
import { loadTypes } from './types.js';

/** The tree hides `%types` keys, so this is the way to repair one. @param {string} path */
const malformedNotice = (path) =>
  h(
    'p.notice',
    {},
    'The key that records the types in this directory is malformed, so an export fails. ',
    h('a', { href: `#/keys/${path}` }, 'Correct or remove it.'),
  );

/** @param {HTMLElement} panel @param {string} path @param {AbortSignal} signal */
export async function showDirectory(panel, path, signal) {
  /** @type {any} */
  let node = null;
  const title = h('div');
  const notes = h('div', { role: 'alert' });
  const tools = h('div.tools');
  const list = h('dl');
  const fault = h('div');
  const inside = contents(path, signal);
  const isShown = may('list', path) || permittedBelow('list', path).length > 0;
  let items = '';
  let isList = false;

  const refresh = follow(path, signal, ({ node: found, error }) => {
    node = found;
    const isGone = error?.status === 404;
    const isDenied = error?.status === 403;
    const isPlain = node?.kind === 'directory' && path !== '';
    fill(title, heading(path, node?.secret && badge('Secret', 'info')));
    fill(
      notes,
      staleNotice(node ?? error),
      error &&
        !(isDenied && isShown) &&
        h('p.empty', {}, isGone ? 'This directory does not exist.' : error.message),
    );
    fill(
      tools,
      !topicOf(node) &&
        !isDenied && [
          button('New directory', () => createDirectory(path)),
          button('Import', () => importFile(path)),
          !isGone && button('Export', () => exportDirectory(path)),
          button('History', () => showHistory(path, refresh)),
          isPlain && button('Rename', () => moveOrCopy('move', path)),
          isPlain && button('Copy', () => moveOrCopy('copy', path)),
          (isPlain || node?.kind === 'temporary directory') &&
            button('Time to live', () => setTtl(path, node, refresh)),
          node &&
            button(node.secret ? 'Unmark' : 'Mark as secret', () =>
              markSecret(path, !node.secret, refresh),
            ),
          path !== '' &&
            !isGone &&
            button('Remove directory', () => removeDirectory(path), '.quiet.bad'),
        ],
    );
    inside.box.hidden = isGone;
    inside.load();
    if (!node) return list.replaceChildren();
    const show = () => fill(list, facts(path, node, isList && ['Type', 'list'], ['Items', items]));
    show();
    Promise.all([read(`keys/${path}?count`), loadTypes(path)]).then(
      ([answer, types]) => {
        items = count(Math.max(0, answer.count - types.parts));
        ({ isList } = types);
        fill(fault, types.malformed && malformedNotice(types.malformed));
        if (node) show();
      },
      () => {}, // The tree shows why the directory cannot be listed.
    );
  });
  await refresh();
  panel.append(title, notes, fault, tools, inside.box, list);
  return { node: () => node, refresh };
}
