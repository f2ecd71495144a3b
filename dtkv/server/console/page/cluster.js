// Nodes and groups, asked again and again; members and leaders changed, the dry run first.

import { get, post } from './api.js';
import { ask as dialog, button, h, table, tell } from './dom.js';
import { figures } from './figures.js';
import { form, outdated, preview } from './form.js';
import { count } from './format.js';
import { me } from './home.js';
import { live } from './live.js';
import { groupTable, isFailed, nodeTable, planTable, unknownVerdict, verdict } from './overview.js';
import { write } from './write.js';

/** @param {any} value a number, null, or a list of nodes */
const summary = (value) => (Array.isArray(value) ? value.join(', ') || 'none' : String(value));

/** @type {Record<string, string>} */
const ROWS = {
  leader: 'leader',
  voters: 'voters',
  observers: 'observers',
  tolerates: 'failures tolerated if all are healthy',
  spare: 'may still fail',
};

/** @param {any} plan */
const effect = ({ before, after }) => JSON.stringify([before.voters, before.observers, after]);

/**
 * Show what a change would do, and do it when it is confirmed. The node's dry run makes the checks of dtctl.
 * @param {string} title
 * @param {string} route
 * @param {any} change
 */
const propose = (title, route, change) =>
  preview(async () => {
    const dryRun = () => post(route, { ...change, dry_run: true });
    const plan = await dryRun();
    const { before, after } = plan;
    if (change.do === 'add' && [...before.voters, ...before.observers].includes(change.node)) {
      throw new Error(
        `Node ${change.node} is already a member of group ${change.group}. Give the new node an id of its own.`,
      );
    }
    if (after.spare < 0) throw new Error(`This is not possible: ${plan.warning}.`);
    const cells = (/** @type {string} */ name) => {
      const [was, is] = [summary(before[name]), summary(after[name])];
      return [ROWS[name], was, was === is ? is : h('strong', {}, is)];
    };
    const notes = [plan.warning, plan.note].filter(Boolean);
    const content = [
      table(['', 'Before', 'After'], Object.keys(ROWS), cells),
      notes.map((note) => h('p.notice', {}, `${note[0].toUpperCase()}${note.slice(1)}.`)),
    ];
    const apply = async () => {
      if (effect(await dryRun()) !== effect(plan)) throw outdated();
      tell((await write('POST', route, { json: change })).note ?? 'Done.');
    };
    return { title, content, verb: 'Apply', apply, isDanger: after.spare < before.spare };
  });

/** @param {any} group @param {any} member */
function actions(group, member) {
  const voter = group.leader === member.id || member.role === 'voter';
  const choices = [
    voter &&
      group.leader !== member.id && { text: 'Make leader', route: 'cluster/leader', change: {} },
    !voter && { text: 'Promote to voter', route: 'cluster/members', change: { do: 'promote' } },
    voter && { text: 'Demote to observer', route: 'cluster/members', change: { do: 'demote' } },
    { text: 'Remove from group', route: 'cluster/members', change: { do: 'remove' } },
  ].filter((choice) => choice !== false);
  const choose = () =>
    dialog(`Node ${member.id} in group ${group.group}`, (close) => {
      const buttons = choices.map(({ text, route, change }) =>
        button(text, () => {
          close();
          propose(`${text}: node ${member.id}`, route, {
            group: group.group,
            node: member.id,
            ...change,
          }).catch((error) => tell(error.message));
        }),
      );
      return [h('div.choices', {}, buttons), h('div.buttons', {}, button('Cancel', close))];
    });
  return button('Change', choose, '.quiet', `Change node ${member.id} in group ${group.group}`);
}

/** @param {any} group */
function add(group) {
  const id = h('input', { required: true, type: 'number', min: 1 });
  const peer = h('input', { required: true, placeholder: 'tcp://10.0.0.4:9331' });
  const service = h('input', { required: true, placeholder: 'tcp://10.0.0.4:9332' });
  const fields = [
    h(
      'p.dim',
      {},
      'Start the new node first, with "join = yes" and the current nodes in "members". It joins as an observer and is promoted to voter automatically when it has caught up.',
    ),
    h('label', {}, 'Node id', id),
    h('label', {}, 'Peer endpoint (for other nodes)', peer),
    h('label', {}, 'Client endpoint', service),
  ];
  form(`Add a node to group ${group.group}`, fields, 'Continue', () =>
    propose(`Add node ${id.value}`, 'cluster/members', {
      group: group.group,
      do: 'add',
      node: Number(id.value),
      peer: peer.value.trim(),
      service: service.value.trim(),
    }),
  );
}

/** Members whose states differ at one index. @param {any} group */
function differs(group) {
  /** @type {Map<number, string>} */
  const known = new Map();
  return group.members.some((/** @type {any} */ member) => {
    if (!member.answers || !member.compared_index) return false;
    const digest = known.get(member.compared_index) ?? member.digest;
    known.set(member.compared_index, digest);
    return digest !== member.digest;
  });
}

/** What may still fail, with the members as they are. @param {any} group */
function outlook({ spare }) {
  if (spare < 0) return h('strong.bad', {}, 'Too few voters are healthy for a quorum.');
  return `The group can tolerate ${spare || 'no'} more voter ${spare === 1 ? 'failure' : 'failures'}.`;
}

/** What a member is, or is to become. @param {any} group @param {any} member */
function part(group, member) {
  if (member.id === group.leader) return 'leader';
  if (!member.succeeds) return member.role;
  const other = group.members.find((/** @type {any} */ each) => each.id === member.succeeds);
  return other === member || other?.role !== 'observer'
    ? 'observer, becoming a voter'
    : `observer, replacing node ${other.id}`;
}

/** The members of some groups, with the buttons that change them. @param {any} cluster */
function details(cluster) {
  const members = ['Node', 'Role', 'Health', '#Lag', '#Applied index', '#Term', 'Disk', ''];
  return [
    cluster.nodes.some((/** @type {any} */ node) => node.insecure) &&
      h(
        'p.notice',
        {},
        'A node of this cluster accepts connections from other machines without authentication or encryption. See docs/operate/SECURITY.md.',
      ),
    ...cluster.groups.map((/** @type {any} */ group) =>
      h(
        'section',
        {},
        h('h2', {}, `Group ${group.group}`),
        h(
          'p',
          {},
          group.leader
            ? `Node ${group.leader} is the leader. `
            : h('strong.bad', {}, 'There is no leader, so writes are blocked. '),
          outlook(group),
          group.changing && ' A membership change is in progress.',
          ' ',
          me.operate && button('Add a node', () => add(group), '.quiet'),
        ),
        differs(group) &&
          h(
            'p.notice',
            { role: 'alert' },
            'Replicas have different data at the same index. The diverged replica is repaired from a snapshot. See docs/operate/TROUBLESHOOTING.md.',
          ),
        table(members, group.members, (member) => [
          h('strong', {}, String(member.id)),
          part(group, member),
          member.health === 'ok' ? 'ok' : h('span.bad', {}, member.health),
          member.answers ? count(member.lag) : '',
          member.answers ? count(member.applied_index) : '',
          member.answers ? count(member.term) : '',
          member.disk ?? '',
          me.operate && actions(group, member),
        ]),
      ),
    ),
    cluster.groups_there > cluster.groups.length &&
      h(
        'p.dim',
        {},
        `This node has ${count(cluster.groups_there)} groups. To see the members of another one, choose it in the table of groups.`,
      ),
  ];
}

/**
 * @param {any[]} answers the overview, which needs `operate`, and the cluster's status; or the Error that came instead
 * @param {boolean} isOld @param {HTMLElement} graphs
 */
function draw([overview, cluster], isOld, graphs) {
  /** @type {any[]} */
  const nodes = cluster.nodes ?? [];
  const statuses = new Map(nodes.map((node) => [node.id, node]));
  const hasFailure = overview.nodes?.some(isFailed);
  return [
    !overview &&
      h('p.dim', {}, 'The overview of all nodes and groups needs the permission operate.'),
    overview instanceof Error
      ? unknownVerdict(overview.message)
      : overview && [
          isOld && overview.health.verdict === 'healthy'
            ? unknownVerdict('The answer is late, so the tables below may be out of date.')
            : verdict(overview),
          !hasFailure && graphs,
          nodeTable(overview, statuses),
          hasFailure && graphs,
          planTable(overview),
          groupTable(overview),
        ],
    cluster instanceof Error
      ? h(
          'p.notice',
          { role: 'alert' },
          `The members of groups cannot be shown: ${cluster.message}`,
        )
      : details(cluster),
  ];
}

/** @param {string} path the id of the group whose members are shown, or empty @param {AbortSignal} signal */
export async function showCluster(path, signal) {
  const members = /^\d+$/.test(path) ? `cluster?group=${path}` : 'cluster';
  const graphs = figures(signal);
  /** @type {string | undefined} */
  let id;
  const load = async () => {
    const answers = await Promise.all(
      [me.operate && 'cluster/overview', members].map(
        (route) => route && get(route, signal).catch((error) => error),
      ),
    );
    id ??= answers[0].cluster_id ?? answers[1].cluster_id;
    if (id === undefined) throw answers[0] || answers[1];
    return answers;
  };
  const { parts } = await live(
    load,
    null,
    (answers, isOld) => draw(answers, isOld, graphs),
    signal,
  );
  const view = h('div.cluster', {}, h('h1', {}, `Cluster ${id}`), parts);
  // The view is in the page only after this function has returned.
  if (path) setTimeout(() => view.querySelector('section')?.scrollIntoView({ block: 'center' }));
  return view;
}
