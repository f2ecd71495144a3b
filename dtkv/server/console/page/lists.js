// Locks, sessions, quotas and usage: a live table each.

import { get } from './api.js';
import { button, h, row, stored, table, terms, titled } from './dom.js';
import { count, inOrder, moment, shown, size, span } from './format.js';
import { listAll, me } from './home.js';
import { live } from './live.js';
import { ownerLabel, sessionOwner, writerLabel } from './writers.js';

const PAGE = 256; // All partitions of a topic fit on one page.
const GROUPS_MAX = 100; // Those that the list of sessions asks before it offers more.
const HELD_MAX = 3; // The keys that the list of sessions shows for each.
const DETAIL_MS = 10000; // How long a cell that needs a request of its own stays as it is.
const DETAILS_MAX = 20000;

/** @param {string} path */
export const link = (path) =>
  h('a', { href: `#/keys/${path}` }, stored(shown(path.replace(/\/$/, ''))));

/** A mounted subtree that a list lacks. @param {any} gap */
const leftOut = (gap) =>
  h(
    'p.bad',
    {},
    link(gap.path),
    ` is left out: the request to ${gap.group ? `group ${gap.group}` : 'its group'} failed (${gap.error}).`,
  );

/** What a list from `listAll` lacks. @param {any} list */
export const gapsOf = (list) => [
  ...list.left_out.map(leftOut),
  list.isCut &&
    h(
      'p.notice',
      {},
      `This list stops at ${count(list.items.length)} items. Add a directory to the URL to see others.`,
    ),
];

/**
 * A table that grows by a page when the user asks.
 * @param {string[]} heads
 * @param {any[]} items
 * @param {(item: any) => any[]} [cells]
 * @param {{ length?: number }} [extent] remembers the length from one drawing to the next
 */
export function inPages(heads, items, cells = (item) => item, extent = {}) {
  const whole = table(heads, []);
  const body = whole.querySelector('tbody');
  const grow = (/** @type {number} */ length) => {
    body.append(...items.slice(body.rows.length, length).map((item) => row(heads, cells(item))));
    extent.length = length;
    more.hidden = length >= items.length;
  };
  const more = button('Show more', () => grow(body.rows.length + PAGE));
  grow(extent.length ?? PAGE);
  return h('div', {}, whole, more);
}

/**
 * A live table of a list from `listAll`.
 * @param {(signal: AbortSignal) => Promise<any>} load @param {string[]} heads @param {(item: any) => any[]} cells
 * @param {string} none said when it is empty @param {AbortSignal} signal
 */
async function listed(load, heads, cells, none, signal) {
  const extent = {};
  const draw = (/** @type {any} */ list) => [
    gapsOf(list),
    list.items.length > 0
      ? inPages(heads, list.items, cells, extent)
      : list.left_out.length === 0 && h('p.empty', {}, none),
  ];
  return (await live(load, null, draw, signal)).parts;
}

/** Makes cells that need a request each. They are filled one at a time, and outlast a drawing. @param {AbortSignal} signal */
function details(signal) {
  /** @type {Map<string, { place: HTMLElement, dueMs: number }>} */
  const known = new Map();
  let loaded = Promise.resolve();
  return (/** @type {string} */ name, /** @type {() => Promise<HTMLElement>} */ find) => {
    if (known.size >= DETAILS_MAX) known.clear();
    const cell = known.get(name) ?? { place: h('div', {}, '…'), dueMs: 0 };
    known.set(name, cell);
    if (cell.dueMs <= Date.now()) {
      cell.dueMs = Infinity;
      loaded = loaded.then(async () => {
        if (!signal.aborted) cell.place.replaceChildren(await find());
        cell.dueMs = Date.now() + DETAIL_MS;
      });
    }
    return cell.place;
  };
}

/** An id that a client has chosen has 19 digits or more. @param {string} id */
const shortId = (id) => (id.length < 19 ? id : `…${id.slice(-6)}`);

/** Only an operator may look at sessions. @param {string} id @param {string} where the parameter that finds its group */
export const sessionLink = (id, where, text = shortId(id)) =>
  me.operate ? h('a', { href: `#/sessions/${id}?${where}`, title: id }, text) : text;

/** @param {string} path @param {AbortSignal} signal */
export async function showLocks(path, signal) {
  const heads = [
    'Lock',
    'State',
    'Who',
    'Value',
    'Since',
    '#Expires in',
    '#Fencing token',
    'Session',
  ];
  const detail = details(signal);
  const owner = (
    /** @type {any} */ who,
    /** @type {string} */ name,
    /** @type {number} */ group,
  ) =>
    me.operate
      ? detail(`${name} ${who.session}`, async () => {
          const { principal, label } = await sessionOwner(who.session, group, signal);
          return ownerLabel({ principal: principal ?? who.writer_name, label });
        })
      : writerLabel(who.writer, who.writer_name);
  const cells = (/** @type {any} */ lock) => {
    const lines = (/** @type {(contender: any, at: number) => any} */ part) =>
      h(
        'div.stack',
        {},
        lock.contenders.map((/** @type {any} */ contender, /** @type {number} */ at) =>
          h('div', {}, part(contender, at)),
        ),
      );
    return [
      link(`${lock.path}/`),
      lines((who) => [
        who.holds ? h('strong', {}, 'holding') : 'waiting',
        who.mode !== 'exclusive' && ` (${who.mode})`,
      ]),
      lines((who, at) => owner(who, `${lock.path} ${at}`, lock.group)),
      lines((who) => stored(who.value?.text ?? '')),
      lines((who) => moment(who.since_ms)),
      lines((who) => (who.left_ms === null ? 'with its session' : span(Number(who.left_ms)))),
      lines((who) => (who.holds ? count(who.token) : '–')),
      lines((who) => sessionLink(who.session, `group=${lock.group}`)),
    ];
  };
  const load = (/** @type {AbortSignal} */ stop) =>
    listAll('locks/', 'read', path, stop, '&partial');
  return titled(
    'Locks',
    await listed(load, heads, cells, 'No client holds or waits for a lock.', signal),
  );
}

/** The first keys and locks that a session holds. @param {any} session @param {AbortSignal} signal */
async function held({ session, group, owned }, signal) {
  // The session may have ended meanwhile.
  const { keys = [] } = await get(`sessions/${session}?group=${group}`, signal).catch(() => ({}));
  const links = inOrder(keys)
    .slice(0, HELD_MAX)
    .map((key) => h('div', {}, link(key.path)));
  return h(
    'div',
    {},
    links,
    owned > links.length && h('div.dim', {}, `and ${count(owned - links.length)} more`),
  );
}

/** All groups in order, and whether some may be missing. @param {AbortSignal} signal */
async function allGroups(signal) {
  /** @type {Map<number, any>} */
  const found = new Map();
  for (let offset = 0; ; offset += 1000) {
    const { groups, health } = await get(`cluster/overview?limit=1000&offset=${offset}`, signal);
    for (const each of groups) found.set(each.group, each);
    if (groups.length < 1000) {
      return {
        groups: [...found.values()].sort((a, b) => a.group - b.group),
        isComplete: health.complete,
      };
    }
  }
}

/** @param {string} only a group, or empty for all @param {number} pages @param {AbortSignal} signal */
async function loadSessions(only, pages, signal) {
  const { groups, isComplete } = only
    ? { groups: [{ group: only }], isComplete: true }
    : await allGroups(signal);
  const gaps = isComplete ? [] : ['Some nodes do not answer, so groups may be missing.'];
  /** @type {any[]} */
  const items = [];
  for (const [at, { group, health }] of groups.entries()) {
    try {
      if (health === 'unavailable') throw new Error('it has no quorum or no leader.');
      for (let after = 0; after !== null;) {
        if (items.length >= pages * PAGE || at >= pages * GROUPS_MAX) {
          return { items, gaps, hasMore: true };
        }
        const page = await get(`sessions?limit=${PAGE}&group=${group}&after=${after}`, signal);
        items.push(...page.items.map((/** @type {any} */ item) => ({ ...item, group })));
        after = page.next;
      }
    } catch (/** @type {any} */ error) {
      if (error.status === 0) throw error;
      gaps.push(`Group ${group} is left out: ${error.message}`);
    }
  }
  return { items, gaps, hasMore: false };
}

/** Sessions by group, and then oldest first. @param {string} group empty for all @param {AbortSignal} signal */
async function listSessions(group, signal) {
  const heads = [
    'Session',
    '#Group',
    'Who',
    'Holds',
    '#Expires in',
    '#Time to live',
    '#Keys in its group',
  ];
  const detail = details(signal);
  const cells = (/** @type {any} */ session) => {
    const holds =
      session.owned > 0 &&
      detail(`${session.group} ${session.session} ${session.owned}`, () => held(session, signal));
    return [
      sessionLink(session.session, `group=${session.group}`),
      session.group,
      ownerLabel(session),
      holds,
      span(Number(session.left_ms)),
      span(Number(session.ttl_ms)),
      count(session.owned),
    ];
  };
  let pages = 1;
  const more = () => {
    pages++;
    return list.refresh();
  };
  /** @param {any} answer @returns {any[]} */
  const draw = ({ items, gaps, hasMore }) => [
    gaps.map((/** @type {string} */ gap) => h('p.bad', {}, gap)),
    items.length > 0 && table(heads, items, cells),
    items.length + gaps.length === 0 && !hasMore && h('p.empty', {}, 'No client has a session.'),
    hasMore && button('Show more', more),
  ];
  const list = await live((stop) => loadSessions(group, pages, stop), null, draw, signal);
  const field = h('input', {
    type: 'number',
    min: 1,
    value: group,
    placeholder: 'All groups',
    'aria-label': 'Group',
  });
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    location.hash = `#/sessions/?group=${field.value}`;
  };
  return titled(
    group ? `Sessions of group ${group}` : 'Sessions',
    list.parts,
    h('form.tools.short', { onsubmit }, field, h('button', {}, 'Show')),
  );
}

/** @param {string} address a session's id or nothing, and perhaps ?group=ID or ?path=PATH @param {AbortSignal} signal */
export async function showSessions(address, signal) {
  const [id, group = ''] = address.split(/\?(?:group|path)=/);
  if (!id) return listSessions(group, signal);
  const session = await live((stop) => get(`sessions/${address}`, stop), null, drawSession, signal);
  return titled(['Session ', stored(id)], session.parts);
}

/** @param {any} session */
function drawSession(session) {
  const facts = [
    ['Who', ownerLabel(session)],
    ['Expires in', `${span(Number(session.left_ms))}, unless it is renewed`],
    ['Time to live', span(Number(session.ttl_ms))],
  ];
  return [
    h('dl', {}, terms(facts)),
    h('h2', {}, 'Owned keys'),
    session.keys.length
      ? table(['Key'], inOrder(session.keys), (key) => [link(key.path)])
      : h('p.empty', {}, 'None.'),
    session.owned > session.keys.length &&
      h('p.dim', {}, `These are ${count(session.keys.length)} of ${count(session.owned)}.`),
  ];
}

/** @param {number} used @param {number | null} max @param {(number: number) => string} text @param {string} what */
const used = (used, max, text, what) =>
  max === null
    ? text(used)
    : h(
        'span.used',
        {},
        h('meter', {
          min: 0,
          max,
          value: Math.min(used, max),
          high: max * 0.8,
          optimum: 0,
          'aria-label': what,
        }),
        ` ${text(used)} of ${text(max)}`,
      );

/** @param {string} path @param {AbortSignal} signal */
export async function showQuotas(path, signal) {
  const heads = ['Directory', 'State', 'Keys', 'Bytes', 'Disk'];
  const cells = (/** @type {any} */ quota) => [
    link(quota.path),
    quota.state === 'ok' ? 'ok' : h('strong.bad', {}, quota.state),
    used(quota.keys, quota.keys_max, count, 'keys used'),
    used(quota.bytes, quota.bytes_max, size, 'bytes used'),
    'disk' in quota ? used(quota.disk, quota.disk_max, size, 'disk used') : 'no limit',
  ];
  const none = 'No quotas are set. Use "dtctl quota set" to add one.';
  const load = (/** @type {AbortSignal} */ stop) => listAll('quotas/', 'list', path, stop);
  return titled('Quotas', await listed(load, heads, cells, none, signal));
}

/** @param {string} _path @param {AbortSignal} signal */
export async function showUsage(_path, signal) {
  const usage = await live((stop) => get('usage?quotas', stop), null, drawUsage, signal);
  return titled('Usage', usage.parts);
}

/** @param {any} answer */
function drawUsage({ items, left_out: gaps, has_all_quotas: complete }) {
  const heads = ['Principal or path', 'Pool', 'Where', 'Used', 'Kind of limit'];
  const cells = (/** @type {any} */ item) => {
    const text = item.unit === 'bytes' ? size : count;
    const group = item.group ? `group ${item.group}` : 'each group';
    const shared = item.principal === null ? 'whole pool' : 'share';
    const who = item.principal === null ? h('em', {}, 'all clients') : stored(item.principal);
    const kind = item.own_limit ? 'own limit' : shared;
    return [
      item.path === null ? who : item.path ? link(`${item.path}/`) : h('em', {}, 'whole tree'),
      item.pool,
      item.node ? `node ${item.node}` : group,
      used(item.used ?? 0, item.limit, text, `${item.pool} used`),
      item.path === null ? kind : 'quota',
    ];
  };
  return [
    gaps.map((/** @type {any} */ gap) => h('p.bad', {}, gap.detail)),
    complete ? [] : h('p', {}, 'Some quotas may be missing here. See the Quotas page.'),
    table(
      heads,
      inOrder(items, (item) =>
        item.path === null ? `a/${encodeURIComponent(item.principal ?? '')}` : `b/${item.path}`,
      ),
      cells,
    ),
  ];
}
