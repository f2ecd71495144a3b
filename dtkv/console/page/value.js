// One key: read, edited with compare-and-set, its history with what changed, undone.

import { Refusal, ask, get } from './api.js';
import { ask as dialog, download, h, stored, tell } from './dom.js';
import { diff } from './diff.js';
import {
  bytes,
  count,
  moment,
  name,
  quoted,
  shown,
  size,
  span,
  topicOf,
  unescaped,
} from './format.js';

const WHOLE_MAX = 256 * 1024; // bytes that are shown at once

/** @param {string} before @param {string} after */
export const changes = (before, after) =>
  h(
    'pre.diff',
    { tabIndex: 0, 'aria-label': 'What changed' },
    diff(before, after).map(({ kind, line }) =>
      h(kind === '+' ? 'ins' : kind === '-' ? 'del' : 'span', {}, `${kind} ${line}\n`),
    ),
  );

/** Textareas make all line ends \n: give a text back those it had. @param {string} text @param {string} old */
export const lineEnds = (text, old) =>
  /\r\n/.test(old) && !/[^\r]\n|^\n/.test(old) ? text.replace(/\r?\n/g, '\r\n') : text;

/**
 * @param {HTMLElement} panel
 * @param {string} path
 * @param {AbortSignal} signal
 */
export async function showValue(panel, path, signal) {
  /** @type {any} */
  let node = null;
  let edited = false;

  const write = async (/** @type {any} */ body, /** @type {number | null} */ index) => {
    const temporary = node?.kind === 'temporary' ? '?keep_ttl' : '';
    const answer = await ask('PUT', `keys/${path}${temporary}`, {
      body,
      headers: index === null ? { 'If-None-Match': '*' } : { 'If-Match': `"${index}"` },
    });
    return Number((answer.headers.get('ETag') ?? '').replaceAll('"', ''));
  };

  /** Say what was done, with a way back. @param {string} said @param {any} old @param {number | null} index of what stands there */
  const undoable = (said, old, index) =>
    tell(
      said,
      old &&
        h(
          'button',
          {
            type: 'button',
            async onclick() {
              try {
                await write(bytes(old), index);
                if (index === null) location.hash = `#/keys/${path}`;
                await load();
              } catch (error) {
                tell(
                  error instanceof Refusal && error.status === 412
                    ? 'Another client has changed this key in the meantime. Check its current value first.'
                    : /** @type {Error} */ (error).message,
                );
              }
            },
          },
          'Undo',
        ),
    );

  async function load() {
    edited = false;
    try {
      node = await get(`keys/${path}?meta`, signal);
    } catch (error) {
      if (signal.aborted) return;
      node = null;
      const gone = error instanceof Refusal && error.status === 404;
      panel.replaceChildren(
        h(
          'p.empty',
          { role: 'alert' },
          gone ? 'This key does not exist.' : /** @type {Error} */ (error).message,
        ),
        ...(gone ? [h('button', { type: 'button', onclick: past }, 'Show history')] : []),
      );
      return;
    }
    if (node.value === undefined) {
      location.replace(`#/keys/${path}/`);
    } // a directory
    else draw();
  }

  /** @param {Uint8Array<ArrayBuffer> | string} body */
  async function save(body) {
    const old = node.value;
    try {
      const index = await write(body, node.index);
      await load();
      undoable('Saved.', old, index);
    } catch (error) {
      if (error instanceof Refusal && error.status === 412 && typeof body === 'string') {
        await conflict(body);
      } else tell(/** @type {Error} */ (error).message);
    }
  }

  /** Somebody else was quicker. @param {string} mine */
  async function conflict(mine) {
    const theirs = await get(`keys/${path}?meta`).catch(() => null);
    dialog('Another client changed this key while you were editing', (close) => [
      theirs
        ? changes(theirs.value.text ?? '(binary data)', mine)
        : h('p', {}, 'The key was removed.'),
      h(
        'div.buttons',
        {},
        theirs &&
          h(
            'button',
            {
              type: 'button',
              onclick() {
                close();
                load();
              },
            },
            'Discard my changes',
          ),
        h(
          'button.main',
          {
            type: 'button',
            async onclick() {
              close();
              node = theirs ?? { ...node, kind: 'value' };
              if (theirs) return save(mine);
              return write(mine, null).then(load, (problem) => tell(problem.message));
            },
          },
          'Overwrite with my value',
        ),
        h('button', { type: 'button', autofocus: true, onclick: close }, 'Keep editing'),
      ),
    ]);
  }

  async function past() {
    const history = await get(`history/${path}?limit=100`).catch((error) => tell(error.message));
    if (!history) return;
    const shownPast = h('div');
    /** @param {number} place */
    const pick = (place) => {
      const version = history.items[place];
      const before = history.items
        .slice(place + 1)
        .find((/** @type {any} */ item) => !item.removed);
      const text = version.removed ? '' : version.value.text;
      shownPast.replaceChildren(
        text === undefined
          ? h('p', {}, `${size(version.bytes)} of binary data.`)
          : changes(before?.value.text ?? '', text),
        ...(version.removed ||
        [version, node].some(topicOf) ||
        (node && version.index === node.index)
          ? []
          : [
              h(
                'button',
                {
                  type: 'button',
                  async onclick() {
                    dialogOf.close();
                    if (node) return save(version.value.text ?? bytes(version.value));
                    return write(bytes(version.value), null).then(load, (problem) =>
                      tell(problem.message),
                    );
                  },
                },
                'Restore this version',
              ),
            ]),
      );
    };
    const dialogOf = dialog('History', (close) => [
      history.items.length === 0 && h('p', {}, 'This node has no history for this key.'),
      h(
        'ol.versions',
        {},
        history.items.map((/** @type {any} */ item, /** @type {number} */ place) =>
          h(
            'li',
            {},
            h(
              'button.quiet',
              { type: 'button', onclick: () => pick(place) },
              item.removed
                ? `Removed at index ${count(item.index)}`
                : `${moment(item.modify_time_ms)}, version ${item.version}, ${size(item.bytes)}`,
            ),
          ),
        ),
      ),
      !history.complete &&
        history.items.length > 0 &&
        h('p.dim', {}, 'Older versions are no longer in the history.'),
      shownPast,
      h(
        'div.buttons',
        {},
        h('button', { type: 'button', autofocus: true, onclick: close }, 'Close'),
      ),
    ]);
    if (history.items.length > 0) pick(0);
  }

  async function remove() {
    const old = node.value;
    try {
      await ask('DELETE', `keys/${path}`, { headers: { 'If-Match': `"${node.index}"` } });
      await load();
      undoable('Removed.', node ? null : old, null);
    } catch (error) {
      tell(
        error instanceof Refusal && error.status === 412
          ? 'Another client has changed this key in the meantime. Check its current value first.'
          : /** @type {Error} */ (error).message,
      );
    }
  }

  function draw() {
    const text = node.value?.text;
    const whole = node.bytes <= WHOLE_MAX;
    const topic = topicOf(node);
    const editable = !topic;
    const area =
      editable &&
      text !== undefined &&
      whole &&
      h('textarea', {
        value: text,
        spellcheck: false,
        wrap: 'off',
        'aria-label': 'Value',
        rows: Math.min(30, Math.max(4, text.split('\n').length + 1)),
      });
    const button = h(
      'button.main',
      { type: 'button', disabled: true, onclick: () => save(lineEnds(area.value, text)) },
      'Save',
    );
    if (area) {
      area.addEventListener('input', () => {
        edited = area.value !== text.replace(/\r\n?/g, '\n');
        button.disabled = !edited;
      });
      area.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
        if ((event.ctrlKey || event.metaKey) && (event.key === 's' || event.key === 'Enter')) {
          event.preventDefault();
          if (edited) button.click();
        }
      });
    }
    const file = h('input', {
      type: 'file',
      hidden: true,
      onchange: () =>
        file.files[0]
          ?.arrayBuffer()
          .then((/** @type {ArrayBuffer} */ data) => save(new Uint8Array(data))),
    });
    const last = path.split('/').pop() ?? '';
    panel.replaceChildren(
      h('a.back', { href: `#/keys/${path.replace(/[^/]+$/, '')}` }, 'Back to the directory'),
      h('h1', {}, stored(name(last))),
      h('p.error', { role: 'alert', hidden: true }),
      area ||
        (topic &&
          node.kind !== 'consumer' &&
          h(
            'p',
            {},
            `This ${node.kind} belongs to the topic `,
            h('a', { href: `#/topics/${topic}` }, stored(shown(topic))),
            '.',
          )) ||
        (!editable &&
          text === 'queue' &&
          h(
            'p',
            {},
            'This consumer is a ',
            h('a', { href: `#/topics/${node.path}?queue` }, 'work queue'),
            '.',
          )) ||
        (!editable && h('p', {}, `This consumer reads offset ${count(text)} next.`)) ||
        h(
          'p.empty',
          {},
          text === undefined
            ? `${size(node.bytes)} of binary data.`
            : `${size(node.bytes)} of text, which is too large to edit here.`,
        ),
      h(
        'div.tools',
        {},
        area && button,
        h('button', { type: 'button', onclick: past }, 'History'),
        h(
          'button',
          { type: 'button', onclick: () => download(unescaped(last), bytes(node.value)) },
          'Download',
        ),
        editable && h('button', { type: 'button', onclick: () => file.click() }, 'Upload file'),
        file,
        editable && h('button.quiet', { type: 'button', onclick: remove }, 'Remove'),
      ),
      h(
        'dl',
        {},
        [
          ['Path', stored(shown(path))],
          quoted(path) && quoted(path) !== shown(path) && ['In a shell', quoted(path)],
          ['Kind', node.kind],
          ['Size', size(node.bytes)],
          ['Version', count(node.version)],
          ['Modified', `${moment(node.modify_time_ms)}, index ${count(node.index)}`],
          ['Created', `${moment(node.create_time_ms)}, index ${count(node.create_index)}`],
          ['Written by', node.writer_name ?? node.writer],
          node.left_ms !== undefined && [
            topic ? 'Due in' : 'Expires in',
            span(Number(node.left_ms)),
          ],
          node.owner_session && [
            'Owned by',
            h('a', { href: `#/sessions/${node.owner_session}` }, `session ${node.owner_session}`),
          ],
        ]
          .filter(Boolean)
          .flatMap((/** @type {any} */ [what, is]) => [h('dt', {}, what), h('dd', {}, is)]),
      ),
    );
  }

  await load();
  return {
    /** It was changed by the entry `index`. @param {number} index */
    changed(index) {
      if (node && index <= node.index) return;
      if (!edited) {
        load();
        return;
      }
      const note = /** @type {HTMLElement} */ (panel.querySelector('.error'));
      note.textContent =
        'Another client has changed this key. When you save, you can compare both values.';
      note.hidden = false;
    },
  };
}
