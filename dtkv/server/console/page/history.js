// The past of a key or directory: its kept versions with undo and revert, or else the node's short history.

import { get, post } from './api.js';
import { ask as dialog, button, closing, h, lines, stored, tell } from './dom.js';
import { changeList, compare, form, masked, preview } from './form.js';
import { canonical, count, moment, quoted, shown, size, topicOf } from './format.js';
import { isTypesKey } from './types.js';
import { write } from './write.js';

/** @typedef {{ title: string, line: any, draw: () => any[] }} Version */

/** @typedef {{ do: 'undo' | 'revert', index?: number, time?: string, skip_lost?: true, remove_moved?: true }} Request */

/** The options that a refusal can name. Each gives something up, so only the user turns it on. */
const WAYS_OUT = /** @type {const} */ ([
  { reason: 'VERSION_LOST', option: 'skip_lost', label: 'Skip keys whose version is gone' },
  {
    reason: 'MOVED_HERE',
    option: 'remove_moved',
    label: 'Remove the keys without moving them back',
  },
]);

/** Who made a write or a version. @param {any} item */
export const writer = (item) =>
  item.writer_name ?? (Number(item.writer) > 0 && `client id ${item.writer}`);

/** @param {{ notes?: string[] }} page of a log */
const notesOf = ({ notes = [] }) => notes.map((note) => h('p.dim', {}, stored(note)));

/** A button that opens the history again with its secret values. @param {() => void} close @param {() => unknown} reveal */
const revealButton = (close, reveal) =>
  button('Reveal secret values', () => {
    close();
    reveal();
  });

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
    closing(close),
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
    !plan.changes.some((/** @type {any} */ each) => each.secret) &&
    values('create', 'after') === values('remove', 'before')
  );
}

/** A revert takes no slash at the end, and the root only with a flag. @param {string} path */
const logRoute = (path) => (path ? `log/${path.replace(/\/$/, '')}` : 'log/?root');

/**
 * A dry run. If the node cannot see what else the write changed, it warns that a move may have another end.
 * That warning is left out if the plan has both ends.
 * @param {string} path @param {Request} request
 */
async function dryRun(path, request) {
  const plan = await post(logRoute(path), { ...request, dry_run: true });
  if ('move_note' in plan && hasBothEnds(plan)) plan.notes.splice(plan.move_note, 1);
  return plan;
}

/** What a plan that removes keys does to those that were moved here. @param {Request} request */
function moveWarning(request) {
  if (request.remove_moved) {
    return 'Keys that this write moved here are removed, and do not return to their old path.';
  }
  return (
    request.do === 'revert' &&
    'Keys that were moved here from outside this path are removed, and do not return to their old path. Rename them back instead.'
  );
}

/** Say what was done. A dialog stays open to show what was left. @param {string} said @param {any} answer */
function report(said, answer) {
  if (answer.complete) return tell(said);
  return dialog('Not everything went back', (close) => [
    ...answer.notes.map((/** @type {string} */ note) => h('p.notice', {}, stored(note))),
    closing(close),
  ]);
}

/** Show what going back would change, and then do just that. @param {string} path @param {Request} request @param {() => unknown} done */
function goBack(path, request, done) {
  const message = h('input', { maxLength: 1024, placeholder: 'Optional' });
  return preview(() => wayBack(path, request, message, done));
}

/** @param {string} path @param {Request} request @param {HTMLInputElement} message @param {() => unknown} done */
async function wayBack(path, request, message, done) {
  const plan = await dryRun(path, request);
  if (plan.changes.length === 0) {
    throw new Error(['This would change nothing.', ...plan.notes].join(' '));
  }
  const warning = plan.removed > 0 && moveWarning(request);
  const index = `index ${count(request.index ?? 0)}`;
  const state = request.time ? `at ${moment(Date.parse(request.time))}` : `after ${index}`;
  const [title, verb, said] =
    request.do === 'undo'
      ? [`Undo the write at ${index}?`, 'Undo', 'Undone.']
      : [`Revert to the state ${state}?`, 'Revert', 'Reverted.'];
  const content = [
    h('label', {}, 'Message for the log', message),
    warning && h('p.notice', {}, warning),
    changeList(plan),
  ];
  const apply = async () => {
    const json = { ...request, expect: plan.token, message: message.value || undefined };
    const answer = await write('POST', logRoute(path), { json });
    done();
    report(said, answer.repeated ? plan : answer);
  };
  return { title, content, verb, apply };
}

/**
 * Bring back a removed key with its type and its place among the names. False: a revert cannot do just that.
 * @param {string} path @param {number} index at which the key was there
 */
export async function bringBack(path, index) {
  const plan = await dryRun(path, { do: 'revert', index }).catch(() => null);
  const own = plan?.changes.find((/** @type {any} */ each) => canonical(each.path) === path);
  if (!plan?.complete || own?.change !== 'create' || plan.removed > 0) return false;
  await write('POST', logRoute(path), { json: { do: 'revert', index, expect: plan.token } });
  return true;
}

/**
 * Go back, or show the refusal in `place`, with a button for the option that it names.
 * @param {HTMLElement} place @param {string} path @param {Request} request @param {() => unknown} done
 */
export async function tryGoingBack(place, path, request, done) {
  place.replaceChildren();
  try {
    await goBack(path, request, done);
  } catch (error) {
    const { message, reason } = /** @type {import('./api.js').Refusal} */ (error);
    const way = WAYS_OUT.find((each) => each.reason === reason);
    // The button replaces the advice for dtctl and HTTP, which is the last clause.
    const cause = way ? message.replace(/[.;] [^.;]*$/, '.') : message;
    place.replaceChildren(h('p.error', { role: 'alert' }, stored(cause)));
    if (!way) return;
    const retry = () => tryGoingBack(place, path, { ...request, [way.option]: true }, done);
    place.append(h('div.tools', {}, button(way.label, retry)));
  }
}

/**
 * @typedef {{ path: string, before?: number, origin?: Cursor, seen?: Map<string, any> }} Cursor
 * `origin` is where the path was moved from, and `seen` has the writes of the pages so far.
 */

/**
 * A page of a log. Where the log of a renamed path ends, that of its earlier path follows. That may lead
 * back to the same path, so writes that were shown are left out.
 * @param {Cursor} cursor @param {boolean} reveals
 * @returns {Promise<{ kept: boolean, items: any[], notes?: string[], next?: Cursor }>}
 */
async function readLog({ path, before, origin, seen = new Map() }, reveals) {
  const page = await get(`log/${path}?reveal=${reveals}${before ? `&before=${before}` : ''}`);
  for (const item of page.items) {
    item.path = path;
    const own = item.changes.find(
      (/** @type {any} */ each) => canonical(each.path).replace(/\/$/, '') === canonical(path),
    );
    if (own?.moved_from) origin ??= { path: own.moved_from, before: item.index, seen };
  }
  page.items = page.items.filter((/** @type {any} */ item) => {
    const name = `${item.index} ${item.time_ms}`;
    if (!seen.has(name)) return seen.set(name, item);
    // Only the log of the new path knows that a removal was a rename.
    if (item.changes.some((/** @type {any} */ each) => each.moved_from)) {
      Object.assign(seen.get(name), { changes: item.changes, counts: item.counts });
    }
    return false;
  });
  if (page.next !== null || !origin) {
    return {
      ...page,
      next: page.next === null ? undefined : { path, before: page.next, origin, seen },
    };
  }
  // After a failure, the button for older writes tries again, and says why.
  const earlier = await readLog(origin, reveals).catch(() => ({ items: [], next: origin }));
  const items = [...page.items, ...earlier.items].sort((a, b) => b.time_ms - a.time_ms);
  return { ...page, items, next: earlier.next };
}

/**
 * @param {string} path @param {any} first the first page of the log @param {() => unknown} done
 * @param {(() => unknown) | null} reveal null if secret values are shown already
 */
function showLog(path, first, done, reveal) {
  let { next } = first;
  /** @param {any} item a write @returns {Version} */
  const version = (item) => ({
    title: moment(item.time_ms),
    line: stored(
      [writer(item), `index ${count(item.index)}`, item.message?.split('\n')[0]]
        .filter(Boolean)
        .join(' · '),
    ),
    draw() {
      const wrong = h('div');
      const finish = () => {
        view.close();
        done();
      };
      const back = (/** @type {'undo' | 'revert'} */ what) => () =>
        tryGoingBack(wrong, path, { do: what, index: item.index }, finish);
      return [
        h(
          'div.tools',
          {},
          item.path === path
            ? [
                button('Undo this write', back('undo')),
                button('Revert to this state', back('revert')),
              ]
            : h('span.dim', {}, 'At that time, the path was ', stored(shown(item.path)), '.'),
          reveal &&
            item.changes.some((/** @type {any} */ change) => change.secret) &&
            revealButton(() => view.close(), reveal),
        ),
        wrong,
        item.message && h('p', {}, lines(item.message)),
        changeList(item),
      ];
    },
  });
  const older = button(
    'Show older writes',
    async () => {
      older.disabled = true;
      try {
        const page = await readLog(next, !reveal);
        view.add(page.items.map(version));
        older.before(...notesOf(page));
        ({ next } = page);
        older.hidden = !next;
      } catch (error) {
        older.after(h('p.error', { role: 'alert' }, /** @type {Error} */ (error).message));
      }
      older.disabled = false;
    },
    '.quiet',
  );
  older.hidden = !next;
  const view = browse(first.items.map(version), h('div', {}, notesOf(first), older));
}

/**
 * Bring back a version from the short history. Only a revert brings back its type too. A revert leaves temporary
 * keys alone and may be refused, so writing the value remains as a second way.
 * @param {string} path @param {any} item @param {() => unknown} done @param {(item: any) => unknown} restore
 */
async function restoreVersion(path, item, done, restore) {
  try {
    await goBack(path, { do: 'revert', index: item.index }, done);
  } catch (error) {
    form(
      'Restore only the value?',
      [
        h('p', {}, 'A revert is not possible. ', stored(/** @type {Error} */ (error).message)),
        h('p.notice', {}, 'The key does not get back the type that this version had.'),
      ],
      'Restore the value',
      async () => {
        const items = item.value ? [item] : (await get(`history/${path}?reveal`)).items;
        const found = items.find((/** @type {any} */ each) => each.index === item.index);
        if (!found) throw new Error('This version is no longer in the history.');
        return restore(found);
      },
    );
  }
}

/** @param {any} history @param {((item: any) => unknown) | undefined} restore @param {(() => unknown) | null} reveal */
function showShortHistory(history, restore, reveal) {
  /** @type {Version[]} */
  const versions = history.items.map((/** @type {any} */ item, /** @type {number} */ at) => ({
    title: item.removed ? 'Removed' : moment(item.modify_time_ms),
    line: item.removed
      ? `index ${count(item.index)} · only kept versions record who removed a key, and when`
      : stored(
          [writer(item), `version ${item.version}`, size(item.bytes)].filter(Boolean).join(' · '),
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
            restore(item);
          }),
        ),
      ...(reveal && (item.secret || history.items[at + 1]?.secret)
        ? [
            masked(),
            h(
              'div.tools',
              {},
              revealButton(() => view.close(), reveal),
            ),
          ]
        : [compare(history.items[at + 1]?.value, item.value)]),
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
 * @param {(item: any) => unknown} [restore] writes an old version of the key
 * @param {boolean} [reveals] show secret values
 */
export async function showHistory(path, done, restore, reveals = false) {
  const reveal = reveals ? null : () => showHistory(path, done, restore, true);
  const bare = path.replace(/\/$/, '');
  try {
    const log = await readLog({ path: bare }, reveals);
    if (log.items.length > 0 || log.notes?.length) showLog(bare, log, done, reveal);
    else if (path && path === bare) {
      showShortHistory(
        await get(`history/${path}?limit=100${reveals ? '&reveal' : ''}`),
        restore && ((item) => restoreVersion(path, item, done, restore)),
        reveal,
      );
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
          '. The Changes view shows its recent past in any case. If it had another name, look in the History of that path.',
        ),
      );
    }
  } catch (error) {
    tell(/** @type {Error} */ (error).message);
  }
}
