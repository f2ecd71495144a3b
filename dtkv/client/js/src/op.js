// What the package exports as `op`.

import * as operations from './operations.js';

export { putJson } from './conveniences.js';
export { ack } from './job.js';
export * from './operations.js';
export { publishLater, timerCancel, timerMove, timerSet } from './timers.js';
export { positionRemove, positionSet, publish, publishMany, topicGet } from './topics.js';

/**
 * Let an operation take the option `guard`, which then guards its whole transaction.
 * @template {(...given: any[]) => object} F @param {F} make @param {number} place of its options
 */
function guardable(make, place) {
  /** @param {any[]} given */
  function guarded(...given) {
    if (given[place] instanceof AbortController) given[place] = { signal: given[place].signal };
    if (!('guard' in Object(given[place]))) return make(...given);
    const { guard, ...own } = given[place];
    given[place] = own;
    return { ...make(...given), guards: [guard] };
  }
  return /** @type {F} */ (guarded);
}

export const list = guardable(operations.list, 1);
export const put = guardable(operations.put, 2);
export const mkdir = guardable(operations.mkdir, 1);
export const move = guardable(operations.move, 2);
export const remove = guardable(operations.remove, 1);
export const removeMany = guardable(operations.removeMany, 1);
export const removeRange = guardable(operations.removeRange, 2);
export { remove as delete };
