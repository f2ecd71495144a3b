// The warning above every view when no further node may fail, or the cluster cannot be reached.

import { get, isOutage } from './api.js';
import { h, icon } from './dom.js';
import { learnMe, me, renewMe } from './home.js';
import { LATE_MS } from './live.js';
import { totalOutage } from './overview.js';
import { sleep } from './visit.js';

const EVERY_MS = 5000;
const HEARTBEAT_MS = 2000;
const NO_CONNECTION = ['No connection.', 'What you see may be out of date.', true];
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
export function showBanner(place, signal) {
  /** @type {any[] | null} */
  let health = null;
  let isSilent = false;
  let shown = 'null';

  function draw() {
    const found = signal.aborted ? null : isSilent ? NO_CONNECTION : health;
    if (shown === String(found)) return;
    shown = String(found);
    place.replaceChildren();
    if (!found) return;
    const [headline, cause, isGrave] = found;
    const details = h('a', { href: '#/cluster' }, 'Details');
    const parts = [icon(TRIANGLE), h('strong', {}, headline), h('span', {}, cause), details];
    place.append(h(isGrave ? 'div.grave' : 'div', {}, parts));
  }

  /** The node answers this by itself. It also ends the visit if the sign-in has ended. */
  async function beat() {
    const late = setTimeout(() => {
      isSilent = true;
      draw();
    }, LATE_MS);
    isSilent = await renewMe(signal).then(() => false, isOutage);
    clearTimeout(late);
  }

  async function judge() {
    if (document.hidden) return;
    health = await look(signal).then(warning, (error) => (isOutage(error) ? NO_CONNECTION : null));
  }

  /** @param {() => Promise<void>} step @param {number} ms */
  async function repeat(step, ms) {
    for (; !signal.aborted; await sleep(ms)) await step().then(draw);
  }
  repeat(beat, HEARTBEAT_MS);
  repeat(judge, EVERY_MS);
}
