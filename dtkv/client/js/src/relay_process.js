// The helper process that holds the sockets of one worker thread; relay.js says why.

import { dial } from './dealer.js';

/** @type {Map<number, import('./dealer.js').Connection>} */
const connections = new Map();

process.on('message', (/** @type {import('./relay.js').Order} */ { id, target, frame }) => {
  if (target) {
    const connection = dial(target, (news) =>
      process.send?.({ id, news }, undefined, {}, () => {}),
    );
    connections.set(id, connection);
  } else if (frame) connections.get(id)?.send(frame);
  else {
    connections.get(id)?.close();
    connections.delete(id);
  }
});

process.on('disconnect', () => process.exit());
if (!process.connected) process.exit();
