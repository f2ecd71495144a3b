// The panel of a key: its value, edited with compare-and-set. An edit is kept until it is saved or discarded.

import { moveOrCopy, setTtl } from './actions.js';
import { ask, get, isOutage } from './api.js';
import { badge, blank, button, download, h, stored, tell } from './dom.js';
import { createEditor } from './editor.js';
import { UNDO_ADVICE, compare, complain, form, markSecret, typeSelect } from './form.js';
import { bytes, count, parent, shown, size, topicOf, unescaped } from './format.js';
import { bringBack, showHistory } from './history.js';
import { drafts } from './kept.js';
import { expireListings } from './listing.js';
import { facts, fill, follow, heading, staleNotice } from './panel.js';
import { TYPES, loadTypes, recordedType, typeName, typeOf } from './types.js';
import { write } from './write.js';

const WHOLE_MAX = 256 * 1024; // bytes that can be edited

const secretNote = () => blank('This value is secret.', 'Reveal it to read or edit it.');

/** A note that is shown instead of a value that cannot be edited. @param {any} node */
function description(node) {
  if (!node.value) return secretNote();
  const { text } = node.value;
  const topic = topicOf(node);
  if (!topic) {
    return text === undefined
      ? blank(`${size(node.bytes)} of binary data.`)
      : blank(`${size(node.bytes)} of text, which is too large to edit here.`);
  }
  if (node.kind !== 'consumer') {
    const link = h('a', { href: `#/topics/${topic}` }, stored(shown(topic)));
    return h('p', {}, `This ${node.kind} belongs to the topic `, link, '.');
  }
  return text === 'queue'
    ? h(
        'p',
        {},
        'This consumer is a ',
        h('a', { href: `#/topics/${node.path}?queue` }, 'work queue'),
        '.',
      )
    : h('p', {}, `This consumer reads offset ${count(text)} next.`);
}

/**
 * Write a value, and return its index and the node's note on it.
 * @param {string} path
 * @param {any} body
 * @param {any} over the item that must be there, or null
 * @param {{ type?: string, secret?: boolean }} [traits] that the key gets. The type has its name in the API.
 */
async function put(path, body, over, { type, secret } = {}) {
  const query = [over?.kind === 'temporary' && 'keep_ttl', secret && 'secret'].filter(Boolean);
  const route = (/** @type {any[]} */ parts) =>
    `keys/${path}${parts.length ? '?' : ''}${parts.join('&')}`;
  /** @type {Record<string, string>} */
  const headers = over ? { 'If-Match': `"${over.index}"` } : { 'If-None-Match': '*' };
  // Writing the old value again gives the key another index.
  const fence =
    over?.value && (() => ask('PUT', route(query), { body: bytes(over.value), headers }));
  const answer = await write('PUT', route(type ? [...query, `type=${type}`] : query), {
    body,
    headers,
    fence,
  });
  expireListings();
  const index = Number((answer.headers.get('ETag') ?? '').replaceAll('"', ''));
  return { index, note: answer.headers.get('Dongting-Warning') };
}

/** A warning if a new value would turn a typed key into text. @param {string} path @param {any} old @param {string} text */
async function typeWarning(path, old, text) {
  const type = recordedType(path, await loadTypes(parent(path)));
  if (!type || !(old?.secret || type.fits(old?.value?.text ?? '')) || type.fits(text)) {
    return null;
  }
  return h(
    'p.notice',
    {},
    `This key has the type ${type.name}, and the new value does not fit that type. If you save it, exports and programs get it as text. `,
    `To keep the type, write a value like ${type.example}.`,
  );
}

/**
 * @param {HTMLElement} panel
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {() => void} onDraft called when an unsaved edit may have begun or ended
 */
export async function showValue(panel, path, signal, onDraft) {
  /** @type {any} */
  let node = null;
  /** @type {any} */
  let error = null;
  /** @type {Awaited<ReturnType<typeof createEditor>> | null} */
  let editor = null;
  let isRevealed = false;
  const fileName = unescaped(path.split('/').pop() ?? '');
  const [head, notes, body, tools, list] = [
    h('div'),
    h('div', { role: 'alert' }),
    h('div.content'),
    h('div.tools'),
    h('dl'),
  ];
  const file = h('input', {
    type: 'file',
    hidden: true,
    async onchange() {
      const data = await file.files[0]?.arrayBuffer();
      file.value = '';
      if (data) upload(data, node).catch(complain);
    },
  });

  const readAgain = () => get(`keys/${path}?meta${isRevealed ? '&reveal' : ''}`);

  const refresh = follow(path, signal, async (reading) => {
    ({ node, error } = reading);
    if (node?.path.endsWith('/') || (node && !node.secret && !node.value)) {
      return location.replace(`#/keys/${path}/`);
    }
    if (node?.secret && isRevealed) node = await readAgain().catch(() => reading.node);
    if (node?.value && drafts.get(path)?.text === node.value.text) drafts.drop(path);
    if (node?.secret) markDraft(true);
    await drawValue();
    drawRest();
    if (node) loadTypes(parent(path)).then(drawRest);
  });

  /** @param {string} text */
  function edited(text) {
    const draft = drafts.get(path);
    if (text === node?.value?.text) drafts.drop(path);
    else {
      const type = typeOf(path, node?.value?.text)?.id ?? draft?.type;
      drafts.set(path, { index: node?.index ?? 0, secret: node?.secret, ...draft, type, text });
    }
    if (Boolean(draft) !== Boolean(drafts.get(path))) drawRest();
  }

  /** @param {boolean} secret */
  function markDraft(secret) {
    const draft = drafts.get(path);
    if (draft) drafts.set(path, { ...draft, secret });
  }

  async function discard() {
    drafts.drop(path);
    await drawValue();
    drawRest();
  }

  /** Say what was done, with a way back if there is one. @param {string} said @param {false | (() => Promise<unknown>)} undo */
  function undoable(said, undo) {
    const back = () => undo && undo().then(expireListings).then(refresh, complain);
    tell(said, undo && button('Undo', back));
  }

  /** @param {any} value @param {any} old @param {{ type?: string, secret?: boolean }} [source] what the value was before */
  async function replace(value, old, source) {
    const type = recordedType(path, await loadTypes(parent(path)));
    const text =
      typeof value === 'string'
        ? value
        : new TextDecoder('utf-8', { ignoreBOM: true }).decode(value);
    const lost = type && !type.fits(text) ? type : undefined;
    const kept = !old && source?.type && TYPES[source.type].fits(text) ? source.type : undefined;
    const { index, note } = await put(path, value, old, {
      type: lost ? 'text' : kept,
      secret: source?.secret && !old?.secret,
    });
    if (drafts.get(path)?.text === value) drafts.drop(path);
    await refresh();
    const traits = { type: lost?.fits(old?.value?.text ?? '') ? lost.id : undefined };
    const undo = () => put(path, bytes(old.value), { kind: old.kind, index }, traits);
    // The index is 0 if the key has changed again.
    undoable(note ? `Saved. ${note}.` : 'Saved.', old?.value && index > 0 && undo);
  }

  /** @param {ArrayBuffer} data @param {any} old */
  async function upload(data, old) {
    const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(data);
    const retyped = await typeWarning(path, old, text);
    if (retyped) form('Save this file?', [retyped], 'Save as text', () => replace(data, old));
    else await replace(data, old);
  }

  async function review() {
    const draft = shownDraft();
    if (!draft) return;
    const old = node;
    const retyped = await typeWarning(path, old, draft.text);
    if (signal.aborted || document.querySelector('dialog')) return;
    if (old?.index !== draft.index) return conflict(draft.text, old, retyped);
    const fault = document.querySelector('.editor .check.invalid')?.textContent;
    const warnings = fault ? [h('p.notice', {}, 'The text is not valid. ', stored(fault))] : [];
    form(
      'Save these changes?',
      [retyped, ...warnings, compare(old.value, draft)],
      retyped ? 'Save as text' : 'Save',
      () => save(draft.text, old),
      { cancel: 'Keep editing' },
    );
  }

  /** @param {string} text @param {any} old */
  const save = (text, old) =>
    replace(text, old, drafts.get(path) ?? undefined).catch(async (refusal) => {
      if (refusal.status !== 412) throw refusal;
      const theirs = await readAgain().catch((failure) => {
        if (failure.status !== 404) throw failure;
        return null;
      });
      if (theirs?.value?.text === text) {
        await refresh();
        tell('Saved.');
      } else {
        const lost =
          refusal.unknown &&
          h('p.notice', {}, 'A reply was lost, so your value may have been saved before theirs.');
        conflict(text, theirs, lost || (await typeWarning(path, theirs, text)));
      }
    });

  /** Another client was quicker. @param {string} text @param {any} theirs @param {any} warning */
  function conflict(text, theirs, warning) {
    const give = button('Discard my changes', () => {
      box.close();
      discard().then(refresh);
    });
    const box = form(
      'Another client changed this key while you were editing',
      [
        h('p', {}, theirs ? 'Your value would change theirs like this:' : 'The key was removed.'),
        warning,
        compare(theirs?.value, { text }),
      ],
      'Overwrite with my value',
      () => save(text, theirs),
      { cancel: 'Keep editing', isDanger: true, others: [give] },
    );
  }

  /** Write the value, or the unsaved edit, with another type. */
  function chooseType() {
    const [old, draft] = [node, drafts.get(path)];
    const text = draft?.text ?? old.value.text;
    const type = typeSelect(typeName(path, old.value.text));
    const content = [h('label', {}, 'Type', type), draft && compare(old.value, draft)];
    form('Change the type', content, 'Save', async () => {
      await put(
        path,
        text,
        { ...old, index: draft?.index ?? old.index },
        { type: type.value, secret: draft?.secret && !old.secret },
      );
      drafts.drop(path);
      await refresh();
      tell('Saved.');
    });
  }

  function toggleRevealed() {
    isRevealed = !isRevealed;
    return refresh();
  }

  /** @param {any} old */
  async function remove(old) {
    await loadTypes(parent(path));
    const type = typeOf(path, old.value?.text)?.id;
    const index = Number((await ask('GET', `keys/${path}?meta`)).headers.get('Dongting-Index'));
    await write('DELETE', `keys/${path}`, { headers: { 'If-Match': `"${old.index}"` } });
    expireListings();
    await refresh();
    const undo = async () =>
      (await bringBack(path, index)) || put(path, bytes(old.value), null, { type });
    // Undoing the removal of a temporary key would make it permanent.
    undoable('Removed.', old.kind === 'value' && !old.secret && undo);
  }

  function askToRemove() {
    const old = node;
    // It can be undone afterwards, but a secret value would come back without its mark.
    if (old.kind === 'value' && !old.secret) return remove(old).catch(complain);
    const advice = old.kind === 'value' ? UNDO_ADVICE : 'You cannot undo this.';
    return form('Remove this key?', [h('p', {}, advice)], 'Remove', () => remove(old), {
      isDanger: true,
    });
  }

  const isSecret = () => node?.secret || drafts.get(path)?.secret;

  /** The unsaved edit, unless it is masked or the user may not read the key. */
  const shownDraft = () =>
    (error ? error.status === 404 || isOutage(error) : node?.value) && (isRevealed || !isSecret())
      ? drafts.get(path)
      : null;

  async function drawValue() {
    const isMasked = isSecret() && !isRevealed;
    const isEditable = node?.value && !isMasked && !topicOf(node) && node.bytes <= WHOLE_MAX;
    const text = shownDraft()?.text ?? (isEditable ? node.value.text : undefined);
    if (text === undefined) {
      editor = null;
      fill(body, isMasked ? secretNote() : node && description(node));
    } else if (!editor) {
      editor = await createEditor({
        name: fileName,
        text,
        label: 'Value',
        onChange: edited,
        onSave: review,
      });
      body.replaceChildren(editor.element);
    } else if (editor.text() !== text) editor.setText(text);
  }

  function drawRest() {
    const draft = shownDraft();
    const isGone = error?.status === 404;
    const isOwn = node && !topicOf(node);
    const type = typeName(path, node?.value?.text);
    const restore = (/** @type {any} */ item) =>
      replace(bytes(item.value), node, { secret: item.secret });
    fill(
      head,
      (node || isGone || draft) &&
        heading(
          path,
          isSecret() && badge('Secret', 'info'),
          drafts.get(path) && badge('Unsaved', 'warn'),
        ),
    );
    fill(
      notes,
      (node || isGone) && staleNotice(node ?? error),
      error && h('p.empty', {}, isGone ? 'This key does not exist.' : error.message),
      draft &&
        node &&
        draft.index !== node.index &&
        h(
          'p.notice',
          {},
          'Another client has changed this key. When you save, you can compare both values.',
        ),
    );
    fill(
      tools,
      editor && Object.assign(button('Save', review, '.main'), { disabled: !draft }),
      draft && button('Discard', discard),
      isSecret() && button(isRevealed ? 'Hide' : 'Reveal', toggleRevealed),
      editor && node && button('Change type', chooseType),
      (node || isGone) && button('History', () => showHistory(path, refresh, restore)),
      node?.kind === 'value' && [
        button('Rename', () => moveOrCopy('move', path)),
        button('Copy', () => moveOrCopy('copy', path)),
      ],
      isOwn && button('Time to live', () => setTtl(path, node, refresh)),
      isOwn &&
        button(node.secret ? 'Unmark' : 'Mark as secret', () =>
          markSecret(path, !node.secret, () => {
            markDraft(false); // The refresh marks it again if the key is secret.
            return refresh();
          }),
        ),
      node?.value && button('Download', () => download(fileName, bytes(node.value))),
      isOwn && [button('Upload', () => file.click()), button('Remove', askToRemove, '.quiet.bad')],
    );
    fill(
      list,
      node &&
        facts(path, node, type && ['Type', type], node.value && ['Size', size(node.bytes)], [
          'Version',
          count(node.version),
        ]),
    );
    onDraft();
  }

  await refresh();
  panel.append(head, notes, body, tools, list, file);
  return { node: () => node, refresh };
}
