// The past of a key or directory: its kept versions with undo and revert, or else the node's short history.

import { get, post } from './api.js';
import { ask as dialog, h, stored, tell } from './dom.js';
import { changeList, compare, form } from './form.js';
import { count, moment, parent, quoted, size, topicOf } from './format.js';
import { button } from './panel.js';
import { isTypesKey } from './types.js';

/** @typedef {{ title: string, line: any, draw: () => any[] }} Version */

/**
 * A dialog with versions, newest first, beside the chosen one.
 * @param {Version[]} versions
 * @param {any} footer a note or a button below them
 */
function browse(versions, footer) {
  const list = h('ol');
  const chosen = h('div.chosen');
  /** @param {Version} version */
  const entry = (version) => {
    const onclick = () => {
      list.querySelector('[aria-current]')?.removeAttribute('aria-current');
      pick.ariaCurrent = 'true';
      chosen.replaceChildren(...version.draw().filter(Boolean));
    };
    const pick = h(
      'button',
      { type: 'button', onclick },
      h('strong', {}, version.title),
      h('span.dim', {}, version.line),
    );
    return h('li', {}, pick);
  };
  const add = (/** @type {Version[]} */ more) => list.append(...more.map(entry));
  add(versions);
  list.querySelector('button')?.click();
  const box = dialog('History', (close) => [
    versions.length > 0 && h('div.versions', {}, list, chosen),
    footer,
    h('div.buttons', {}, h('button', { type: 'button', autofocus: true, onclick: close }, 'Close')),
  ]);
  box.classList.toggle('wide', versions.length > 0);
  return { add, close: () => box.close() };
}

/** Whether a plan brings back exactly the values that it removes, as the undo of a whole rename does. @param {any} plan */
function hasBothEnds(plan) {
  const values = (/** @type {string} */ kind, /** @type {string} */ side) =>
    plan.changes
      .filter(
        (/** @type {any} */ each) => each.change === kind && each[side] && !isTypesKey(each.path),
      )
      .map((/** @type {any} */ each) => JSON.stringify(each[side]))
      .sort()
      .join();
  return (
    plan.created > 0 &&
    plan.removed > 0 &&
    !plan.more &&
    values('create', 'after') === values('remove', 'before')
  );
}

/**
 * A dry run. If the node cannot see what else the write changed, it warns that a move may have another end.
 * That warning is left out if the plan has both ends.
 * @param {string} path @param {'undo' | 'revert'} what @param {number} index
 */
async function dryRun(path, what, index) {
  const plan = await post(`log/${path}`, { do: what, index, dry_run: true });
  if (!hasBothEnds(plan)) return plan;
  const notes = plan.notes.filter((/** @type {string} */ note) => !note.includes('the other end'));
  return { ...plan, notes };
}

/** Whether a plan removes keys that its write may have moved here from elsewhere. @param {any} plan */
const mayUndoHalfAMove = (plan) =>
  plan.removed > 0 && plan.notes.some((/** @type {string} */ note) => note.includes('not undone'));

/**
 * Undoing a rename at its target alone would remove the keys and not bring them back. So the undo moves
 * up to the directory that has both ends, as far as versions are kept.
 * @param {string} path @param {'undo' | 'revert'} what @param {number} index
 * @returns {Promise<{ path: string, plan: any }>}
 */
async function planGoingBack(path, what, index) {
  const plan = await dryRun(path, what, index);
  const above = parent(path);
  if (what !== 'undo' || !above || !mayUndoHalfAMove(plan)) return { path, plan };
  const wider = await planGoingBack(above, what, index).catch(() => null);
  return wider && wider.plan.changes.length > plan.changes.length ? wider : { path, plan };
}

/** Show what going back would change, and then do it. @param {string} from @param {'undo' | 'revert'} what @param {number} index @param {() => unknown} done */
async function goBack(from, what, index, done) {
  const { path, plan } = await planGoingBack(from, what, index);
  const warning =
    (what === 'undo' ? plan.created === 0 && mayUndoHalfAMove(plan) : plan.removed > 0) &&
    h(
      'p.notice',
      {},
      'Keys that were moved here from outside this path are removed, and do not return to their old path. Rename them back instead.',
    );
  if (plan.changes.length === 0) throw new Error('This would change nothing.');
  const message = h('input', { maxLength: 1024, placeholder: 'Optional' });
  const [title, verb] =
    what === 'undo'
      ? [`Undo the write at index ${count(index)}?`, 'Undo']
      : [`Revert to the state after index ${count(index)}?`, 'Revert'];
  form(
    title,
    [h('label', {}, 'Message for the log', message), warning, changeList(plan)].filter(Boolean),
    verb,
    async () => {
      await post(`log/${path}`, { do: what, index, message: message.value || undefined });
      done();
      tell(what === 'undo' ? 'Undone.' : 'Reverted.');
    },
  );
}

/** @param {string} path @param {any} first the first page of the log @param {() => unknown} done */
function showLog(path, first, done) {
  let { next } = first;
  /** @param {any} write @returns {Version} */
  const version = (write) => ({
    title: moment(write.time_ms),
    line: stored(
      [write.writer_name, `index ${count(write.index)}`, write.message].filter(Boolean).join(' · '),
    ),
    draw() {
      const wrong = h('p.error', { role: 'alert' });
      const finish = () => {
        view.close();
        done();
      };
      const back = (/** @type {'undo' | 'revert'} */ what) => () =>
        goBack(path, what, write.index, finish).catch((error) =>
          wrong.replaceChildren(error.message),
        );
      return [
        h(
          'div.tools',
          {},
          button('Undo this write', back('undo')),
          button('Revert to this state', back('revert')),
        ),
        wrong,
        write.message && h('p', {}, stored(write.message)),
        changeList(write),
      ];
    },
  });
  const older = button(
    'Show older writes',
    async () => {
      older.disabled = true;
      try {
        const page = await get(`log/${path}?before=${next}`);
        view.add(page.items.map(version));
        ({ next } = page);
        older.hidden = next === null;
      } catch (error) {
        older.after(h('p.error', { role: 'alert' }, /** @type {Error} */ (error).message));
      }
      older.disabled = false;
    },
    '.quiet',
  );
  older.hidden = next === null;
  const view = browse(first.items.map(version), older);
}

/** @param {any} history @param {((value: any) => unknown) | undefined} restore */
function showShortHistory(history, restore) {
  /** @type {Version[]} */
  const versions = history.items.map((/** @type {any} */ item, /** @type {number} */ at) => ({
    title: item.removed ? 'Removed' : moment(item.modify_time_ms),
    line: item.removed
      ? `index ${count(item.index)}`
      : stored(
          [item.writer_name, `version ${item.version}`, size(item.bytes)]
            .filter(Boolean)
            .join(' · '),
        ),
    draw: () => [
      restore &&
        at > 0 &&
        !item.removed &&
        !topicOf(item) &&
        h(
          'div.tools',
          {},
          button('Restore this version', () => {
            view.close();
            restore(item.value);
          }),
        ),
      compare(history.items[at + 1]?.value, item.value),
    ],
  }));
  const note =
    versions.length === 0
      ? 'This node has no history for this key.'
      : !history.complete && 'Older versions are no longer in the history.';
  const view = browse(versions, note && h('p.dim', {}, note));
}

/**
 * @param {string} path of a key or a directory
 * @param {() => unknown} done called after an undo or a revert
 * @param {(value: any) => unknown} [restore] writes an old value of the key
 */
export async function showHistory(path, done, restore) {
  const bare = path.replace(/\/$/, '');
  try {
    const log = await get(`log/${bare}`);
    if (log.items.length > 0) showLog(bare, log, done);
    else if (path && path === bare) {
      showShortHistory(await get(`history/${path}?limit=100`), restore);
    } else if (log.kept) {
      browse([], h('p', {}, 'Nothing has changed since this directory began to keep versions.'));
    } else {
      const command = h(
        'code',
        {},
        `dtctl versions ${bare ? (quoted(bare) ?? 'PATH') : '.'} --count 20 --age 30d`,
      );
      browse(
        [],
        h(
          'p',
          {},
          'This directory keeps no versions. To keep them from now on, run ',
          command,
          '.',
        ),
      );
    }
  } catch (error) {
    tell(/** @type {Error} */ (error).message);
  }
}
