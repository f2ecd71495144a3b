// The operations that create, inspect and change work queues, in the form of operation.js.

import { DongtingError, codes } from './errors.js';
import { asking, done, writing } from './operation.js';
import { consumerName, text, whole } from './operations.js';
import { checkOptions } from './options.js';
import * as protocol from './protocol.js';
import { toStart } from './reader.js';
import { added, adding, consumerPath, settings, toMessage, topicGet } from './topics.js';
import { exact, toText } from './wire.js';

/** @import { JobInfo, JobState, PathLike as Path, Queue, QueueSettings, Start } from '../index.js' */
/** @import { Operation } from './operation.js' */

// In the order of the protocol's numbers.
const BASIC = ['lease', 'maxAttempts', 'backoff', 'maxBackoff', 'maxOpen', 'paused', 'orderByKey'];
const FLOW = ['fair', 'jitterPercent', 'rate', 'ratePeriod', 'ratePerKey', 'ratePerKeyPeriod'];
const SETTINGS = [...BASIC, ...FLOW];
/** @type {JobState[]} */ const STATES = ['held', 'delayed', 'ready', 'dead'];
/** @type {JobInfo['cause'][]} */ const CAUSES = [null, 'failed', 'rejected', 'lease', 'session'];

const OLDEST_WAITING = 2 ** 53 - 1; // In the place of an offset.

/** The later settings are sent only if one is given. @param {any} options */
const settingsOf = (options) =>
  settings(options, FLOW.some((name) => options[name] !== undefined) ? SETTINGS : BASIC);

/** @param {string} queue its path */
export const topicOf = (queue) => queue.slice(0, queue.lastIndexOf('.'));

/** The offset that a start stands for. @param {Path} path @param {Start} start */
export const offsetOf = (path, start) =>
  asking(protocol.TOPIC_READ, [text(path), ...toStart(start), 1], (body) => exact(body[3]));

/**
 * Checks the arguments, and returns the operation for an offset that may have to be looked up first.
 * @param {Path} path @param {Path} consumer @param {QueueSettings & { existOk?: boolean, declare?: boolean }} options
 */
export function queueAdd(path, consumer, options) {
  checkOptions('queueAdd', options, [...SETTINGS, 'start', 'existOk', 'declare']);
  const mode = options.declare ? protocol.DECLARE : adding(options);
  const at = consumerPath(path, consumer);
  return (/** @type {unknown} */ offset) =>
    writing(protocol.QUEUE_SET, [at, mode, settingsOf(options), offset], added);
}

/** The same for a seek. @param {Path} path @param {Path} consumer @param {Start} start @param {object} options */
export function queueSeek(path, consumer, start, options) {
  checkOptions('queueSeek', options, []);
  checkOptions('queueSeek', { start: start ?? null }, ['start']);
  const at = consumerPath(path, consumer);
  return (/** @type {unknown} */ offset) =>
    writing(protocol.QUEUE_SET, [at, protocol.CHANGE, [], offset], () => Number(offset));
}

/** @param {Path} path @param {Path} consumer @param {QueueSettings} options */
export function queueSet(path, consumer, options) {
  checkOptions('queueSet', options, SETTINGS);
  const at = consumerPath(path, consumer);
  return writing(protocol.QUEUE_SET, [at, protocol.CHANGE, settingsOf(options)], done);
}

/** @param {Path} path @param {Path} consumer @param {object} options @returns {Operation<Queue>} */
export function queueGet(path, consumer, options) {
  checkOptions('queueGet', options, []);
  const [lookup, at] = [topicGet(path), consumerPath(path, consumer)];
  return {
    ...lookup,
    read(...reply) {
      const found = lookup.read(...reply).consumers.get(consumerName(consumer));
      if (found?.queue) return found.queue;
      throw new DongtingError(found ? codes.WRONG_CONSUMER : codes.NOT_FOUND, at);
    },
  };
}

/** The age of the oldest waiting job, by the node's clock. @param {Path} path @param {Path} consumer */
export const oldestAge = (path, consumer) =>
  asking(protocol.TAKE_READ, [consumerPath(path, consumer), 0, OLDEST_WAITING], (body) =>
    body[4].length > 0 ? Math.max(0, exact(body[2]) - exact(body[4][0][0])) : 0,
  );

/**
 * The result is null if the node needs the message's key, which `keyAt` gives.
 * @param {Path} path @param {Path} consumer @param {number} offset @param {object} options @param {unknown} [key]
 */
export function jobCancel(path, consumer, offset, options, key = null) {
  checkOptions('jobCancel', options, []);
  const at = consumerPath(path, consumer);
  return writing(protocol.JOB_CANCEL, [at, whole(offset, 'an offset'), key], (count) =>
    count === null ? null : exact(count) > 0,
  );
}

/** The key of a message, or false. @param {Path} path @param {number} offset */
export const keyAt = (path, offset) =>
  asking(
    protocol.TOPIC_READ,
    [text(path), ...toStart(offset), 1],
    (body) => body[4][0][1][1] ?? false,
  );

/** @param {Path} path @param {Path} consumer @param {{ queueId?: number }} options */
export function queueRemove(path, consumer, options) {
  checkOptions('queueRemove', options, ['queueId']);
  return writing(protocol.QUEUE_REMOVE, [consumerPath(path, consumer), options.queueId], done);
}

/** @param {any[]} job @returns {JobInfo} */
function toInfo([offset, state, attempts, token, session, left, time, cause, reason]) {
  return {
    offset: exact(offset),
    state: STATES[state],
    attempts: exact(attempts),
    token: exact(token),
    session: BigInt(session),
    left: exact(left),
    time: new Date(exact(time)),
    cause: CAUSES[cause],
    reason: reason === null ? null : toText(reason),
  };
}

/**
 * @param {Path} path @param {Path} consumer @param {number} offset @param {{ state?: JobState }} options
 * @returns {Operation<{ jobs: JobInfo[], more: boolean }>}
 */
export function jobPage(path, consumer, offset, options) {
  checkOptions('jobList', options, ['state']);
  const states = options.state ? 1 << STATES.indexOf(options.state) : 0;
  const at = consumerPath(path, consumer);
  return asking(protocol.JOB_LIST, [at, states, offset], ([jobs, more]) => ({
    jobs: jobs.map(toInfo),
    more,
  }));
}

/** @param {Path} path @param {Path} consumer @param {number} offset @param {object} options */
export function jobRead(path, consumer, offset, options) {
  checkOptions('jobRead', options, []);
  return asking(
    protocol.TAKE_READ,
    [consumerPath(path, consumer), 0, whole(offset, 'an offset')],
    (body, code, index, encoding) => toMessage(body[4][0], exact(body[3]), encoding),
  );
}

/**
 * @param {'discard' | 'redrive'} action
 * @param {Path} path @param {Path} consumer @param {number | 'all'} offset @param {object} options
 */
export function deadSettle(action, path, consumer, offset, options) {
  checkOptions(action, options, []);
  const at = consumerPath(path, consumer);
  const which = offset === 'all' ? [] : [whole(offset, "an offset other than 'all'"), 1];
  return writing(protocol.DEAD_SETTLE, [at, Number(action === 'redrive'), ...which], exact);
}
