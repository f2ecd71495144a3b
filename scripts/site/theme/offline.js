// A page that was opened as a file can neither fetch the search index nor load a worker from a file.
// So both come as variables, from search_index.js.

window.__search = { index: Promise.resolve(window.__index) };
window.Worker = class extends Worker {
  constructor() {
    super(URL.createObjectURL(new Blob([window.__worker], { type: 'text/javascript' })));
  }
};
