// One connection to one address: a ZeroMQ socket that is closed with it and never used again.

import { isMainThread } from 'node:worker_threads';
import { loadZeromq } from './bundle.js';
import { checkDescriptors } from './descriptors.js';

/**
 * @typedef {object} Target
 * @property {string} endpoint with an address, never a host name: libzmq would look it up on the thread that serves all connections
 * @property {number} connectTimeout in ms; 0: the system's
 * @property {{ curvePublicKey: string, curveSecretKey: string, curveServerKey: string }} [curve]
 */

/**
 * What becomes of a connection. Every type but `accepted`, `open` and `frame` means that it has ended.
 * `denied`: the node refused the client key. `mismatch`: the handshake failed for another reason.
 * @typedef {{ type: 'accepted' | 'open' | 'unreachable' | 'denied' | 'mismatch' | 'lost' }
 *   | { type: 'frame', frame: Uint8Array } | { type: 'error', message: string }} News
 */

/** @typedef {{ send (frame: Uint8Array): void, close (): void }} Connection */

const FRAME_BYTES_MAX = 8 << 20;
const CURVE_BYTES = 33; // encryption takes so much of each frame
const UNTAKEN_MS = 5000; // the kernel ends a connection that takes no bytes for so long
const DROPPED = /** @type {const} */ (['disconnect', 'close', 'close:error', 'connect:retry']);

if (isMainThread) loadZeromq(); // a broken installation shows at import

/** @param {import('zeromq').Dealer} socket @param {(news: News) => void} tell */
function observe(socket, tell) {
  /** @type {'unreachable' | 'mismatch' | 'lost'} */
  let end = 'unreachable'; // what it means if the connection ends now
  socket.events.on('connect', () => {
    end = 'mismatch';
    tell({ type: 'accepted' });
  });
  socket.events.on('handshake', () => {
    end = 'lost';
    tell({ type: 'open' });
  });
  socket.events.on('handshake:error:auth', () => tell({ type: 'denied' }));
  socket.events.on('handshake:error:protocol', () => tell({ type: 'mismatch' }));
  socket.events.on('handshake:error:other', () => tell({ type: 'mismatch' }));
  for (const type of DROPPED) socket.events.on(type, () => tell({ type: end }));
}

/** @param {import('zeromq').Dealer} socket @param {(news: News) => void} tell */
async function read(socket, tell) {
  for await (const parts of socket) tell({ type: 'frame', frame: parts[parts.length - 1] });
}

/**
 * Connect. Never throws, and calls `tell` only after it has returned; news may still come after close().
 * @param {Target} target @param {(news: News) => void} tell
 * @returns {Connection}
 */
export function dial({ endpoint, connectTimeout, curve }, tell) {
  /** @type {import('zeromq').Dealer | undefined} */
  let socket;
  try {
    checkDescriptors();
    socket = new (loadZeromq().Dealer)({
      linger: 0,
      immediate: true,
      ipv6: endpoint.startsWith('tcp://['),
      connectTimeout,
      tcpMaxRetransmitTimeout: UNTAKEN_MS,
      sendTimeout: 0,
      sendHighWaterMark: 0,
      receiveHighWaterMark: 0,
      maxMessageSize: FRAME_BYTES_MAX + CURVE_BYTES,
      ...curve,
    });
    observe(socket, tell);
    socket.connect(endpoint);
    void read(socket, tell);
  } catch (error) {
    setImmediate(tell, { type: 'error', message: /** @type {Error} */ (error).message });
  }
  return {
    send: (frame) => void socket?.send(frame).catch(() => {}), // the connection is gone, and an event says so
    close: () => socket?.close(),
  };
}
