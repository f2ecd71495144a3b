// Which view an address means, and who one is.

import { ask, key } from './api.js';
import { showBanner } from './banner.js';
import { showChanges } from './changes.js';
import { showCluster } from './cluster.js';
import { blank, button, h, icon, stored } from './dom.js';
import { showKeys } from './keys.js';
import { showLocks, showQuotas, showSessions, showUsage } from './lists.js';
import { signIn } from './sign-in.js';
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

let account = new AbortController(); // Ends what runs for whoever is signed in.
/** @type {string | null} */
let shownHash = null;

/** The outline of each view's icon. @type {Record<string, string>} */
const ICONS = {
  cluster: 'M2 2.5h12v4H2zM2 9.5h12v4H2zM4.5 4.5h.1M4.5 11.5h.1',
  keys: 'M3 2v10h4M3 6h4M9 4.5h5v3H9zM9 10.5h5v3H9z',
  watch: 'M1.5 8h3l2-5 3 10 2-5h3',
  topics: 'M2 4h12v9H2zM2 4l6 5 6-5',
  locks: 'M3.5 7h9v7h-9zM5.5 7V4.5a2.5 2.5 0 0 1 5 0V7',
  sessions: 'M8 2a2.5 2.5 0 1 0 .01 0M3 14a5 5 0 0 1 10 0',
  quotas: 'M8 2a6 6 0 1 0 .01 0M8 2v6h6',
  usage: 'M3 14V9M8 14V2M13 14V6',
  slow: 'M8 2a6 6 0 1 0 .01 0M8 5v3l2.5 2',
};

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Start again after signing in or out. */
async function begin() {
  account.abort();
  account = new AbortController();
  const { signal } = account;
  element('principal').replaceChildren();
  showBanner(element('banner'), signal);
  show();
  if (!key.known()) return;
  const name = await ask('GET', 'keys/@access/self?stale', { signal }).then(
    (answer) => answer.text(),
    () => '',
  );
  if (name) element('principal').replaceChildren('Signed in as ', h('strong', {}, stored(name)));
}

const keepScroll = () => sessionStorage.setItem(`dongting-scroll${shownHash}`, `${main.scrollTop}`);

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
  const current = /** @type {HTMLElement} */ (nav.querySelector('[aria-current]'));
  nav.scrollLeft = current.offsetLeft - (nav.clientWidth - current.offsetWidth) / 2;
  /** @type {HTMLElement} */ (who.parentElement).hidden = !key.known();
  main.setAttribute('aria-busy', 'true');
  /** @type {any} */
  let content;
  try {
    content = await draw(path, signal);
  } catch (error) {
    content = blank(
      `${title} cannot be shown`,
      h('p.error', { role: 'alert' }, /** @type {Error} */ (error).message),
      button('Try again', show),
    );
  }
  if (signal.aborted) return;
  if (shownHash !== null) keepScroll();
  shownHash = location.hash;
  main.replaceChildren(content);
  main.scrollTop = Number(sessionStorage.getItem(`dongting-scroll${shownHash}`));
  main.removeAttribute('aria-busy');
}

nav.append(
  ...Object.entries(VIEWS).map(([view, [title]]) =>
    h('a', { href: `#/${view}${view === 'keys' ? '/' : ''}` }, icon(ICONS[view]), title),
  ),
);
/** On a narrow screen the navigation scrolls, and an arrow marks each side that has more. */
function markOverflow() {
  nav.classList.toggle('more-before', nav.scrollLeft > 1);
  nav.classList.toggle('more-after', nav.scrollLeft + nav.clientWidth < nav.scrollWidth - 1);
}
nav.addEventListener('scroll', markOverflow);
new ResizeObserver(markOverflow).observe(nav);
key.needed = (refusal) => {
  if (main.querySelector('form.login') && !main.hasAttribute('aria-busy')) return;
  stop.abort(); // The view that asked is not shown, or ends. Unsaved edits stay in the tab.
  account.abort();
  element('banner').replaceChildren();
  delete element('banner').dataset.text;
  main.replaceChildren(signIn(key.known() ? refusal.message : '', begin));
  main.removeAttribute('aria-busy');
};
who.addEventListener('click', () => {
  key.forget();
  begin();
});
window.addEventListener('hashchange', show);
window.addEventListener('pagehide', keepScroll);
begin();
