// Which view an address means, and who one is.

import { key } from './api.js';
import { showChanges } from './changes.js';
import { showCluster } from './cluster.js';
import { h } from './dom.js';
import { showKeys } from './keys.js';
import { showLocks, showQuotas, showSessions, showUsage } from './lists.js';
import { showSlow } from './slow.js';
import { showTopics } from './topics.js';

/** @type {Record<string, [string, (path: string, signal: AbortSignal) => Promise<HTMLElement>]>} */
const VIEWS = {
  cluster: ['Cluster', showCluster],
  keys: ['Keys', showKeys],
  watch: ['Changes', showChanges],
  topics: ['Topics', showTopics],
  locks: ['Locks', showLocks],
  sessions: ['Sessions', showSessions],
  quotas: ['Quotas', showQuotas],
  usage: ['Usage', showUsage],
  slow: ['Slow requests', showSlow],
};

const main = /** @type {HTMLElement} */ (document.getElementById('main'));
const nav = /** @type {HTMLElement} */ (document.getElementById('nav'));
const who = /** @type {HTMLButtonElement} */ (document.getElementById('who'));
let stop = new AbortController();

function askForKey() {
  const file = h('input', {
    type: 'file',
    async onchange() {
      try {
        await key.take(file.files[0]);
        await show();
      } catch (error) {
        main.append(h('p.error', { role: 'alert' }, /** @type {Error} */ (error).message));
      }
    },
  });
  return h(
    'div.login',
    {},
    h('h1', {}, 'Sign in'),
    h(
      'p',
      {},
      'This cluster requires a client key. Choose the file that "dtctl key new" created. The browser keeps it only until you close this tab.',
    ),
    h('label', {}, 'Client key file', file),
  );
}

async function show() {
  stop.abort();
  stop = new AbortController();
  const { signal } = stop;
  const [, view = 'cluster', path = ''] = /^#\/([a-z]+)\/?(.*)$/.exec(location.hash) ?? [];
  const [title, draw] = VIEWS[view] ?? VIEWS.cluster;
  document.title = `${title} – Dongting`;
  for (const link of nav.children) {
    if (link.textContent === title) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  /** @type {HTMLElement} */ (who.parentElement).hidden = !key.known();
  main.setAttribute('aria-busy', 'true');
  /** @type {any} */
  let content;
  try {
    content = await draw(path, signal);
  } catch (error) {
    content = h(
      'div',
      {},
      h('p.error', { role: 'alert' }, /** @type {Error} */ (error).message),
      h('button', { type: 'button', onclick: show }, 'Try again'),
    );
  }
  if (signal.aborted) return;
  main.replaceChildren(content);
  main.removeAttribute('aria-busy');
}

nav.append(
  ...Object.entries(VIEWS).map(([view, [title]]) =>
    h('a', { href: `#/${view}${view === 'keys' ? '/' : ''}` }, title),
  ),
);
key.needed = (refusal) => {
  // Keep what the user may be editing. The request that failed shows its own error.
  if (!main.hasAttribute('aria-busy') && document.querySelector('textarea')) return;
  stop.abort(); // The view that asked is not shown, or ends.
  main.replaceChildren(askForKey());
  if (key.known()) main.append(h('p.error', { role: 'alert' }, refusal.message));
  main.removeAttribute('aria-busy');
};
who.addEventListener('click', () => {
  key.forget();
  show();
});
window.addEventListener('hashchange', show);
show();
