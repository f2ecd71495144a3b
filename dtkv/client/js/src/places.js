// Which subtree lives in which group, as far as nodes said. Only a help: who is asked for what lives elsewhere says so.

/**
 * How many ms to wait for a subtree that is changing groups. The switch usually takes tens of ms. The pause grows
 * slowly, so that a client oversleeps the switch by only a fraction of the time that it has already waited.
 * @param {number} pauses earlier ones
 */
export const movePause = (pauses) => Math.min(4 + (pauses * pauses) / 8, 250);

/** A remembered group that is unavailable for so many ms may have lost the subtree. */
export const DOUBT_MS = 1000;

export class Places {
  /** @type {Map<string, number>} */ #mounts = new Map();

  /**
   * The group in which all these paths live, or else the one in which their ways part; 0: that of the client.
   * @param {string[]} paths
   */
  locate(paths) {
    if (!this.#mounts.size || !paths.length) return 0;
    const [first, ...others] = paths.map((path) => this.#way(path));
    const last = first[first.length - 1];
    if (others.every((way) => way[way.length - 1] === last)) return last;
    const parting = first.findIndex((group, depth) => others.some((way) => way[depth] !== group));
    return parting < 0 ? last : first[parting - 1];
  }

  /** 0, and then the groups of the mount points at and above a path, from the top down. @param {string} path */
  #way(path) {
    const way = [];
    for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
      const group = this.#mounts.get(path.slice(0, end));
      if (group) way.push(group);
    }
    return [0, ...way.reverse()];
  }

  /**
   * A node said that a subtree lives in another group; 0: it has left that one.
   * @param {string} mount @param {number} group
   */
  learn(mount, group) {
    for (const path of this.#mounts.keys()) {
      if (path === mount || path.startsWith(mount + '.')) this.#mounts.delete(path);
    }
    if (group) this.#mounts.set(mount, group);
  }

  /** Forget all that leads to a group. @param {number} group */
  forget(group) {
    for (const [path, other] of this.#mounts) if (other === group) this.#mounts.delete(path);
  }
}
