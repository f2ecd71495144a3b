// Which view an address means, and who one is.

import { key, restartWith } from './api.js';
import { showBanner } from './banner.js';
import { showChanges } from './changes.js';
import { showCluster } from './cluster.js';
import { blank, button, h, icon, stored } from './dom.js';
import { home, identity, learnMe, me } from './home.js';
import { showKeys } from './keys.js';
import { showLocks, showQuotas, showSessions, showUsage } from './lists.js';
import { LATE_MS } from './live.js';
import { showQueues } from './queues.js';
import { signIn } from './sign-in.js';
import { showSlow } from './slow.js';
import { showTopics } from './topics.js';
import { restart, storage, visit } from './visit.js';

/** @type {Record<string, [string, (path: string, signal: AbortSignal) => Promise<HTMLElement>]>} */
const VIEWS = {
  cluster: ['Cluster', showCluster],
  keys: ['Keys', showKeys],
  watch: ['Changes', showChanges],
  topics: ['Topics', showTopics],
  queues: ['Queues', showQueues],
  locks: ['Locks', showLocks],
  sessions: ['Sessions', showSessions],
  quotas: ['Quotas', showQuotas],
  usage: ['Usage', showUsage],
  slow: ['Slow requests', showSlow],
};

/** Whether the principal has a permission that a view needs. @type {Record<string, () => boolean>} */
const IS_OF_USE = {
  watch: () => me.watch.length > 0,
  sessions: () => me.operate,
  usage: () => me.operate,
  slow: () => me.operate,
};

const main = /** @type {HTMLElement} */ (document.getElementById('main'));
const nav = /** @type {HTMLElement} */ (document.getElementById('nav'));
const who = /** @type {HTMLButtonElement} */ (document.getElementById('who'));
let stop = new AbortController();

const account = new AbortController(); // Ends when the node asks for a sign-in.
/** @type {string | null} */
let shownHash = null;

/** The outline of each view's icon. @type {Record<string, string>} */
const ICONS = {
  cluster: 'M2 2.5h12v4H2zM2 9.5h12v4H2zM4.5 4.5h.1M4.5 11.5h.1',
  keys: 'M3 2v10h4M3 6h4M9 4.5h5v3H9zM9 10.5h5v3H9z',
  watch: 'M1.5 8h3l2-5 3 10 2-5h3',
  topics: 'M2 4h12v9H2zM2 4l6 5 6-5',
  queues: 'M2 4v8M5 4v8M8 8h6M11.5 5.5L14 8l-2.5 2.5',
  locks: 'M3.5 7h9v7h-9zM5.5 7V4.5a2.5 2.5 0 0 1 5 0V7',
  sessions: 'M8 2a2.5 2.5 0 1 0 .01 0M3 14a5 5 0 0 1 10 0',
  quotas: 'M8 2a6 6 0 1 0 .01 0M8 2v6h6',
  usage: 'M3 14V9M8 14V2M13 14V6',
  slow: 'M8 2a6 6 0 1 0 .01 0M8 5v3l2.5 2',
};

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Show the principal's name, and the views that it can use. @param {string} current */
function showAccount(current) {
  if (me.principal) {
    element('principal').replaceChildren('Signed in as ', h('strong', {}, stored(me.principal)));
  }
  Object.keys(VIEWS).forEach((view, at) =>
    Object.assign(nav.children[at], {
      href: `#/${view}${view === 'keys' ? `/${home()}` : ''}`,
      hidden: view !== current && IS_OF_USE[view]?.() === false,
      ariaCurrent: view === current ? 'page' : null,
    }),
  );
  centerCurrent();
}

function centerCurrent() {
  const link = /** @type {HTMLElement} */ (nav.querySelector('[aria-current]'));
  nav.scrollLeft = link.offsetLeft - (nav.clientWidth - link.offsetWidth) / 2;
  markOverflow();
}

const keepScroll = () =>
  shownHash === null || storage.set(`scroll${shownHash}`, `${main.scrollTop}`);

async function show() {
  if (account.signal.aborted) return;
  stop.abort();
  stop = new AbortController();
  const { signal } = stop;
  const { hash } = location;
  const [, asked = '', path = ''] = /^#\/([a-z]+)\/?(.*)$/.exec(hash) ?? [];
  const view = Object.hasOwn(VIEWS, asked) ? asked : 'cluster';
  const [title, draw] = VIEWS[view];
  document.title = `${title} – Dongting`;
  showAccount(view);
  /** @type {HTMLElement} */ (who.parentElement).hidden = !key.known();
  main.setAttribute('aria-busy', 'true');
  // The last view has stopped refreshing, so it must not stay for long.
  const late = setTimeout(() => {
    if (signal.aborted) return;
    keepScroll();
    shownHash = null;
    main.replaceChildren(blank(title, h('p', {}, 'Waiting for the node…')));
  }, LATE_MS);
  await learnMe(signal);
  if (signal.aborted || location.hash !== hash) return; // `hashchange` comes later than the change.
  if (!me.isKnown) identity.addEventListener('known', show, { signal });
  if (asked === '' && !me.operate) {
    location.replace(`#/keys/${home()}`);
    return;
  }
  showAccount(view);
  /** @type {any} */
  let content;
  try {
    const needed = view === 'watch' ? 'watch' : 'operate';
    content =
      IS_OF_USE[view]?.() === false
        ? blank(title, h('p', {}, `This view needs the permission ${needed}.`))
        : await draw(path, signal);
  } catch (error) {
    content = blank(
      `${title} cannot be shown`,
      h('p.error', { role: 'alert' }, /** @type {Error} */ (error).message),
      button('Try again', show),
    );
  }
  clearTimeout(late);
  if (signal.aborted) return;
  keepScroll();
  shownHash = location.hash;
  main.replaceChildren(content);
  main.scrollTop = Number(storage.get(`scroll${shownHash}`));
  main.removeAttribute('aria-busy');
}

nav.append(...Object.entries(VIEWS).map(([view, [title]]) => h('a', {}, icon(ICONS[view]), title)));
/** On a narrow screen the navigation scrolls, and an arrow marks each side that has more. */
function markOverflow() {
  nav.classList.toggle('more-before', nav.scrollLeft > 1);
  nav.classList.toggle('more-after', nav.scrollLeft + nav.clientWidth < nav.scrollWidth - 1);
}
nav.addEventListener('scroll', markOverflow);
new ResizeObserver(centerCurrent).observe(nav);
key.needed = (refusal) => {
  if (account.signal.aborted) return;
  if (key.known() || me.isKnown) {
    restartWith('refusal', refusal.message);
    return;
  }
  account.abort();
  main.replaceChildren(signIn(storage.get('refusal') ?? ''));
  main.removeAttribute('aria-busy');
  storage.remove('refusal');
};
visit.addEventListener('abort', () => account.abort());
account.signal.addEventListener('abort', () => stop.abort());
who.addEventListener('click', () => restart());
// The fragment of the address names the view, so this link must not change it.
document.querySelector('.skip')?.addEventListener('click', (event) => {
  event.preventDefault();
  main.focus();
});
window.addEventListener('hashchange', show);
window.addEventListener('pagehide', keepScroll);
showBanner(element('banner'), account.signal);
show();
