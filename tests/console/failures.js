// The views are live, and say what they lack while nodes fail. SETUP (user.js) also has `nodes`, with the `pid`,
// `peer` and `service` of nodes 1 to 3. Node 1 serves the page and leads group 1. Only node 3 has `far`.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { awaitValue, typeValue } from './editing.js';
import { api, closed, dialog, dtctl, open, page, press, run, see, setup, shoot } from './user.js';

const signal = (number, name) => process.kill(setup.nodes[number].pid, name);
const lock = (path) => api('POST', `locks/${path}`, { do: 'acquire', lease_ms: 600000 });
const row = (name) => page.getByRole('row', { name }).first().waitFor();

async function listsFollowChanges() {
  await open('locks');
  await see('No client holds');
  for (const path of ['app/first', 'far/lock', 'zoo/last']) await lock(path);
  await row(/^far\.lock holding/);
  await open('sessions');
  await lock('app/second');
  await row(/app\.second/);
  await open('quotas');
  await dtctl('quota', 'set', 'app', '--keys', '1000');
  await row(/^app ok/);
  await open('usage');
  await dtctl('quota', 'set', 'zoo', '--keys', '777');
  await row(/^zoo .* of 777/);
}

async function aSilentNodeLeavesNoGreenVerdict() {
  await open('cluster');
  await see('Every group is healthy.');
  // Only the page's requests hang, so that node 1 stays the leader.
  await page.route('**/v1/**', () => {});
  await see('The answer is late');
  await see('Not current');
  await see('No connection.');
  assert.equal(await page.locator('.verdict.healthy').count(), 0);
  await shoot('late');
  await page.unrouteAll();
}

async function addNode(id, { peer, service }) {
  await dialog.getByLabel('Node id').fill(id);
  await dialog.getByLabel('Peer endpoint').fill(peer);
  await dialog.getByLabel('Client endpoint').fill(service);
  await press('Continue', dialog);
}

async function aMemberIsNotAddedAgain() {
  await open('cluster/1');
  await press('Add a node');
  await addNode('2', setup.nodes[3]);
  await see('is node 3 of cluster', dialog);
  await addNode('2', { ...setup.nodes[2], peer: setup.nodes[3].peer });
  await see('Node 2 is already a member', dialog);
  await press('Cancel', dialog);
}

async function aPreviewCountsDeadNodes() {
  await press('Change node 2 in group 1');
  await press('Remove from group');
  await row(/^may still fail 1 0/);
  await open('slow');
  signal(3, 'SIGKILL');
  await see('Node 3 is left out');
  const tried = () => api('POST', 'cluster/members', { do: 'remove', node: 2, dry_run: true });
  while (!(await tried()).warning) await sleep(100);
  await open('cluster/1');
  await see('unreachable');
  await press('Change node 2 in group 1');
  await press('Remove from group');
  await see('node 3 does not answer, so the voters would have no quorum');
  await press('Change node 2 in group 1');
  await press('Make leader');
  await see('Node 3 does not answer, so no further voter may fail', dialog);
  await shoot('preview');
  await press('Cancel', dialog);
}

async function aDeadGroupHidesNothingElse() {
  await open('cluster');
  const { y, height } = await page.locator('.lamp.bad').boundingBox();
  assert.ok(y + height < page.viewportSize().height, 'the failed node is in sight');
  await shoot('failed');
  await open('locks');
  await see(/far is left out: the request to group 2 failed/);
  for (const name of [/^app\.first/, /^zoo\.last/]) await row(name);
  await shoot('locks');
  await open('sessions');
  await see('Group 2 is left out');
  await row(/app\.first/);
}

async function aWriteWithoutAQuorumGetsItsOutcomeLater() {
  await api('PUT', 'keys/app/key', 'old');
  await open('keys/app/key');
  await typeValue(page, 'new');
  await press('Save');
  await dialog.waitFor();
  // The quorum goes between the page's reads and its write.
  await page.route(
    /sequence=/,
    (route) => {
      signal(2, 'SIGSTOP');
      return route.fallback();
    },
    { times: 1 },
  );
  await press('Save', dialog);
  await see('The outcome of a write is not known yet.');
  await see('No quorum answers.');
  await shoot('doubt');
  signal(2, 'SIGCONT');
  await closed();
  await see('Saved.');
  await awaitValue(page, 'new');
  assert.equal((await api('GET', 'keys/app/key?meta')).version, 2);
}

await run([
  listsFollowChanges,
  aSilentNodeLeavesNoGreenVerdict,
  aMemberIsNotAddedAgain,
  aPreviewCountsDeadNodes,
  aDeadGroupHidesNothingElse,
  aWriteWithoutAQuorumGetsItsOutcomeLater,
]);
