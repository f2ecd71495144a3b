// Locks, sessions, quotas and usage: a table each.

import { get, pages } from './api.js';
import { button, h, row, stored, table, titled } from './dom.js';
import { count, shown, size, span } from './format.js';

/** @param {string} path */
export const link = (path) => h('a', { href: `#/keys/${path}` }, stored(shown(path)));

/** A mounted subtree that a list lacks. @param {any} gap */
export const leftOut = (gap) =>
  h(
    'p.bad',
    {},
    link(gap.path),
    ` is left out: the request to group ${gap.group} failed (${gap.error}).`,
  );

/**
 * A list that comes in pages, as a table.
 * @param {[string, string]} route its kind, and the path
 * @param {string[]} heads
 * @param {(item: any) => any[]} cells
 * @param {string} none said when there is nothing
 * @param {AbortSignal} signal
 */
async function paged(route, heads, cells, none, signal) {
  const place = h('div');
  const body = h('tbody');
  const gaps = h('div');
  const source = pages(...route, 'limit=200', signal);
  const more = button('More', () => load());
  const load = async () => {
    let page;
    do {
      page = await source.next();
      body.append(...page.items.map((/** @type {any} */ item) => row(heads, cells(item))));
    } while (page.next === null && source.hasMore());
    more.hidden = !source.hasMore();
    gaps.replaceChildren(...(page.left_out ?? []).map(leftOut));
    return body.childElementCount + gaps.childElementCount;
  };
  if ((await load()) === 0 && !source.hasMore()) return h('p.empty', {}, none);
  const whole = table(heads, []);
  whole.querySelector('tbody').replaceWith(body);
  place.append(gaps, whole, more);
  return place;
}

/** @param {string} path @param {AbortSignal} signal */
export async function showLocks(path, signal) {
  const heads = ['Lock', 'State', 'Mode', 'Session', '#Fencing token', '#Expires in', 'Value'];
  const cells = (/** @type {any} */ lock) => {
    const lines = (/** @type {(contender: any) => any} */ part) =>
      h(
        'div.stack',
        {},
        lock.contenders.map((/** @type {any} */ contender) => h('div', {}, part(contender))),
      );
    return [
      link(`${lock.path}/`),
      lines((who) => (who.holds ? h('strong', {}, 'holding') : 'waiting')),
      lines((who) => who.mode),
      lines((who) => h('a', { href: `#/sessions/${who.session}` }, String(who.session))),
      lines((who) => (who.holds ? count(who.token) : '–')),
      lines((who) => (who.left_ms === undefined ? 'with its session' : span(Number(who.left_ms)))),
      lines((who) => stored(who.value?.text ?? '')),
    ];
  };
  const none = 'No client holds or waits for a lock.';
  return titled('Locks', await paged(['locks/', path], heads, cells, none, signal));
}

/** @param {string} id @param {AbortSignal} signal */
export async function showSessions(id, signal) {
  if (id) {
    const session = await get(`sessions/${id}`, signal);
    return titled(
      `Session ${session.session}`,
      h(
        'p',
        {},
        `Expires in ${span(Number(session.left_ms))} unless it is renewed. Its time to live is ${span(Number(session.ttl_ms))}.`,
      ),
      h('h2', {}, 'Owned keys'),
      session.keys.length
        ? h(
            'ul',
            {},
            session.keys.map((/** @type {any} */ key) => h('li', {}, link(key.path))),
          )
        : h('p.empty', {}, 'None.'),
    );
  }
  const heads = ['Session', '#Expires in', '#Time to live', '#Owned keys'];
  const cells = (/** @type {any} */ session) => [
    h('a', { href: `#/sessions/${session.session}` }, String(session.session)),
    span(Number(session.left_ms)),
    span(Number(session.ttl_ms)),
    count(session.owned),
  ];
  const none = 'No client has a session.';
  return titled('Sessions', await paged(['sessions', ''], heads, cells, none, signal));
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
  return titled('Quotas', await paged(['quotas/', path], heads, cells, none, signal));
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
    table(heads, items, cells),
  );
}
