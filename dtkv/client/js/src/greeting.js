// Reads the greeting of a port that has closed a connection, because libzmq does not say how far it came.

import { Buffer } from 'node:buffer';
import { connect } from 'node:net';

const PROMPT = Buffer.from('ff00000000000000007f03', 'hex'); // ZeroMQ's signature and major version
const [MECHANISM_START, MECHANISM_END] = [12, 32]; // in the greeting
const WAIT_MS = 5000;

/**
 * 'CURVE' or 'NULL'. Empty: no node greets there. undefined: that is not known. Never rejects.
 * @param {string} endpoint with an address
 * @returns {Promise<string | undefined>}
 */
export async function askForGreeting(endpoint) {
  const [, host, port] = /^tcp:\/\/(?:.*;)?\[?(.*?)\]?:(\d+)$/.exec(endpoint) ?? [];
  if (!port) return undefined;
  let greeting = '';
  try {
    const socket = connect({ host, port: Number(port), signal: AbortSignal.timeout(WAIT_MS) });
    socket.unref().setEncoding('latin1').write(PROMPT);
    for await (const piece of socket) if ((greeting += piece).length >= MECHANISM_END) break;
  } catch (/** @type {any} */ error) {
    return ['ECONNRESET', 'EPIPE'].includes(error.code) ? '' : undefined;
  }
  const mechanism = greeting.slice(MECHANISM_START, MECHANISM_END).replaceAll('\0', '');
  return greeting.startsWith('\xff') ? mechanism : '';
}
