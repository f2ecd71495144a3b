// The dialogs that create, rename, copy and remove, and that set a time to live.

import { Refusal, ask, get } from './api.js';
import { h, stored, tell } from './dom.js';
import { UNDO_ADVICE, form, preview, typeSelect } from './form.js';
import { canonical, count, label, parent, shown, typed } from './format.js';
import { drafts } from './kept.js';
import { isTypesKey } from './types.js';
import { write } from './write.js';

const COUNTED_MAX = 10000; // before a removal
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

/**
 * A field for a path, which says what its dots and slashes will mean.
 * @param {string} title @param {string} noun what the path names @param {string} base the directory in which it begins
 */
export function pathField(title, noun, base, value = '', required = true) {
  const meaning = h('p.dim', { id: 'meaning' });
  const path = () => base + typed(input.value);
  const explain = () => {
    const names = path()
      .split('/')
      .filter(Boolean)
      .map((part) => h('strong', {}, stored(label(part))));
    const own = typed(input.value) && names.pop();
    const above = names.flatMap((name, at) => [at > 0 ? ' › ' : ' in the directory ', name]);
    meaning.replaceChildren(
      ...(own ? [`This is the ${noun} `, own, ...above, '. '] : []),
      'A dot or a slash ends the name of a directory, which is created if it is missing. To keep a dot in a name, write %2E.',
    );
  };
  const input = h('input', {
    required,
    value,
    pattern: '.*[^\\/.].*',
    'aria-describedby': 'meaning',
    oninput: explain,
  });
  explain();
  return { input, path, elements: [h('label', {}, title, input), meaning] };
}

/** Write something new. @param {string} route @param {import('./write.js').Write} request @param {string} noun */
export const create = (route, request, noun) =>
  write('PUT', route, { ...request, headers: { 'If-None-Match': '*' } }).catch((error) => {
    throw error.status === 412 && !error.unknown
      ? new Error(`This ${noun} already exists.`)
      : error;
  });

/** @param {string} noun @param {string} directory */
const newIn = (noun, directory) =>
  `New ${noun}${directory && ` in ${shown(directory.slice(0, -1))}`}`;

/** @param {string} directory */
export function createDirectory(directory) {
  const where = pathField('Name', 'directory', directory);
  form(newIn('directory', directory), where.elements, 'Create', async () => {
    await create(`keys/${where.path()}/`, {}, 'path');
    location.hash = `#/keys/${where.path()}/`;
  });
}

/** @param {string} directory */
export function createKey(directory) {
  const where = pathField('Name', 'key', directory);
  const text = h('textarea', { rows: 6 });
  const ttl = ttlField();
  const type = typeSelect();
  const secret = h('input', { type: 'checkbox' });
  const fields = [
    where.elements,
    h('label', {}, 'Value', text),
    h('label', {}, 'Type', type),
    h('label', {}, secret, 'Mark as secret'),
    ttl.element,
  ];
  form(newIn('key', directory), fields, 'Create', async () => {
    const path = where.path();
    const query = [
      ttl.ms() !== null && `ttl_ms=${ttl.ms()}`,
      type.value !== 'text' && `type=${type.value}`,
      secret.checked && 'secret',
    ].filter(Boolean);
    await create(
      `keys/${path}${query.length ? '?' : ''}${query.join('&')}`,
      { body: text.value },
      'key',
    );
    location.hash = `#/keys/${path}`;
  });
}

/** A name as `typed` takes it, or null if it cannot be typed. @param {string} part */
function typable(part) {
  try {
    const text = decodeURIComponent(part);
    return /[/\r\n]/.test(text) || part.includes('%25;') ? null : text;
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
  const where = pathField(
    base ? 'New name' : 'New path',
    source === path ? 'key' : 'directory',
    base,
    names.includes(null) ? '' : names.join('.'),
  );
  const fields = [where.elements, h('p.dim', {}, 'Nothing is overwritten.')];
  form(`${verb} ${shown(source)}`, fields, verb, async () => {
    const to = canonical(where.path());
    const go = async () => {
      const moveDrafts = what === 'move' ? await planDrafts(source, to) : null;
      await write('POST', `keys/${source}`, { json: { do: what, to } });
      await moveDrafts?.();
      tell(what === 'move' ? 'Renamed.' : 'Copied.');
      location.hash = `#/keys/${to}${path.slice(source.length)}`;
    };
    if (what === 'copy' || !(await keepsVersions(source)) || (await keepsVersions(to)) !== false) {
      await go();
      return;
    }
    const warning = [
      stored(shown(to)),
      ' keeps no versions, so later changes can be undone only while the nodes keep their past. The versions so far stay in the History of ',
      stored(shown(source)),
      '. To keep versions at the new path, run "dtctl versions" for it before you rename.',
    ];
    form('Rename without versions?', [h('p', {}, warning)], 'Rename', go, { isDanger: true });
  });
}

/** Undefined if the node does not say. @param {string} path */
const keepsVersions = async (path) => (await get(`log/${path}?limit=1`).catch(() => null))?.kept;

/** Unsaved edits follow their keys. Returns what moves them after the rename. @param {string} from @param {string} to */
async function planDrafts(from, to) {
  const read = (/** @type {string} */ path) => get(`keys/${path}?meta&reveal`).catch(() => null);
  const paths = drafts.paths().filter((each) => `${each}/`.startsWith(`${from}/`));
  const olds = await Promise.all(paths.map(read));
  return async () => {
    for (const [at, path] of paths.entries()) {
      const target = to + path.slice(from.length);
      const [old, arrived, draft] = [olds[at], await read(target), drafts.get(path)];
      if (!draft) continue;
      // The edit stays free of conflict only if the value that has arrived is the one that it began with.
      const isCurrent =
        arrived && old?.index === draft.index && old.value?.text === arrived.value?.text;
      drafts.drop(path);
      drafts.set(target, {
        ...draft,
        secret: draft.secret || old?.secret,
        index: isCurrent ? arrived.index : draft.index,
      });
    }
  };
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
    await write('POST', `keys/${path.replace(/\/$/, '')}`, {
      json: change,
      headers: { 'If-Match': `"${node.index}"` },
    });
    done();
  });
}

/**
 * How many keys and directories are below one, in words or as '', and a text that changes with them. Stored types
 * do not count.
 * @param {string} directory
 */
async function listBelow(directory) {
  let [total, after, state] = [0, '', ''];
  do {
    const { items, next } = await get(
      `keys/${directory}?recursive&values=false&limit=1000${after}`,
    );
    state += items.map((/** @type {any} */ item) => `${item.path} ${item.index}\n`).join('');
    total += items.filter((/** @type {any} */ item) => !isTypesKey(item.path)).length;
    after = next ? `&after=${next}` : '';
  } while (after && total < COUNTED_MAX);
  return { there: total > 0 ? `${after && 'at least '}${count(total)}` : '', state };
}

/** @param {string} directory */
async function removal(directory) {
  // The count is newer than this index, so it lacks nothing that the condition lets pass.
  const tag = (await ask('GET', `keys/${directory}?meta`)).headers.get('ETag') ?? '';
  const { there, state } = await listBelow(directory);
  const topics = await get(`topics/${directory}?limit=1`).catch(() => null);
  if (topics?.items.length > 0) {
    throw new Error(
      `This directory cannot be removed while it contains the topic ${shown(topics.items[0].path)}.`,
    );
  }
  const warning = h(
    'p',
    {},
    stored(shown(directory.slice(0, -1))),
    there
      ? ` and everything in it (keys and directories: ${there}) will be removed. ${UNDO_ADVICE} Temporary keys and locks do not come back.`
      : ' is empty.',
  );
  const apply = async () => {
    const route = `keys/${directory.slice(0, -1)}?recursive`;
    await write('DELETE', route, { headers: { 'If-Match': tag } }).catch(async (error) => {
      // No condition covers a mounted subtree, so the page compares it itself.
      if (error.name !== 'MOUNT_POINT' || error.unknown) throw error;
      if ((await listBelow(directory)).state !== state) {
        throw new Refusal(412, { text: 'The directory has changed.' });
      }
      await write('DELETE', route);
    });
    location.hash = `#/keys/${parent(directory)}`;
  };
  return {
    title: 'Remove this directory?',
    content: [warning],
    verb: 'Remove',
    apply,
    isDanger: true,
  };
}

/** @param {string} directory */
export const removeDirectory = (directory) =>
  preview(() => removal(directory)).catch((error) => tell(error.message));
