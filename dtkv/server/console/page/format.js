// Numbers, times and paths as people read them. Pure.

/** Characters that cannot be seen, or that turn text around, shown by their number. @param {string} text */
export function visible(text) {
  // eslint-disable-next-line no-control-regex
  const hidden = /[\u0000-\u001f\u007f-\u009f\u200b-\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;
  return text.replace(
    hidden,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** @param {number} bytes */
export function size(bytes) {
  if (bytes < 1024) return `${bytes} B`;
  let unit = -1;
  while (bytes >= 1024 && unit < 3) {
    bytes /= 1024;
    unit++;
  }
  return `${bytes.toFixed(bytes < 10 ? 1 : 0)} ${['KiB', 'MiB', 'GiB', 'TiB'][unit]}`;
}

/** @param {number | string} number */
export const count = (number) => String(number).replace(/\B(?=(\d{3})+$)/g, '\u202f');

/** A measured value, with about as many digits as matter. @param {number} value */
export const rounded = (value) =>
  value < 10 ? String(+value.toPrecision(2)) : count(Math.round(value));

/** The first bytes in hexadecimal. @param {Uint8Array} data @param {number} most */
export const hex = (data, most) =>
  Array.from(data.subarray(0, most), (byte) => byte.toString(16).padStart(2, '0')).join(' ') +
  (data.length > most ? ' …' : '');

/** What is shown in place of a secret value. */
export const MASK = '••••••••';

/** A span of time. @param {number} ms */
export function span(ms) {
  if (ms < 1) return `${Math.round(ms * 1000)} µs`;
  if (ms < 1000) return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
  /** @type {[number, string][]} */
  const units = [
    [86400000, 'd'],
    [3600000, 'h'],
    [60000, 'min'],
    [1000, 's'],
  ];
  const place = units.findIndex(([length]) => ms >= length);
  const [length, unit] = units[place];
  const rest = place + 1 < units.length ? Math.floor((ms % length) / units[place + 1][0]) : 0;
  return `${Math.floor(ms / length)} ${unit}${rest ? ` ${rest} ${units[place + 1][1]}` : ''}`;
}

/** @param {number} ms since 1970 */
export const moment = (ms) => {
  const date = new Date(ms);
  const two = (/** @type {number} */ number) => String(number).padStart(2, '0');
  return (
    `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ` +
    `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`
  );
};

/** A percent sign that begins no escape is followed by a semicolon in a URL. @param {string} part */
export const decoded = (part) => decodeURIComponent(part.replaceAll('%25;', '%25'));

/** One segment of a path, as it is stored. @param {string} part */
export function name(part) {
  try {
    return visible(decoded(part));
  } catch {
    return part; // bytes that are no text
  }
}

/** A segment where it is shown alone, so that its dots and percent signs need no escape. @param {string} part */
export const label = (part) => name(part).replace(/%2E|%25/g, decodeURIComponent);

/** A path as dtctl writes it. @param {string} path */
export const shown = (path) => path.split('/').map(name).join('.') || '.';

/** The name that a segment stands for. @param {string} part */
export const unescaped = (part) =>
  name(part).replace(/^%-$|%2E|%25/g, (code) => (code === '%-' ? '' : decodeURIComponent(code)));

/** A path as one argument for dtctl in bash or zsh, or null if it contains NUL. @param {string} path */
export function quoted(path) {
  if (path.includes('%00')) return null;
  // dtctl ignores a leading dot, which keeps the path from being read as a flag.
  const dot = path.startsWith('-') ? '.' : '';
  const exact = path
    .replaceAll('%25;', '%25')
    .replaceAll('/', '.')
    .replace(/%(..)|['!]/g, (found, digits) => {
      const code = digits ? parseInt(digits, 16) : found.charCodeAt(0);
      const character = String.fromCharCode(code);
      const plain = /[!-~]/.test(character) && !/['!\\]/.test(character);
      return plain ? character : `\\x${code.toString(16).padStart(2, '0')}`;
    });
  return /^[\w.%@:/+,-]+$/.test(exact) ? dot + exact : `$'${dot}${exact}'`;
}

/** What somebody typed, as a path: slashes and dots part its names. @param {string} text */
export const typed = (text) =>
  text
    .split(/[/.]/)
    .filter(Boolean)
    .map((part) => (/^%(-|types\d*)$/.test(part) ? part : part.replace(/%(?!2E|25)/g, '%25')))
    .map(encodeURIComponent)
    .join('/');

/** One spelling for all the ways to write a path in a URL. @param {string} path */
export const canonical = (path) =>
  path.replace(/%25;|%([\da-f]{2})|[^\w~@/-]/gi, (found, digits) => {
    if (found === '%25;') return found;
    if (found === '.') return '/';
    const code = digits ? parseInt(digits, 16) : found.charCodeAt(0);
    const character = String.fromCharCode(code);
    return /[\w~@-]/.test(character)
      ? character
      : `%${code.toString(16).toUpperCase().padStart(2, '0')}`;
  });

/** A text that sorts as a path should: by its names, and by the values of the numbers in them. @param {string} path */
const sortKey = (path) =>
  path
    .replace(/\/$/, '')
    .replace(/\/|%([\da-f]{2})/gi, (_found, digits) =>
      digits ? String.fromCharCode(parseInt(digits, 16)) : '\0',
    )
    .replace(/0*(\d+)/g, (_found, digits) => `0${String.fromCharCode(digits.length)}${digits}`);

/**
 * A copy in numeric order, in which `hosts.2` comes before `hosts.10`.
 * @template T @param {T[]} items @param {(item: any) => string} [pathOf] @returns {T[]}
 */
export const inOrder = (items, pathOf = (item) => item.path) =>
  items
    .map((item) => ({ item, key: sortKey(pathOf(item)) }))
    .sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key))
    .map(({ item }) => item);

/** The directory that has this path. @param {string} path */
export const parent = (path) => path.replace(/[^/]+\/?$/, '');

/** How far below its topic each kind of item is. @type {Record<string, number>} */
const DEPTHS = {
  topic: 0,
  consumer: 1,
  'feed source': 1,
  'removed queues': 1,
  'partition count': 1,
  'timer directory': 1,
  'producer directory': 1,
  timer: 2,
  producer: 2,
};

/** The path of the topic that an item is or belongs to, or null. @param {any} item */
export function topicOf(item) {
  const depth = DEPTHS[item?.kind];
  if (depth === undefined) return null;
  const names = item.path.split('/').filter(Boolean);
  const end = item.kind === 'partition count' ? '/' : ''; // A partitioned topic is a directory.
  return names.slice(0, names.length - depth).join('/') + end;
}

/** @param {{ text?: string, base64?: string } | undefined} value @returns {Uint8Array<ArrayBuffer>} */
export function bytes(value) {
  return value?.base64 === undefined
    ? new TextEncoder().encode(value?.text ?? '')
    : Uint8Array.from(atob(value.base64), (character) => character.charCodeAt(0));
}
