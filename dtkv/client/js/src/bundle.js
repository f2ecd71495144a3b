// What a bundler cannot include: the native module zeromq, and the files that threads and helper processes run.

import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import requireZeromq from './zeromq.cjs';

const ADVICE =
  'if the program is bundled, leave dongting out of the bundle (esbuild: --external:dongting) and install it beside the bundle';

/** @type {typeof import('zeromq') | undefined} */
let zeromq;

/** A bundled copy of zeromq does not find its binary, so an installed one is tried too. @returns {typeof import('zeromq')} */
export function loadZeromq() {
  try {
    return (zeromq ??= requireZeromq());
  } catch (cause) {
    try {
      return (zeromq = createRequire(import.meta.url ?? process.argv[1])('zeromq'));
    } catch {
      throw new Error(`dongting cannot load the native module zeromq; ${ADVICE}`, { cause });
    }
  }
}

/** The path of a file in this directory. Throws if it is not there. @param {string} name */
export function ownFile(name) {
  const path = import.meta.url && fileURLToPath(new URL(name, import.meta.url));
  if (path && existsSync(path)) return path;
  throw new Error(`dongting cannot find its file ${name}; ${ADVICE}`);
}
