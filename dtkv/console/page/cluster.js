// Nodes and groups, asked again and again; members and leaders changed, the dry run first.

import { get, limited, post } from './api.js';
import { ask as dialog, button, closing, h, table, tell } from './dom.js';
import { figures } from './figures.js';
import { count } from './format.js';
import { me } from './home.js';
import { groupTable, nodeTable, planTable, unknownVerdict, verdict } from './overview.js';

const EVERY_MS = 2000;

/** @param {any} value a number, null, or a list of nodes */
const summary = (value) => (Array.isArray(value) ? value.join(', ') || 'none' : String(value));

/**
 * Show what a change would do, and do it when it is confirmed.
 * @param {string} title
 * @param {string} route
 * @param {any} change
 */
async function propose(title, route, change) {
  let plan;
  try {
    plan = await post(route, { ...change, dry_run: true });
  } catch (error) {
    tell(/** @type {Error} */ (error).message);
    return;
  }
  const cells = (/** @type {string} */ name) => {
    const [before, after] = [summary(plan.before[name]), summary(plan.after[name])];
    const what = name === 'tolerates' ? 'failures tolerated' : name;
    return [what, before, before === after ? after : h('strong', {}, after)];
  };
  dialog(title, (close) => {
    const wrong = h('p.error', { role: 'alert' });
    const apply = async () => {
      go.disabled = true;
      wrong.textContent = '';
      try {
        const done = await post(route, change);
        close();
        tell(done.note ?? 'Done.');
      } catch (error) {
        wrong.textContent = /** @type {Error} */ (error).message;
        go.disabled = false;
      }
    };
    const go = button('Apply', apply, '.main');
    return [
      table(['', 'Before', 'After'], ['leader', 'voters', 'observers', 'tolerates'], cells),
      plan.note && h('p.notice', {}, plan.note),
      wrong,
      closing(close, 'Cancel', go),
    ];
  });
}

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
          });
        }),
      );
      return [h('div.choices', {}, buttons), h('div.buttons', {}, button('Cancel', close))];
    });
  return button('Change', choose, '.quiet', `Change node ${member.id} in group ${group.group}`);
}

/** @param {any} group */
function add(group) {
  dialog(`Add a node to group ${group.group}`, (close) => {
    const field = (/** @type {string} */ text, /** @type {any} */ properties) => {
      const input = h('input', { required: true, ...properties });
      return { input, label: h('label', {}, text, input) };
    };
    const id = field('Node id', { type: 'number', min: 1, autofocus: true });
    const peer = field('Peer endpoint (for other nodes)', { placeholder: 'tcp://10.0.0.4:9331' });
    const service = field('Client endpoint', { placeholder: 'tcp://10.0.0.4:9332' });
    const submit = (/** @type {Event} */ event) => {
      event.preventDefault();
      close();
      propose(`Add node ${id.input.value}`, 'cluster/members', {
        group: group.group,
        do: 'add',
        node: Number(id.input.value),
        peer: peer.input.value.trim(),
        service: service.input.value.trim(),
      });
    };
    return [
      h(
        'p.dim',
        {},
        'Start the new node first, with "join = yes" and the current nodes in "members". It joins as an observer and is promoted to voter automatically when it has caught up.',
      ),
      h(
        'form',
        { onsubmit: submit },
        id.label,
        peer.label,
        service.label,
        h('div.buttons', {}, h('button.main', {}, 'Continue'), button('Cancel', close)),
      ),
    ];
  });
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
  ];
}

/** @param {any} overview @param {any} cluster each an answer, or the Error that came instead; no overview without `operate` @param {HTMLElement} graphs */
function draw(overview, cluster, graphs) {
  /** @type {any[]} */
  const nodes = cluster.nodes ?? [];
  const statuses = new Map(nodes.map((node) => [node.id, node]));
  return [
    h('h1', {}, `Cluster ${overview?.cluster_id ?? cluster.cluster_id ?? ''}`),
    !overview &&
      h('p.dim', {}, 'The overview of all nodes and groups needs the permission operate.'),
    overview instanceof Error
      ? unknownVerdict(overview.message)
      : overview && [
          verdict(overview),
          graphs,
          nodeTable(overview, statuses),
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
  ].flat(2);
}

/** @param {string} path the id of the group whose members are shown, or empty @param {AbortSignal} signal */
export async function showCluster(path, signal) {
  const view = h('div.cluster');
  const members = /^\d+$/.test(path) ? `cluster?group=${path}` : 'cluster';
  const graphs = figures(signal);
  let last = '';
  let asking = false;
  const refresh = async () => {
    asking = true;
    // A node that hangs must not leave an old verdict on the page.
    const limit = limited(signal);
    const silence = new Error('This node is not responding. Open the console of another node.');
    const answers = await Promise.all(
      [me.operate && 'cluster/overview', members].map(
        (route) => route && get(route, limit).catch((error) => (limit.aborted ? silence : error)),
      ),
    );
    asking = false;
    if (signal.aborted) return;
    if (!last && answers.every((answer) => !answer || answer instanceof Error)) {
      throw answers[0] || answers[1];
    }
    const text = JSON.stringify(answers.map((answer) => answer.message ?? answer));
    // Redraw only after a change, so that buttons do not move under the pointer.
    if (text !== last) {
      const controls = () => [...view.querySelectorAll('a, button')];
      const at = controls().indexOf(document.activeElement);
      view.replaceChildren(...draw(answers[0], answers[1], graphs).filter(Boolean));
      controls()[at]?.focus({ preventScroll: true });
    }
    last = text;
  };
  await refresh();
  if (signal.aborted) return view;
  // The view is in the page only after this function has returned.
  if (path) setTimeout(() => view.querySelector('section')?.scrollIntoView({ block: 'center' }));
  const timer = setInterval(() => document.hidden || asking || refresh(), EVERY_MS);
  signal.addEventListener('abort', () => clearInterval(timer));
  return view;
}
