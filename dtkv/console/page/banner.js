// The warning above every view when no further node may fail, or the cluster cannot be reached.

import { get, isOutage, limited } from './api.js';
import { h, icon } from './dom.js';
import { learnMe, me } from './home.js';
import { totalOutage } from './overview.js';

const EVERY_MS = 5000;
const TRIANGLE = 'M8 2l6.5 12h-13zM8 6.5v3.5M8 12v.1';

/** The headline, the explanation, and whether data is unavailable; or null. @param {any} overview */
function warning({ health, nodes }) {
  const outage = health.verdict && totalOutage(health); // Only a verdict covers all groups.
  if (outage) return [...outage, true];
  if (health.groups_unavailable > 0) {
    return ['Data is unavailable.', 'A group has no quorum or no leader.', true];
  }
  if (health.verdict === 'unknown') return ['Health unknown.', 'Some nodes do not answer.', true];
  // A single node is a choice, and a warning that is always there would hide real ones.
  if (health.failures_tolerated === 0 && nodes.length > 1) {
    const cause = `One more failure can stop group ${health.weakest_group}${health.groups > 1 ? ', and possibly others' : ''}.`;
    return ['No further node may fail.', cause, false];
  }
  return null;
}

/** Without `operate`, asking for the overview adds a refusal to the audit log. @param {AbortSignal} signal */
async function look(signal) {
  await learnMe(signal);
  if (me.isKnown && me.operate) return get('cluster/overview', signal);
  /** @type {{ nodes: any[], groups: any[] }} */
  const { nodes, groups } = await get('cluster', signal);
  const [weakest] = groups.sort((a, b) => a.spare - b.spare);
  const health = {
    groups: groups.length,
    groups_unavailable: groups.filter((group) => group.spare < 0 || !group.leader).length,
    failures_tolerated: weakest?.spare,
    weakest_group: weakest?.group,
  };
  return { health, nodes };
}

/** Keep the banner up to date until the signal ends it. @param {HTMLElement} place @param {AbortSignal} signal */
export async function showBanner(place, signal) {
  if (signal.aborted) return;
  const found = await look(limited(signal)).then(warning, (error) =>
    isOutage(error) ? ['No connection.', 'What you see may be out of date.', true] : null,
  );
  if (signal.aborted) return;
  if (place.dataset.text !== String(found)) {
    place.dataset.text = String(found);
    place.replaceChildren();
    if (found) {
      const [headline, cause, isGrave] = found;
      const details = h('a', { href: '#/cluster' }, 'Details');
      const parts = [icon(TRIANGLE), h('strong', {}, headline), h('span', {}, cause), details];
      place.append(h(isGrave ? 'div.grave' : 'div', {}, parts));
    }
  }
  setTimeout(showBanner, EVERY_MS, place, signal);
}
