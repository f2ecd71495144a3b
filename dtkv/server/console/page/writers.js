// The names of those who write keys and hold locks and jobs.

import { ask, get } from './api.js';
import { h, stored } from './dom.js';
import { me, ownName } from './home.js';

const KNOWN_MAX = 1000;
const UNNAMED_MS = 10000; // By then, a keepalive may have brought the label of a session.

/** @type {Map<string, Promise<any>>} */
const known = new Map();

/** @param {string} id @param {string | null} [name] of its principal, if the user may know it */
export function writerLabel(id, name) {
  const found = name || ownName(id);
  if (found) return stored(found);
  // A principal's number is a log index. Clients without one choose ids of 64 random bits.
  const isPrincipal = me.writer && Number.isSafeInteger(Number(id));
  const unnamed = isPrincipal ? `another principal (id ${id})` : `client id ${id}`;
  return h('span.dim', {}, Number(id) > 0 ? unnamed : 'unknown');
}

/** Look a name up once. It is empty if that fails. @param {string} key @param {() => Promise<any>} find */
function lookUp(key, find) {
  if (known.size >= KNOWN_MAX) known.clear();
  const name = known.get(key) ?? find().catch(() => (known.delete(key), ''));
  known.set(key, name);
  return name;
}

/**
 * The `principal` and `label` of a session. Without `operate`, one finds only one's own principal.
 * @param {string} id @param {number} group @param {AbortSignal} signal
 */
export const sessionOwner = (id, group, signal) =>
  lookUp(`${group}/${id}`, async () => {
    const route = `sessions/${id}?group=${group}`;
    if (me.operate) {
      const { principal, label } = await get(route, signal);
      if (!label) setTimeout(() => known.delete(`${group}/${id}`), UNNAMED_MS);
      return { principal, label };
    }
    const isOwn = me.principal && (await get(`${route}&visible`, signal)).visible;
    return isOwn ? { principal: me.principal } : {};
  });

/** Who has a session. The label is only what its client says. @param {{ principal?: string, label?: string }} session */
export function ownerLabel({ principal, label }) {
  const hint = 'It has sent no name to this group, or none since the node restarted.';
  return h(
    'span',
    {},
    principal && [h('strong', {}, stored(principal)), label && ': '],
    label && stored(label),
    !principal && !label && h('span.dim', { title: hint }, 'unnamed client'),
  );
}

/** An element with a writer's id, which its name replaces as soon as that is known. @param {string} id */
export function namedWriter(id) {
  if (id === '1') return 'the local administrator';
  const element = h('span', {}, writerLabel(id));
  if (!Number.isSafeInteger(Number(id))) return element;
  const find = async () =>
    new TextDecoder().decode((await ask('GET', `keys/@access/writer/${id}?stale`)).data);
  lookUp(id, find).then((name) => element.replaceChildren(writerLabel(id, name)));
  return element;
}
