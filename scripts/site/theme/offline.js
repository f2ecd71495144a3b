// A page that was opened as a file can neither fetch the search index nor load a worker from a file.
// So both come as variables, from search_index.js.

const [SEARCH_SETUP, SEARCH_RESULT] = [0, 3];

const USERS_PAGE =
  /^(index|docs\/(start|use|operate|reference)\/|dtkv\/client\/(MANUAL|python\/index|js\/index))|\/dt_\w+\.h/;

window.__search = {
  index: Promise.resolve(window.__index),
  // What users type is text, so a hyphen or a colon is no operator.
  transform: (query) =>
    (query.match(/\w([^\s=,()]*\w)?/g) ?? []).join(' ').replace(/[-+:^~\\]/g, '\\$&'),
};
window.Worker = class extends Worker {
  constructor() {
    super(URL.createObjectURL(new Blob([window.__worker], { type: 'text/javascript' })));
    const rank = ([{ location }]) => (USERS_PAGE.test(location) ? 0 : 1);
    this.addEventListener('message', ({ data }) =>
      data.data?.items?.sort((one, other) => rank(one) - rank(other)),
    );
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

// The logo links to a folder, which a browser shows as a list of files.
for (const logo of document.querySelectorAll('a.md-logo')) {
  logo.href = new URL('index.html', logo.href).href;
}
