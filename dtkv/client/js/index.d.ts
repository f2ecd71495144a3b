// What the package offers; src/ has how. README.md shows each thing at work.
//
// Indexes, tokens, versions and times are numbers: they stay below 2^53. What may be any number of
// 64 bits is a BigInt: counters, sessions, and who wrote a node.

/** Segments joined by dots. Names that are no UTF-8 can be given as bytes. */
export type Path = string | Uint8Array;
export type Value = string | Uint8Array;

/** The children of a directory from one name to before another, compared byte by byte; or those that begin so. */
export type Range = { from?: Path; to?: Path; prefix?: never } | { prefix: Path; from?: never; to?: never };

export interface ConnectOptions {
  /** The text of a client key, as `dtctl key new` writes it. */
  key?: string;
  /** The file with a client key, instead of `key`. It is read again whenever a handshake fails. */
  keyFile?: string;
  /** Values are read as text of this encoding; else as Buffer. */
  encoding?: BufferEncoding;
  /** How long a call may take, in ms (10 000), connecting too. */
  timeout?: number;
  /** How long what this client owns outlives it, in ms (10 000); at least 1000. */
  ttl?: number;
  /** The raft group in which the tree begins (the node's first). */
  group?: number;
  /** Aborts connecting. It has no effect on the store once that is open. */
  signal?: AbortSignal;
}

/** Of any call. An option that is unknown, has the wrong type or cannot be honoured by the call is a TypeError. */
export interface CallOptions {
  /** In ms. */
  timeout?: number;
  signal?: AbortSignal;
  encoding?: BufferEncoding;
}

export interface ReadOptions extends CallOptions {
  /** Answer from what the node asked has, however old, or at most so many ms old. */
  stale?: boolean | number;
  /** Wait until this index is applied: with `stale`, to read what was written. */
  minIndex?: number;
}

export interface WriteOptions extends CallOptions {
  /** Happens only while these locks are held, whoever asks; else the error FENCED. `undefined` is a TypeError. */
  guard?: Pick<Lock, 'path' | 'token'> | Pick<Lock, 'path' | 'token'>[];
  /** Create missing directories above (true). */
  parents?: boolean;
  /** Also return what was there before. Not for putMany, removeMany, move, increment, touch and transaction. */
  previous?: boolean;
}

export interface PutOptions extends WriteOptions {
  /** A temporary node: it ends so many ms after it was put or touched last. */
  ttl?: number;
  /** A temporary node that ends with this client, at the latest `ttl` of connect after it was heard of last. */
  owned?: boolean;
  /** Replace a temporary node's value only; its time goes on running. */
  keepTtl?: boolean;
  /** Make a temporary node permanent, or a permanent one temporary. */
  convert?: boolean;
  /** A rising number is appended to the name; `path` of the result says which. */
  sequential?: boolean;
}

export interface ValueOptions extends PutOptions {
  /** It ends with that session (NOT_FOUND: it has ended), yet everybody may change it. A put without takes it out again. */
  session?: bigint;
}

export interface RemoveOptions extends WriteOptions {
  /** With all that is below. */
  recursive?: boolean;
  /** In a transaction, with many or with a range: what is not there is no failure, and counts as removed. */
  absentOk?: boolean;
}

/** All options there are, for code that passes them on. */
export type Options = ReadOptions & PutOptions & RemoveOptions;

export interface Written<V> {
  /** At which it took effect. */
  index: number;
  /** Nothing was there before. */
  created: boolean;
  /** Of `sequential`. */
  path?: string;
  /** With `previous`: the node as it was; undefined if there was none. */
  previous?: Node<V>;
}

export type Replaced<V> = Pick<Written<V>, 'index' | 'previous'>;

export interface Node<V> {
  /** null: a directory. */
  value: V | null;
  directory: boolean;
  temporary: boolean;
  lock: boolean;
}

export interface Stat<V> extends Node<V> {
  createIndex: number;
  modifyIndex: number;
  /** Counts changes, from 1. */
  version: number;
  /** Counts children that came and went. */
  childVersion: number;
  createTime: Date;
  modifyTime: Date;
  writer: bigint;
  /** The session that it ends with; 0n: none. */
  owner: bigint;
  /** In ms; 0: permanent, or as long as its session. */
  ttl: number;
  /** How long it still lives if nobody touches it, in ms. */
  left?: number;
}

export interface CountOptions extends ReadOptions {
  /** All that is below, too; a directory comes before what it holds. Not with `range`, `at` or `reverse`. */
  recursive?: boolean;
  /** Only these children. */
  range?: Range;
  /** As they were at this index, as far as the node's history reaches. */
  at?: number;
}

export interface ListOptions extends CountOptions {
  /** The last child first. */
  reverse?: boolean;
  /** So many at most. */
  limit?: number;
  /** false: names only. */
  values?: boolean;
  /** With all that stat tells. */
  meta?: boolean;
}

export type Item<V> = { name: string; path: string } & Partial<Stat<V>>;

/** The one thing that compareAndSet asks; null: nothing is there. */
export type Expected = null | { value: Value } | { version: number } | { index: number };

/** What removeRange did. With `previous`: the nodes as they were. */
export type Removed<V> = { index: number; count: number; previous?: Item<V>[] };

/**
 * How something of a node stands to what is given. Of a node that is not there each number is 0 in a comparison, and
 * none of its value holds.
 */
export type Comparison<T> = { equal: T } | { notEqual: T } | { less: T } | { greater: T };

/**
 * One question of a transaction. With `range` it is asked of each of these children of the directory; if there is
 * none, as of a node that is not there.
 */
export type Condition = { path: Path } & (
  | { exists: boolean }
  | { token: number }
  | { childVersion: number }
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
  /** The result, as the call of the same name gives it. */
  read(...reply: any[]): T;
}

export type Change<V> =
  | {
      type: 'put';
      path: string;
      /** null: a directory. */
      value: V | null;
      index: number;
      /** It was not there before. */
      created: boolean;
      /** It was there when the watch began. */
      initial: boolean;
      directory: boolean;
      temporary: boolean;
      previous?: V | null;
    }
  | { type: 'remove'; path: string; index: number; previous?: V | null }
  /** The state is complete: what came so far is exactly what is there at this index. */
  | { type: 'current'; index: number }
  /** Changes were lost. Forget what you know: the state follows, and `current`. */
  | { type: 'missed'; index: number };

export interface WatchOptions {
  /** 0: the node alone, 1: its children, too, 2: all that is below (default). */
  depth?: 0 | 1 | 2;
  /** Only these children, and what is below them; not the node at the path. */
  range?: Range;
  /** First what is there, then what changes. */
  initial?: boolean;
  /** Changes behind this index; else from now on. Not with `initial`. */
  after?: number;
  /** With the value before. */
  previous?: boolean;
  /** false: say only what changed. */
  values?: boolean;
  encoding?: BufferEncoding;
  /** Ends the watch. To end only one wait, give a signal to `next`. */
  signal?: AbortSignal;
}

export interface Changes<V> extends AsyncIterableIterator<Change<V>, undefined> {
  /** All up to here was dealt with: `after` for a watch that goes on. */
  readonly index: number | undefined;
  /** Resolves when all changes from now on will be told. */
  ready(options?: { signal?: AbortSignal }): Promise<void>;
  /** A wait that is aborted takes no change and leaves the watch open. */
  next(options?: { signal?: AbortSignal }): Promise<IteratorResult<Change<V>, undefined>>;
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface LockOptions {
  /** Who holds it, for others to see. */
  value?: Value;
  /** Several may hold it, if all want it shared. */
  shared?: boolean;
  /** So many may hold it. Not with `shared`. */
  permits?: number;
  /** How long it outlives its holder, in ms (that of connect). */
  ttl?: number;
  /** How long to wait, in ms; else for ever. For tryLock: how long to wait for the cluster's answer. */
  timeout?: number;
  /** Aborts the wait, and leaves the queue. It has no effect on a lock that was returned. */
  signal?: AbortSignal;
}

export interface Lock {
  readonly path: string;
  /** Rises with each holder. Whoever is given it can refuse a lower one. */
  readonly token: number;
  /** Aborted when the lock is lost. */
  readonly signal: AbortSignal;
  readonly held: boolean;
  release(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

type Entries = Iterable<[Path, Value]> | Record<string, Value>;

export interface Store<V = Buffer> {
  /** undefined: nothing is there; null: a directory. */
  get(path: Path, options?: ReadOptions): Promise<V | null | undefined>;
  /** The value as it was at an older index, as far as the node's history reaches. */
  getAt(path: Path, index: number, options?: ReadOptions): Promise<V | null | undefined>;
  /** All at one index. */
  getMany(paths: Path[], options?: ReadOptions): Promise<(V | null | undefined)[]>;
  /** The node with all that is known of it. */
  stat(path: Path, options?: ReadOptions): Promise<Stat<V> | undefined>;
  /** A directory's children in order of their names. */
  list(path: Path, options?: ListOptions): AsyncGenerator<Item<V>>;
  count(path: Path, options?: CountOptions): Promise<number>;
  /** What became of the nodes at and below a path between two indexes (`to` 0: now). */
  diff(path: Path, from: number, to?: number, options?: ReadOptions): AsyncGenerator<{
    type: 'created' | 'removed' | 'changed';
    path: string;
    before?: V | null;
    after?: V | null;
  }>;

  put(path: Path, value: Value, options?: ValueOptions): Promise<Written<V>>;
  /** All or none. */
  putMany(entries: Entries, options?: WriteOptions): Promise<{ index: number }>;
  /** `created` is false if the directory is there already. */
  mkdir(path: Path, options?: PutOptions): Promise<Written<V>>;
  /** false: nothing was there. */
  remove(path: Path, options?: RemoveOptions): Promise<Replaced<V> | false>;
  /** All or none. */
  removeMany(paths: Path[], options?: RemoveOptions): Promise<{ index: number }>;
  /** The values among these children, all or none; directories stay. */
  removeRange(path: Path, range: Range, options?: Omit<RemoveOptions, 'recursive'>): Promise<Removed<V>>;
  move(from: Path, to: Path, options?: WriteOptions): Promise<{ index: number }>;
  /** Put if the node is as expected, else false; a value of null removes it. `ttl`, `owned` and `sequential` are a TypeError: use a transaction. */
  compareAndSet(path: Path, expected: Expected, value: Value | null, options?: PutOptions): Promise<Replaced<V> | false>;
  /** Add to a decimal number; the sum. */
  increment(path: Path, delta?: number | bigint, options?: WriteOptions): Promise<bigint>;
  /** Let a temporary node's time begin anew. */
  touch(path: Path, ttl: number, options?: WriteOptions): Promise<{ index: number }>;
  /** All of `then` if all of `if` holds, else all of `else`; at one index. */
  transaction(branches: Branches, options?: ReadOptions & WriteOptions): Promise<Outcome>;
  /** Have all nodes of the group drop their history before an index: what is older is COMPACTED from then on. */
  forget(index: number, options?: CallOptions): Promise<{ index: number }>;

  /**
   * Open a session that ends after `ttl` ms without keepSession; its id is `WISHED | number`. SESSION_EXISTS: one of
   * that id is open; after an OutcomeUnknownError that may be this one.
   */
  openSession(number: number | bigint, ttl: number, options?: CallOptions): Promise<bigint>;
  /** Let its time begin anew. SESSION_UNKNOWN, here and below: it has ended. */
  keepSession(id: bigint, options?: CallOptions): Promise<void>;
  /** End it, with all that is attached to it. */
  closeSession(id: bigint, options?: CallOptions): Promise<{ index: number }>;
  /** How long it lives, in ms, and what it owns, in byte order. */
  sessionInfo(id: bigint, options?: ReadOptions): Promise<{ ttl: number; left: number; paths: string[] }>;

  watch(path: Path, options?: WatchOptions): Changes<V>;

  /** Wait for a lock. */
  lock(path: Path, options?: LockOptions): Promise<Lock>;
  /** The lock if it is free, else undefined. */
  tryLock(path: Path, options?: LockOptions): Promise<Lock | undefined>;
  /** Be elected, again and again: each turn of the loop is a time in office. Leaving the loop resigns. */
  lead(path: Path, options?: LockOptions): AsyncGenerator<Lock, void>;
  /** Who holds a lock, or was elected. */
  holders(path: Path, options?: ReadOptions): Promise<{ token: number; value: V }[]>;

  /** To a group's own state machine. */
  command(number: number, bytes: Value, options?: CallOptions): Promise<{ number: number; bytes: V }>;
  query(number: number, bytes: Value, options?: ReadOptions): Promise<{ number: number; bytes: V }>;

  /** What the group and the node asked say of themselves. */
  status(options?: ReadOptions): Promise<Record<string, unknown>>;

  /** The cluster has forgotten this client: what it `owned` is gone. */
  on(event: 'lost', listener: () => void): this;
  /** Ends what is in flight, releases locks, removes what is owned. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * `HOST:PORT`, several of them, or none if the key's file names them. One is enough: the others are learned.
 */
export function connect(
  endpoints: string | string[] | undefined,
  options: ConnectOptions & { encoding: BufferEncoding },
): Promise<Store<string>>;
export function connect(endpoints?: string | string[], options?: ConnectOptions): Promise<Store>;

/** Ids of sessions that programs name have this bit, those that the store gives have not. */
export const WISHED: bigint;

/** Operations for a transaction, named and called as those of a store. `guard`, `timeout`, `signal` and `encoding` belong to the transaction. */
export const op: {
  get(path: Path): Operation<any>;
  stat(path: Path): Operation<any>;
  getMany(paths: Path[]): Operation<any[]>;
  /** One page; `next` is null if that is all. */
  list(path: Path, options?: Omit<ListOptions, 'at'>): Operation<{ items: Item<any>[]; next: Uint8Array | null }>;
  put(path: Path, value: Value, options?: ValueOptions): Operation<Written<any>>;
  putMany(entries: Entries): Operation<{ index: number }>;
  mkdir(path: Path, options?: PutOptions): Operation<Written<any>>;
  remove(path: Path, options?: RemoveOptions): Operation<Replaced<any> | false>;
  removeMany(paths: Path[], options?: RemoveOptions): Operation<{ index: number }>;
  removeRange(path: Path, range: Range, options?: Omit<RemoveOptions, 'recursive'>): Operation<Removed<any>>;
  move(from: Path, to: Path, options?: WriteOptions): Operation<{ index: number }>;
  compareAndSet(path: Path, expected: Expected, value: Value | null): Operation<Replaced<any> | false>;
  increment(path: Path, delta?: number | bigint): Operation<bigint>;
  touch(path: Path, ttl: number): Operation<{ index: number }>;
  /** Three deep at most. Its conditions, too, are judged before anything is done. */
  transaction(branches: Branches): Operation<Outcome>;
};

/** What a node or the client refused. Nothing happened, unless it is an OutcomeUnknownError. */
export class DongtingError extends Error {
  /** The name in the protocol's table of codes: NOT_FOUND, PARENT_DIR_NOT_EXISTS, FENCED, TIMEOUT ... */
  readonly code: string;
  readonly number: number;
}

/** A write that may or may not have happened. */
export class OutcomeUnknownError extends DongtingError {}

/** Numbers of the codes by name. */
export const codes: Readonly<Record<string, number>>;
