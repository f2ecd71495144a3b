// Carries out the cases of tests/clients with this package; what stands on a line is told there.

import { Buffer } from 'node:buffer';
import { createInterface } from 'node:readline';
import { DongtingError, PartlyPublishedError, TrimmedError, connect, op } from '../src/index.js';
import { toBytes } from '../src/wire.js';

/** @import { Changes, Condition, Lock, Message, Operation, Outcome, Range, Reader, Store, Worker } from '../index.js' */

/** @type {Map<string, Store>} */ const stores = new Map();
/** @type {Map<string, Lock>} */ const locks = new Map(); // by client and path
/** @type {Map<string, Changes<Buffer>>} */ const watches = new Map();
/** @type {Map<string, Reader<Buffer>>} */ const readers = new Map(); // by client
/** @type {Map<string, Worker<Buffer>>} */ const workers = new Map(); // by client
/** @type {Map<string, any>} */ const lastJobs = new Map(); // by client
/** @type {Map<string, any>} */ const producers = new Map(); // by client

/** @param {string} text */
const bytes = (text) => Buffer.from(text, 'latin1');
/** @param {Uint8Array | null | undefined} value */
const text = (value) => (value ? Buffer.from(value).toString('latin1') : null);
/** @param {string | null} value */
const maybe = (value) => (value === null ? null : bytes(value));

/** What each call of many came to. @param {Promise<unknown>[]} calls */
async function errors(calls) {
  const settled = await Promise.allSettled(calls);
  return { errors: settled.map((one) => (one.status === 'rejected' ? one.reason.code : null)) };
}

/** @param {Record<string, string>} ends @returns {Range} */
const within = (ends) =>
  Object.fromEntries(Object.entries(ends).map(([end, name]) => [end, bytes(name)]));
/** @param {Record<string, string>} ends */
const removal = (ends) => (Object.keys(ends).length ? within(ends) : 'all');
/** An index, or a time. @param {string} at */
const past = (at) => (BigInt(at) >> 62n ? new Date(Number(BigInt(at) - (1n << 62n))) : Number(at));

/** Of list and count. @param {{ range?: Record<string, string>, at?: string }} call */
const which = ({ range, at }) => ({
  range: range && within(range),
  at: at === undefined ? undefined : past(at),
});
/** @param {string | undefined} digits */
const id = (digits) => (digits === undefined ? undefined : BigInt(digits));

/** The options of a call about a topic. Those that it lacks are undefined. @param {any} call */
const ofTopic = (call) => ({
  ...call.options,
  ...(call.guard && { guard: { path: bytes(call.guard[0]), token: Number(call.guard[1]) } }),
  keep: call.keep_ms,
  maxBytes: call.max_bytes,
  maxMessages: call.max_messages,
  untilConsumed: call.until_consumed,
  refuseWhenFull: call.refuse_when_full,
  ...('topic_id' in call && { topicId: call.topic_id }),
});

/** @param {any} call */
const startOf = (call) => ('time_ms' in call ? new Date(call.time_ms) : call.start);

/** The options of a call about a queue. @param {any} call */
const ofQueue = (call) => ({
  ...ofTopic(call),
  lease: call.lease_ms,
  maxAttempts: call.max_attempts,
  backoff: call.backoff_ms,
  maxBackoff: call.max_backoff_ms,
  maxOpen: call.max_open,
  paused: call.paused,
  orderByKey: call.order_by_key,
  fair: call.fair,
  jitterPercent: call.jitter_percent,
  rate: call.rate,
  ratePeriod: call.rate_period_ms,
  ratePerKey: call.rate_per_key,
  ratePerKeyPeriod: call.rate_per_key_period_ms,
  existOk: call.exist_ok,
  declare: call.declare,
  batch: call.batch,
  jobTimeout: call.job_timeout_ms,
  drain: call.drain,
  delay: call.delay_ms,
  reason: call.reason && bytes(call.reason).toString(),
});

/** The options of a call about a timer. @param {any} call */
const ofTimer = (call) => ({
  ...ofQueue(call),
  at: startOf(call),
  keepExisting: call.keep_existing,
});

/** @param {{ sequence: number, replayUntil: number, checkpoint: Buffer | null }} producer */
const progress = ({ sequence, replayUntil, checkpoint }) => ({
  sequence,
  replay_until: replayUntil,
  checkpoint: text(checkpoint),
});

/** @param {any} item */
function message(item) {
  const [value, key, pairs] = Array.isArray(item) ? item : [item, null, []];
  const headers = pairs.map((/** @type {string[]} */ pair) => pair.map(maybe));
  return { value: maybe(value), key: maybe(key), headers };
}

/** @param {Omit<Message<Buffer>, 'offset' | 'time'>} message */
function shownMessage({ value, key, headers }) {
  const pairs = headers.map(([name, each]) => [text(toBytes(name)), text(each)]);
  return key || pairs.length ? [text(value), text(key), pairs] : text(value);
}

/** @type {Record<string, (...asked: any[]) => Operation<any>>} */
const operations = {
  get: (path) => op.get(bytes(path)),
  put: (path, value, session) =>
    op.put(bytes(path), bytes(value), { parents: false, session: id(session) }),
  remove: (path, absentOk) => op.remove(bytes(path), { absentOk }),
  remove_range: (path, range) => op.removeRange(bytes(path), removal(range)),
  list: (path, range) => op.list(bytes(path), { range: within(range) }),
  transaction: (asked) => op.transaction(/** @type {any} */ (branches(asked))),
  increment: (path, by) => op.increment(bytes(path), BigInt(by)),
  publish: (path, value) => op.publish(bytes(path), bytes(value)),
  position_set: (path, consumer, offset) => op.positionSet(bytes(path), consumer, offset),
  ack: (job) => op.ack(job),
  topic_get: (path) => op.topicGet(bytes(path)),
};

/** The cases' words in comparisons that are others here. @type {Record<string, string>} */
const words = {
  modified: 'index',
  created: 'createIndex',
  session: 'owner',
  '==': 'equal',
  '!=': 'notEqual',
  '<': 'less',
  '>': 'greater',
};

/** @param {any[]} condition @returns {Condition} */
function condition([kind, path, operand, relation, given, range]) {
  const at = { path: bytes(path) };
  if (kind === 'compare') {
    const comparison = { [words[relation]]: operand === 'value' ? bytes(given) : BigInt(given) };
    return /** @type {any} */ ({
      ...at,
      [words[operand] ?? operand]: comparison,
      ...(range && { range: within(range) }),
    });
  }
  if (kind === 'topic_end') return { ...at, topicEnd: operand };
  if (kind === 'position') return { ...at, consumer: operand, position: relation };
  if (kind === 'value') return { ...at, value: bytes(operand) };
  return kind === 'version'
    ? { ...at, version: Number(operand) }
    : { ...at, exists: kind === 'exists' };
}

/** @param {any} asked */
function branches(asked) {
  /** @param {any[]} [items] */
  const branch = (items = []) => items.map(([name, ...rest]) => operations[name](...rest));
  return { if: asked.if.map(condition), then: branch(asked.then), else: branch(asked.else) };
}

/** @param {Outcome} done @returns {object} */
function outcome({ succeeded, results }) {
  /** @param {any} result */
  const shown = (result) => {
    if (typeof result === 'bigint' || typeof result === 'number') return String(result);
    if (!result || Buffer.isBuffer(result)) return text(result);
    if (result.consumers) return String(result.end);
    if (result.items) return result.items.map((/** @type {any} */ { name }) => text(toBytes(name)));
    return result.results ? outcome(result) : 'count' in result ? String(result.count) : null;
  };
  return { succeeded, results: results.map(shown) };
}

/** @type {Record<string, (call: any, store: Store) => Promise<object | void>>} */
const calls = {
  async open({ client, endpoints, timeout_ms, session_ttl_ms, key_file }) {
    stores.set(
      client,
      await connect(endpoints, { timeout: timeout_ms, ttl: session_ttl_ms, keyFile: key_file }),
    );
  },
  async close({ client }, store) {
    await store?.close(); // a case may have closed it
    stores.delete(client);
  },
  async get({ path, options }, store) {
    const stat = await store.stat(path, options);
    if (!stat) throw new DongtingError(2);
    return { value: text(stat.value), version: String(stat.version), session: String(stat.owner) };
  },
  async get_at({ path, at, options }, store) {
    return { value: text((await store.getAt(path, past(at), options)) ?? null) };
  },
  async log({ path, at, options }, store) {
    const entries = await store.log(path, past(at), 0, options);
    return {
      changes: entries.map((each) => [
        each.path,
        text(each.before ?? null),
        text(each.after ?? null),
      ]),
    };
  },
  async describe({ path, recursive, options }, store) {
    const items = [];
    for await (const item of store.list(path, { ...options, recursive, meta: true })) {
      items.push([item.name, item.topic ?? false, item.childVersion]);
    }
    return { items };
  },
  async put({ path, value, guard, session, options }, store) {
    const held = guard && { path: bytes(guard[0]), token: Number(guard[1]) };
    const { index } = await store.put(path, bytes(value), {
      parents: false,
      session: id(session),
      ...options,
      ...(held && { guard: held }),
    });
    return { index: String(index) };
  },
  async put_temp({ path, value, ttl_ms, options }, store) {
    await store.put(path, bytes(value), {
      ...options,
      ...(ttl_ms ? { ttl: ttl_ms } : { owned: true }),
    });
  },
  async mkdir({ path, options }, store) {
    if (!(await store.mkdir(path, options)).created) throw new DongtingError(4);
  },
  async remove({ path, recursive, absent_ok, options }, store) {
    if (!(await store.remove(path, { ...options, recursive, absentOk: absent_ok }))) {
      throw new DongtingError(2);
    }
  },
  async remove_range({ path, range, absent_ok, options }, store) {
    return {
      count: (await store.removeRange(path, removal(range), { ...options, absentOk: absent_ok }))
        .count,
    };
  },
  async count({ path, options, ...call }, store) {
    return { count: await store.count(path, { ...options, ...which(call) }) };
  },
  async forget({ index, options }, store) {
    await store.forget(Number(index), options);
  },
  async open_session({ number, ttl_ms, options }, store) {
    return { session: String(await store.openSession(BigInt(number), ttl_ms, options)) };
  },
  async keep_session({ session, options }, store) {
    await store.keepSession(BigInt(session), options);
  },
  async close_session({ session, options }, store) {
    await store.closeSession(BigInt(session), options);
  },
  async session_info({ session, options }, store) {
    const { ttl, paths } = await store.sessionInfo(BigInt(session), options);
    return { ttl_ms: ttl, paths: paths.map((path) => text(toBytes(path))) };
  },
  async move({ path, to, options }, store) {
    await store.move(path, bytes(to), options);
  },
  async list({ path, recursive, reverse, options, ...call }, store) {
    const names = [];
    const values = [];
    for await (const { name, value } of store.list(path, {
      ...options,
      recursive,
      reverse,
      ...which(call),
    })) {
      names.push(text(toBytes(name)));
      values.push(text(value));
    }
    return { names, values };
  },
  async increment({ path, by, options }, store) {
    return { number: String(await store.increment(path, BigInt(by), options)) };
  },
  async compare_and_set({ path, expected, version, value, options }, store) {
    const state = version
      ? { version: Number(version) }
      : expected === null
        ? null
        : { value: bytes(expected) };
    if (!(await store.compareAndSet(path, state, maybe(value), options))) {
      throw new DongtingError(14);
    }
  },
  async batch_get({ paths }, store) {
    return { values: (await store.getMany(paths.map(bytes))).map(text) };
  },
  async batch_put({ pairs, atomic }, store) {
    const entries = pairs.map((/** @type {string[]} */ pair) => pair.map(bytes));
    if (!atomic) {
      return errors(
        entries.map((/** @type {[Buffer, Buffer]} */ [path, value]) =>
          store.put(path, value, { parents: false }),
        ),
      );
    }
    await store.putMany(entries, { parents: false });
    return { errors: entries.map(() => null) };
  },
  async batch_remove({ paths, atomic, absent_ok }, store) {
    const all = paths.map(bytes);
    if (atomic) await store.removeMany(all, { absentOk: absent_ok });
    const gone = await Promise.all(
      all.map(
        (/** @type {Buffer} */ path) => atomic || store.remove(path, { absentOk: absent_ok }),
      ),
    );
    return { errors: gone.map((one) => (one ? null : 'NOT_FOUND')) };
  },
  async transaction(asked, store) {
    for (const item of [...asked.then, ...(asked.else ?? [])]) {
      if (item[0] === 'ack') item.push(lastJobs.get(asked.client));
    }
    return outcome(await store.transaction(branches(asked)));
  },
  async lock({ client, path, wait_ms, lease_ms }, store) {
    const options = lease_ms ? { ttl: lease_ms } : {};
    const lock = wait_ms
      ? await store.lock(path, { ...options, timeout: wait_ms })
      : await store.tryLock(path, options);
    if (!lock) throw new DongtingError(28);
    locks.set(client + lock.path, lock);
    return { token: String(lock.token) };
  },
  async held({ client, path }) {
    return { held: locks.get(client + text(path))?.held ?? false };
  },
  async lost({ client, path }) {
    const signal = locks.get(client + text(path))?.signal;
    if (!signal?.aborted) {
      await new Promise((resolve) => signal?.addEventListener('abort', resolve));
    }
  },
  async unlock({ client, path }) {
    await locks.get(client + text(path))?.release();
  },
  async watch(call, store) {
    const { client, path, name, initial, cursor, after = cursor, range, previous } = call;
    const depth = call.children ? 1 : 2;
    /** @type {import('../index.js').WatchOptions} */
    const options = { initial, after, previous, depth, range: range && within(range) };
    const watch = /** @type {Changes<Buffer>} */ (
      store[call.by_write ? 'watchWrites' : 'watch'](path, options)
    );
    watches.set(client + name, watch);
    await watch.ready();
  },
  async changes({ client, name, count }) {
    /** @param {any} change or write @returns {unknown[]} */
    const shown = ({ type, path, value, changes, reset }) => {
      if (type === 'missed' || reset) return ['gap'];
      if (type === 'current') return ['complete'];
      return (
        changes?.map(shown) ?? [type, text(toBytes(path)), ...(type === 'put' ? [text(value)] : [])]
      );
    };
    const watch = /** @type {Changes<Buffer>} */ (watches.get(client + name));
    const changes = [];
    while (changes.length < count) {
      const { value: change } = await watch.next();
      if (!change) throw new DongtingError(131);
      changes.push(shown(change));
    }
    return { changes };
  },
  async cursor({ client, name }) {
    return { cursor: watches.get(client + name)?.cursor ?? null };
  },
  async topic_add(call, store) {
    await store.topicAdd(call.path, { ...ofTopic(call), parents: false });
  },
  async topic_set(call, store) {
    await store.topicSet(call.path, ofTopic(call));
  },
  async topic_get({ path, options }, store) {
    const topic = await store.topicGet(path, options);
    return {
      ...topic,
      keep_ms: topic.keep,
      max_bytes: topic.maxBytes,
      max_messages: topic.maxMessages,
      until_consumed: topic.untilConsumed,
      refuse_when_full: topic.refuseWhenFull,
      consumers: [...topic.consumers].map(([name, { position }]) => [name, position]),
    };
  },
  async topic_list({ path, options }, store) {
    return {
      paths: (await store.topicList(path, options)).map((each) => text(toBytes(each.path))),
    };
  },
  async topic_trim(call, store) {
    return { count: await store.topicTrim(call.path, call.offset, ofTopic(call)) };
  },
  async topic_remove(call, store) {
    await store.topicRemove(call.path, ofTopic(call));
  },
  async position_set(call, store) {
    await store.positionSet(call.path, call.consumer, call.offset, ofTopic(call));
  },
  async position_remove(call, store) {
    await store.positionRemove(call.path, call.consumer, ofTopic(call));
  },
  async publish(call, store) {
    const messages = call.messages.map(message);
    if (messages.length !== 1) {
      return { offset: await store.publishMany(call.path, messages, ofTopic(call)) };
    }
    const [{ value, ...rest }] = messages;
    return { offset: await store.publish(call.path, value, { ...rest, ...ofTopic(call) }) };
  },
  async publisher(call, store) {
    const publisher = store.publisher(call.path, ofTopic(call));
    let failure = null;
    try {
      for (const { value, ...rest } of call.messages.map(message)) {
        await publisher.publish(value, rest);
      }
      await publisher.close();
    } catch (error) {
      if (!(error instanceof DongtingError)) throw error;
      failure = error.code;
    }
    return { published: publisher.published, uncertain: publisher.uncertain, error: failure };
  },
  async read({ client, path, consumer, follow, skip, count, ...call }, store) {
    const start = startOf(call);
    if (path) readers.set(client, store.read(path, { ...ofTopic(call), start, consumer, follow }));
    const reader = /** @type {Reader<Buffer>} */ (readers.get(client));
    if (skip) reader.skip();
    const messages = [];
    let missed = 0;
    try {
      for (let step; messages.length !== count && !(step = await reader.next()).done;) {
        messages.push(step.value);
      }
    } catch (error) {
      if (!(error instanceof TrimmedError)) throw error;
      missed = error.missed;
    }
    const last = messages.at(-1);
    return {
      messages: messages.map(shownMessage),
      offset: last?.offset,
      time_ms: last?.time.getTime(),
      position: reader.position,
      missed,
    };
  },
  async queue_add(call, store) {
    await store.queueAdd(call.path, call.consumer, { ...ofQueue(call), start: startOf(call) });
  },
  async queue_set(call, store) {
    await store.queueSet(call.path, call.consumer, ofQueue(call));
  },
  async queue_seek(call, store) {
    await store.queueSeek(call.path, call.consumer, startOf(call), call.options);
  },
  async queue_remove({ path, consumer, options }, store) {
    await store.queueRemove(path, consumer, options);
  },
  async queue_get({ path, consumer, options }, store) {
    const queue = await store.queueGet(path, consumer, options);
    return {
      ...queue,
      lease_ms: queue.lease,
      max_attempts: queue.maxAttempts,
      backoff_ms: queue.backoff,
      max_backoff_ms: queue.maxBackoff,
      max_open: queue.maxOpen,
      order_by_key: queue.orderByKey,
      jitter_percent: queue.jitterPercent,
      rate_period_ms: queue.ratePeriod,
      rate_per_key: queue.ratePerKey,
      rate_per_key_period_ms: queue.ratePerKeyPeriod,
      has_age: queue.oldestAge !== 0,
    };
  },
  async job_list({ path, consumer, state, options }, store) {
    const jobs = await store.jobList(path, consumer, { ...options, state });
    return {
      jobs: jobs.map((job) => [
        job.offset,
        job.state,
        job.attempts,
        job.cause,
        job.reason && text(toBytes(job.reason)),
      ]),
    };
  },
  async job_read({ path, consumer, offset, options }, store) {
    return { message: shownMessage(await store.jobRead(path, consumer, offset, options)) };
  },
  async job_cancel({ path, consumer, offset, options }, store) {
    return { count: Number(await store.jobCancel(path, consumer, offset, options)) };
  },
  async redrive({ path, consumer, offset = 'all', options }, store) {
    return { count: await store.redrive(path, consumer, offset, options) };
  },
  async discard({ path, consumer, offset = 'all', options }, store) {
    return { count: await store.discard(path, consumer, offset, options) };
  },
  async job({ client, path, consumer, ...call }, store) {
    if (path) {
      await workers.get(client)?.close();
      const worker = call.partitioned
        ? (await store.partitioned(path)).work(consumer, ofQueue(call))
        : store.work(path, consumer, ofQueue(call));
      workers.set(client, worker);
    }
    const job = (await workers.get(client)?.next())?.value;
    lastJobs.set(client, job);
    if (!job) return { ended: true };
    return {
      message: shownMessage(job.message),
      topic: job.topic,
      offset: job.offset,
      attempt: job.attempt,
    };
  },
  async settle({ client, action, ...call }) {
    const job = lastJobs.get(client);
    await (action === 'extend' ? job.extend() : job[action](ofQueue(call)));
  },
  async stop_work({ client }) {
    await workers.get(client)?.close();
  },
  async timer_set({ path, name = null, messages, ...call }, store) {
    const options = { ...ofTimer(call), cron: call.cron, zone: call.zone };
    return store.timerSet(path, name, messages.map(message), options);
  },
  async timer_move(call, store) {
    await store.timerMove(call.path, call.name, ofTimer(call));
  },
  async timer_cancel(call, store) {
    return { existed: await store.timerCancel(call.path, call.name, ofTopic(call)) };
  },
  async timer_get({ path, name, options }, store) {
    const { messages, cron, zone, next } = await store.timerGet(path, name, options);
    const schedule = cron && [cron, zone, Number(next) % 86400000];
    return { messages: messages.map(shownMessage), schedule };
  },
  async timer_list({ path, options }, store) {
    const timers = await store.timerList(path, options);
    return { timers: timers.map((timer) => [timer.name, timer.messageCount]) };
  },
  async topic_source({ path, source, options }, store) {
    return { offset: await store.topicSource(path, maybe(source), options) };
  },
  async producer({ client, path, name, partitioned, options }, store) {
    const producer = partitioned
      ? await (await store.partitioned(path)).producer(name, options)
      : await store.producer(path, name, options);
    producers.set(client, producer);
    return progress(producer);
  },
  async produce({ client, messages, checkpoint = null }) {
    await producers.get(client).publish(messages.map(message), { checkpoint: maybe(checkpoint) });
    return progress(producers.get(client));
  },
  async producer_list({ path, options }, store) {
    const found = await store.producerList(path, options);
    return { producers: found.map((one) => [one.name, one.sequence, text(one.checkpoint)]) };
  },
  async producer_remove({ path, name, partitioned, options }, store) {
    if (partitioned) await (await store.partitioned(path)).producerRemove(name, options);
    else await store.producerRemove(path, name, options);
  },
  async partitioned_add(call, store) {
    await store.partitionedAdd(call.path, call.count, ofTopic(call));
  },
  async partitioned({ path, keys, options }, store) {
    const topic = await store.partitioned(path, options);
    return { count: topic.paths.length, paths: keys.map(bytes).map(topic.pathFor, topic) };
  },
  async partitioned_publish({ path, messages, options }, store) {
    const topic = await store.partitioned(path, options);
    const results = await topic.publishMany(messages.map(message), options).catch((error) => {
      if (error instanceof PartlyPublishedError) return error.results;
      throw error;
    });
    return { errors: results.map((one) => (one instanceof DongtingError ? one.code : null)) };
  },
  async unwatch({ client, name }) {
    watches.get(client + name)?.close();
  },
};

/** @param {string} line */
async function answer(line) {
  const { id: number, do: name, ...call } = JSON.parse(line);
  const options = call.timeout_ms && name !== 'open' ? { timeout: call.timeout_ms } : {};
  if (call.path !== undefined) call.path = bytes(call.path);
  /** @type {object} */
  let said;
  try {
    const gives = await calls[name](
      { ...call, options },
      /** @type {Store} */ (stores.get(call.client)),
    );
    said = { gives: gives ?? {} };
  } catch (error) {
    if (error instanceof DongtingError) said = { fails: error.code, says: error.message };
    else if (
      (name === 'open' || name === 'partitioned_add' || 'consumer' in call || call.messages) &&
      error instanceof TypeError
    ) {
      said = { fails: 'INVALID', says: error.message };
    } else throw error;
  }
  process.stdout.write(`${JSON.stringify({ id: number, ...said })}\n`);
}

for await (const line of createInterface({ input: process.stdin })) void answer(line);
