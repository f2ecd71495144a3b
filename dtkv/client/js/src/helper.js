// Starts one of this package's helper processes, with a channel for messages.

import { fork } from 'node:child_process';
import { ownFile } from './bundle.js';
import { checkDescriptors } from './descriptors.js';

/**
 * The helper does not keep this thread alive, and must end when its channel closes. May throw, or emit 'error'.
 * @param {string} file in this directory @param {string[]} args
 */
export function startHelper(file, args) {
  checkDescriptors();
  const child = fork(ownFile(file), args, {
    execArgv: [],
    env: { ...process.env, NODE_OPTIONS: '' }, // no debugger or loader of the application
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    detached: true, // Ctrl-C is for the application, which may still want to close its stores
  });
  child.unref();
  child.channel?.unref();
  return child;
}
