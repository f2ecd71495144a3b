// One load of the page serves one user. To end it, the page empties its storage and loads again, so no
// dialog, cache, timer or request can outlive that user's sign-in.

// Consoles of several clusters may share an origin behind a proxy.
const PREFIX = `dongting${location.pathname.replace(/\/[^/]*$/, '')}-`;

const ending = new AbortController();

/** Ends with this load of the page. */
export const visit = ending.signal;

/** What the tab keeps across a reload. No other module uses the browser's storage. */
export const storage = {
  /** @param {string} name */
  get: (name) => sessionStorage.getItem(PREFIX + name),
  /** @param {string} name @param {string} text */
  set(name, text) {
    if (!visit.aborted) sessionStorage.setItem(PREFIX + name, text);
  },
  /** @param {string} name */
  remove: (name) => sessionStorage.removeItem(PREFIX + name),
  names: () =>
    Object.keys(sessionStorage)
      .filter((name) => name.startsWith(PREFIX))
      .map((name) => name.slice(PREFIX.length)),
};

/** End the visit, and begin the next. @param {(name: string) => boolean} [isKept] which items of the storage stay */
export function restart(isKept = () => false) {
  if (visit.aborted) return;
  ending.abort();
  for (const name of storage.names()) if (!isKept(name)) storage.remove(name);
  // A node that hangs delays the reload.
  document.body.hidden = true;
  // The address names a key of the user who has left.
  if (!isKept('key')) window.history.replaceState(null, '', location.pathname);
  document.querySelectorAll('dialog, main, #toasts > *, #account').forEach((part) => part.remove());
  location.reload();
}

// The Back button can bring back a page whose user has signed out since.
window.addEventListener('pageshow', (event) => event.persisted && restart(() => true));

/** @param {number} ms @returns {Promise<void>} */
export const sleep = (ms) =>
  new Promise((done) => {
    setTimeout(done, ms);
  });
