// The HTTP interface of the node that served this page (docs/reference/HTTP.md).

import { restart, sleep, storage, visit } from './visit.js';

const ANSWER_MS = 20000;
const BYTES_PER_MS = 10; // of a slow link
const POLL_MS = 1000;
const AWAY_MS = 3000;

/** What the node answered instead. */
export class Refusal extends Error {
  /** @param {number} status @param {any} said @param {boolean} [isSealed] no copy of the request can take effect */
  constructor(status, said, isSealed = false) {
    super(said.detail || said.text || `the node answered ${status}`);
    this.status = status;
    this.name = said.error || 'ERROR';
    this.reason = said.reason;
    this.isSealed = isSealed;
    // A proxy's answer says nothing about the outcome.
    this.unknown = said.outcome ? said.outcome === 'unknown' : isOutage(this);
  }
}

/** Whether a request failed because the node or its quorum is away, so that a retry may help. @param {any} error */
export const isOutage = (error) => [0, 502, 503, 504].includes(error?.status);

/** @param {string} name of the only item that the next visit gets @param {string} text */
export function restartWith(name, text) {
  storage.set(name, text);
  restart((each) => each === name);
}

export const key = {
  /** Called when the node wants a client key, whichever request found that out. @type {(refusal: Refusal) => void} */
  needed: () => {},
  known: () => storage.get('key') !== null,
  /** Sign in with a token. @param {string} text as it was pasted */
  takeToken(text) {
    const token = text.trim().replace(/^Bearer\s+/i, '');
    if (!/^dtt_[!-~]{1,4096}$/.test(token)) {
      throw new Error('This is not a token: a token begins with "dtt_" and contains no spaces.');
    }
    restartWith('key', token);
  },
  /** Sign in with a client's key file. @param {File} file */
  async take(file) {
    if (file.size > 65536) {
      throw new Error('This is not a client key file: it is larger than 64 KiB.');
    }
    const bytes = new Uint8Array(await file.arrayBuffer());
    restartWith('key', btoa(String.fromCharCode(...bytes)));
  },
};

/** @typedef {{ body?: any, json?: any, headers?: Record<string, string>, signal?: AbortSignal }} Request */

/** @param {Request} request */
function headersOf({ json, headers }) {
  const kept = storage.get('key');
  return {
    ...headers,
    ...(json && { 'Content-Type': 'application/json' }),
    ...(kept !== null && { Authorization: `Bearer ${kept}` }),
    // Another site's page cannot send this header, so it shows where a request comes from.
    'X-Requested-With': 'console',
  };
}

/** A body as JSON, or no fields if it is something else. @param {Uint8Array} data @returns {any} */
export function parse(data) {
  try {
    return JSON.parse(new TextDecoder().decode(data));
  } catch {
    return {};
  }
}

/**
 * Ask the node. Writes go through write.js.
 * @param {string} method @param {string} path behind /v1/ @param {Request} [request]
 * @returns {Promise<{ headers: Headers, data: Uint8Array<ArrayBuffer> }>}
 */
export async function ask(method, path, request = {}) {
  const body = request.json ? JSON.stringify(request.json) : request.body;
  const late = new AbortController();
  const patienceMs = ANSWER_MS + (body?.byteLength ?? body?.length ?? 0) / BYTES_PER_MS;
  const timer = setTimeout(() => late.abort(), patienceMs);
  const signal = AbortSignal.any([visit, late.signal, request.signal ?? visit]);
  let answer, data;
  try {
    answer = await fetch(`v1/${path}`, { method, body, signal, headers: headersOf(request) });
    clearTimeout(timer);
    data = new Uint8Array(await answer.arrayBuffer());
  } catch {
    if (visit.aborted) return new Promise(() => {}); // Nothing of this visit goes on.
    throw new Refusal(0, {
      error: 'AWAY',
      text: 'This node is not responding. Open the console of another node.',
    });
  }
  if (answer.ok) return { headers: answer.headers, data };
  const refusal = new Refusal(answer.status, parse(data), answer.headers.has('Dongting-Sealed'));
  if (answer.status === 401) key.needed(refusal);
  throw refusal;
}

/** @param {string} path @param {AbortSignal} [signal] @returns {Promise<any>} */
export const get = async (path, signal) => parse((await ask('GET', path, { signal })).data);

/** For dry runs and checks. @param {string} path @param {any} json @returns {Promise<any>} */
export const post = async (path, json) => parse((await ask('POST', path, { json })).data);

/**
 * Follow a watch until `signal` ends it. All tabs share six connections to the node, so no request waits
 * for a change.
 * @param {string} path behind /v1/watch/, with a query
 * @param {AbortSignal} signal
 * @param {(event: 'changes' | 'missed' | 'away' | 'ended', data: any) => void} onEvent gets a list, which may be empty, or an error
 */
export async function watch(path, signal, onEvent) {
  let after = '';
  while (!signal.aborted) {
    let pauseMs = POLL_MS;
    try {
      const { items, next } = await get(`watch/${path}&wait_ms=0${after}`, signal);
      after = `&after=${encodeURIComponent(next)}`;
      if (items.length > 0) pauseMs /= 10; // More may be waiting.
      onEvent('changes', items);
    } catch (/** @type {any} */ error) {
      if (signal.aborted) return;
      if (error.status === 410) {
        after = '';
        onEvent('missed', error);
      } else if (isOutage(error)) {
        pauseMs = document.hidden ? 10 * AWAY_MS : AWAY_MS;
        onEvent('away', error);
      } else {
        onEvent('ended', error);
        return;
      }
    }
    await sleep(pauseMs);
  }
}
