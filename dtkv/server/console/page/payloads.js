// The beginnings of the payloads of listed jobs. A payload may be large, so each is read once.

import { get, isOutage } from './api.js';
import { h } from './dom.js';
import { MASK, bytes, hex, size } from './format.js';
import { preview } from './messages.js';

const TEXT_MAX = 120; // characters
const BINARY_MAX = 12; // bytes
const KNOWN_MAX = 100;

/** @param {any} message */
function beginning({ value, secret }) {
  if (secret) return MASK;
  const isBinary = value?.base64 !== undefined;
  return [
    isBinary && h('div', {}, h('code', {}, hex(bytes(value), BINARY_MAX))),
    preview(value?.text ? { text: value.text.replace(/[\t\n\r]/g, ' ') } : value, TEXT_MAX),
    value?.text?.length > TEXT_MAX && h('i.dim', {}, ` ${size(bytes(value).length)} in all`),
  ];
}

/**
 * @param {string} path of a queue @param {AbortSignal} signal
 * @returns {(job: any) => HTMLElement} makes an element that shows the job's payload once it is read
 */
export function payloads(path, signal) {
  /** @type {Map<string, HTMLElement>} */
  const known = new Map();
  let loaded = Promise.resolve(); // One request at a time.
  return ({ offset, time_ms: ms }) => {
    const key = `${offset} ${ms}`; // A topic that is made again has the same offsets.
    const found = known.get(key);
    if (found) return found;
    if (known.size >= KNOWN_MAX) known.clear();
    const place = h('div.reason', {}, '…');
    known.set(key, place);
    loaded = loaded.then(async () => {
      try {
        const message = await get(`jobs/${path}?message=${offset}`, signal);
        place.replaceChildren(h('div', {}, beginning(message)));
      } catch (/** @type {any} */ error) {
        if (isOutage(error)) known.delete(key);
        place.replaceChildren(h('i.dim', {}, `cannot be read: ${error.message}`));
      }
    });
    return place;
  };
}
