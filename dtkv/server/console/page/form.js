// Dialogs that ask before a write, and show why it failed.

import { ask as dialog, button, h, stored, tell } from './dom.js';
import { showDiff } from './diff.js';
import { count, parent, shown } from './format.js';
import { expireListings } from './listing.js';
import { TYPES, isTypesKey } from './types.js';
import { withdrawWrites, write } from './write.js';

const WAITING_MS = 2000;
const WAITING =
  'There is no answer yet. If you close this dialog, the page tries to withdraw the write, and tells you the outcome.';

export const UNDO_ADVICE =
  'You can undo this in the Changes view, for as long as the nodes keep their past.';

/** Why a write failed. @param {any} error */
export function reason(error) {
  if (error.unknown) return `It is not known whether the write took effect: ${error.message}`;
  return error.status === 412
    ? 'Another client has changed this in the meantime. Check its current state first.'
    : error.message;
}

/** @param {unknown} error */
export const complain = (error) => void tell(reason(error));

/**
 * A dialog with a form. It closes when `submit` is done, and stays to show the error if that throws.
 * Closing it earlier withdraws its write.
 * @param {string} title
 * @param {any[]} content
 * @param {string} verb the main button's text
 * @param {() => Promise<unknown>} submit
 * @param {{ cancel?: string, isDanger?: boolean, others?: HTMLElement[] }} [options] `others` are further buttons
 * @returns {HTMLDialogElement}
 */
export function form(
  title,
  content,
  verb,
  submit,
  { cancel = 'Cancel', isDanger = false, others = [] } = {},
) {
  const wrong = h('p.error', { role: 'alert' });
  const waiting = h('div', { role: 'status' });
  const main = h(isDanger ? 'button.danger' : 'button.main', {}, verb);
  let running = Promise.resolve();
  const box = dialog(title, (close) => {
    const back = button(cancel, close);
    const run = async () => {
      main.disabled = true;
      wrong.textContent = '';
      const late = setTimeout(() => waiting.append(h('p.notice', {}, WAITING)), WAITING_MS);
      try {
        await submit();
        if (!box.open && !document.querySelector('#toasts p, dialog')) {
          tell('This was done before you cancelled.');
        }
        close();
      } catch (error) {
        if (box.open) wrong.textContent = reason(error);
        else complain(error);
      }
      clearTimeout(late);
      waiting.replaceChildren();
      main.disabled = false;
      expireListings();
    };
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      running = run();
    };
    const element = h(
      'form',
      { onsubmit },
      content,
      waiting,
      wrong,
      h('div.buttons', {}, others, back, main),
    );
    (element.querySelector('input, select') ?? (isDanger ? back : main)).autofocus = true;
    return [element];
  });
  box.addEventListener('close', () => main.disabled && withdrawWrites(running));
  box.classList.toggle(
    'wide',
    content.some((part) => part?.matches?.('.compared')),
  );
  return box;
}

/** What `apply` throws if it finds by itself that its preview is out of date. */
export const outdated = () => Object.assign(new Error('This has changed.'), { status: 412 });

/**
 * Show what a write would do, and make it when that is confirmed. `apply` must have a condition on what was shown.
 * If that is false (412), a new preview follows.
 * @typedef {{ title: string, content: any[], verb: string, apply: () => Promise<unknown>, cancel?: string, isDanger?: boolean }} Preview
 * @param {() => Promise<Preview | void> | Preview} look
 */
export async function preview(look, isAgain = false) {
  const found = await look();
  if (!found) return;
  const again =
    isAgain &&
    h(
      'p.notice',
      { role: 'alert' },
      'This has changed since the last preview, so nothing was done. Check it again.',
    );
  const submit = () =>
    found.apply().catch((error) => {
      if (error.status !== 412 || error.unknown) throw error;
      return preview(look, true);
    });
  form(found.title, [again, ...found.content], found.verb, submit, found);
}

/** The difference between two values, each of which may be absent. @param {any} before @param {any} after */
export function compare(before, after) {
  if ([before, after].some((value) => value?.base64 !== undefined)) {
    return h('div.compared', {}, h('p.dim', {}, 'Binary data cannot be compared.'));
  }
  const difference = showDiff(before?.text ?? '', after?.text ?? '');
  // An absent value does not even have an empty line.
  if (!before || !after) difference.querySelector(before ? 'ins' : 'del')?.remove();
  return h('div.compared', {}, difference);
}

/** A choice among the types of a key. @param {string} [present] the name of the selected one */
export const typeSelect = (present) =>
  h(
    'select',
    {},
    [{ id: 'text', name: 'text' }, ...Object.values(TYPES)].map(({ id, name }) =>
      h('option', { value: id, selected: name === present }, name),
    ),
  );

/** What is shown in place of a secret value. */
export const masked = () => h('p.dim', {}, 'This value is secret.');

/**
 * Ask whether to mark a key, or its whole directory, as secret, or to remove the mark.
 * @param {string} path of a key or a directory @param {boolean} secret @param {() => unknown} done
 */
export function markSecret(path, secret, done) {
  const paths = path === '' ? [path] : [path, parent(path)].filter(Boolean);
  const target = h(
    'select',
    {},
    paths.map((value) =>
      h(
        'option',
        { value },
        value.endsWith('/')
          ? `The directory ${shown(value.slice(0, -1))}`
          : value
            ? 'Only this key'
            : 'All keys',
      ),
    ),
  );
  const advice = secret
    ? 'The console, logs and diffs will mask the values, also earlier ones. This protects from onlookers. It is not a permission: anyone who may read a value can reveal it.'
    : 'The values will be shown again, also earlier ones, unless another mark covers them.';
  const verb = secret ? 'Mark as secret' : 'Remove the mark';
  form(`${verb}?`, [h('p', {}, advice), h('label', {}, 'Applies to', target)], verb, async () => {
    const answer = await write('POST', `keys/${target.value}`, {
      json: { do: 'set_secret', secret },
    });
    await done();
    const warning = answer.headers.get('Dongting-Warning');
    if (warning) throw new Error(warning);
  });
}

const OPEN_MAX = 20; // changes whose differences are drawn at once

/**
 * Name the directories whose types change, unless a key there shows its new type. The plan of a revert has only keys
 * whose values change, so a change of types alone would otherwise look like no change.
 * @param {any[]} hidden the changes of `%types` keys @param {any[]} visible the other changes
 */
function typesNote(hidden, visible) {
  const directories = new Set(hidden.map((change) => parent(change.path)));
  for (const change of visible) {
    if (change.before_type && !change.before_order) directories.delete(parent(change.path));
    directories.delete(change.path); // It comes or goes with its types.
    directories.delete(`${change.moved_from}/`);
  }
  const names = [...directories].map((path) => shown(path.replace(/\/$/, '')));
  return (
    names.length > 0 &&
    h('p.dim', {}, 'Types, marks or the order of names change in ', stored(names.join(', ')), '.')
  );
}

/** The changes of a write or a dry run (docs/reference/HTTP.md). @param {any} plan */
export function changeList(plan) {
  /** @type {any[]} */
  const all = plan.changes;
  const hidden = all.filter((change) => isTypesKey(change.path));
  const bare = (/** @type {string} */ path) => path.replace(/\/$/, '');
  const sources = new Set(all.map((change) => change.moved_from)); // A rename is one line.
  const visible = all.filter(
    (change) =>
      !isTypesKey(change.path) && !(change.change === 'remove' && sources.has(bare(change.path))),
  );
  const without = (/** @type {number} */ total, /** @type {string} */ kind) =>
    count(total - hidden.filter(({ change }) => change === kind).length);
  const entry = (/** @type {any} */ change, /** @type {number} */ at) => {
    const isKept = ![change.before_kind, change.after_kind].some(
      (kind) => kind === 'erased' || kind === 'unknown',
    );
    const what = change.moved_from ? 'rename' : String(change.change);
    const types = [change.before_type, change.after_type];
    const element = h(
      'details',
      { open: at < OPEN_MAX && !change.moved_from },
      h(
        'summary',
        {},
        h(`span.badge.${{ create: 'good', remove: 'bad' }[what] ?? 'info'}`, {}, what),
        ' ',
        change.moved_from && [stored(shown(change.moved_from)), ' to '],
        stored(shown(bare(change.path))),
        change.path.endsWith('/') &&
          h('span.dim', {}, change.before_order ? ' (order)' : ' (directory)'),
        types.every(Boolean) &&
          types[0] !== types[1] &&
          h('span.dim', {}, ` (${types.join(' to ')})`),
      ),
    );
    const draw = () => {
      if (element.children.length > 1) return;
      if (!isKept) element.append(h('p.dim', {}, 'A value of this change is no longer kept.'));
      else if (change.before_order) {
        const names = (/** @type {string} */ order) => ({ text: order.replaceAll(', ', '\n') });
        element.append(compare(names(change.before_order), names(change.after_order)));
      } else if (change.secret) element.append(masked());
      else if (change.before || change.after) element.append(compare(change.before, change.after));
    };
    if (element.open) draw();
    else element.addEventListener('toggle', draw);
    return element;
  };
  return h(
    'div.compared',
    {},
    plan.created !== undefined &&
      h(
        'p',
        {},
        `${without(plan.created, 'create')} to create, ${without(plan.changed, 'change')} to change, ${without(plan.removed, 'remove')} to remove.`,
      ),
    plan.notes?.map((/** @type {string} */ note) => h('p.notice', {}, note)),
    visible.map(entry),
    typesNote(hidden, visible),
    plan.more && h('p.notice', {}, 'There are more changes than are shown here.'),
    plan.complete === false && h('p.notice', {}, 'Some changes are left out.'),
  );
}
