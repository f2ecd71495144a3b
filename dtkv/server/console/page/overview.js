// The whole cluster: its verdict, and the tables of its nodes, plans and groups.

import { h, lines, table } from './dom.js';
import { count, moment, size } from './format.js';
import { link } from './lists.js';

const PLANS_ENDED_MAX = 5;

/** @type {Record<string, string>} */
const CATALOG_NOTES = {
  'no reconciler':
    'The catalog has no reconciler, so plans do not advance and node states may be outdated. See docs/operate/CLUSTER.md.',
  denied: 'Zones, plans and backups are not shown, because you lack the operate permission.',
  unknown: 'Zones, plans and backups are not shown, because the catalog could not be read.',
};

/** @param {number} number @param {string} noun */
const some = (number, noun) => `${count(number)} ${noun}${number === 1 ? '' : 's'}`;

/** @param {string | null} text */
const told = (text) => (text === null ? '' : lines(text));

/** @param {any} health @param {any[]} nodes */
function outlook({ failures_tolerated: tolerated, weakest_group: weakest, groups }, nodes) {
  if (tolerated === null) {
    return groups === 0
      ? 'No group was found.'
      : 'It is not known how many nodes may still fail, because nodes that do not answer may have other groups.';
  }
  if (tolerated < 0) return `Group ${weakest} has lost its quorum.`;
  if (nodes.filter((node) => node.state !== 'removed').length === 1) {
    return 'This is a single node, so its data is not replicated. Three nodes would survive the failure of one.';
  }
  if (tolerated === 0) return `No more nodes may fail: group ${weakest} could lose its quorum.`;
  return `${some(tolerated, 'more node')} may fail without any group losing its quorum.`;
}

/** The headline and its explanation if no group is known to be available; or null. @param {any} health */
export function totalOutage({ groups, groups_unavailable: down, groups_unknown: unknown }) {
  if (down === 0 || down + unknown < groups) return null;
  return [
    'The cluster is down.',
    'This node finds no working group. Writes fail, and only stale reads may work.',
  ];
}

/** @param {any} node */
export const isFailed = (node) =>
  node.state !== 'removed' && Boolean(!node.up || node.problem || node.disk_full);

/** The verdict when there is no current answer. @param {string} reason */
export const unknownVerdict = (reason) =>
  h(
    'div.verdict.unknown',
    { role: 'alert' },
    h('strong', {}, 'The health of the cluster is not known.'),
    h('p', {}, reason),
  );

/** @param {any} overview */
export function verdict({ health, catalog, nodes }) {
  const facts = [
    some(health.groups, 'group'),
    health.groups_unavailable && `${count(health.groups_unavailable)} unavailable`,
    health.groups_degraded && `${count(health.groups_degraded)} degraded`,
    health.groups_unknown && `${count(health.groups_unknown)} not found on any node`,
    health.nodes_down && `${some(health.nodes_down, 'node')} down`,
  ];
  /** @type {Record<string, string>} */
  const headlines = {
    healthy: 'Every group is healthy.',
    degraded: 'Every group is available, but some replicas are not healthy.',
    unavailable: 'Part of the data is unavailable.',
    unknown: 'The health of the cluster is not known.',
  };
  const [headline, explanation] = totalOutage(health) ?? [
    headlines[health.verdict],
    outlook(health, nodes),
  ];
  return [
    h(
      `div.verdict.${health.verdict}`,
      { role: 'status' },
      h('strong', {}, headline),
      h('p', {}, explanation),
      h('p.dim', {}, `${facts.filter(Boolean).join(', ')}.`),
      ['ok', 'no reconciler'].includes(catalog.state) &&
        h(
          'p.dim',
          {},
          catalog.backup_ms
            ? `The last complete backup was taken at ${moment(catalog.backup_ms)}.`
            : 'No complete backup has been recorded.',
        ),
    ),
    health.groups_at_zone_risk > 0 &&
      h(
        'p.notice',
        {},
        `The loss of one zone would stop ${some(health.groups_at_zone_risk, 'group')}. Run "dtctl balance" to spread the voters.`,
      ),
    CATALOG_NOTES[catalog.state] &&
      h(catalog.state === 'denied' ? 'p.dim' : 'p.notice', {}, CATALOG_NOTES[catalog.state]),
  ];
}

/** @param {any} node */
const lamp = (node) =>
  h(`span.lamp${node.up ? '.good' : '.bad'}`, {}, node.up ? 'up' : 'unreachable');

/** @param {any} overview @param {Map<number, any>} statuses what the nodes say of themselves */
export function nodeTable({ nodes }, statuses) {
  const heads = [
    'Node',
    'Status',
    'State',
    'Zone',
    '#Replicas',
    '#Leaders',
    '#Data',
    'Version',
    'Client endpoint',
    'Peer endpoint',
    'ZeroMQ API',
  ];
  /** @type {any[]} */
  const present = nodes.filter((/** @type {any} */ node) => node.state !== 'removed');
  present.sort((a, b) => Number(isFailed(b)) - Number(isFailed(a)));
  return [
    h('h2', {}, 'Nodes'),
    table(heads, present, (node) => [
      h('strong', {}, String(node.id)),
      [
        lamp(node),
        (node.problem || node.disk_full) && h('span.bad', {}, `, ${node.problem ?? 'disk full'}`),
      ],
      node.state,
      told(node.zone),
      count(node.replicas),
      count(node.leaders),
      size(node.bytes),
      told(node.version),
      told(node.service),
      [told(node.peer), !!statuses.get(node.id)?.insecure && ' (not encrypted)'],
      told(statuses.get(node.id)?.zmq_api ?? null),
    ]),
  ];
}

/** @param {any} plan */
const goal = ({ kind, node, successor, subtree }) =>
  subtree
    ? [`${kind} `, told(subtree.path), ` from group ${subtree.source} to group ${subtree.target}`]
    : kind + (node ? ` node ${node}` : '') + (successor ? ` with node ${successor}` : '');

/** @param {any} plan */
const progress = ({ id, state, subtree, steps_done: done, steps_total: total }) => [
  h('progress', {
    max: total || 1,
    value: state === 'done' ? total || 1 : done,
    'aria-label': `Progress of plan ${id}`,
  }),
  subtree ? ` ${done}%` : ` ${count(done)} of ${some(total, 'step')}`,
];

/** @param {any} overview */
export function planTable({ plans }) {
  if (!plans?.length) return [];
  const heads = ['Plan', 'Goal', 'State', 'Progress', 'Submitted', 'By', 'Message'];
  const active = plans.filter((/** @type {any} */ plan) => plan.ended_ms === null);
  const ended = plans.filter((/** @type {any} */ plan) => plan.ended_ms !== null);
  return [
    h('h2', {}, 'Plans'),
    table(heads, [...active, ...ended.slice(0, PLANS_ENDED_MAX)], (plan) => [
      h('strong', {}, String(plan.id)),
      goal(plan),
      plan.state === 'failed' ? h('span.bad', {}, plan.state) : plan.state,
      progress(plan),
      moment(plan.created_ms),
      told(plan.asked_by),
      h('div.wrapped', {}, told(plan.message)),
    ]),
    ended.length > PLANS_ENDED_MAX &&
      h(
        'p.dim',
        {},
        `Older plans are left out. Run "dtctl plan ls" to list all ${count(plans.length)}.`,
      ),
  ];
}

/** @param {any} group @param {number[]} ids */
const members = (group, ids) =>
  ids.map((id, place) => [
    place > 0 && ', ',
    group.healthy.includes(id) ? String(id) : h('span.bad', {}, `${id} (not healthy)`),
  ]);

/** @param {{ subtrees: string[], has_more_subtrees: boolean }} group */
const subtrees = ({ subtrees: paths, has_more_subtrees: hasMore }) =>
  h(
    'div.reason',
    {},
    paths.map((path, place) => [
      place > 0 && ', ',
      path ? link(path) : h('a', { href: '#/keys/' }, h('em', {}, 'the root')),
    ]),
    hasMore && h('span.dim', {}, ' and more (see "dtctl mounts")'),
    paths.length === 0 && h('span.dim', {}, '–'),
  );

/** @param {any} overview */
export function groupTable({ groups, health }) {
  const heads = [
    'Group',
    'Health',
    '#May still fail',
    'Leader',
    'Voters',
    'Observers',
    '#Data',
    'Subtrees',
  ];
  return [
    h('h2', {}, 'Groups'),
    table(heads, groups, (group) => [
      h('a', { href: `#/cluster/${group.group}` }, String(group.group)),
      [
        group.health === 'healthy' ? group.health : h('span.bad', {}, group.health),
        group.changing && ', changing members',
      ],
      group.failures_tolerated === null ? '?' : String(Math.max(group.failures_tolerated, 0)),
      String(group.leader ?? 'none'),
      members(group, group.voters),
      members(group, group.observers),
      size(group.bytes),
      subtrees(group),
    ]),
    health.groups > groups.length &&
      h(
        'p.dim',
        {},
        `The least healthy groups come first, and ${count(health.groups - groups.length)} more are not shown. Run "dtctl group ls" to list all groups.`,
      ),
  ];
}
