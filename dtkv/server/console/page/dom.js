// Elements. Texts from the store only ever become text nodes and properties, never markup.

import { visible } from './format.js';

/**
 * An element: h('button.quiet', { type: 'button', onclick }, 'Save').
 * Properties with a dash, and `role`, are attributes. Children that are null or false are left out.
 * @param {string} what tag, perhaps with classes
 * @param {Record<string, any>} [properties]
 * @param {...any} children
 * @returns {any} the element
 */
export function h(what, properties = {}, ...children) {
  const [tag, ...classes] = what.split('.');
  const element = document.createElement(tag);
  element.className = classes.join(' ');
  for (const [name, value] of Object.entries(properties)) {
    if (name.includes('-') || name === 'role') {
      if (value !== null && value !== undefined) element.setAttribute(name, String(value));
    } else {
      /** @type {any} */ (element)[name] = value;
    }
  }
  element.append(
    ...children
      .flat(Infinity)
      .filter((child) => child !== null && child !== undefined && child !== false),
  );
  return element;
}

/** An SVG element. @param {string} tag @param {Record<string, string | number>} attributes @param {...Element} children */
export function svg(tag, attributes, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children);
  return element;
}

/** A line drawing that decorates a text. @param {string} d an SVG path in a square of 16 units */
export const icon = (d) =>
  svg('svg', { class: 'icon', viewBox: '0 0 16 16', 'aria-hidden': 'true' }, svg('path', { d }));

/** A short state in a colored pill. @param {string} text @param {'good' | 'warn' | 'bad' | 'info' | ''} [tone] */
export const badge = (text, tone = '') => h(`span.badge${tone && `.${tone}`}`, {}, text);

/** A note that is shown instead of an empty list. @param {string} title @param {...any} advice */
export const blank = (title, ...advice) => h('div.blank.empty', {}, h('strong', {}, title), advice);

/** @param {string} text @param {() => unknown} onclick @param {string} [style] such as '.main' @param {string} [label] */
export const button = (text, onclick, style = '', label) =>
  h(`button${style}`, { type: 'button', onclick: () => onclick(), 'aria-label': label }, text);

/** The last line of a dialog. The focus is on the button that closes it. @param {() => void} close @param {...any} others */
export const closing = (close, text = 'Close', ...others) =>
  h(
    'div.buttons',
    {},
    others,
    h('button', { type: 'button', autofocus: true, onclick: close }, text),
  );

/** A view with its heading. @param {any} title @param {...any} content */
export const titled = (title, ...content) => h('div', {}, h('h1', {}, title), content);

/** The same with a button beside the heading. @param {any} title @param {HTMLElement} action @param {...any} content */
export const withAction = (title, action, ...content) =>
  h('div', {}, h('div.heading', {}, h('h1', {}, title), action), content);

/** The content of a `dl`. @param {any[]} pairs each a term and its value, or false */
export const terms = (pairs) =>
  pairs.filter(Boolean).flatMap(([what, is]) => [h('dt', {}, what), h('dd', {}, is)]);

/** A text of the store, kept apart from what stands around it whatever its direction. @param {string} text */
export const stored = (text) => h('bdi', {}, visible(text));

/** The same for prose and values, whose lines are shown as lines. @param {string} text */
export const lines = (text) =>
  h('bdi.lines', {}, text.replaceAll('\r\n', '\n').replace(/[^\n\t]+/g, visible));

/** Tell something that needs no answer, in the corner. Returns what takes it back. @param {string} text @param {any} [action] a button, perhaps */
export function tell(text, action) {
  const place = /** @type {HTMLElement} */ (document.getElementById('toasts'));
  const note = h('p', {}, text, action);
  const end = () => note.remove();
  if (action) action.addEventListener('click', end);
  place.replaceChildren(note);
  setTimeout(end, action ? 15000 : 5000);
  return end;
}

/**
 * A dialog over the page; Escape closes it.
 * @param {string} title
 * @param {(close: () => void) => any[]} fill its content
 */
export function ask(title, fill) {
  const dialog = h('dialog', { 'aria-label': title });
  const close = () => dialog.close();
  dialog.append(h('h2', {}, title), ...fill(close).filter(Boolean));
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** Save bytes as a file. @param {string} name @param {Uint8Array<ArrayBuffer>} data */
export function download(name, data) {
  const link = h('a', { href: URL.createObjectURL(new Blob([data])), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
}

/**
 * A table with a row for each item.
 * @param {string[]} heads those that begin with # are of numbers
 * @param {any[]} items
 * @param {(item: any, place: number) => any[]} [cells] by default, an item is its cells
 */
export function table(heads, items, cells = (item) => item) {
  const names = heads.map((head) =>
    h(head.startsWith('#') ? 'th.number' : 'th', { scope: 'col' }, head.replace('#', '')),
  );
  const rows = items.map((item, place) => row(heads, cells(item, place)));
  return h(
    'div.scroll',
    { tabIndex: 0, role: 'region', 'aria-label': 'Table' },
    h('table', {}, h('thead', {}, h('tr', {}, names)), h('tbody', {}, rows)),
  );
}

/** A row of it: cells are texts or elements. @param {string[]} heads @param {any[]} cells */
export const row = (heads, cells) =>
  h(
    'tr',
    {},
    cells.map((cell, place) => h(heads[place].startsWith('#') ? 'td.number' : 'td', {}, cell)),
  );
