// The dialogs that create, rename, copy and remove, and that set a time to live.

import { ask, get, post } from './api.js';
import { h, stored, tell } from './dom.js';
import { form, typeSelect } from './form.js';
import { canonical, count, parent, shown, typed } from './format.js';
import { drafts } from './kept.js';

export const PATH_ADVICE =
  'Separate names with slashes or dots, and write a dot in a name as %2E. Missing directories are created.';
const UNITS = { seconds: 1000, minutes: 60000, hours: 3600000, days: 86400000 };

/** A field for a time to live. `ms()` is null if it is empty. @param {number} [initialMs] */
export function ttlField(initialMs, title = 'Time to live', none = 'Never expires', unitMs = 1000) {
  const units = Object.entries(UNITS);
  const initial = units.findLast(([, ms]) => initialMs && initialMs % ms === 0)?.[1] ?? unitMs;
  const amount = h('input', {
    type: 'number',
    min: 0.001,
    step: 'any',
    value: initialMs ? initialMs / initial : '',
    placeholder: none,
  });
  const unit = h(
    'select',
    { 'aria-label': 'Unit' },
    units.map(([text, value]) => h('option', { value, selected: value === initial }, text)),
  );
  return {
    element: h('div.ttl', {}, h('label', {}, title, amount), unit),
    ms: () => (amount.value === '' ? null : Math.round(amount.value * unit.value)),
  };
}

/** @param {string} directory */
export function createKey(directory) {
  const becomes = h('p.dim', { id: 'becomes' }, PATH_ADVICE);
  const where = h('input', {
    required: true,
    pattern: '.*[^\\/.].*',
    'aria-describedby': 'becomes',
    oninput: () => becomes.replaceChildren(shown(directory + typed(where.value))),
  });
  const text = h('textarea', { rows: 6 });
  const ttl = ttlField();
  const type = typeSelect();
  const secret = h('input', { type: 'checkbox' });
  const fields = [
    h('label', {}, 'Name', where),
    becomes,
    h('label', {}, 'Value', text),
    h('label', {}, 'Type', type),
    h('label', {}, secret, 'Mark as secret'),
    ttl.element,
  ];
  form(
    directory ? `New key in ${shown(directory.slice(0, -1))}` : 'New key',
    fields,
    'Create',
    async () => {
      const path = directory + typed(where.value);
      const query = [
        ttl.ms() !== null && `ttl_ms=${ttl.ms()}`,
        type.value !== 'text' && `type=${type.value}`,
        secret.checked && 'secret',
      ].filter(Boolean);
      await ask('PUT', `keys/${path}${query.length ? '?' : ''}${query.join('&')}`, {
        body: text.value,
        headers: { 'If-None-Match': '*' },
      }).catch((error) => {
        throw error.status === 412 ? new Error('This key already exists.') : error;
      });
      location.hash = `#/keys/${path}`;
    },
  );
}

/** A name as `typed` takes it, or null if it cannot be typed. @param {string} part */
function typable(part) {
  try {
    const text = decodeURIComponent(part);
    return /[/\r\n]/.test(text) ? null : text;
  } catch {
    return null;
  }
}

/** @param {'move' | 'copy'} what @param {string} path of a key or a directory */
export function moveOrCopy(what, path) {
  const verb = what === 'move' ? 'Rename' : 'Copy';
  const source = path.replace(/\/$/, '');
  const names = source.split('/').map(typable);
  // If the path cannot be typed, the user gives a name in the same directory.
  const base = names.includes(null) ? parent(path) : '';
  const where = h('input', { required: true, value: names.includes(null) ? '' : names.join('.') });
  const fields = [
    h('label', {}, base ? 'New name' : 'New path', where),
    h('p.dim', {}, `${PATH_ADVICE} Nothing is overwritten.`),
  ];
  form(`${verb} ${shown(source)}`, fields, verb, async () => {
    const to = canonical(base + typed(where.value));
    const { index } = await post(`keys/${source}`, { do: what, to });
    if (what === 'move') await moveDrafts(source, to, index);
    tell(what === 'move' ? 'Renamed.' : 'Copied.');
    location.hash = `#/keys/${to}${path.slice(source.length)}`;
  });
}

/** Unsaved edits follow their keys. @param {string} from @param {string} to @param {number} index of the move */
async function moveDrafts(from, to, index) {
  for (const path of drafts.paths().filter((each) => `${each}/`.startsWith(`${from}/`))) {
    const draft = drafts.get(path);
    // The edit stays free of conflict only if the value that moved is the one that it began with.
    const moved = await get(`keys/${path}?meta&at=${index - 1}`).catch(() => null);
    // A key that moves with its directory does not get the index of the move.
    const target = to + path.slice(from.length);
    const arrived = await get(`keys/${target}?meta&at=${index}`).catch(() => null);
    if (!draft) continue;
    drafts.drop(path);
    const isCurrent = arrived && moved?.index === draft.index;
    drafts.set(target, isCurrent ? { ...draft, index: arrived.index } : draft);
  }
}

/** @param {string} path @param {any} node @param {() => unknown} done */
export function setTtl(path, node, done) {
  const ttl = ttlField(node.ttl_ms);
  const advice = h(
    'p.dim',
    {},
    `${path.endsWith('/') ? 'The directory and everything in it are' : 'The key is'} removed when this time has passed, counted from now. Leave the field empty to make it permanent.`,
  );
  const effect = h(
    'p.dim',
    {},
    'A key that expires is not exported and keeps no versions, so the log shows it as removed.',
  );
  form('Time to live', [ttl.element, advice, effect], 'Set', async () => {
    const change = { do: 'set_ttl', ttl_ms: ttl.ms() };
    await post(`keys/${path.replace(/\/$/, '')}`, change, { 'If-Match': `"${node.index}"` });
    done();
  });
}

/** @param {string} directory */
export async function removeDirectory(directory) {
  const there = await get(`keys/${directory}?recursive&count`).catch((error) =>
    tell(error.message),
  );
  if (!there) return;
  const topics = await get(`topics/${directory}?limit=1`).catch(() => null);
  if (topics?.items.length > 0) {
    tell(
      `This directory cannot be removed while it contains the topic ${shown(topics.items[0].path)}.`,
    );
    return;
  }
  const warning = h(
    'p',
    {},
    stored(shown(directory.slice(0, -1))),
    there.count
      ? ` and everything in it (keys and directories: ${count(there.count)}) will be removed. You can undo this only if the path keeps versions.`
      : ' is empty.',
  );
  const remove = async () => {
    await ask('DELETE', `keys/${directory.slice(0, -1)}?recursive`);
    location.hash = `#/keys/${parent(directory)}`;
  };
  form('Remove this directory?', [warning], 'Remove', remove, { isDanger: true });
}
