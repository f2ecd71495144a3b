// Locks, sessions, quotas and usage: a table each.

import { get } from './api.js';
import { button, h, row, stored, table, terms, titled } from './dom.js';
import { count, inOrder, moment, shown, size, span } from './format.js';
import { listAll, me } from './home.js';
import { ownerLabel, sessionOwner, writerLabel } from './writers.js';

const PAGE = 256; // All partitions of a topic fit on one page.
const GROUPS_MAX = 100; // Those that the list of sessions asks before it offers more.
const HELD_MAX = 3; // The keys that the list of sessions shows for each.

/** @param {string} path */
export const link = (path) =>
  h('a', { href: `#/keys/${path}` }, stored(shown(path.replace(/\/$/, ''))));

/** A mounted subtree that a list lacks. @param {any} gap */
const leftOut = (gap) =>
  h(
    'p.bad',
    {},
    link(gap.path),
    ` is left out: the request to group ${gap.group} failed (${gap.error}).`,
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

/** @param {any} list @param {string[]} heads @param {(item: any) => any[]} cells @param {string} none said when it is empty */
const listed = (list, heads, cells, none) => [
  gapsOf(list),
  list.items.length > 0
    ? inPages(heads, list.items, cells)
    : list.left_out.length === 0 && h('p.empty', {}, none),
];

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
  let loaded = Promise.resolve(); // One request at a time.
  const owner = (/** @type {any} */ who, /** @type {number} */ group) => {
    if (!me.operate) return writerLabel(who.writer, who.writer_name);
    const place = h('span', {}, '…');
    loaded = loaded.then(async () => {
      const { principal, label } = await sessionOwner(who.session, group, signal);
      place.replaceChildren(ownerLabel({ principal: principal ?? who.writer_name, label }));
    });
    return place;
  };
  const cells = (/** @type {any} */ lock) => {
    const lines = (/** @type {(contender: any) => any} */ part) =>
      h(
        'div.stack',
        {},
        lock.contenders.map((/** @type {any} */ contender) => h('div', {}, part(contender))),
      );
    return [
      link(`${lock.path}/`),
      lines((who) => [
        who.holds ? h('strong', {}, 'holding') : 'waiting',
        who.mode !== 'exclusive' && ` (${who.mode})`,
      ]),
      lines((who) => owner(who, lock.group)),
      lines((who) => stored(who.value?.text ?? '')),
      lines((who) => moment(who.since_ms)),
      lines((who) => (who.left_ms === null ? 'with its session' : span(Number(who.left_ms)))),
      lines((who) => (who.holds ? count(who.token) : '–')),
      lines((who) => sessionLink(who.session, `group=${lock.group}`)),
    ];
  };
  const list = await listAll('locks/', 'read', path, signal);
  return titled('Locks', listed(list, heads, cells, 'No client holds or waits for a lock.'));
}

/** The first keys and locks that a session holds. @param {any} session @param {AbortSignal} signal */
async function held({ session, group }, signal) {
  // The session may have ended meanwhile.
  const { keys = [] } = await get(`sessions/${session}?group=${group}`, signal).catch(() => ({}));
  return inOrder(keys)
    .slice(0, HELD_MAX)
    .map((key) => h('div', {}, link(key.path)));
}

/** The ids of all groups in order, and whether some may be missing. @param {AbortSignal} signal */
async function allGroups(signal) {
  /** @type {Set<number>} */
  const ids = new Set();
  for (let offset = 0; ; offset += 1000) {
    const { groups, health } = await get(`cluster/overview?limit=1000&offset=${offset}`, signal);
    for (const { group } of groups) ids.add(group);
    if (groups.length < 1000) {
      return { ids: [...ids].sort((a, b) => a - b), isComplete: health.complete };
    }
  }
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
  let loaded = Promise.resolve(); // One request at a time.
  const cells = (/** @type {any} */ session) => {
    const holds = h('div');
    if (session.owned > 0) {
      loaded = loaded.then(async () => holds.append(...(await held(session, signal))));
    }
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
  const { ids, isComplete } = group ? { ids: [group], isComplete: true } : await allGroups(signal);
  const gaps = h(
    'div',
    {},
    !isComplete && h('p.bad', {}, 'Some nodes do not answer, so groups may be missing.'),
  );
  const whole = table(heads, []);
  const body = whole.querySelector('tbody');
  const none = h('p.empty', {}, 'No client has a session.');
  let after = 0;
  const load = async () => {
    const [rowsEnd, idsEnd] = [body.rows.length + PAGE, Math.max(0, ids.length - GROUPS_MAX)];
    more.disabled = true;
    while (ids.length > idsEnd && body.rows.length < rowsEnd && !signal.aborted) {
      const [id] = ids;
      try {
        const page = await get(`sessions?limit=${PAGE}&group=${id}&after=${after}`, signal);
        for (const item of page.items) body.append(row(heads, cells({ ...item, group: id })));
        after = page.next ?? 0;
      } catch (/** @type {any} */ error) {
        gaps.append(h('p.bad', {}, `Group ${id} is left out: ${error.message}`));
        after = 0;
      }
      if (after === 0) ids.shift();
    }
    Object.assign(more, { disabled: false, hidden: ids.length === 0 });
    whole.hidden = body.rows.length === 0;
    none.hidden = !whole.hidden || !more.hidden || gaps.hasChildNodes();
  };
  const more = button('Show more', load);
  await load();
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
    [gaps, whole, none, more],
    h('form.tools.short', { onsubmit }, field, h('button', {}, 'Show')),
  );
}

/** @param {string} address a session's id or nothing, and perhaps ?group=ID or ?path=PATH @param {AbortSignal} signal */
export async function showSessions(address, signal) {
  const [id, group = ''] = address.split(/\?(?:group|path)=/);
  if (!id) return listSessions(group, signal);
  const session = await get(`sessions/${address}`, signal);
  const facts = [
    ['Who', ownerLabel(session)],
    ['Expires in', `${span(Number(session.left_ms))}, unless it is renewed`],
    ['Time to live', span(Number(session.ttl_ms))],
  ];
  return titled(
    `Session ${session.session}`,
    h('dl', {}, terms(facts)),
    h('h2', {}, 'Owned keys'),
    session.keys.length
      ? table(['Key'], inOrder(session.keys), (key) => [link(key.path)])
      : h('p.empty', {}, 'None.'),
  );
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
  return titled(
    'Quotas',
    listed(await listAll('quotas/', 'list', path, signal), heads, cells, none),
  );
}

/** @param {string} _path @param {AbortSignal} signal */
export async function showUsage(_path, signal) {
  const { items, left_out: gaps, has_all_quotas: complete } = await get('usage?quotas', signal);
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
  return titled(
    'Usage',
    gaps.map((/** @type {any} */ gap) => h('p.bad', {}, gap.detail)),
    complete ? [] : h('p', {}, 'Some quotas may be missing here. See the Quotas page.'),
    table(
      heads,
      inOrder(items, (item) =>
        item.path === null ? `a/${encodeURIComponent(item.principal ?? '')}` : `b/${item.path}`,
      ),
      cells,
    ),
  );
}
