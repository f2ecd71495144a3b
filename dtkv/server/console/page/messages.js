// A topic's messages, a page at a time. Browsing moves no consumer.

import { get } from './api.js';
import { ask as dialog, button, closing, download, h, stored, table, terms } from './dom.js';
import { MASK, bytes, count, hex, moment, size, visible } from './format.js';

const PAGE = 20;
const PREVIEW_MAX = 60; // characters in the table
const HEADERS_MAX = 3; // in the table; a change feed has so many
const WHOLE_MAX = 256 * 1024; // characters in the dialog
const BINARY_MAX = 4096; // bytes in the dialog

/** A key, a value or a part of a header. @param {any} part @param {number} most characters */
export function preview(part, most) {
  if (part === null) return h('i.dim', {}, 'nil');
  if (part.text === undefined) return h('i.dim', {}, `${size(bytes(part).length)} of binary data`);
  if (part.text === '') return h('i.dim', {}, 'empty');
  return [
    stored(part.text.slice(0, most).replace(/\r?\n/g, '↵')),
    part.text.length > most && h('i.dim', {}, '…'),
  ];
}

/** @param {any[]} headers */
export const previewHeaders = (headers) => [
  ...headers
    .slice(0, HEADERS_MAX)
    .map(({ name, value }, number) =>
      h(
        'span',
        {},
        number > 0 && ', ',
        preview(name, PREVIEW_MAX / 2),
        ': ',
        preview(value, PREVIEW_MAX / 2),
      ),
    ),
  headers.length > HEADERS_MAX && h('i.dim', {}, ` and ${headers.length - HEADERS_MAX} more`),
];

/** @param {any} message */
export function openMessage(message) {
  const { offset, time_ms: ms, key, value, headers, secret } = message;
  const text = secret ? undefined : value?.text;
  const facts = [
    ['Published', moment(ms)],
    ['Key', preview(key, WHOLE_MAX)],
    ...headers.map((/** @type {any} */ header) => [
      'Header',
      [preview(header.name, WHOLE_MAX), ': ', preview(header.value, WHOLE_MAX)],
    ]),
    ['Value', secret ? MASK : text ? size(bytes(value).length) : preview(value, 0)],
  ];
  const save = () => download(`message-${offset}`, bytes(value));
  dialog(`Message ${offset}`, (close) => [
    h('dl', {}, terms(facts)),
    text &&
      h('pre.message', { tabIndex: 0 }, text.slice(0, WHOLE_MAX).replace(/[^\n\t]+/g, visible)),
    !secret && value?.base64 && h('pre.message', { tabIndex: 0 }, hex(bytes(value), BINARY_MAX)),
    text?.length > WHOLE_MAX && h('p.dim', {}, 'This is only the beginning of the value.'),
    closing(
      close,
      'Close',
      secret
        ? button('Reveal', () => {
            close();
            openMessage({ ...message, secret: false });
          })
        : value && button('Download value', save),
    ),
  ]);
}

/** @param {any[]} messages */
function draw(messages) {
  if (messages.length === 0) return h('p.empty', {}, 'There are no messages from here on.');
  const heads = ['#Offset', 'Published', 'Key', 'Value', 'Headers'];
  return table(heads, messages, (message) => [
    button(
      count(message.offset),
      () => openMessage(message),
      '.quiet',
      `Message ${message.offset}`,
    ),
    moment(message.time_ms),
    preview(message.key, PREVIEW_MAX / 2),
    message.secret ? MASK : preview(message.value, PREVIEW_MAX),
    previewHeaders(message.headers),
  ]);
}

/** The parameter for a typed offset or local time, or null if it is neither. @param {string} text */
function startOf(text) {
  if (/^\d[\d\s]*$/.test(text)) return `from=${text.replace(/\s/g, '')}`;
  const [, day, time = '00:00'] =
    /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d)?))?$/.exec(text) ?? [];
  const ms = day ? Date.parse(`${day}T${time}`) : NaN;
  return ms >= 0 && moment(ms).startsWith(day) ? `time_ms=${ms}` : null;
}

/**
 * Read `limit` messages, or up to the end. One answer may have fewer, as at the end of a file.
 * @param {string} path @param {string} start @param {number} limit @param {AbortSignal} signal
 */
async function read(path, start, limit, signal) {
  const page = await get(`messages/${path}?${start}&limit=${limit}`, signal);
  while (page.items.length < limit && page.next < page.end) {
    const query = `from=${page.next}&topic_id=${page.topic_id}&limit=${limit - page.items.length}`;
    const more = await get(`messages/${path}?${query}`, signal);
    page.items.push(...more.items);
    page.next = more.next;
  }
  return { ...page, offset: page.next - page.items.length };
}

/** @param {string} path @param {AbortSignal} signal */
export function messageBrowser(path, signal) {
  /** The messages that are shown. @type {any} */
  let page = null;
  let reading = new AbortController();
  const place = h('div');
  const fail = (/** @type {string} */ text) => {
    place.replaceChildren(h('p.error', { role: 'alert' }, text));
    older.disabled = newer.disabled = true;
  };

  /** @param {string} start */
  async function load(start, limit = PAGE) {
    reading.abort();
    reading = new AbortController();
    const stop = AbortSignal.any([signal, reading.signal]);
    try {
      page = await read(path, start, limit, stop);
      const age = h('p.age.dim', {}, `Read at ${moment(Date.now()).slice(-8)}.`);
      place.replaceChildren(draw(page.items), age);
      older.disabled = page.offset <= page.first;
      newer.disabled = false;
    } catch (error) {
      if (!stop.aborted) fail(/** @type {Error} */ (error).message);
    }
  }

  const older = button('Older', () => {
    const from = Math.max(page.first, page.offset - PAGE);
    load(`from=${from}&topic_id=${page.topic_id}`, page.offset - from);
  });
  const newer = button('Newer', () => load(`from=${page.next}&topic_id=${page.topic_id}`));
  older.disabled = newer.disabled = true;
  const where = h('input', {
    'aria-label': 'Offset or time',
    placeholder: 'Offset, or YYYY-MM-DD HH:MM',
  });
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const start = startOf(where.value.trim());
    if (start) load(start);
    else fail(`Enter an offset, or a time such as ${moment(Date.now())}.`);
  };
  const box = h(
    'section.messages',
    { 'aria-label': 'Messages' },
    h('h2', {}, 'Messages'),
    h(
      'form.tools',
      { onsubmit },
      button('Oldest', () => load('from=first')),
      older,
      newer,
      button('Newest', () => load(`last=${PAGE}`)),
      where,
      h('button', {}, 'Go'),
    ),
    place,
  );
  load(`last=${PAGE}`);
  return {
    box,
    showNewest: () => load(`last=${PAGE}`),
    show: (/** @type {number} */ offset) => load(`from=${offset}`).then(() => box.scrollIntoView()),
  };
}
