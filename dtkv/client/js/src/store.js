// What users call. Most of it is an operation, sent and read.

import { Buffer } from 'node:buffer';
import { EventEmitter } from 'node:events';
import { Changes } from './changes.js';
import { Client } from './client.js';
import { exists, getAs, putIfAbsent, putJson } from './conveniences.js';
import { refusal } from './core.js';
import { isTypesKey } from './document.js';
import { DongtingError, codes } from './errors.js';
import { Job, ack } from './job.js';
import { keyOfFile, keyOfText } from './key_source.js';
import { acquire, contender } from './lock.js';
import { Mirror } from './mirror.js';
import { LISTING, asking } from './operation.js';
import * as op from './operations.js';
import {
  checkOptions,
  elsewhere,
  guardsAmong,
  guardsOf,
  optionsAt,
  ownOptions,
  reading,
} from './options.js';
import { Partitioned, partitionedAdd } from './partitions.js';
import { allWrites, childrenBeforeMove, diffPages, diffPart } from './past.js';
import { Producer, producerRemove, toProducer } from './producer.js';
import * as protocol from './protocol.js';
import { Publisher } from './publisher.js';
import * as queues from './queues.js';
import { Reader } from './reader.js';
import { BEFORE_MOVE } from './reasons.js';
import { Starts } from './starts.js';
import * as timers from './timers.js';
import * as topics from './topics.js';
import { markSecret, putTyped } from './typed.js';
import { encode, toBytes, toText } from './wire.js';
import { Renewer } from './renewer.js';
import { Worker } from './worker.js';

/** @import { ConnectOptions, ListOptions, LockOptions, Options, PathLike as Path, Store as Interface } from '../index.js' */
/** @import { Operation } from './operation.js' */

/** A key or a missing path has nothing below it. @param {any} error @returns {undefined} */
function unlessEmpty(error) {
  if (![codes.NOT_FOUND, codes.PARENT_NOT_DIR].includes(error?.number)) throw error;
}

/**
 * A page of a listing, with the index and the moment of its first page.
 * @typedef {{ items: any[], listed: any[], count: number, next: Uint8Array | null, index: number, moment?: Uint8Array }} Page
 */

const CHANGED = 'the store has changed during the listing; list again';
const COUNT_ATTEMPTS = 5;
const DESCRIBE_MS = 2000; // a listing waits so long for a mounted group, and half as long after each failure
const SEMAPHORE = 2;
const WORKING = ['batch', 'lease', 'jobTimeout', 'drain', 'handleSignals'];
const REPLAY_MS = 60000; // the least that a node gets by default to replay its log
const SESSIONS_HERE = 11; // an option of the protocol
const READING = ['start', 'consumer', 'follow', 'topicId', 'stale', 'minIndex'];
const WATCHING = ['depth', 'range', 'initial', 'after', 'previous', 'values', 'moves'];
const LOCKING = ['value', 'shared', 'permits', 'ttl', 'timeout', 'signal'];
const CONNECTING = ['key', 'keyFile', 'encoding', 'group', 'timeout', 'ttl', 'signal'];

/** @template T @param {T[]} items @param {AbortSignal | undefined} signal */
function* unlessAborted(items, signal) {
  for (const item of items) {
    signal?.throwIfAborted();
    yield item;
  }
}

/**
 * The methods that run one operation. A row gets the operation's own options, and the arguments before the options.
 * The four most frequent ones are written out in the class, where they are a little faster.
 * @satisfies {{ [Name in keyof Interface<any>]?: (own: any, ...given: Parameters<Interface<any>[Name]>) =>
 *   Operation<Awaited<ReturnType<Interface<any>[Name]>>> }}
 */
const METHODS = {
  getText: (own, path) => getAs(path, 'UTF-8', own),
  getJson: (own, path) => getAs(path, 'JSON', own),
  getMany: (own, paths) => op.getMany(paths, own),
  exists: (own, path) => exists(path, own),
  stat: (own, path) => op.stat(path, own),

  putJson: (own, path, value) => putJson(path, value, own),
  putIfAbsent: (own, path, value) => putIfAbsent(path, value, own),
  putMany: (own, entries) => op.putMany(entries, own),
  mkdir: (own, path) => op.mkdir(path, own),
  remove: (own, path) => op.remove(path, own),
  delete: (own, path) => op.remove(path, own),
  removeMany: (own, paths) => op.removeMany(paths, own),
  removeRange: (own, path, range) => op.removeRange(path, range, own),
  move: (own, from, to) => op.move(from, to, own),
  compareAndSet: (own, path, expected, value) => op.compareAndSet(path, expected, value, own),
  increment: (own, path, delta) => op.increment(path, delta, own),
  touch: (own, path, ttl) => op.touch(path, ttl, own),
  transaction: (own, branches) => op.transaction(/** @type {any} */ (branches), own),
  forget: (own, index) => op.forget(index, own),

  openSession: (own, number, ttl) => op.openSession(number, ttl, own),
  keepSession: (own, id) => op.keepSession(id, own),
  closeSession: (own, id) => op.closeSession(id, own),
  command: (own, number, bytes) => op.command(number, bytes, true, own),
  query: (own, number, bytes) => op.command(number, bytes, false, own),
  status: (own) => op.status(own),

  topicAdd: (own, path) => topics.topicAdd(path, own),
  topicSet: (own, path) => topics.topicSet(path, own),
  topicGet: (own, path) => topics.topicGet(path, own),
  topicTrim: (own, path, offset) => topics.topicTrim(path, offset, own),
  topicRemove: (own, path) => topics.topicRemove(path, own),
  topicSource: (own, path, source) => topics.topicSource(path, source, own),
  publishMany: (own, path, messages) => topics.publishMany(path, messages, own),
  positionSet: (own, path, consumer, offset) => topics.positionSet(path, consumer, offset, own),
  positionRemove: (own, path, consumer) => topics.positionRemove(path, consumer, own),
  producerRemove: (own, path, name) => producerRemove(path, name, own),

  publishLater: (own, path, value) => timers.publishLater(path, value, own),
  timerSet: (own, path, name, messages) => timers.timerSet(path, name, messages, own),
  timerMove: (own, path, name) => timers.timerMove(path, name, own),
  timerCancel: (own, path, name) => timers.timerCancel(path, name, own),
  timerGet: (own, path, name) => timers.timerGet(path, name, own),

  queueSet: (own, path, consumer) => queues.queueSet(path, consumer, own),
  queueRemove: (own, path, consumer) => queues.queueRemove(path, consumer, own),
  jobRead: (own, path, consumer, offset) => queues.jobRead(path, consumer, offset, own),
  redrive: (own, path, consumer, offset) =>
    queues.deadSettle('redrive', path, consumer, offset, own),
  discard: (own, path, consumer, offset) =>
    queues.deadSettle('discard', path, consumer, offset, own),
};

/** @param {unknown} error @param {...number} wanted */
const hasCode = (error, ...wanted) =>
  error instanceof DongtingError && wanted.includes(error.number);

/** Tells the type checker of these methods. @type {new () => EventEmitter & Pick<Interface<any>, keyof typeof METHODS>} */
const WithMethods = /** @type {any} */ (EventEmitter);

/** @implements {Interface<any>} */
export class Store extends WithMethods {
  #client;
  #encoding;
  #timeout;
  #ttl;
  /** @type {Starts} */ #starts;
  /** @type {import('./publisher.js').Publishers} */
  #publishers = { unsettled: new Set(), closing: false };
  /** @type {import('./take.js').Workplace} */
  #workplace;

  static {
    for (const [name, row] of Object.entries(METHODS)) {
      const [make, place] = [/** @type {Function} */ (row), row.length - 1];
      /** @type {(this: Store, ...given: unknown[]) => Promise<unknown>} */
      const value = function (first, second, third) {
        return this.#run((own) => make(own, first, second, third), arguments, place);
      };
      Object.defineProperties(value, { name: { value: name }, length: { value: place } });
      Object.defineProperty(this.prototype, name, { value, writable: true, configurable: true });
    }
  }

  /**
   * @param {string[]} addresses
   * @param {ConnectOptions & { timeout: number, ttl: number }} options
   * @param {import('./key_source.js').KeySource | undefined} keys
   */
  constructor(addresses, { encoding, timeout, ttl, group }, keys) {
    super();
    this.#encoding = encoding;
    this.#timeout = timeout;
    this.#ttl = ttl;
    const lost = () => setImmediate(() => this.emit('lost'));
    this.#client = new Client(addresses, { keys, group, ttl, lost });
    this.#starts = new Starts(this.#client);
    const run = this.#run.bind(this);
    const renewer = new Renewer(this.#client, { addresses, group, ttl }, keys);
    this.#workplace = {
      client: this.#client,
      run,
      renewer,
      takes: new Set(),
      loops: new Set(),
      closing: false,
    };
  }

  /** @param {AbortSignal} [signal] */
  async connect(signal) {
    await this.#client.connect(this.#timeout, signal);
    return this;
  }

  /** @returns {Promise<void>} */
  async close() {
    this.#publishers.closing = true;
    this.#workplace.closing = true;
    const flushes = [...this.#publishers.unsettled].map((settle) => settle());
    const pending = [...flushes, ...[...this.#workplace.takes].map((take) => take.end())];
    if (pending.length) await Promise.allSettled(pending);
    for (const leave of this.#workplace.loops) leave();
    this.#workplace.renewer?.close();
    await this.#client.close();
    await Promise.all(flushes);
  }

  /** @returns {Promise<void>} */
  [Symbol.asyncDispose]() {
    return this.close();
  }

  /**
   * @template T
   * @param {(own: any) => Operation<T>} make is given the operation's own options; called here so that whatever is wrong rejects
   * @param {ArrayLike<any>} given all arguments of the method
   * @param {number} place of the options among them
   * @returns {Promise<T>}
   */
  async #run(make, given, place) {
    /** @type {Options} */
    const options = optionsAt(given, place);
    const operation = make(ownOptions(options));
    const { number, body, paths, group, write, plain, also, read, jobs } = operation;
    const guarding =
      'guard' in options ? [options.guard, ...(operation.guards ?? [])] : operation.guards;
    const guards = guarding?.length ? guardsAmong(guarding) : [];
    const usual = operation.replays ? Math.max(this.#timeout, REPLAY_MS) : this.#timeout;
    const { signal, timeout = usual, encoding = this.#encoding } = options;
    const request = {
      operation: number,
      body: encode(body),
      paths,
      group,
      write,
      plain,
      timeout,
      persists: jobs && options.timeout === undefined ? () => jobs.some(Job.isWanted) : undefined,
      options: reading(options),
    };
    if (guards.length) {
      request.operation = protocol.GUARDED;
      request.body = encode([guards.map(({ path, token }) => [path, token]), number, body]);
      request.paths = [...paths, ...guards.map(({ path }) => path)];
    }
    if (operation.attaches) {
      request.paths = [];
      request.options = new Map([[SESSIONS_HERE, true]]);
    }
    try {
      if (write && this.#starts.size) await this.#starts.wait(paths, timeout, signal);
      const reply = await this.#client.request(request, signal);
      const { code, index } = reply;
      if (code !== codes.SUCCESS && code !== codes.SUCCESS_OVERWRITE && code !== also) {
        throw refusal(reply, op.blamed(operation, reply));
      }
      jobs?.forEach((job) => Job.note(job));
      return read(reply.body, code, index, encoding);
    } catch (error) {
      jobs?.forEach((job) => Job.note(job, error));
      if (error instanceof DongtingError) Error.captureStackTrace(error); // with who asked
      throw jobs ? Job.explain(jobs, error) : error;
    }
  }

  /** @type {Interface<any>['get']} */
  get(path) {
    return this.#run((own) => op.get(path, own), arguments, 1);
  }

  /** @type {Interface<any>['put']} */
  put(path, value) {
    return this.#run((own) => op.put(path, value, own), arguments, 2);
  }

  get #typing() {
    return { store: this, timeout: this.#timeout, valueMax: this.#client.core.valueMax };
  }

  /** @type {Interface<any>['putTyped']} */
  async putTyped(path, value) {
    return putTyped(this.#typing, path, value, optionsAt(arguments, 2));
  }

  /** @type {Interface<any>['markSecret']} */
  async markSecret(path) {
    return markSecret(this.#typing, path, optionsAt(arguments, 1));
  }

  /** @type {Interface<any>['publish']} */
  publish(path, value) {
    return this.#run((own) => topics.publish(path, value, own), arguments, 2);
  }

  /** @type {Interface<any>['ack']} */
  ack(jobs) {
    return this.#run((own) => ack(jobs, own), arguments, 1);
  }

  /**
   * One page of a listing. It shows the moment of the page before, if there is one.
   * @param {Path} path @param {ListOptions & { mounts?: boolean, count?: boolean }} options @param {Page} [before]
   * @param {boolean} across whether it includes the mounted subtrees. It is undefined if the node cannot give that.
   * @returns {Promise<Page>}
   */
  #page(path, options, before, across = false) {
    const make = (/** @type {any} */ own) => {
      const isRanged = own.range !== undefined || own.reverse || own.at !== undefined;
      const at = isRanged ? (own.at ?? before?.index) : undefined;
      const { read, body, ...operation } = op.list(
        path,
        { ...own, at, types: undefined },
        before?.next ?? undefined,
      );
      const hasMoment = !isRanged && !own.mounts && !own.count;
      /** @type {unknown[]} */ const fields = body;
      if (hasMoment) fields.push(across || null, before?.moment ?? 0);
      else if (across) fields.push(true);
      /** @type {Operation<any>['read']} */
      const withMoment = (reply, code, index, encoding) => {
        if (across && reply.length < 5) return undefined;
        const [moment, first] = [before?.moment ?? reply[5], before?.index ?? index];
        return { ...read(reply, code, index, encoding), index: first, moment, listed: reply[0] };
      };
      return { ...operation, body, read: withMoment };
    };
    return this.#run(make, [options], 0).catch((error) => {
      if (error.reason !== BEFORE_MOVE || !(options.at instanceof Date)) throw error;
      return this.#pageBeforeMove(path, options, make(ownOptions(options)), error);
    });
  }

  /**
   * What the path's group would have answered to a listing by time, as one page.
   * @param {Path} path @param {ListOptions} options @param {Operation<any>} refused @param {Error} error
   */
  async #pageBeforeMove(path, options, { body, read }, error) {
    const { signal, stale, timeout, encoding = this.#encoding } = options;
    const plain = { signal, stale, timeout };
    const list = async () => {
      const pages = [await this.#page(path, { ...plain, meta: true }).catch(unlessEmpty)];
      for (let page = pages[0]; page?.next; pages.push(page)) {
        page = await this.#page(path, { ...plain, meta: true }, page);
      }
      return pages[0] && pages.flatMap((page) => page?.listed ?? []);
    };
    const since = /** @type {Date} */ (options.at);
    const ask = this.#diffingWrites(path, since, plain);
    const children = await childrenBeforeMove(op.text(path), list, ask);
    if (!children) throw error;
    const [, from, to, flags] = /** @type {any[]} */ (body);
    const items = children
      .filter(([name]) => !from || Buffer.compare(name, toBytes(from)) >= 0)
      .filter(([name]) => to === null || to === undefined || Buffer.compare(name, toBytes(to)) < 0)
      .map(([name, node]) =>
        flags & protocol.KEYS_ONLY ? [name] : [name, node.slice(0, options.meta ? 3 : 2)],
      );
    return read([options.reverse ? items.reverse() : items, null, items.length], 0, 0, encoding);
  }

  /**
   * The same, with each mount point described by the directory or topic that it leads to.
   * @param {Path} path @param {ListOptions} options @param {{ ms: number }} patience @param {Page} [before]
   */
  async #describedPage(path, options, patience, before) {
    const page = await this.#page(path, options, before);
    if (options.at) return page;
    const { signal, stale, timeout = this.#timeout } = elsewhere(options);
    for (const [place, [, node]] of page.listed.entries()) {
      if (node?.[0] !== protocol.NODE_MOUNT || toText(node[1]) === '0' || !patience.ms) continue;
      const item = page.items[place];
      try {
        const limit = Math.min(timeout, patience.ms);
        const found = await this.stat(item.path, { signal, stale, timeout: limit });
        if (found?.directory) Object.assign(item, options.meta && found);
        if (found?.topic) item.topic = true;
      } catch (error) {
        if (!(error instanceof DongtingError)) throw error;
        if (error.number === codes.DENIED) continue;
        patience.ms >>= 1;
        const what = `a listing shows only the mount point ${JSON.stringify(item.path)}`;
        this.#client.core.warn?.(`${what}: ${error.message}`);
      }
    }
    return page;
  }

  /** The pages of a directory. @param {Path} path @param {ListOptions} options */
  async *#children(path, options) {
    const patience = { ms: DESCRIBE_MS };
    for (let page; page?.next !== null;) {
      page = await this.#describedPage(path, options, patience, page);
      yield page.items;
    }
  }

  /** Add the names of the mount points below a path to a set. @param {Path} path @param {ListOptions} options @param {Set<string>} mounts */
  async #mounts(path, options, mounts) {
    for (let page; page?.next !== null;) {
      page = await this.#page(path, { ...options, limit: undefined, mounts: true }, page);
      for (const { name } of page.items) mounts.add(name);
    }
  }

  /**
   * A page or a count that includes the mounted subtrees. It is undefined if the node cannot give that.
   * @param {Path} path @param {ListOptions & { count?: boolean }} options @param {Page} [before]
   */
  async #acrossGroups(path, options, before) {
    try {
      return await this.#page(path, options, before, true);
    } catch (/** @type {any} */ error) {
      if (![codes.CLIENT_REQ_ERROR, codes.MOUNT_POINT].includes(error?.number)) throw error;
    }
  }

  /** The pages of a subtree. @param {Path} path @param {ListOptions} options */
  async *#descendants(path, options) {
    for (let /** @type {Page | undefined} */ before; before?.next !== null;) {
      const page = await this.#acrossGroups(path, options, before);
      if (!page && before) throw new DongtingError(codes.COMPACTED, CHANGED);
      if (!page) {
        for await (const item of this.#subtree(path, options)) yield [item];
        return;
      }
      yield page.items;
      before = page;
    }
  }

  /**
   * The same, but each group is asked by itself. A page fails if a subtree has changed groups since its moment.
   * @param {Path} path @param {ListOptions} options @returns {AsyncGenerator<any>}
   */
  async *#subtree(path, options) {
    /** @type {Set<string>} */ const mounts = new Set(); // one that has gone does no harm
    const patience = { ms: DESCRIBE_MS };
    await this.#mounts(path, options, mounts);
    for (let page, entered; page?.next !== null;) {
      const isFirst = !page;
      page = await this.#describedPage(path, options, patience, page);
      if (isFirst) await this.#mounts(path, options, mounts);
      for (const item of unlessAborted(page.items, options.signal)) {
        if (entered && item.name.startsWith(entered)) continue;
        yield item;
        if (!mounts.has(item.name)) continue;
        entered = `${item.name}.`;
        for await (const below of this.#subtree(item.path, elsewhere(options))) {
          yield { ...below, name: `${item.name}.${below.name}` };
        }
      }
    }
  }

  /** @type {Interface<any>['list']} */
  async *list(path) {
    const options = optionsAt(arguments, 1);
    checkOptions('list', ownOptions(options), [...LISTING, 'limit', 'types']);
    const { types = true } = options;
    let { limit: left = Infinity } = options;
    if (left === 0) return;
    for await (const items of options.recursive
      ? this.#descendants(path, options)
      : this.#children(path, options)) {
      for (const item of unlessAborted(items, options.signal)) {
        if (!types && isTypesKey(item.name)) continue;
        yield item;
        if (--left === 0) return;
      }
    }
  }

  /** @type {Interface<any>['count']} */
  async count(path) {
    const options = optionsAt(arguments, 1);
    checkOptions('count', ownOptions(options), [...LISTING, 'types']);
    const { types = true } = options;
    // Only a listing follows a move.
    if (!types || options.at instanceof Date) {
      const names = this.list(path, { ...options, values: false, meta: false, limit: undefined });
      let total = 0;
      while (!(await names.next()).done) total++;
      return total;
    }
    const whole =
      options.recursive && (await this.#acrossGroups(path, { ...options, count: true }));
    return whole ? whole.count : this.#count(path, options);
  }

  /**
   * The node says how many mounted subtrees its count lacks. If there are more or fewer, one has just moved.
   * @param {Path} path @param {ListOptions} options
   */
  async #count(path, options) {
    /** @type {(own: any) => Operation<{ count: number, uncounted: number }>} */
    const make = (own) => {
      const { read, ...operation } = op.list(path, { ...own, types: undefined, count: true });
      return {
        ...operation,
        read: (body, code, index) => ({
          count: read(body, code, index).count,
          uncounted: body[3] ?? 0,
        }),
      };
    };
    for (let attempt = 0; attempt < COUNT_ATTEMPTS; attempt++) {
      const page = await this.#run(make, [options], 0);
      /** @type {Set<string>} */ const mounts = new Set();
      if (page.uncounted) await this.#mounts(path, options, mounts);
      if (mounts.size !== page.uncounted) continue;
      const there = elsewhere(options);
      for (const name of mounts) {
        const mount = [op.text(path), name].filter(Boolean).join('.');
        page.count += (await this.#count(mount, there).catch(unlessEmpty)) ?? 0;
      }
      return page.count;
    }
    throw new DongtingError(codes.BUSY, 'the mount points below the path keep changing');
  }

  /**
   * What asks for the pages of a diff.
   * @param {Options} options
   * @param {(own: any, after?: Uint8Array) => Operation<{ items: any[] }>} make the operation for one group
   * @returns {import('./past.js').Ask}
   */
  #diffing(options, make) {
    const there = elsewhere(options);
    return (part, after) =>
      this.#run((own) => diffPart(make(own, after), part), [part.path ? there : options], 0);
  }

  /**
   * The same up to the present, with metadata. So it also shows a key that was changed and changed back.
   * @param {any} path @param {number | Date} since @param {any} options
   */
  #diffingWrites(path, since, options) {
    return this.#diffing(options, (own, after) => {
      const operation = op.diff(path, since, 0, own, after);
      return { ...operation, body: operation.body.with(3, protocol.META) };
    });
  }

  /** @type {Interface<any>['diff']} */
  async *diff(path, from, to) {
    const options = optionsAt(arguments, 3);
    const warn = (/** @type {string} */ text) => this.#client.core.warn?.(text);
    const ask = this.#diffing(options, (own, after) => op.diff(path, from, to, own, after));
    const pages = diffPages(ask, to ? undefined : warn);
    for await (const page of pages) yield* unlessAborted(page, options.signal);
  }

  /** @type {Interface<any>['log']} */
  async log(path, since, until) {
    const options = optionsAt(arguments, 3);
    return allWrites(
      this.#diffing(options, (own, after) => op.log(path, since, until, own, after)),
    );
  }

  /**
   * A group has no history of a key from before the key arrived, but a diff follows the key back.
   * @type {Interface<any>['getAt']}
   */
  async getAt(path, index) {
    try {
      return await this.#run((own) => op.getAt(path, index, own), arguments, 2);
    } catch (error) {
      if (!(error instanceof DongtingError) || error.reason !== BEFORE_MOVE) throw error;
      const options = optionsAt(arguments, 2);
      const present = await this.stat(path, options);
      const ask = this.#diffingWrites(path, index, options);
      for await (const [first] of diffPages(ask)) {
        if (first?.path === op.text(path)) return first.before;
        break;
      }
      // The key may have been created since, and removed again before the diff.
      const isNewer =
        index instanceof Date
          ? present && (await this.stat(path, options))?.createIndex !== present.createIndex
          : present && present.modifyIndex > index;
      if (isNewer) throw error;
      return present?.value;
    }
  }

  /** @type {Interface<any>['sessionInfo']} */
  async sessionInfo(id) {
    const options = optionsAt(arguments, 1);
    let page = await this.#run((own) => op.sessionInfo(id, own), [options], 0);
    const { ttl, left, paths } = page;
    while (page.next) {
      const after = page.next;
      page = await this.#run((own) => op.sessionInfo(id, own, after), [options], 0);
      paths.push(...page.paths);
    }
    return { ttl, left, paths };
  }

  /** @type {Interface<any>['topicList']} */
  async topicList(top = '') {
    let options = optionsAt(arguments, 1);
    /** @type {Map<string, import('../index.js').Topic>} */ const found = new Map();
    const paths = [op.text(top)];
    for (const path of paths) {
      for (let after = ''; ;) {
        const page = await this.#run((own) => topics.topicPage(path, after, own), [options], 0);
        for (const topic of page.topics) found.set((after = topic.path), topic);
        if (!page.more) break;
      }
      /** @type {Set<string>} */ const mounts = new Set();
      await this.#mounts(path, { ...options, recursive: true }, mounts).catch(unlessEmpty);
      for (const name of mounts) paths.push(path ? `${path}.${name}` : name);
      options = elsewhere(options);
    }
    return [...found.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
  }

  /** @type {Interface<any>['read']} */
  read(path) {
    const options = optionsAt(arguments, 1);
    checkOptions('read', options, [...READING, 'timeout', 'encoding', 'signal']);
    const { timeout = this.#timeout, encoding = this.#encoding } = options;
    const reader = new Reader(this.#client, op.text(path), { ...options, timeout, encoding });
    const isFromNow = options.start === 'end' || options.start === 'last';
    return this.#starts.add(reader, op.text(path), isFromNow);
  }

  /** @type {Interface<any>['publisher']} */
  publisher(path) {
    const given = optionsAt(arguments, 1);
    checkOptions('publisher', given, ['guard', 'timeout', 'signal']);
    guardsOf(given);
    given.signal?.throwIfAborted();
    const [at, options] = [op.text(path), { ...given }];
    return new Publisher(this.#publishers, (batch) =>
      this.#run(() => topics.publishing(at, batch), [options], 0),
    );
  }

  /** @param {Path} path @param {import('../index.js').Start} start @param {Options} options of the write that follows */
  async #offsetOf(path, start, options) {
    guardsOf(options);
    if (typeof start !== 'string' && !(start instanceof Date)) return start;
    const { timeout, signal } = options;
    return this.#run(() => queues.offsetOf(path, start), [{ timeout, signal }], 0);
  }

  /** @type {Interface<any>['queueAdd']} */
  async queueAdd(path, consumer) {
    const options = optionsAt(arguments, 2);
    const addAt = queues.queueAdd(path, consumer, ownOptions(options));
    const { start = 'first' } = options;
    const offset = start === 'first' ? null : await this.#offsetOf(path, start, options);
    return this.#run(() => addAt(offset), [options], 0);
  }

  /** @type {Interface<any>['queueSeek']} */
  async queueSeek(path, consumer, start) {
    const options = optionsAt(arguments, 3);
    const seekTo = queues.queueSeek(path, consumer, start, ownOptions(options));
    const offset = await this.#offsetOf(path, start, options);
    return this.#run(() => seekTo(offset), [options], 0);
  }

  /** @type {Interface<any>['queueGet']} */
  async queueGet(path, consumer) {
    const queue = await this.#run((own) => queues.queueGet(path, consumer, own), arguments, 2);
    if (queue.unfinished === 0) return { ...queue, oldestAge: 0 };
    try {
      const oldestAge = await this.#run(() => queues.oldestAge(path, consumer), arguments, 2);
      return { ...queue, oldestAge };
    } catch (error) {
      // The queue is gone, or the message is damaged.
      if (hasCode(error, codes.NOT_FOUND, codes.CORRUPT)) return queue;
      throw error;
    }
  }

  /** @type {Interface<any>['jobCancel']} */
  async jobCancel(path, consumer, offset) {
    const options = optionsAt(arguments, 3);
    const cancel = (/** @type {unknown} */ key) =>
      this.#run((own) => queues.jobCancel(path, consumer, offset, own, key), [options], 0);
    const done = await cancel(null);
    if (done !== null) return done;
    const { signal, timeout } = options;
    try {
      const key = await this.#run(() => queues.keyAt(path, offset), [{ signal, timeout }], 0);
      return !!(await cancel(key));
    } catch (error) {
      if (hasCode(error, codes.TRIMMED)) return false;
      throw error;
    }
  }

  /** @type {Interface<any>['jobList']} */
  async jobList(path, consumer) {
    /** @type {import('../index.js').JobInfo[]} */ const found = [];
    for (;;) {
      const from = (found.at(-1)?.offset ?? -1) + 1;
      const make = (/** @type {object} */ own) => queues.jobPage(path, consumer, from, own);
      const page = await this.#run(make, arguments, 2);
      for (const job of page.jobs) found.push(job);
      if (!page.more) return found;
    }
  }

  /** @type {Interface<any>['work']} */
  work(path, consumer) {
    return this.#work([path], consumer, optionsAt(arguments, 2));
  }

  /** @param {readonly Path[]} paths @param {Path} consumer @param {import('../index.js').WorkOptions} options */
  #work(paths, consumer, options) {
    return this.#worker(
      paths.map((path) => [path, consumer]),
      options,
      false,
    );
  }

  /** @type {Interface<any>['workByPriority']} */
  workByPriority(pairs) {
    const isPair = (/** @type {unknown} */ pair) => Array.isArray(pair) && pair.length === 2;
    if (!Array.isArray(pairs) || !pairs.length || !pairs.every(isPair)) {
      throw new TypeError('queues must be one or more pairs of a topic and a consumer');
    }
    return this.#worker(pairs, optionsAt(arguments, 1), true);
  }

  /** @param {readonly (readonly [any, Path])[]} pairs @param {import('../index.js').WorkOptions} options @param {boolean} byPriority */
  #worker(pairs, options, byPriority) {
    checkOptions('work', options, [...WORKING, 'timeout', 'encoding', 'signal']);
    const { timeout = this.#timeout, encoding = this.#encoding } = options;
    const at = pairs.map(([path, consumer]) => topics.consumerPath(path, consumer));
    return new Worker(this.#workplace, at, { ...options, timeout, encoding, byPriority });
  }

  /** @type {Interface<any>['timerList']} */
  timerList(path) {
    return this.#byName('timerList', protocol.TIMER_LIST, path, arguments, timers.toTimer);
  }

  /** @type {Interface<any>['producerList']} */
  producerList(path) {
    return this.#byName('producerList', protocol.PRODUCER_LIST, path, arguments, toProducer);
  }

  /**
   * All pages of a topic's timers or producers.
   * @template {{ name: string }} T
   * @param {string} call @param {number} number @param {Path} path @param {IArguments} given
   * @param {(item: any[], encoding?: BufferEncoding) => T} convert
   */
  async #byName(call, number, path, given, convert) {
    /** @type {T[]} */ const found = [];
    /** @type {Operation<boolean>['read']} */
    const read = ([items, more], code, index, encoding) => {
      for (const item of items) found.push(convert(item, encoding));
      return more;
    };
    const page = (/** @type {object} */ own) => {
      checkOptions(call, own, []);
      const after = found.at(-1)?.name ?? null;
      return asking(number, [op.text(path), null, after], read);
    };
    for (;;) if (!(await this.#run(page, given, 1))) return found;
  }

  /** @type {Interface<any>['producer']} */
  async producer(path, name) {
    return this.#producer([op.text(path)], name, optionsAt(arguments, 2));
  }

  /** @param {readonly string[]} paths @param {Path} name @param {Options} options */
  #producer(paths, name, options) {
    checkOptions('producer', options, ['guard', 'timeout', 'signal', 'encoding']);
    const { timeout = this.#timeout, encoding = this.#encoding, signal } = options;
    const guard = 'guard' in options && { guard: options.guard };
    const defaults = { ...guard, timeout, encoding, signal };
    return Producer.open(this.#workplace.run, paths, name, defaults, this.#client.core);
  }

  /** @type {Interface<any>['partitionedAdd']} */
  async partitionedAdd(path, count) {
    return partitionedAdd(this.#workplace.run, op.text(path), count, optionsAt(arguments, 2));
  }

  /** @type {Interface<any>['partitioned']} */
  async partitioned(path) {
    const services = {
      run: this.#workplace.run,
      queueAdd: this.queueAdd.bind(this),
      producer: this.#producer.bind(this),
      work: this.#work.bind(this),
    };
    return Partitioned.open(services, op.text(path), optionsAt(arguments, 1));
  }

  /** @type {Interface<any>['watch']} */
  watch(path) {
    return this.#watch('watch', path, optionsAt(arguments, 1));
  }

  /** @type {Interface<any>['watchWrites']} */
  watchWrites(path) {
    return this.#watch('watchWrites', path, optionsAt(arguments, 1));
  }

  /** @type {Interface<any>['mirror']} */
  async mirror(path) {
    const options = optionsAt(arguments, 1);
    checkOptions('mirror', options, ['onChange', 'onStale', 'timeout', 'signal']);
    const { timeout = this.#timeout } = options;
    return Mirror.open(this.#client, op.text(path), { ...options, timeout });
  }

  /** @param {string} call @param {Path} path @param {import('../index.js').WatchOptions} options */
  #watch(call, path, options) {
    checkOptions(call, options, [...WATCHING, 'encoding', 'signal']);
    const { encoding = this.#encoding } = options;
    const at = op.text(path);
    const watch = new Changes(this.#client, at, { ...options, encoding }, call !== 'watch');
    return this.#starts.add(watch, at, !options.initial && options.after === undefined);
  }

  /** @param {Path} path @param {boolean} wait @param {LockOptions} options */
  async #lock(path, wait, options) {
    checkOptions(wait ? 'lock' : 'tryLock', options, LOCKING);
    const { value = '', shared = false, permits = 0, ttl = this.#ttl } = options;
    const { timeout = wait ? Infinity : 0, signal } = options;
    const mode = permits ? SEMAPHORE : Number(shared);
    const at = op.text(path);
    // For tryLock, a timeout of 0 says only that it must not wait for the holder.
    const limit = this.#client.limit(wait || timeout > 0 ? timeout : this.#timeout, signal, [at]);
    try {
      const how = { ttl, wait, mode, permits: permits || 1, value, signal: limit.signal };
      return await acquire(this.#client, at, how);
    } finally {
      limit.forget();
    }
  }

  /** @type {Interface<any>['lock']} */
  async lock(path) {
    const options = optionsAt(arguments, 1);
    return /** @type {any} */ (await this.#lock(path, true, options));
  }

  /** @type {Interface<any>['tryLock']} */
  async tryLock(path) {
    const options = optionsAt(arguments, 1);
    return this.#lock(path, false, options);
  }

  /** @type {Interface<any>['lead']} */
  async *lead(path) {
    const options = optionsAt(arguments, 1);
    for (;;) {
      const lock = await this.lock(path, options);
      try {
        yield lock;
      } finally {
        await lock.release();
      }
    }
  }

  /** @type {Interface<any>['holders']} */
  async holders(path) {
    const options = optionsAt(arguments, 1);
    checkOptions('holders', ownOptions(options), []);
    const { encoding = this.#encoding } = options;
    const holders = [];
    /** @type {any} */
    const asBytes = { ...options, encoding: null };
    try {
      for await (const { value: bytes, lock } of this.list(path, asBytes)) {
        if (!lock) throw new DongtingError(codes.NOT_LOCK_NODE, op.text(path));
        const { holds, token, value } = contender(bytes);
        if (holds) holders.push({ token, value: op.value(value, encoding) });
      }
    } catch (error) {
      if (!(error instanceof DongtingError && error.number === codes.NOT_FOUND)) throw error;
    }
    return holders;
  }
}

/** Where a node is, as ZeroMQ has it. @param {string} endpoint HOST:PORT, perhaps behind a scheme */
export function address(endpoint) {
  if (endpoint.startsWith('ipc://')) return endpoint;
  const found = /^(?:(?:tcp|http):\/\/)?([\w.-]+|\[[\da-f:.]+\])(?::(\d+))?\/*$/i.exec(endpoint);
  if (!found || Number(found[2]) > 65535) {
    throw new TypeError(`"${endpoint}" is not an endpoint: write HOST:PORT`);
  }
  return `tcp://${found[1]}:${found[2] ?? 9332}`;
}

/** @param {string | string[] | undefined} endpoints @param {ConnectOptions} options */
export async function connect(endpoints, options = {}) {
  options = optionsAt(arguments, 1);
  checkOptions('connect', options, CONNECTING);
  const { timeout = 10000, ttl = 10000, signal } = options;
  signal?.throwIfAborted();
  if (!(ttl >= 1000)) throw new RangeError(`option "ttl" must be at least 1000 ms, not ${ttl}`);
  const keys = options.keyFile
    ? keyOfFile(options.keyFile)
    : options.key
      ? keyOfText(options.key)
      : undefined;
  const list =
    typeof endpoints === 'string' ? endpoints.split(',') : (endpoints ?? keys?.key.endpoints ?? []);
  if (!list.length) {
    throw new TypeError(
      'no endpoint was given: pass HOST:PORT, or a key file that names endpoints',
    );
  }
  const addresses = list.map((each) => address(each.trim()));
  return new Store(addresses, { ...options, timeout, ttl }, keys).connect(signal);
}
