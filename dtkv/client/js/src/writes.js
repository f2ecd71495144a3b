// Groups the events of a watch into whole writes. Pure.

/** @import { Event, Watch } from './watch.js' */

/**
 * reset: the events are the whole state at the index.
 * @typedef {{ index: number, events: Event[], reset: boolean }} Write
 */

export class Writes {
  #watch;
  /** @type {Map<string, Event> | undefined} */ #state; // that is not complete yet

  /** @param {Watch} watch @param {boolean} [initial] the watch begins with a state */
  constructor(watch, initial) {
    this.#watch = watch;
    this.#state = initial ? new Map() : undefined;
  }

  /** The next state or write. @returns {Write | undefined} */
  take() {
    for (let event; (event = this.#watch.peek()); this.#watch.take()) {
      const { type, path, index } = event;
      if (type === 'missed') this.#state = new Map();
      else if (!this.#state) return this.#entry(event);
      else if (type === 'put') this.#state.set(path, event);
      else if (type === 'remove') this.#state.delete(path);
      else {
        const events = [...this.#state.values()];
        this.#state = undefined;
        this.#watch.take();
        return { index, events, reset: true };
      }
    }
    return undefined;
  }

  /** A watch has either all events of an entry or none. Writes in other groups share their index. @param {Event} first */
  #entry({ index, before }) {
    const events = [];
    for (let event; (event = this.#watch.peek()); this.#watch.take()) {
      if (event.index !== index || event.before !== before) break;
      events.push(event);
    }
    return { index, events, reset: false };
  }
}
