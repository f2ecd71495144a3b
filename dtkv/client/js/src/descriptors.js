// A check before something that fails badly without file descriptors: libzmq aborts the process if they run out at
// certain points, and Node.js loses some with every child process that it cannot start.

import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

const DESCRIPTORS = 10; // a socket, its monitor and its connection, and the threads that libzmq starts for its first socket

/** Throws unless the process can open enough files. */
export function checkDescriptors() {
  const opened = [];
  try {
    while (opened.length < DESCRIPTORS) opened.push(openSync(devNull, 'r'));
  } catch (error) {
    const { code } = /** @type {NodeJS.ErrnoException} */ (error);
    if (code === 'EMFILE' || code === 'ENFILE') {
      throw new Error('too many open files: close some, or raise ulimit -n', { cause: error });
    }
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}
