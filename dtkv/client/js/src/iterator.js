// What watches, readers and workers have in common as async iterators.

export class ClosingIterator {
  /** Each kind has its own. @returns {void | Promise<void>} */
  close() {}

  /** The loop was left. @returns {Promise<IteratorResult<any, undefined>>} */
  async return() {
    await this.close();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  async [Symbol.asyncDispose]() {
    await this.close();
  }
}
