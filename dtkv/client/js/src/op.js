// What the package exports as `op`.

export { putJson } from './conveniences.js';
export { ack } from './job.js';
export * from './operations.js';
export { remove as delete } from './operations.js';
export { publishLater, timerCancel, timerMove, timerSet } from './timers.js';
export { positionRemove, positionSet, publish, publishMany, topicGet } from './topics.js';
