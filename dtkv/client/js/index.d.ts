// The types of the package. README.md has examples.
//
// Indexes, tokens, versions and times are numbers, because they stay below 2^53. Counters, session ids and the ids of
// writers may use all 64 bits, so they are BigInts.

/** Names joined by dots. Pass bytes for names that are not UTF-8. */
export type Path = string | Uint8Array;
/** A path, or a list of names, which may contain dots or be empty. */
export type PathLike = Path | readonly Path[];
export type Value = string | Uint8Array;

/**
 * The children of a directory from the name `from` up to, but not including, `to`; or those whose names start with
 * `prefix`. Names are compared byte by byte.
 */
export type Range =
  { from?: Path; to?: Path; prefix?: never } | { prefix: Path; from?: never; to?: never };

export interface ConnectOptions {
  /** The text of a client key, as `dtctl key new` writes it. */
  key?: string;
  /** The file with a client key, instead of `key`. It is read again whenever a handshake fails. */
  keyFile?: string;
  /** Return values as strings in this encoding. By default they are Buffers. */
  encoding?: BufferEncoding;
  /** The time limit for each call and for connecting, in ms. Default: 10000. */
  timeout?: number;
  /**
   * Owned keys and locks expire this many ms after the client's last contact with the cluster. Default: 10000; minimum:
   * 1000.
   */
  ttl?: number;
  /** The Raft group in which paths start. Default: the node's first group. */
  group?: number;
  /** Aborts connecting. It has no effect on the store once that is open. */
  signal?: AbortSignal;
}

/**
 * The options of every call. An option that is unknown, has the wrong type or cannot be honoured by the call is a
 * TypeError.
 */
export interface CallOptions {
  /** The time limit for this call, in ms. */
  timeout?: number;
  signal?: AbortSignal;
  encoding?: BufferEncoding;
}

export interface ReadOptions extends CallOptions {
  /** Let any node answer from its own state: of any age (`true`), or at most this many ms old. */
  stale?: boolean | number;
  /** Wait until the node has applied this index. Combine it with `stale` to read your own write. */
  minIndex?: number;
}

export interface WriteOptions extends CallOptions {
  /**
   * Apply the write only while these locks are held, by any client; otherwise it fails with FENCED. `undefined` is a
   * TypeError, because a tryLock that has failed returns it.
   */
  guard?: { path: PathLike; token: number } | { path: PathLike; token: number }[];
  /** Create missing parent directories. Default: true. */
  parents?: boolean;
  /** Also return the previous state. Not available for putMany, removeMany, move, increment, touch and transaction. */
  previous?: boolean;
}

export interface PutOptions extends WriteOptions {
  /** Make the key temporary: it expires this many ms after it was last written or touched. */
  ttl?: number;
  /**
   * Make the key temporary: it is removed when this store closes, or when the store's session expires (see `ttl` of
   * connect).
   */
  owned?: boolean;
  /** Like `owned`, even if another session of the same principal is the owner. */
  takeOver?: boolean;
  /**
   * Replace only the value of a temporary key, without restarting its time to live. If the key has expired, `put`
   * creates a new one, to which `ttl` and `owned` apply. With one of those, `put` refuses a permanent key.
   */
  keepTtl?: boolean;
  /** Allow the write to make a temporary key permanent, or a permanent key temporary. */
  convert?: boolean;
  /** Append an increasing sequence number to the name. `path` in the result is the full path. */
  sequential?: boolean;
}

export interface ValueOptions extends PutOptions {
  /**
   * Attach the key to this session, so that it is removed when the session ends. Other clients may still change the
   * key, and a put without `session` detaches it. Fails with NOT_FOUND if the session has ended.
   */
  session?: bigint;
}

export interface RemoveOptions extends WriteOptions {
  /** Also remove everything below the directory. */
  recursive?: boolean;
  /** In a transaction, removeMany or removeRange: count a missing key as removed instead of failing. */
  absentOk?: boolean;
}

/** The options of reads and writes together, for code that passes them on. */
export type Options = ReadOptions & PutOptions & RemoveOptions;

export interface Written<V> {
  /** The index of the write. */
  index: number;
  /** True if the key did not exist before. */
  created: boolean;
  /** With `sequential`: the path that was created. */
  path?: string;
  /** With `previous`: the key as it was before, or undefined if it did not exist. */
  previous?: Node<V>;
}

export type Replaced<V> = Pick<Written<V>, 'index' | 'previous'>;

export interface Node<V> {
  /** null for a directory. */
  value: V | null;
  directory: boolean;
  temporary: boolean;
  lock: boolean;
  /** Present for a topic, which is a directory, and for its consumers, which are keys. */
  topic?: boolean;
}

export interface Stat<V> extends Node<V> {
  createIndex: number;
  modifyIndex: number;
  /** 1 when the key is created, and one more after each change. */
  version: number;
  /** Counts how often a child was created or removed. */
  childVersion: number;
  createTime: Date;
  modifyTime: Date;
  writer: bigint;
  /** The session that owns the key, or 0n. */
  owner: bigint;
  /** The time to live in ms. 0 if the key is permanent or lives as long as its session. */
  ttl: number;
  /** The time in ms until the key expires, unless it is renewed. */
  left?: number;
}

/** What one write did to one path. If both kinds are unknown, it stands for older changes of a path that has too many. */
export interface LogEntry<V = Buffer> {
  index: number;
  time: Date;
  /** The name of the writer's principal; empty without access rules. */
  writer: string;
  message: string;
  path: string;
  beforeKind: 'absent' | 'key' | 'directory' | 'erased' | 'unknown';
  /** The value of a key. */
  before?: V;
  afterKind: LogEntry['beforeKind'];
  after?: V;
}

export interface CountOptions extends ReadOptions {
  /**
   * Include the whole subtree. A directory comes before its children. Cannot be used with `range`, `at` or `reverse`.
   */
  recursive?: boolean;
  /** Only the children in this range. */
  range?: Range;
  /** Read the children as they were at this time, or at this index, which must be 1 or more and within the node's history. */
  at?: number | Date;
  /** If false, leave out the `%types` keys. A count then lists the names page by page. */
  types?: boolean;
}

export interface ListOptions extends CountOptions {
  /** Start with the last child. */
  reverse?: boolean;
  /** Return at most this many items. */
  limit?: number;
  /** If false, return only the names. */
  values?: boolean;
  /** Include the metadata that `stat` returns. */
  meta?: boolean;
}

export type Item<V> = { name: string; path: string } & Partial<Stat<V>>;

/** The condition of compareAndSet, such as the result of `put`. null means that the key must not exist. */
export type Expected = null | { value: Value } | { version: number } | { index: number };

/** The result of removeRange. With the option `previous`, it has the removed keys. */
export type Removed<V> = { index: number; count: number; previous?: Item<V>[] };

/**
 * Compares a field of a key with an operand. For a missing key, every number counts as 0 and every comparison of the
 * value is false.
 */
export type Comparison<T> = { equal: T } | { notEqual: T } | { less: T } | { greater: T };

/**
 * A condition of a transaction. With `range`, it must hold for each child of the directory in that range, and an empty
 * range counts as a missing key. Without `range` or a Comparison, a test of `version`, `index`, `createIndex` or
 * `value` is false for a missing key.
 */
export type Condition = { path: PathLike } & (
  | { exists: boolean }
  | { token: number }
  | { childVersion: number }
  /** The next message of the topic gets this offset. */
  | { topicEnd: number }
  /** This consumer of the topic exists, and is at this offset. */
  | { consumer: Path; position: number }
  | ({ range?: Range } & (
      | { version: number | Comparison<number> }
      | { index: number | Comparison<number> }
      | { createIndex: number | Comparison<number> }
      | { value: Value | Comparison<Value> }
      | { owner: bigint | Comparison<bigint> }
    ))
);

export type Branches = { if?: Condition[]; then?: Operation<any>[]; else?: Operation<any>[] };
export type Outcome = { succeeded: boolean; results: any[]; index: number };

/** Made by the functions of `op`. */
export interface Operation<T> {
  readonly number: number;
  /** Decodes the result, which is the same as that of the store's method with this name. */
  read(...reply: any[]): T;
}

export type Change<V> =
  | {
      type: 'put';
      path: string;
      /** null for a directory. */
      value: V | null;
      index: number;
      /** True if the key did not exist before. */
      created: boolean;
      /** True if the event belongs to the initial state. */
      initial: boolean;
      directory: boolean;
      temporary: boolean;
      previous?: V | null;
    }
  | { type: 'remove'; path: string; index: number; previous?: V | null }
  /** The events so far make up the whole state at this index. */
  | { type: 'current'; index: number }
  /** Changes were lost. Discard your copy: the whole state follows, and then `current`. */
  | { type: 'missed'; index: number; cause: 'history' | 'moved' | 'future' | 'interrupted' };

/** A watch or reader. Await it, or its `ready`, before anything else: it has then begun, and misses no later write. */
export type Starting<T> = T & PromiseLike<T>;

export interface WatchOptions {
  /** 0 for the path alone, 1 to include its children, 2 for the whole subtree. Default: 2. */
  depth?: 0 | 1 | 2;
  /** Watch only the children in this range and their subtrees, and not the path itself. */
  range?: Range;
  /** Report the current state first, and then its changes. */
  initial?: boolean;
  /** Report the changes after this index or `cursor`, instead of those from now on. Cannot be used with `initial`. */
  after?: number | string;
  /** Include the previous value in each change. */
  previous?: boolean;
  /** Keep to the path's own group. Mount points are reported as keys, and a move as one `put` at its path. */
  moves?: boolean;
  /** If false, report changes without their values. */
  values?: boolean;
  encoding?: BufferEncoding;
  /** Ends the watch. To end only one wait, give a signal to `next`. */
  signal?: AbortSignal;
}

export interface Changes<V> extends AsyncIterableIterator<Change<V>, undefined> {
  /** The index up to which all changes have been taken. Pass it as `after` to resume in another watch. */
  readonly index: number | undefined;
  /**
   * The position after the changes that have been taken, as opaque text for `after`. Unlike `index`, it also covers
   * the subtrees that are mounted below the path. Undefined until the watch has begun, and during a state.
   */
  readonly cursor: string | undefined;
  /** Resolves when a node serves the watch, so that it reports every later write. */
  ready(options?: { signal?: AbortSignal }): Promise<void>;
  /** A wait that is aborted takes no change and leaves the watch open. */
  next(options?: { signal?: AbortSignal }): Promise<IteratorResult<Change<V>, undefined>>;
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}

/** All that one write has changed. With `reset`, the whole state at the index instead, which replaces your copy. */
export interface Write<V> {
  index: number;
  changes: Extract<Change<V>, { path: string }>[];
  reset: boolean;
}

/** A watch whose items are whole writes. */
export interface Writes<V>
  extends
    AsyncIterableIterator<Write<V>, undefined>,
    Pick<Changes<V>, 'ready' | 'close' | 'cursor'> {
  /** A wait that the signal aborts takes no write. */
  next(options?: { signal?: AbortSignal }): Promise<IteratorResult<Write<V>, undefined>>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface MirrorOptions<T> {
  /** Called with the first value, and with the latest value after changes. A promise is awaited. */
  onChange?: (value: T) => unknown;
  /** Called with true when the mirror becomes stale, and with false when it has recovered. */
  onStale?: (stale: boolean) => unknown;
  /** For loading the first value, in ms. */
  timeout?: number;
  /** Closes the mirror. */
  signal?: AbortSignal;
}

/** A local copy of a subtree that changes by whole writes. */
export interface Mirror<T = any> {
  /** Frozen objects, arrays and scalars. Read it once for settings that belong together. */
  readonly value: T;
  /** The part of `value` at a relative path, or undefined. Unlike `value`, this does not copy the directories above it. */
  get(path: PathLike): any;
  /** The mirror is out of touch with the cluster, has an `error`, or is closed. */
  readonly stale: boolean;
  /** INVALID_VALUE while the keys are not a valid document, or the error that ended the mirror. */
  readonly error: Error | undefined;
  /** Resolves with the value once it meets a condition. There is no timeout unless you give one. */
  waitFor(condition: (value: T) => unknown, options?: Omit<CallOptions, 'encoding'>): Promise<T>;
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface LockOptions {
  /** What other clients can read about the holder, with `holders`. */
  value?: Value;
  /** Any number of shared holders may hold the lock together. */
  shared?: boolean;
  /** This many clients may hold the lock together, as with a semaphore. Cannot be used with `shared`. */
  permits?: number;
  /** The lock expires this many ms after its holder's last contact with the cluster. Default: `ttl` of connect. */
  ttl?: number;
  /**
   * How long to wait for the lock, in ms. Default: no limit. For tryLock: how long to wait for the cluster's answer.
   */
  timeout?: number;
  /** Aborts the wait, and leaves the queue. It has no effect on a lock that was returned. */
  signal?: AbortSignal;
}

export interface Lock {
  readonly path: string;
  /**
   * The fencing token, which increases with each holder. Other systems can refuse a token lower than the highest they
   * have seen.
   */
  readonly token: number;
  /** Aborted when the lock is lost. */
  readonly signal: AbortSignal;
  readonly held: boolean;
  release(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** When a topic deletes messages. A limit of 0, the default, means no limit. */
export interface TopicSettings {
  /** Delete messages that are older than this many ms. Minimum: 1000. */
  keep?: number;
  /** The limit on the topic's size. Minimum: 65536. */
  maxBytes?: number;
  maxMessages?: number;
  /** Delete the messages that all consumers have passed. */
  untilConsumed?: boolean;
  /** At a limit, refuse new messages with TOPIC_FULL instead of deleting old ones. */
  refuseWhenFull?: boolean;
}

export interface Topic extends Required<TopicSettings> {
  path: string;
  /** A topic that is removed and added again has a new id. */
  id: number;
  /** The offset of the oldest message. */
  first: number;
  /** The offset that the next message will get. */
  end: number;
  bytes: number;
  /** When the newest message was published. */
  time: Date;
  /** By name: the offset of the next message to read, and when it was set. A work queue also has `queue`. */
  consumers: Map<string, { position: number; time: Date; queue?: Queue }>;
  timers: number;
  producers: number;
  /** The path whose changes a change feed gets. */
  source: string | null;
}

export interface SameTopic {
  /** Fail with NOT_FOUND if the topic has been removed and added again since it had this id. */
  topicId?: number;
}

export type GuardOptions = Omit<WriteOptions, 'parents' | 'previous'>;

export interface MessageOptions {
  key?: Value | null;
  /** The order is kept, and names may repeat. */
  headers?: Iterable<[Value, Value | null]> | Record<string, Value | null>;
}

/** A value alone, or a whole message. A Message that was read can be published as it is. */
export type NewMessage = Value | null | ({ value: Value | null } & MessageOptions);

export interface Message<V> {
  /** null differs from an empty value. */
  value: V | null;
  key: V | null;
  headers: [string, V | null][];
  offset: number;
  /** By the leader's clock. */
  time: Date;
}

/** A number is an offset, and 'end' means only new messages. */
export type Start = 'first' | 'last' | 'end' | number | Date;

export interface ReaderOptions extends ReadOptions, SameTopic {
  /** Default: 'first'. */
  start?: Start;
  /** If this consumer exists, start at its position instead. Reading does not move the position. */
  consumer?: Path;
  /** Wait for new messages. Otherwise stop at the end that the topic had when the read began. */
  follow?: boolean;
  /** Ends the reader. To end only one wait, give a signal to `next`. */
  signal?: AbortSignal;
}

export interface Reader<V> extends AsyncIterableIterator<Message<V>, undefined> {
  /** The offset of the next message that you will get, once the reader has found its start. */
  readonly position: number | undefined;
  /** The id of the topic, once the reader has found its start. */
  readonly topicId: number | undefined;
  /** Find the start now. Otherwise the first `next` does that. */
  ready(options?: { signal?: AbortSignal }): Promise<void>;
  /** A wait that is aborted or fails takes no message and leaves the reader open. */
  next(options?: { signal?: AbortSignal }): Promise<IteratorResult<Message<V>, undefined>>;
  /** After a TrimmedError, accept the loss and continue after the missed messages. */
  skip(): void;
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Sends messages in order. It stops at the first failure, and every later call rejects with that error. */
export interface Publisher {
  /** This many messages, from the first on, have been acknowledged. */
  readonly published: number;
  /** After an OutcomeUnknownError, this many more messages may have been published, all or none. */
  readonly uncertain: number;
  /** The offset of the last acknowledged message. */
  readonly lastOffset: number | undefined;
  /** Queue a copy of a message. Await the call: it waits while about 2 MiB are unacknowledged. */
  publish(value: Value | null, options?: MessageOptions): Promise<void>;
  /** Wait until the messages queued so far are acknowledged. The signal ends only the wait. */
  flush(options?: { signal?: AbortSignal }): Promise<void>;
  /** Accept no more messages, and flush. */
  close(options?: { signal?: AbortSignal }): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface QueueSettings {
  /** How long a silent worker keeps its jobs, in ms. Default: 30000; minimum: 100. */
  lease?: number;
  /** After so many attempts, a job becomes a dead letter. Default: 5; 0 means no limit. */
  maxAttempts?: number;
  /** The delay after the first failure, in ms. It doubles with each further one. Default: 1000. */
  backoff?: number;
  /** The longest such delay, in ms. Default: an hour. */
  maxBackoff?: number;
  /** No new job starts while so many are held or wait for a retry. Default: 10000. */
  maxOpen?: number;
  /** Hand out no jobs. */
  paused?: boolean;
  /** Start a job only when all earlier jobs with the same key are finished. */
  orderByKey?: boolean;
  /** Let the keys take turns. */
  fair?: boolean;
  /** Shorten each backoff by a random amount of up to so many percent. Default: 0. */
  jitterPercent?: number;
  /** The most jobs that start in `ratePeriod`. Default: 0, which means no limit. */
  rate?: number;
  /** In ms. It becomes 1000 if you give only `rate`. */
  ratePeriod?: number;
  /** The same for each key. */
  ratePerKey?: number;
  ratePerKeyPeriod?: number;
}

export type JobState = 'held' | 'delayed' | 'ready' | 'dead';

/** A work queue, with the number of its jobs in each state. */
export interface Queue extends Required<QueueSettings>, Record<JobState, number> {
  /** A queue that is removed and added again has a new id. */
  id: number;
  /** The first offset that has never been handed out. */
  next: number;
  /** Messages that are neither acknowledged nor dead. */
  unfinished: number;
  acknowledged: number;
  failures: number;
  /** Messages that were deleted unfinished. */
  missed: number;
  /** Idle workers. */
  waiting: number;
  /** Why it starts no new jobs. */
  blocked: 'paused' | 'maxOpen' | 'deadLetters' | 'groupLimit' | 'keys' | 'rate' | null;
  copiedBytes: number;
  /** The time since the oldest waiting job was published, in ms, or 0. Only `queueGet` sets it. */
  oldestAge?: number;
}

/** An unfinished job or a dead letter. */
export interface JobInfo {
  offset: number;
  state: JobState;
  attempts: number;
  token: number;
  session: bigint;
  /** What remains of its lease or delay, in ms. */
  left: number;
  /** When it was last taken or given back. */
  time: Date;
  /** Why its last attempt failed. */
  cause: 'failed' | 'rejected' | 'lease' | 'session' | null;
  /** As the worker gave it. */
  reason: string | null;
}

/** One attempt at a message. Its methods fail with NOT_HELD if the worker has lost it, or if it is settled already. */
export interface Job<V> extends Readonly<Message<V>> {
  /** The path of the topic or partition that it is from. */
  readonly topic: string;
  /** The message alone, which can be published again. */
  readonly message: Message<V>;
  /** Starts at 1. */
  readonly attempt: number;
  /** Identifies this attempt. The jobs of a batch share it. */
  readonly token: number;
  /** Whether you have acknowledged, failed, rejected or released the job. A transaction counts. */
  readonly settled: boolean;
  /** Aborted when the worker learns that the job was taken from it, and at the job timeout. */
  readonly signal: AbortSignal;
  /** Finish the job. In a transaction, use `op.ack(job)`. */
  ack(options?: GuardOptions): Promise<{ index: number }>;
  /** Retry the job after `delay` ms or the queue's backoff. After its last attempt, it is a dead letter. */
  fail(options?: { reason?: unknown; delay?: number } & GuardOptions): Promise<{ index: number }>;
  /** Make the job a dead letter now. */
  reject(options?: { reason?: unknown } & GuardOptions): Promise<{ index: number }>;
  /** Give the job back without counting this attempt. It is available again after `delay` ms. */
  release(options?: { delay?: number } & GuardOptions): Promise<{ index: number }>;
  /** Confirm that the job is still held, and restart its lease and its job timeout. */
  extend(): Promise<void>;
}

export interface WorkOptions extends CallOptions {
  /** Take up to so many jobs with one request. Default: 1; maximum: 1000. */
  batch?: number;
  /** The jobs of a silent worker come back after so many ms. Default: the queue's setting. */
  lease?: number;
  /** Fail a job that is not settled after so many ms. Until then, its lease is extended. */
  jobTimeout?: number;
  /** Stop when the queue has no unfinished messages. Otherwise wait for more. */
  drain?: boolean;
  /** With `false`, the worker does not listen to SIGTERM and SIGINT. They then end the process even while a job blocks the event loop, and its jobs lose an attempt. Default: `true`. */
  handleSignals?: boolean;
  /** The loop throws the signal's reason instead of starting another job. */
  signal?: AbortSignal;
}

export interface RunOptions {
  /** Run up to so many handlers at once. One that passes the job timeout no longer counts. Without this option, `run` waits for each handler. */
  concurrency?: number;
  /** Once the worker stops or its `signal` is aborted, running jobs get so many ms. Then they are released. Default: 25000 after SIGTERM or SIGINT, and otherwise no limit. */
  grace?: number;
}

/** Settle each job before you ask for the next one. Otherwise it counts as failed. Leaving a loop closes the worker. */
export interface Worker<V> extends AsyncIterableIterator<Job<V>, undefined> {
  /** The queue's `missed`, as of the last take. */
  readonly missed: number;
  /** The queue's `blocked`, as of the last take. */
  readonly blocked: Queue['blocked'];
  /** The topics or partitions at which its last request failed, and which it keeps trying. */
  readonly stalled: string[];
  /** A wait that is aborted costs no job an attempt, and leaves the worker open. */
  next(options?: { signal?: AbortSignal }): Promise<IteratorResult<Job<V>, undefined>>;
  /** Lists of up to `batch` jobs. `store.ack` and `op.ack` accept such a list. */
  batches(): AsyncGenerator<Job<V>[], void>;
  /**
   * Await the handler for each job. Unless it settles the job, returning acknowledges it, and throwing fails it.
   * A job also fails if its `op.ack` was not applied. It is released if the store had no room for its results.
   * Unless the program listens to them, SIGTERM and SIGINT stop the worker, and end the process once it has no jobs.
   */
  run(handler: (job: Job<V>) => unknown, options?: RunOptions): Promise<void>;
  /** End the loop after the current job. */
  stop(): void;
  /** Stop, fail the jobs that you have not settled, and release those that you have not been given. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** When a timer fires: after `delay` ms, or `at` a time. */
export type Due = { delay: number; at?: undefined } | { at: Date; delay?: undefined };

/** Makes a named timer repeat. Setting it again neither skips nor repeats an occurrence. */
export interface Schedule {
  /** Such as '0 9 * * mon-fri'. */
  cron: string;
  /** Such as 'Europe/Berlin'. The default is UTC. */
  zone?: string;
}

export interface Timer extends Partial<Schedule> {
  /** The next occurrence of a timer that repeats. */
  next?: Date;
  name: string;
  /** How long until it is due, in ms. */
  left: number;
  messageCount: number;
  bytes: number;
  /** When it was last set or moved. */
  time: Date;
}

export interface ProducerInfo<V> {
  name: string;
  /** Changes whenever the name is opened. For a partitioned topic, it is that of partition 0. */
  epoch: number;
  /** How many messages have been published under this name. */
  sequence: number;
  /** The checkpoint that was given with the last of those messages. */
  checkpoint: V | null;
  /** When it last changed. */
  time: Date;
}

/** Publishes each message once, even across restarts of the program. Continue from `sequence` or `checkpoint`. */
export interface Producer<V> extends Readonly<Omit<ProducerInfo<V>, 'name' | 'time'>> {
  /** The highest sequence of any partition. Up to there, publish the same messages as before. */
  readonly replayUntil: number;
  /**
   * Publish a batch and store the checkpoint. Returns the first offset, or undefined with several partitions.
   * If the call fails after a message may have been published, all later calls fail with OUTCOME_UNKNOWN.
   * A call without a checkpoint erases the previous one. An empty batch is refused, so it cannot advance it.
   */
  publish(
    messages: Iterable<NewMessage>,
    options?: { checkpoint?: Value | null } & Omit<CallOptions, 'encoding'>,
  ): Promise<number | undefined>;
}

/** Where a message of a partitioned topic is. */
export interface Published {
  /** The path of its partition. */
  topic: string;
  offset: number;
}

/** A partitioned topic. Messages with the same key go to the same partition. */
export interface Partitioned<V> {
  /** The partitions, which are ordinary topics. */
  readonly paths: readonly string[];
  pathFor(key: Value): string;
  publish(value: Value | null, options?: MessageOptions & GuardOptions): Promise<Published>;
  /** Atomic within each partition. A PartlyPublishedError says which messages have failed. */
  publishMany(messages: Iterable<NewMessage>, options?: GuardOptions): Promise<Published[]>;
  /** Make all partitions forget a producer. Repeat the call after a failure. Fails with NOT_FOUND if none had it. */
  producerRemove(name: Path, options?: GuardOptions): Promise<void>;
  /** Open a named producer for all partitions. After a restart, it must get the same messages in the same order. */
  producer(name: Path, options?: GuardOptions): Promise<Producer<V>>;
  /** Call the store's `queueAdd` for each partition. `created` is true if any queue is new. */
  queueAdd(
    consumer: Path,
    options?: Parameters<Store['queueAdd']>[2],
  ): Promise<{ created: boolean }>;
  /** The jobs of all partitions in turn. */
  work(consumer: Path, options?: WorkOptions): Worker<V>;
}

type Entries = Iterable<[PathLike, Value]> | Record<string, Value>;

export interface Store<V = Buffer> {
  /** The value of a key: undefined if it does not exist, and null for a directory. */
  get(path: PathLike, options?: ReadOptions): Promise<V | null | undefined>;
  /** The value of a key at a past time, or at an index within the node's history. */
  getAt(path: PathLike, index: number | Date, options?: ReadOptions): Promise<V | null | undefined>;
  /** The values of several keys, as one consistent snapshot. With `stale`, they must be in one group (otherwise SPANS_GROUPS). */
  getMany(paths: PathLike[], options?: ReadOptions): Promise<(V | null | undefined)[]>;
  /** A key or directory with its metadata, or undefined if it does not exist. */
  stat(path: PathLike, options?: ReadOptions): Promise<Stat<V> | undefined>;
  /** A directory's children, sorted by name. */
  list(path: PathLike, options?: ListOptions): AsyncGenerator<Item<V>>;
  count(path: PathLike, options?: CountOptions): Promise<number>;
  /** The differences at and below a path between two times or indexes. A `to` of 0 means now. */
  diff(
    path: PathLike,
    from: number | Date,
    to?: number | Date,
    options?: ReadOptions,
  ): AsyncGenerator<{
    type: 'created' | 'removed' | 'changed';
    path: string;
    before?: V | null;
    after?: V | null;
  }>;
  /**
   * Who changed what at and below a path, newest write first. No versions need to be kept. An `until` of 0 means now.
   * Secret values are not masked.
   */
  log(
    path: PathLike,
    since: number | Date,
    until?: number | Date,
    options?: ReadOptions,
  ): Promise<LogEntry<V>[]>;

  put(path: PathLike, value: Value, options?: ValueOptions): Promise<Written<V>>;
  /** Atomic: all keys are changed, or none. */
  putMany(entries: Entries, options?: WriteOptions): Promise<{ index: number }>;
  /** Create a directory. `created` is false if it already exists. */
  mkdir(path: PathLike, options?: PutOptions): Promise<Written<V>>;
  /** Remove a key or a directory. Returns false if it did not exist. */
  remove(path: PathLike, options?: RemoveOptions): Promise<Replaced<V> | false>;
  /** Atomic: all keys are changed, or none. */
  removeMany(paths: PathLike[], options?: RemoveOptions): Promise<{ index: number }>;
  /** Atomically remove the keys in a range of a directory's children. Subdirectories stay. No bound may be empty. */
  removeRange(
    path: PathLike,
    range: Range | 'all',
    options?: Omit<RemoveOptions, 'recursive'>,
  ): Promise<Removed<V>>;
  move(from: PathLike, to: PathLike, options?: WriteOptions): Promise<{ index: number }>;
  /**
   * Set a key only if the condition holds, and return false otherwise. A value of null removes the key. `ttl`, `owned`
   * and `sequential` are a TypeError: use a transaction.
   */
  compareAndSet(
    path: PathLike,
    expected: Expected,
    value: Value | null,
    options?: PutOptions,
  ): Promise<Replaced<V> | false>;
  /** Add to a key that holds a decimal number, and return the sum. */
  increment(path: PathLike, delta?: number | bigint, options?: WriteOptions): Promise<bigint>;
  /** Restart the time to live of a temporary key, with `ttl` ms. */
  touch(path: PathLike, ttl: number, options?: WriteOptions): Promise<{ index: number }>;
  /** Run `then` if all conditions in `if` hold, and `else` otherwise. The transaction is atomic and has one index. */
  transaction(branches: Branches, options?: ReadOptions & WriteOptions): Promise<Outcome>;
  /**
   * Discard the history before an index on all nodes of the group (compaction). Older reads then fail with COMPACTED.
   */
  forget(index: number, options?: CallOptions): Promise<{ index: number }>;

  /**
   * Open a session whose id is `WISHED | number`. It ends after `ttl` ms without keepSession. Fails with SESSION_EXISTS
   * if a session with that id is open. After an OutcomeUnknownError, that may be the session that the earlier call
   * opened.
   */
  openSession(number: number | bigint, ttl: number, options?: CallOptions): Promise<bigint>;
  /** Restart a session's time to live. Fails with SESSION_UNKNOWN if the session has ended. */
  keepSession(id: bigint, options?: CallOptions): Promise<void>;
  /** End a session and remove the keys attached to it. Fails with SESSION_UNKNOWN if it had already ended. */
  closeSession(id: bigint, options?: CallOptions): Promise<{ index: number }>;
  /**
   * A session's lifetime in ms, and the paths that it owns in byte order. Fails with SESSION_UNKNOWN if it has ended.
   */
  sessionInfo(
    id: bigint,
    options?: ReadOptions,
  ): Promise<{ ttl: number; left: number; paths: string[] }>;

  watch(path: PathLike, options?: WatchOptions): Starting<Changes<V>>;
  /** Watches a path write by write. */
  watchWrites(path: PathLike, options?: WatchOptions): Starting<Writes<V>>;
  /** Keeps a local, typed copy of a subtree. Resolves once it is loaded. */
  mirror<T = any>(path: PathLike, options?: MirrorOptions<T>): Promise<Mirror<T>>;

  /** Whether a key or a directory exists. */
  exists(path: PathLike, options?: ReadOptions): Promise<boolean>;
  /** Undefined if there is no key. Rejects with a SyntaxError if the value is not UTF-8, and a TypeError for a directory. */
  getText(path: PathLike, options?: Omit<ReadOptions, 'encoding'>): Promise<string | undefined>;
  /** Like `getText`, with a SyntaxError if the value is not JSON. Integers from 2^53 on are BigInts. */
  getJson(path: PathLike, options?: Omit<ReadOptions, 'encoding'>): Promise<any>;
  putJson(path: PathLike, value: unknown, options?: ValueOptions): Promise<Written<V>>;
  /** Like `put`, but the same write sets the key's type or marks it as secret. */
  putTyped(
    path: PathLike,
    value: Value,
    options?: GuardOptions &
      Pick<ValueOptions, 'ttl' | 'owned' | 'parents'> & {
        /** Without it, the key keeps its type. A value that does not fit the given type is a TypeError. */
        type?: 'text' | 'number' | 'boolean' | 'null' | 'datetime';
        /** False does not remove a mark. */
        secret?: boolean;
      },
  ): Promise<Written<V>>;
  /** Marks an existing key, or a directory with all below it, so that logs, diffs and the console mask the values. */
  markSecret(path: PathLike, options?: GuardOptions): Promise<void>;
  /** Creates a key unless its path exists, and resolves with whether it was created. */
  putIfAbsent(
    path: PathLike,
    value: Value,
    options?: GuardOptions & Pick<ValueOptions, 'ttl' | 'owned' | 'session' | 'parents'>,
  ): Promise<boolean>;
  /** The same as `remove`. */
  delete(path: PathLike, options?: RemoveOptions): Promise<Replaced<V> | false>;

  /** Create a topic. If it exists, the call fails with IS_TOPIC; with `existOk`, it leaves the topic unchanged. */
  topicAdd(
    path: PathLike,
    options?: TopicSettings & GuardOptions & { existOk?: boolean; parents?: boolean },
  ): Promise<{ index: number; created: boolean }>;
  /** Change the given settings of a topic. */
  topicSet(path: PathLike, options: TopicSettings & GuardOptions): Promise<{ index: number }>;
  /** Fails with NOT_FOUND if the topic does not exist. */
  topicGet(path: PathLike, options?: ReadOptions): Promise<Topic>;
  /** The topics at and below a path, also behind mount points, sorted by path. */
  topicList(path?: PathLike, options?: ReadOptions): Promise<Topic[]>;
  /** Delete the messages before an offset, and return their number. */
  topicTrim(path: PathLike, offset: number, options?: SameTopic & GuardOptions): Promise<number>;
  /** Remove a topic with its messages and consumers. */
  topicRemove(path: PathLike, options?: SameTopic & GuardOptions): Promise<{ index: number }>;
  /** Append a message, and return its offset. Concurrent calls may be applied in any order. */
  publish(
    path: PathLike,
    value: Value | null,
    options?: MessageOptions & GuardOptions,
  ): Promise<number>;
  /** Append several messages atomically, and return the offset of the first. */
  publishMany(
    path: PathLike,
    messages: Iterable<NewMessage>,
    options?: GuardOptions,
  ): Promise<number>;
  /** The options apply to each of the publisher's requests, so an aborted signal stops it. */
  publisher(path: PathLike, options?: Omit<GuardOptions, 'encoding'>): Publisher;
  /** The messages of a topic, in order. The reader continues at another node after a failure. */
  read(path: PathLike, options?: ReaderOptions): Starting<Reader<V>>;
  /** Create or move a consumer. `offset` is that of the next message to read. */
  positionSet(
    path: PathLike,
    consumer: Path,
    offset: number,
    options?: SameTopic & GuardOptions,
  ): Promise<{ index: number }>;
  positionRemove(
    path: PathLike,
    consumer: Path,
    options?: SameTopic & GuardOptions,
  ): Promise<{ index: number }>;

  /** Make a topic the change feed of a key or directory, and return the offset of its next message. null ends that. */
  topicSource(path: PathLike, source: PathLike | null, options?: GuardOptions): Promise<number>;
  /** Publish a message later, and return the name of its timer. */
  publishLater(
    path: PathLike,
    value: Value | null,
    options: Due & MessageOptions & GuardOptions,
  ): Promise<string>;
  /** Publish messages later. This replaces a timer with the same name, unless `keepExisting`. null generates a name. */
  timerSet(
    path: PathLike,
    name: Path | null,
    messages: Iterable<NewMessage>,
    options: (Due | Schedule) & { keepExisting?: boolean } & GuardOptions,
  ): Promise<{ index: number; name: string; created: boolean }>;
  /** Fails with NOT_FOUND if the timer has fired or does not exist. */
  timerMove(path: PathLike, name: Path, options: Due & GuardOptions): Promise<{ index: number }>;
  /** Returns false if the timer has fired or does not exist. */
  timerCancel(path: PathLike, name: Path, options?: GuardOptions): Promise<boolean>;
  /** Fails with NOT_FOUND if the timer has fired or does not exist. */
  timerGet(
    path: PathLike,
    name: Path,
    options?: ReadOptions,
  ): Promise<Timer & { messages: Omit<Message<V>, 'offset' | 'time'>[] }>;
  /** The timers of a topic, sorted by name. */
  timerList(path: PathLike, options?: ReadOptions): Promise<Timer[]>;
  /** Open a named producer, and fence the previous one. All options but `signal` also apply to its publishes. */
  producer(path: PathLike, name: Path, options?: GuardOptions): Promise<Producer<V>>;
  /** The named producers of a topic, sorted by name. */
  producerList(path: PathLike, options?: ReadOptions): Promise<ProducerInfo<V>[]>;
  producerRemove(path: PathLike, name: Path, options?: GuardOptions): Promise<{ index: number }>;
  /**
   * Create a topic with 1 to 256 partitions. Repeat the call after a failure: existing partitions stay unchanged.
   * Fails with VALUE_EXISTS if the count differs.
   */
  partitionedAdd(
    path: PathLike,
    count: number,
    options?: TopicSettings & GuardOptions,
  ): Promise<{ created: boolean }>;
  /** Open a partitioned topic. Fails with NOT_FOUND if it does not exist. */
  partitioned(path: PathLike, options?: Omit<ReadOptions, 'encoding'>): Promise<Partitioned<V>>;

  /** The jobs of a topic's work queue, which is created if it is missing. */
  work(path: PathLike, consumer: Path, options?: WorkOptions): Worker<V>;
  /** The same for several pairs of a topic and a consumer. Each job comes from the first queue that has one. */
  workByPriority(queues: readonly (readonly [PathLike, Path])[], options?: WorkOptions): Worker<V>;
  /** Acknowledge a job, or a list of jobs atomically. */
  ack(jobs: Job<any> | Iterable<Job<any>>, options?: GuardOptions): Promise<{ index: number }>;
  /**
   * Create a work queue. If it exists, the call fails with IS_TOPIC; with `existOk`, it leaves the queue unchanged.
   * `declare` is like `existOk`, but fails with VALUE_EXISTS if the queue differs in a setting that you give.
   */
  queueAdd(
    path: PathLike,
    consumer: Path,
    options?: QueueSettings &
      GuardOptions & { start?: Start; existOk?: boolean; declare?: boolean },
  ): Promise<{ index: number; created: boolean }>;
  /** Change the given settings of a queue. */
  queueSet(
    path: PathLike,
    consumer: Path,
    options: QueueSettings & GuardOptions,
  ): Promise<{ index: number }>;
  /** Fails with NOT_FOUND if the queue does not exist. */
  queueGet(path: PathLike, consumer: Path, options?: ReadOptions): Promise<Queue>;
  /** Move a queue, and return its new offset. It forgets all unfinished jobs, and the dead letters from there on. */
  queueSeek(path: PathLike, consumer: Path, start: Start, options?: GuardOptions): Promise<number>;
  /** Remove a queue with its jobs and dead letters. Fails with NOT_FOUND if it does not exist, or has another id. */
  queueRemove(
    path: PathLike,
    consumer: Path,
    options?: { queueId?: number } & GuardOptions,
  ): Promise<{ index: number }>;
  /** Remove the job at an offset, in any state. Returns false if it is finished or does not exist. */
  jobCancel(
    path: PathLike,
    consumer: Path,
    offset: number,
    options?: GuardOptions,
  ): Promise<boolean>;
  /** The jobs of a queue by offset: all, or those in one state. */
  jobList(
    path: PathLike,
    consumer: Path,
    options?: { state?: JobState } & ReadOptions,
  ): Promise<JobInfo[]>;
  /** The message of a job or a dead letter, without taking it. Fails with NOT_FOUND if there is none. */
  jobRead(
    path: PathLike,
    consumer: Path,
    offset: number,
    options?: ReadOptions,
  ): Promise<Message<V>>;
  /** Retry dead letters, and return their number. */
  redrive(
    path: PathLike,
    consumer: Path,
    offset: number | 'all',
    options?: GuardOptions,
  ): Promise<number>;
  /** Delete dead letters, and return their number. */
  discard(
    path: PathLike,
    consumer: Path,
    offset: number | 'all',
    options?: GuardOptions,
  ): Promise<number>;

  /** Wait for a lock. */
  lock(path: PathLike, options?: LockOptions): Promise<Lock>;
  /** Acquire a lock if it is free, and return undefined otherwise. */
  tryLock(path: PathLike, options?: LockOptions): Promise<Lock | undefined>;
  /**
   * Campaign in an election repeatedly. Each iteration of the loop is one period as leader, and leaving the loop
   * resigns.
   */
  lead(path: PathLike, options?: LockOptions): AsyncGenerator<Lock, void>;
  /** The holders of a lock, or the leader of an election. */
  holders(path: PathLike, options?: ReadOptions): Promise<{ token: number; value: V }[]>;

  /** Run a command exactly once in a group's custom state machine. `query` sends a read-only request. */
  command(
    number: number,
    bytes: Value,
    options?: CallOptions,
  ): Promise<{ number: number; bytes: V }>;
  query(number: number, bytes: Value, options?: ReadOptions): Promise<{ number: number; bytes: V }>;

  /** The status of the node that answers, and of its group. */
  status(options?: ReadOptions): Promise<Record<string, unknown>>;

  /** A session of this store has expired, so the keys that it wrote with `owned` are gone. */
  on(event: 'lost', listener: () => void): this;
  /**
   * Closes the workers, flushes the publishers, ends the calls in flight, releases the locks and removes the owned keys.
   * It then rejects if a publisher has failed and no call has reported that yet.
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Open a store. `endpoints` is one or more `HOST:PORT`, or undefined if the key file names them. One endpoint is
 * enough, because the other nodes are discovered.
 */
export function connect(
  endpoints: string | string[] | undefined,
  options: ConnectOptions & { encoding: BufferEncoding },
): Promise<Store<string>>;
export function connect(endpoints?: string | string[], options?: ConnectOptions): Promise<Store>;

/** This bit is set in session ids that clients choose, and clear in those that the cluster assigns. */
export const WISHED: bigint;

/** The version of this package. */
export const version: string;

/** The path for a list of names, which may contain dots or be empty. */
export function joinPath(names: readonly Path[]): string;
/** The names in a path. The root has none. */
export function splitPath(path: Path): string[];

/**
 * Operations for a transaction, with the names and arguments of the store's methods. `guard`, `timeout`, `signal` and
 * `encoding` belong to the transaction.
 */
export const op: {
  get(path: PathLike): Operation<any>;
  stat(path: PathLike): Operation<any>;
  getMany(paths: PathLike[]): Operation<any[]>;
  /** One page of children. `next` is null if there are no more. */
  list(
    path: PathLike,
    options?: Omit<ListOptions, 'at' | 'types'>,
  ): Operation<{ items: Item<any>[]; next: Uint8Array | null }>;
  put(path: PathLike, value: Value, options?: ValueOptions): Operation<Written<any>>;
  putJson(path: PathLike, value: unknown, options?: ValueOptions): Operation<Written<any>>;
  delete(path: PathLike, options?: RemoveOptions): Operation<Replaced<any> | false>;
  putMany(entries: Entries): Operation<{ index: number }>;
  mkdir(path: PathLike, options?: PutOptions): Operation<Written<any>>;
  remove(path: PathLike, options?: RemoveOptions): Operation<Replaced<any> | false>;
  removeMany(paths: PathLike[], options?: RemoveOptions): Operation<{ index: number }>;
  removeRange(
    path: PathLike,
    range: Range | 'all',
    options?: Omit<RemoveOptions, 'recursive'>,
  ): Operation<Removed<any>>;
  move(from: PathLike, to: PathLike, options?: WriteOptions): Operation<{ index: number }>;
  compareAndSet(
    path: PathLike,
    expected: Expected,
    value: Value | null,
  ): Operation<Replaced<any> | false>;
  increment(path: PathLike, delta?: number | bigint): Operation<bigint>;
  touch(path: PathLike, ttl: number): Operation<{ index: number }>;
  topicGet(path: PathLike): Operation<Topic>;
  publish(path: PathLike, value: Value | null, options?: MessageOptions): Operation<number>;
  publishMany(path: PathLike, messages: Iterable<NewMessage>): Operation<number>;
  publishLater(
    path: PathLike,
    value: Value | null,
    options: Due & MessageOptions,
  ): Operation<string>;
  timerSet(
    path: PathLike,
    name: Path | null,
    messages: Iterable<NewMessage>,
    options: (Due | Schedule) & { keepExisting?: boolean },
  ): Operation<{ index: number; name: string; created: boolean }>;
  timerMove(path: PathLike, name: Path, options: Due): Operation<{ index: number }>;
  timerCancel(path: PathLike, name: Path): Operation<boolean>;
  positionSet(
    path: PathLike,
    consumer: Path,
    offset: number,
    options?: SameTopic,
  ): Operation<{ index: number }>;
  positionRemove(path: PathLike, consumer: Path, options?: SameTopic): Operation<{ index: number }>;
  /** If the worker has lost one of the jobs, the whole transaction fails with NOT_HELD. */
  ack(jobs: Job<any> | Iterable<Job<any>>): Operation<{ index: number }>;
  /** Transactions can be nested three deep. Nested conditions are also evaluated before any operation runs. */
  transaction(branches: Branches): Operation<Outcome>;
};

/** An error from a node or from the client. The call had no effect, unless the error is an OutcomeUnknownError. */
export class DongtingError extends Error {
  /** The name of the result code, such as NOT_FOUND, PARENT_DIR_NOT_EXISTS, FENCED or TIMEOUT. */
  readonly code: string;
  readonly number: number;
  /** Tells the causes of one code apart: one of `reasons`, or 0. */
  readonly reason: number;
}

/** A write that may or may not have happened. */
export class OutcomeUnknownError extends DongtingError {}

/** A part of a batch for a partitioned topic was or may have been published. */
export class PartlyPublishedError extends OutcomeUnknownError {
  /** For each message, where it is or why it has failed. */
  readonly results: (Published | Error)[];
}

/** Messages were deleted before a reader got them. The code is TRIMMED. */
export class TrimmedError extends DongtingError {
  readonly missed: number;
}

/** The numbers of the result codes, by name. */
export const codes: Readonly<Record<string, number>>;

/** The values of `DongtingError.reason`, by name. */
export * as reasons from './src/reasons.js';
