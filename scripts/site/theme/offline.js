// A page that was opened as a file can neither fetch the search index nor load a worker from a file.
// So both come as variables, from search_index.js.

const [SEARCH_SETUP, SEARCH_RESULT] = [0, 3];

window.__search = { index: Promise.resolve(window.__index) };
window.Worker = class extends Worker {
  constructor() {
    super(URL.createObjectURL(new Blob([window.__worker], { type: 'text/javascript' })));
  }

  // The theme keeps only its newest message while it waits for an answer. If the first query had to
  // wait for the worker to start, an early keystroke would replace the message that has the index.
  postMessage(message) {
    this.hasIndex ||= message.type === SEARCH_SETUP;
    const data = { type: SEARCH_RESULT, data: { items: [] } };
    if (this.hasIndex) super.postMessage(message);
    else queueMicrotask(() => this.dispatchEvent(new MessageEvent('message', { data })));
  }
};
