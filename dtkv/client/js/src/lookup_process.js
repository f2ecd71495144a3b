// Looks up one host name and sends its addresses, or the error's message, to the parent; lookup.js says why.

import { lookup } from 'node:dns/promises';

const [name, family] = process.argv.slice(2);

// A normal exit would wait for the lookup.
process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
process.channel?.unref();

const found = await lookup(name, { all: true, family: Number(family) }).catch((error) =>
  String(error.message),
);
process.send?.(found);
