// Shows the difference between two texts: the changed lines, and the changed words in them.

import { h } from './dom.js';
import { count, visible } from './format.js';

const LINES_AROUND = 3; // Unchanged lines that are shown beside a change.
const CHARACTERS_AROUND = 60; // The same within a changed line.
const CELLS_MAX = 4_000_000; // of the table; beyond that the middle counts as all different

/**
 * The lines keep their endings only if the two texts have more than one kind of ending.
 * @param {string} before
 * @param {string} after
 * @returns {{ kind: ' ' | '-' | '+', line: string }[]}
 */
function diff(before, after) {
  const isMixed = [/\r\n/, /(?<!\r)\n/].every((end) => end.test(before) || end.test(after));
  const lines = (/** @type {string} */ text) =>
    isMixed ? (text.match(/[^\n]*\n|(?<![^\n])[^\n]*$/g) ?? []) : text.split(/\r?\n/);
  return compare(lines(before), lines(after));
}

/** A line without its ending. @param {string} line */
const content = (line) => line.replace(/\r?\n$/, '');

/** The name of a line's ending, or '' if it has none. @param {string} line */
const ending = (line) => (line.endsWith('\r\n') ? 'CRLF' : line.endsWith('\n') ? 'LF' : '');

/** Compare two lists of lines or of words. @param {string[]} a @param {string[]} b */
function compare(a, b) {
  let head = 0;
  while (head < a.length && head < b.length && a[head] === b[head]) head++;
  let tail = 0;
  while (
    tail < a.length - head &&
    tail < b.length - head &&
    a[a.length - 1 - tail] === b[b.length - 1 - tail]
  ) {
    tail++;
  }
  /** @type {{ kind: ' ' | '-' | '+', line: string }[]} */
  const lines = a.slice(0, head).map((line) => ({ kind: ' ', line }));
  for (const line of middle(a.slice(head, a.length - tail), b.slice(head, b.length - tail))) {
    lines.push(line);
  }
  for (const line of a.slice(a.length - tail)) lines.push({ kind: ' ', line });
  return lines;
}

/** @param {string[]} a @param {string[]} b */
function middle(a, b) {
  /** @type {{ kind: ' ' | '-' | '+', line: string }[]} */
  const lines = [];
  const wide = b.length + 1;
  const common = a.length * b.length > CELLS_MAX ? null : new Uint32Array((a.length + 1) * wide);
  for (let i = a.length - 1; common && i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      common[i * wide + j] =
        a[i] === b[j]
          ? common[(i + 1) * wide + j + 1] + 1
          : Math.max(common[(i + 1) * wide + j], common[i * wide + j + 1]);
    }
  }
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    if (common && i < a.length && j < b.length && a[i] === b[j]) {
      lines.push({ kind: ' ', line: a[i] });
      i++;
      j++;
    } else if (
      i < a.length &&
      (!common || j === b.length || common[(i + 1) * wide + j] >= common[i * wide + j + 1])
    ) {
      lines.push({ kind: '-', line: a[i++] });
    } else {
      lines.push({ kind: '+', line: b[j++] });
    }
  }
  return lines;
}

/** Join neighbors of the same kind. @param {{ kind: string, line: string }[]} items */
function runs(items) {
  /** @type {{ kind: string, texts: string[] }[]} */
  const found = [];
  for (const { kind, line } of items) {
    if (found.at(-1)?.kind !== kind) found.push({ kind, texts: [] });
    found[found.length - 1].texts.push(line);
  }
  return found;
}

/** Unchanged text in a changed line, without the middle of a long stretch. @param {string} text */
function shortened(text) {
  const characters = [...text];
  const skipped = characters.length - 2 * CHARACTERS_AROUND;
  if (skipped < CHARACTERS_AROUND) return visible(text);
  return [
    visible(characters.slice(0, CHARACTERS_AROUND).join('')),
    h('span.skipped', {}, ` … ${count(skipped)} unchanged characters … `),
    visible(characters.slice(-CHARACTERS_AROUND).join('')),
  ];
}

/** The old and the new form of a line, with the changed words marked. @param {string} before @param {string} after */
function changedLine(before, after) {
  const words = (/** @type {string} */ text) => text.match(/[\p{L}\p{N}]{1,32}|./gsu) ?? [];
  const parts = runs(compare(words(content(before)), words(content(after))));
  const side = (/** @type {string} */ sign) =>
    parts
      .filter(({ kind }) => kind === ' ' || kind === sign)
      .map(({ kind, texts }) =>
        kind === ' ' ? shortened(texts.join('')) : h('mark', {}, visible(texts.join(''))),
      );
  const [was, is] = [ending(before), ending(after)];
  const endsDiffer = was !== is && (Boolean(was && is) || content(before) === content(after));
  const end = (/** @type {string} */ name) =>
    endsDiffer && name !== '' && h('mark.ending', { title: 'Line ending' }, name);
  return [h('del', {}, '- ', side('-'), end(was)), h('ins', {}, '+ ', side('+'), end(is))];
}

/** @param {string[]} lines */
function unchangedLines(lines) {
  const draw = (/** @type {string} */ line) => h('span', {}, '  ', shortened(content(line)));
  const skipped = lines.length - 2 * LINES_AROUND;
  if (skipped < 2) return lines.map(draw);
  return [
    ...lines.slice(0, LINES_AROUND).map(draw),
    h('span.skipped', {}, `  … ${count(skipped)} unchanged lines`),
    ...lines.slice(-LINES_AROUND).map(draw),
  ];
}

/** @param {string} before @param {string} after @returns {HTMLElement} */
export function showDiff(before, after) {
  const element = h('div.difference', { tabIndex: 0, 'aria-label': 'Changes' });
  const blocks = runs(diff(before, after));
  for (let at = 0; at < blocks.length; at++) {
    const { kind, texts } = blocks[at];
    if (kind === ' ') {
      element.append(...unchangedLines(texts));
      continue;
    }
    const removed = kind === '-' ? texts : [];
    let added = kind === '+' ? texts : [];
    if (kind === '-' && blocks[at + 1]?.kind === '+') added = blocks[++at].texts;
    const pairs = removed.slice(0, added.length).map((line, n) => changedLine(line, added[n]));
    for (const [n, line] of removed.entries()) {
      element.append(pairs[n]?.[0] ?? h('del', {}, `- ${visible(content(line))}`));
    }
    for (const [n, line] of added.entries()) {
      element.append(pairs[n]?.[1] ?? h('ins', {}, `+ ${visible(content(line))}`));
    }
  }
  return element;
}
