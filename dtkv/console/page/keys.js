// The tree: a directory and what is in it, search, and one key beside it.

import { ask, get, pages, watch } from './api.js';
import { ask as dialog, h, stored, tell } from './dom.js';
import { count, name, parent, shown, size, typed, topicOf } from './format.js';
import { longList } from './list.js';
import { showValue } from './value.js';

const PAGE = 1000;
const FOUND_MAX = 2000;

/** @param {string} path */
function crumbs(path) {
  const parts = path.split('/').filter(Boolean);
  return h(
    'nav.crumbs',
    { 'aria-label': 'Path' },
    h('a.root', { href: '#/keys/' }, 'root'),
    parts.map((part, place) => [
      '.',
      h('a', { href: `#/keys/${parts.slice(0, place + 1).join('/')}/` }, stored(name(part))),
    ]),
  );
}

/** @param {any} item @param {string} text @param {boolean} open */
const entry = (item, text, open) =>
  h(
    `a.entry${item.kind.includes('directory') || item.path.endsWith('/') ? '.directory' : ''}`,
    { href: `#/keys/${item.path}`, 'aria-current': open ? 'true' : null },
    h('span.grow', {}, stored(text)),
    h(
      'span.dim',
      {},
      item.kind === 'value' ? size(item.bytes) : item.kind === 'directory' ? '' : item.kind,
    ),
  );

/**
 * @param {string} path a directory's, or a key's in it
 * @param {AbortSignal} signal ends with the view
 */
export async function showKeys(path, signal) {
  const directory = path.endsWith('/') || path === '' ? path : parent(path);
  const open = path === directory ? null : path;
  // If this request fails, the listing either works without it or shows the same error.
  const meta = directory && (await get(`keys/${directory}?meta`, signal).catch(() => null));
  const topic = topicOf(meta);
  const empty =
    meta?.kind === 'topic' ? 'This topic has no consumers.' : 'This directory is empty.';
  let sought = '';
  const sum = h('span.dim', { role: 'status' });
  const place = h('div.listing');
  const panel = h('section.value', { 'aria-label': 'Key' });

  function fill() {
    if (signal.aborted) return;
    let ended = false;
    const stop = new AbortController();
    signal.addEventListener('abort', () => stop.abort());
    const found = sought;
    const query = found
      ? `recursive&match=${encodeURIComponent(found)}&limit=${PAGE}`
      : `limit=${PAGE}`;
    const source = pages('keys/', directory, query, stop.signal);
    const list = longList({
      label: found ? 'Search results' : 'Directory contents',
      draw: (/** @type {any} */ item) =>
        entry(
          item,
          found ? shown(item.path.slice(directory.length)) : item.name,
          item.path === open,
        ),
      failed: (error) => place.prepend(h('p.error', {}, error.message)),
      async more() {
        if (ended || found !== sought || list.items.length >= (found ? FOUND_MAX : Infinity)) {
          return null;
        }
        const page = await source.next();
        ended = !source.hasMore();
        const there = list.items.length + page.items.length;
        if (there === 0 && ended) {
          sum.textContent = found ? 'No matches.' : empty;
        } else if (ended || found) sum.textContent = `${count(there)}${ended ? '' : ' and more'}`;
        else if (list.items.length === 0) {
          sum.textContent = count((await get(`keys/${directory}?count`, stop.signal)).count);
        }
        return page.items;
      },
    });
    place.replaceChildren(list.box);
    list.show();
  }

  const search = h('input', {
    type: 'search',
    placeholder: 'Search names',
    'aria-label': 'Search names below this directory',
  });
  let waits = 0;
  search.addEventListener('input', () => {
    clearTimeout(waits);
    waits = window.setTimeout(() => {
      sought = search.value.trim();
      fill();
    }, 250);
  });
  search.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
    if (event.key === 'ArrowDown') place.querySelector('a')?.focus();
  });

  const view = h(
    `div.keys${open ? '.open' : ''}`,
    {},
    h(
      'section.tree',
      { 'aria-label': 'Directory' },
      crumbs(directory),
      h(
        'div.tools',
        {},
        search,
        topic
          ? h('a', { href: `#/topics/${topic}` }, 'Open topic')
          : h('button', { type: 'button', onclick: () => create(directory) }, 'New key'),
        !topic &&
          directory &&
          h(
            'button.quiet',
            { type: 'button', onclick: () => remove(directory) },
            'Remove directory',
          ),
      ),
      sum,
      place,
    ),
    panel,
  );
  // Left and Backspace go up, as in a file manager.
  place.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
    if ((event.key === 'ArrowLeft' || event.key === 'Backspace') && directory) {
      location.hash = `#/keys/${parent(directory)}`;
    }
  });
  requestAnimationFrame(fill);

  const value = open
    ? await showValue(panel, open, signal)
    : panel.append(
        h(
          'p.empty',
          {},
          'Select a key to see its value. Keyboard: Up and Down move, Enter opens, Left goes to the parent directory.',
        ),
      );
  // One connection tells of both: what comes and goes here, and the key that is open.
  let later = 0;
  watch(`${directory}?depth=children&names`, signal, (event, data) => {
    if (event !== 'change') return;
    if (data.changes.some((/** @type {any} */ change) => change.path === open)) {
      value?.changed(data.index);
    }
    if (
      data.changes.some((/** @type {any} */ change) => change.created || change.removed) &&
      !later
    ) {
      later = window.setTimeout(() => {
        later = 0;
        if (
          !place.contains(document.activeElement) &&
          !sought &&
          place.querySelector('.long')?.scrollTop === 0
        ) {
          fill();
        }
      }, 500);
    }
  });
  return view;
}

/** @param {string} directory */
function create(directory) {
  dialog('New key', (close) => {
    const where = h('input', { required: true, autofocus: true, 'aria-describedby': 'becomes' });
    const text = h('textarea', { rows: 6 });
    const becomes = h(
      'p.dim',
      { id: 'becomes' },
      'Separate path components with slashes or dots, and write a dot in a name as %2E. Missing directories are created.',
    );
    const wrong = h('p.error', { role: 'alert' });
    where.addEventListener('input', () => {
      becomes.textContent = shown(directory + typed(where.value));
    });
    const submit = async (/** @type {Event} */ event) => {
      event.preventDefault();
      const path = directory + typed(where.value);
      try {
        await ask('PUT', `keys/${path}`, { body: text.value, headers: { 'If-None-Match': '*' } });
        close();
        location.hash = `#/keys/${path}`;
      } catch (error) {
        const refusal = /** @type {import('./api.js').Refusal} */ (error);
        wrong.textContent = refusal.status === 412 ? 'This key already exists.' : refusal.message;
      }
    };
    return [
      h(
        'form',
        { onsubmit: submit },
        h('label', {}, 'Name', where),
        becomes,
        h('label', {}, 'Value', text),
        wrong,
        h(
          'div.buttons',
          {},
          h('button.main', {}, 'Create'),
          h('button', { type: 'button', onclick: close }, 'Cancel'),
        ),
      ),
    ];
  });
}

/** @param {string} directory */
async function remove(directory) {
  let there;
  try {
    there = (await get(`keys/${directory}?recursive&count`)).count;
  } catch (error) {
    tell(/** @type {Error} */ (error).message);
    return;
  }
  const topics = await get(`topics/${directory}?limit=1`).catch(() => null);
  if (topics?.items.length > 0) {
    tell(
      `This directory cannot be removed while it contains the topic ${shown(topics.items[0].path)}.`,
    );
    return;
  }
  dialog('Remove this directory?', (close) => [
    h(
      'p',
      {},
      stored(shown(directory)),
      there
        ? ` and everything in it (keys and directories: ${count(there)}) will be removed. The console cannot undo this.`
        : ' is empty.',
    ),
    h(
      'div.buttons',
      {},
      h(
        'button.danger',
        {
          type: 'button',
          async onclick() {
            try {
              await ask('DELETE', `keys/${directory}?recursive`);
              location.hash = `#/keys/${parent(directory)}`;
            } catch (error) {
              tell(/** @type {Error} */ (error).message);
            }
            close();
          },
        },
        'Remove',
      ),
      h('button', { type: 'button', autofocus: true, onclick: close }, 'Cancel'),
    ),
  ]);
}
