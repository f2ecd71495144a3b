// The operations on topics, in the form of operations.js.

import { Buffer } from 'node:buffer';
import { consumerName, text, value, whole } from './operations.js';
import { checkOptions, checkSurplus, itemsOf, know, unlessIndex } from './options.js';
import * as protocol from './protocol.js';
import { exact, toBytes, toText } from './wire.js';

/** @import { Message, MessageOptions, NewMessage, PathLike as Path, Queue, SameTopic, Topic, TopicSettings, Value } from '../index.js' */
/** @import { Operation } from './operations.js' */

/** A message as it is sent: value, key, and the names and values of headers. @typedef {(Buffer | null)[]} Fields */

export const SETTINGS = ['keep', 'maxBytes', 'maxMessages', 'untilConsumed', 'refuseWhenFull'];

/** In the order of the protocol's numbers. @type {Queue['blocked'][]} */
export const BLOCKS = [null, 'paused', 'maxOpen', 'deadLetters', 'groupLimit'];

/**
 * @template T
 * @param {number} number @param {[string, ...unknown[]]} body @param {Operation<T>['read']} read
 * @returns {Operation<T>}
 */
export function operation(number, body, read) {
  const write = number !== protocol.TOPIC_GET && number !== protocol.TOPIC_LIST;
  return { number, body, paths: [body[0]], write, read };
}

/** @type {Operation<{ index: number }>['read']} */
export const done = (body, code, index) => ({ index });

/** @type {Operation<{ index: number, created: boolean }>['read']} */
export const added = (body, code, index) => ({ index, created: code === 0 });

/** @param {{ existOk?: boolean }} options */
export const adding = ({ existOk }) => (existOk ? protocol.ENSURE : protocol.ADD);

/** @param {any} given */
const isRecord = (given) =>
  Object.prototype.toString.call(given) === '[object Object]' &&
  !(Symbol.iterator in given) &&
  !(Symbol.asyncIterator in given);

/** A copy, because a publisher sends it later. @param {unknown} given @param {string} what */
export function field(given, what) {
  if (given === null) return null;
  if (typeof given === 'string') return toBytes(given);
  if (given instanceof Uint8Array) return Buffer.from(given);
  throw new TypeError(`${what} must be text or bytes, not ${given}`);
}

/** @param {unknown} bytes @param {MessageOptions} options @returns {Fields} */
export function toFields(bytes, options) {
  checkOptions('publish', options, ['key', 'headers']);
  const { key = null, headers = [] } = options;
  const fields = [field(bytes, 'a value'), field(key, 'a key')];
  const pairs = isRecord(headers)
    ? Object.entries(headers)
    : itemsOf(headers, 'headers', 'an object or a list of [name, value] pairs');
  for (const pair of pairs) {
    if (!Array.isArray(pair) || pair.length !== 2 || pair[0] === null) {
      throw new TypeError('each header must be a [name, value] pair');
    }
    fields.push(field(pair[0], "a header's name"), field(pair[1], "a header's value"));
  }
  return fields;
}

/** @param {any[]} item @param {number} offset @param {BufferEncoding} [encoding] @returns {Message<any>} */
export function toMessage([time, fields], offset, encoding) {
  /** @type {[string, any][]} */ const headers = [];
  for (let i = 2; i < fields.length; i += 2) {
    headers.push([toText(fields[i]), value(fields[i + 1], encoding)]);
  }
  return {
    value: value(fields[0], encoding),
    key: value(fields[1] ?? null, encoding),
    headers,
    offset,
    time: new Date(exact(time)),
  };
}

/** @param {any[]} queue @param {number} end of its topic @returns {Queue} */
function toQueue(queue, end) {
  const [id, next, held, delayed, ready, dead] = queue.slice(0, 6).map(exact);
  const [acknowledged, failures, missed, waiting, block, copiedBytes] = queue
    .slice(6, 12)
    .map(exact);
  const [lease, maxAttempts, backoff, maxBackoff, maxOpen, paused, byKey] = queue[12].map(Number);
  return {
    id,
    next,
    held,
    delayed,
    ready,
    dead,
    acknowledged,
    failures,
    missed,
    waiting,
    blocked: BLOCKS[block],
    copiedBytes,
    unfinished: held + delayed + ready + end - next,
    lease,
    maxAttempts,
    backoff,
    maxBackoff,
    maxOpen,
    paused: !!paused,
    orderByKey: !!byKey,
  };
}

/** @param {string} path @param {any[]} topic @returns {Topic} */
function toTopic(path, topic) {
  const [id, first, end, bytes, time] = topic.slice(0, 5).map(exact);
  // Another client may have set a limit above 2^53, which must not make the topic unreadable.
  const [keep, maxBytes, maxMessages, untilConsumed, refuseWhenFull] = topic[5].map(Number);
  const consumers = new Map();
  for (const [name, position, set, queue] of topic[6]) {
    consumers.set(toText(name), {
      position: exact(position),
      time: new Date(exact(set)),
      ...(queue && { queue: toQueue(queue, end) }),
    });
  }
  return {
    path,
    id,
    first,
    end,
    bytes,
    time: new Date(time),
    keep,
    maxBytes,
    maxMessages,
    untilConsumed: !!untilConsumed,
    refuseWhenFull: !!refuseWhenFull,
    consumers,
    timers: exact(topic[7]),
    producers: exact(topic[8]),
    source: topic[9] === null ? null : toText(topic[9]),
  };
}

/** A setting that is not given is sent as nil, and keeps its value. @param {any} options */
export const settings = (options, names = SETTINGS) =>
  names.map((name) => (typeof options[name] === 'boolean' ? Number(options[name]) : options[name]));

/** @param {string} call @param {SameTopic} options */
function idOf(call, options) {
  checkOptions(call, options, ['topicId']);
  return options.topicId;
}

/** @param {Path} path @param {TopicSettings & { existOk?: boolean, parents?: boolean }} options */
export function topicAdd(path, options) {
  checkOptions('topicAdd', options, [...SETTINGS, 'existOk', 'parents']);
  const { parents = true } = options;
  return operation(
    protocol.TOPIC_SET,
    [text(path), adding(options), settings(options), parents ? protocol.PARENTS : 0],
    added,
  );
}

/** @param {string} path @param {number} count */
export function partitionsSet(path, count) {
  return operation(protocol.PARTITIONS_SET, [text(path), count], added);
}

/** @param {Path} path @param {TopicSettings} options */
export function topicSet(path, options) {
  checkOptions('topicSet', options, SETTINGS);
  return operation(protocol.TOPIC_SET, [text(path), protocol.CHANGE, settings(options)], done);
}

/** @param {Path} path */
export function topicGet(path, options = {}) {
  checkSurplus(arguments, 1);
  checkOptions('topicGet', unlessIndex(options), []);
  const at = text(path);
  return operation(protocol.TOPIC_GET, [at], (body) => toTopic(at, body));
}

/**
 * A page of one group's topics.
 * @param {string} path @param {string} after @param {object} options
 * @returns {Operation<{ topics: Topic[], more: boolean }>}
 */
export function topicPage(path, after, options) {
  checkOptions('topicList', options, []);
  return operation(protocol.TOPIC_LIST, [path, null, after || null], ([items, more]) => ({
    topics: items.map((/** @type {any[]} */ [name, topic]) => toTopic(toText(name), topic)),
    more,
  }));
}

/** @param {Path} path @param {number} offset @param {SameTopic} options */
export function topicTrim(path, offset, options) {
  const id = idOf('topicTrim', options);
  return operation(protocol.TOPIC_TRIM, [text(path), whole(offset, 'an offset'), id], exact);
}

/** @param {Path} path @param {SameTopic} options */
export function topicRemove(path, options) {
  return operation(protocol.TOPIC_REMOVE, [text(path), idOf('topicRemove', options)], done);
}

/** @param {Path} path @param {Fields[]} batch */
export const publishing = (path, batch) => operation(protocol.PUBLISH, [text(path), batch], exact);

/** @param {Path} path @param {Value | null} bytes @param {MessageOptions} options */
export function publish(path, bytes, options = {}) {
  checkSurplus(arguments, 2);
  return publishing(path, [toFields(bytes, options)]);
}

/** @param {Path} path @param {Iterable<NewMessage>} messages */
export function publishMany(path, messages, options = {}) {
  checkSurplus(arguments, 2);
  checkOptions('publishMany', options, []);
  return publishing(path, toBatch(messages));
}

/** @param {Iterable<NewMessage>} messages */
export function toBatch(messages) {
  const batch = itemsOf(messages, 'messages', 'an array').map((message) => {
    if (!isRecord(message)) return toFields(message, {});
    know(message, ['value', 'key', 'headers', ...('offset' in message ? ['offset', 'time'] : [])]);
    return toFields(message.value, { key: message.key, headers: message.headers });
  });
  if (!batch.length) throw new TypeError('messages must contain at least one message');
  return batch;
}

/** @param {Path} path @param {Path | null} source @param {object} options */
export function topicSource(path, source, options) {
  checkOptions('topicSource', options, []);
  const paths = source === null ? [text(path)] : [text(path), text(source)];
  return { ...operation(protocol.TOPIC_SOURCE, [paths[0], paths[1] ?? null], exact), paths };
}

/** @param {Path} path @param {Path} consumer @param {number} offset @param {SameTopic} options */
export function positionSet(path, consumer, offset, options = {}) {
  checkSurplus(arguments, 3);
  const at = `${text(path)}.${consumerName(consumer)}`;
  return operation(
    protocol.POSITION_SET,
    [at, whole(offset, 'an offset'), idOf('positionSet', options)],
    done,
  );
}

/** @param {Path} path @param {Path} consumer @param {SameTopic} options */
export function positionRemove(path, consumer, options = {}) {
  checkSurplus(arguments, 2);
  const at = `${text(path)}.${consumerName(consumer)}`;
  return operation(protocol.POSITION_SET, [at, null, idOf('positionRemove', options)], done);
}
