// Merges the streams of several groups into one watch (docs/design/sharding.md). Pure. C and Python have the same module.
//
// The watched tree is divided into parts, and each group that has some gets a lane: a stream, and a queue of what has
// come from it. The nodes say how the parts change. A lane whose parts change is replaced by a new one, which begins
// where the old one was taken to. So the parts always describe exactly what has been taken, and are the cursor.
//
// A lane is held when its node has come to an entry that may concern a part of another lane. It continues once that
// lane has caught up with the present, or has handed the part over.
//
// A write with a tie begins a gathering. The merge then takes only from the lanes that have entries missing, and gives
// all as one write when none is. A state of several groups ends in the same way.

import { Position } from './watch_cursor.js';
import { Gathering } from './watch_gather.js';

/** @import { Part, Parts } from './watch_cursor.js' */
/** @import { Missing, Settled, Tie } from './watch_gather.js' */
/** @import { Event } from './watch.js' */

/**
 * News: what a node says about a part; without a place, the part above has taken it over.
 * Stop: how a stream ends. With a path, the lane is held.
 * Piece: something that waits in a lane. While there are several parts, 'writes' has at most one write. With it,
 * everything up to `reached` has come. `serial` is the order of arrival.
 * @typedef {{ path: string, place?: Part }} News
 * @typedef {{ news: News[], path?: string, isMove?: boolean }} Stop
 * @typedef {{ kind: 'writes' | 'state' | 'end', events: Event[], reached?: number, stop?: Stop, serial: number }} Piece
 * @typedef {Omit<Piece, 'events'> & { events: (Event | Tie)[] }} Queued
 * @typedef {'finding' | 'loading' | 'live'} Phase the groups are being found; so is their state; changes flow
 */

// So often a node may answer that a part is not there yet. A part that is moving is awaited for ever.
const PATIENCE_FINDING = 20; // a quarter of a second; then the groups are looked for again
const PATIENCE_MOUNTING = 45; // three seconds for the last step of a mount or an unmount

/** @param {string} path */
const parent = (path) => path.slice(0, Math.max(path.lastIndexOf('.'), 0));

/** @template T @param {T[]} items @param {(item: T) => number} key @returns {T | undefined} */
const least = (items, key) => items.reduce((a, b) => (key(b) < key(a) ? b : a), items[0]);

export class Lane {
  /** @type {Queued[]} */ queue = [];
  /** @type {number | undefined} */ horizon = undefined; // the group's index when the stream was opened
  /** @type {Stop | undefined} */ hold = undefined; // what it waits for
  hasGiven = false; // something has been taken
  isAway = false; // set by its stream: the group does not answer
  /** @type {Settled} */ settled = { index: 0, ticket: 0, isInDoubt: false }; // set by its stream
  isClosed = false;

  /** @param {number} group @param {Parts} parts @param {Phase} phase @param {number} passed @param {boolean} isSequel */
  constructor(group, parts, phase, passed, isSequel) {
    const indexes = [...parts.values()].map(({ index }) => index ?? 0);
    this.group = group; // 0: the stream has to find the watched path
    this.after = phase === 'live' ? Math.min(...indexes) : undefined;
    this.wantsState = phase === 'loading'; // its state has not been taken completely
    this.passed = passed; // it is not to be held before the entries up to this index
    this.isSequel = isSequel; // it continues a watch that was running
    this.rank = Math.min(...[...parts.keys()].map(({ length }) => length)); // higher directories come first
    this.reached = this.after; // everything up to this index has been taken
  }

  /** Whether all entries with tickets up to this one have been taken. */
  hasSettled(ticket = Infinity) {
    return ticket <= this.settled.ticket && (this.reached ?? 0) >= this.settled.index;
  }
}

export class Merge {
  /** @type {Map<number, Lane>} */ lanes = new Map(); // by group
  /** @type {Phase} */ phase = 'finding';
  /** @type {Gathering | undefined} */ gathering = undefined;
  /** @type {Set<Lane>} */ #awaited = new Set(); // by the gathering
  /** @type {Map<number, string[]>} */ #near = new Map(); // the paths for `near`, by group
  #serial = 0;

  /** @param {string} top @param {Parts | undefined} parts @param {boolean} initial */
  constructor(top, parts, initial) {
    this.top = top;
    /** Replaced as a whole. @type {Parts} */
    this.parts = parts ?? new Map([[top, { group: 0, index: null }]]);
    if (initial || parts) this.phase = initial ? 'loading' : 'live';
    this.#reopen([], false);
  }

  /** Up to where everything has been given. Undefined until the watch has begun, and while a state is coming. */
  position() {
    if (this.gathering) return this.gathering.before;
    return this.phase === 'live' ? this.#position() : undefined;
  }

  /** Whether there is a position. */
  isLive() {
    return this.phase === 'live' && !(this.gathering && !this.gathering.before);
  }

  /** A lane for which the gathering may have to wait long. */
  obstacle() {
    if (!this.gathering) return undefined;
    return [...this.#awaited].find(
      ({ queue, isAway, settled }) => !queue.length && (isAway || settled.isInDoubt),
    );
  }

  /** Whether every later write will come. */
  hasBegun() {
    return this.phase === 'live' || this.#isFound();
  }

  /** @param {Lane} lane */
  pathOf(lane) {
    return [...this.parts.keys()].filter((path) => this.#groupAt(path) === lane.group).sort()[0];
  }

  /** Forget the parts. A watch that had begun continues with the state. */
  restart() {
    this.#close([...this.lanes.keys()]);
    this.parts = new Map([[this.top, { group: 0, index: null }]]);
    this.gathering = undefined;
    if (this.phase === 'live') this.phase = 'loading';
    this.#reopen([]);
  }

  /** The parts of a lane, and those directly below them. @param {Lane} lane */
  near({ group }) {
    const paths = this.#near.get(group) ?? [];
    return paths.map((path) => /** @type {[string, Part]} */ ([path, this.parts.get(path)]));
  }

  /** The option `parts`. @param {Lane} lane */
  request(lane) {
    if (this.parts.size === 1) return [lane.passed, [this.top, lane.group, null]];
    const parts = this.near(lane).map(([path, { group, index }]) => [path, group, index]);
    return [lane.passed, ...parts];
  }

  /** @param {Lane} lane */
  patience(lane) {
    if (this.phase !== 'live') return PATIENCE_FINDING;
    const isMounting = this.near(lane).some(
      ([path, { index }]) => index === 0 && path !== this.top,
    );
    return isMounting ? PATIENCE_MOUNTING : Infinity;
  }

  /**
   * A node of a group serves the lane. False: the watch has to restart.
   * @param {Lane} lane @param {number} group @param {number} index @param {News[]} news
   * @param {boolean} anew it begins with the state
   */
  opened(lane, group, index, news, anew) {
    if (anew && lane.hasGiven) return false;
    if (anew) lane.queue = [];
    else if (!lane.wantsState) lane.reached ??= index;
    lane.horizon = index;
    lane.isAway = false;
    if (group !== lane.group && !this.#rename(lane, group)) return true;
    if (news.length && !this.#change(news, lane, false)) return false;
    if (this.phase === 'finding' && this.#isFound()) this.phase = 'live';
    return true;
  }

  /**
   * Queue whole writes, or a part of the state.
   * @param {Lane} lane @param {Piece['kind']} kind @param {(Event | Tie)[]} events
   * @param {number} [reached] @param {Stop} [stop]
   */
  add(lane, kind, events, reached, stop) {
    const serial = ++this.#serial;
    let start = 0;
    const splits = kind === 'writes' && (this.parts.size > 1 || stop || this.gathering);
    for (let at = 1; splits && at < events.length; at++) {
      const { index } = events[start];
      if (events[at].index === index) continue;
      lane.queue.push({ kind, events: events.slice(start, at), reached: index, serial });
      start = at;
    }
    lane.queue.push({ kind, events: start ? events.slice(start) : events, reached, stop, serial });
  }

  /**
   * The next piece. Its events have indexes of the watched path's group. 'end' comes once for all lanes.
   * @returns {Piece | undefined}
   */
  take() {
    for (;;) {
      if (this.parts.size > 1) this.#release();
      if (this.gathering && !this.#lacksEntries(this.gathering)) {
        return this.#endGathering(this.gathering);
      }
      const lane = this.#choose();
      if (!lane) return undefined;
      const piece = this.#takeFrom(lane);
      if (this.gathering?.before) {
        this.gathering.keep(piece.events);
        return { ...piece, events: [] };
      }
      if (piece.kind !== 'end') return piece;
      lane.wantsState = false;
      if (![...this.lanes.values()].some(({ wantsState }) => wantsState)) {
        this.phase = 'live';
        if (this.parts.size === 1) return { ...piece, reached: this.#position().index() };
        this.gathering = new Gathering();
      }
    }
  }

  #position() {
    const reached = new Map();
    for (const [group, lane] of this.lanes) reached.set(group, lane.reached);
    return new Position(this.top, this.parts, reached);
  }

  #isFound() {
    return [...this.lanes.values()].every(({ horizon }) => horizon !== undefined);
  }

  /** @param {string} path */
  #hasLane(path) {
    return path === this.top || Boolean(this.parts.get(path)?.group);
  }

  /** The group of the lane that covers a path. @param {string} path */
  #groupAt(path) {
    let at = path;
    while (at.length > this.top.length && !this.#hasLane(at)) at = parent(at);
    return /** @type {Part} */ (this.parts.get(at.length > this.top.length ? at : this.top)).group;
  }

  /** @param {string} path */
  #laneAt(path = this.top) {
    return /** @type {Lane} */ (this.lanes.get(this.#groupAt(path)));
  }

  /** The lane whose first piece is to be taken next. */
  #choose() {
    const lanes = [...(this.gathering ? this.#awaited : this.lanes.values())];
    let ready = lanes.filter(({ queue }) => queue.length);
    if (this.phase !== 'live') {
      if (!this.#isFound()) return undefined;
      const first = least(
        lanes.filter(({ wantsState }) => wantsState),
        ({ rank }) => rank,
      );
      ready = ready.filter((lane) => lane === first || !(lane.wantsState || lane.queue[0].stop));
    }
    return least(ready, ({ queue }) => queue[0].serial);
  }

  /** @param {Lane} lane */
  #takeFrom(lane) {
    const queued = /** @type {Queued} */ (lane.queue.shift());
    const ties = queued.events.filter((event) => event.type === 'tie');
    if (ties.length) {
      queued.events = queued.events.filter(({ type }) => type !== 'tie');
      // With a single part, the other entries of a transaction were before the watch began,
      // unless it takes the part away.
      if (this.phase === 'live' && (this.parts.size > 1 || queued.stop)) {
        this.gathering ??= new Gathering(this.#position());
      }
      for (const tie of ties) this.gathering?.note(lane.group, tie);
    }
    const piece = /** @type {Piece} */ (queued);
    lane.hasGiven = true;
    lane.reached = piece.reached ?? lane.reached;
    if (this.parts.size > 1) this.#label(lane, piece);
    if (piece.stop) this.#stop(lane, piece.stop);
    return piece;
  }

  /**
   * The lanes that may still hand a part over to the group of an entry that its own lane does not bring.
   * @param {Missing} entry
   */
  #givers({ group, source, isSought }) {
    return [...this.lanes.values()]
      .filter((lane) => !group || (lane.group !== source && lane.group !== group))
      .filter((lane) => !(isSought && lane.hasSettled(lane.horizon)));
  }

  /**
   * Forget the missing entries that will not come, and find the lanes that the others need.
   * @param {Gathering} gathering @returns {boolean}
   */
  #lacksEntries(gathering) {
    let [isSeeking, mustSeek] = [false, false];
    this.#awaited = new Set();
    for (const [key, entry] of gathering.missing) {
      const own = entry.group ? this.lanes.get(entry.group) : undefined;
      if (own && !own.hasSettled(entry.ticket)) {
        this.#awaited.add(own);
        continue;
      }
      const lanes = this.#givers(entry);
      for (const lane of lanes) this.#awaited.add(lane);
      if (!lanes.length) gathering.missing.delete(key);
      else if (entry.isSought) isSeeking = true;
      else mustSeek = true;
    }
    if (mustSeek && !isSeeking) {
      // New streams say what the present is.
      for (const entry of gathering.missing.values()) entry.isSought = true;
      this.#reopen(this.#close([...this.lanes.keys()]));
      return this.#lacksEntries(gathering);
    }
    // A held lane needs the lane that it waits for.
    for (const { hold } of this.#awaited) if (hold) this.#awaited.add(this.#laneAt(hold.path));
    return gathering.missing.size > 0;
  }

  /** @param {Gathering} gathering @returns {Piece} */
  #endGathering({ before, events }) {
    const reached = this.#position().index();
    this.gathering = undefined;
    for (const event of events) event.index = reached;
    return { kind: before ? 'writes' : 'end', events, reached, serial: this.#serial };
  }

  /** Another group's index would be a wrong position for a program that saves it. @param {Lane} lane @param {Piece} piece */
  #label(lane, { events }) {
    const { group, index } = /** @type {Part} */ (this.parts.get(this.top));
    if (!events.length || (lane.group === group && events[0].index > (index ?? 0))) return;
    const label = this.#position().index();
    for (const event of events) event.index = label;
  }

  /** @param {Lane} lane @param {Stop} stop */
  #stop(lane, stop) {
    if (stop.path === undefined) {
      this.#change(stop.news, lane, true);
      return;
    }
    lane.hold = stop;
    const other = this.#laneAt(stop.path);
    if (!other.hold) this.#reopen(this.#close([other.group])); // Its new stream says what the present is.
  }

  /** Whether a held lane waits, through other held lanes, for one that can continue. @param {Lane} lane */
  #willContinue(lane) {
    for (let left = this.lanes.size; left > 0 && lane.hold; left--) {
      lane = this.#laneAt(lane.hold.path);
    }
    return !lane.hold;
  }

  /** Let the held lanes continue that have nothing more to wait for. */
  #release() {
    for (const lane of [...this.lanes.values()]) {
      if (!lane.hold) continue;
      const other = this.#laneAt(lane.hold.path);
      // Nested mount points are removed from the inside, so the other lane may have to wait itself.
      if (!lane.hold.isMove && other.hold && this.#willContinue(other)) continue;
      // Indexes rise across a move, so a lane that is held at a higher one has nothing to hand over.
      const goal = (other.hold ? lane.reached : other.horizon) ?? Infinity;
      // A transaction that removes a mount point may have yet to commit in the other group.
      const isFinal =
        lane.hold.isMove || other.hold || other.hasSettled(goal) || other.settled.isInDoubt;
      if (((other.reached ?? 0) >= goal && isFinal) || (other.isAway && !lane.hold.isMove)) {
        lane.passed = (lane.reached ?? 0) + 1;
        this.#reopen(this.#close([lane.group]));
      }
    }
  }

  /**
   * The watched path has been found in a group. False: that group has a lane already, so both are replaced.
   * @param {Lane} lane @param {number} group
   */
  #rename(lane, group) {
    const isNew = !this.lanes.has(group);
    const closed = isNew ? [] : this.#close([lane.group, group]);
    const { index } = /** @type {Part} */ (this.parts.get(this.top));
    this.parts = new Map(this.parts).set(this.top, { group, index });
    if (isNew) {
      this.lanes.delete(lane.group);
      this.lanes.set((lane.group = group), lane);
    }
    this.#reopen(closed);
    return isNew;
  }

  /**
   * Apply what a node has said about parts. False: that concerns a state which has been taken in part.
   * @param {News[]} news @param {Lane} source @param {boolean} hasStopped
   */
  #change(news, source, hasStopped) {
    const touched = new Set([source.group]);
    let replacesSource = hasStopped;
    for (const { path, place } of news) {
      if (place && this.parts.get(path)?.group === place.group) continue;
      touched
        .add(this.#groupAt(path))
        .add(this.#groupAt(parent(path)))
        .add(place?.group ?? source.group);
      replacesSource ||= place?.group === source.group;
    }
    if (!replacesSource) touched.delete(source.group);
    const groups = [...touched].filter((group) => this.lanes.has(group));
    if (this.phase === 'loading' && groups.some((group) => this.lanes.get(group)?.hasGiven)) {
      return false;
    }
    const closed = this.#close(groups);
    this.parts = new Map(this.parts);
    for (const { path, place } of news) {
      if (place) this.parts.set(path, place);
      else if (path !== this.top) this.parts.delete(path);
    }
    this.#reopen(closed);
    return true;
  }

  /** Drop lanes with all that waits in them. Their parts keep how far they have been taken. @param {number[]} groups */
  #close(groups) {
    if (this.phase === 'live' && groups.length) {
      const position = this.#position();
      this.parts = new Map(this.parts);
      for (const [path, { group }] of position.parts) {
        if (groups.includes(group)) this.parts.set(path, { group, index: position.index(path) });
      }
    }
    return groups.map((group) => {
      const lane = /** @type {Lane} */ (this.lanes.get(group));
      this.lanes.delete(group);
      lane.isClosed = true;
      return lane;
    });
  }

  /** Give each group that has parts a lane, and no other. @param {Lane[]} closed */
  #reopen(closed, isSequel = this.phase === 'live') {
    this.#near.clear();
    for (const path of this.parts.keys()) {
      for (const group of new Set([this.#groupAt(path), this.#groupAt(parent(path))])) {
        const paths = this.#near.get(group) ?? [];
        paths.push(path);
        this.#near.set(group, paths);
      }
    }
    /** @type {Map<number, Parts>} */
    const wanted = new Map();
    for (const [path, part] of this.parts) {
      if (this.#hasLane(path)) {
        wanted.set(part.group, (wanted.get(part.group) ?? new Map()).set(path, part));
      }
    }
    this.#close([...this.lanes.keys()].filter((group) => !wanted.has(group)));
    for (const [group, parts] of wanted) {
      if (this.lanes.has(group)) continue;
      const passed = closed.find((lane) => lane.group === group)?.passed ?? 0;
      this.lanes.set(group, new Lane(group, parts, this.phase, passed, isSequel));
    }
  }
}
