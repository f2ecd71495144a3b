// The console's overview in headless Chromium. test_page.py starts the cluster and gives
//     node overview.js CHROMIUM ADDRESS [PICTURE]
// A line on standard output asks it to kill the next node, and its answer is a line, too.

import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { launch } from './chromium.js';

const [program, address, picture] = process.argv.slice(2);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const { browser, context } = await launch(program);
const page = await context.newPage();
const errors = [];
page.on('pageerror', (error) => errors.push(error.message));

const see = (text) => page.getByText(text).first().waitFor();
const seeRow = (name) => page.getByRole('row', { name }).first().waitFor();
async function kill() {
  process.stdout.write('kill\n');
  await lines.next();
}

await page.goto(address);
await see('Every group is healthy.');
await see('No more nodes may fail: group 104 could lose its quorum.');
await see('No complete backup has been recorded.');
await seeRow(/^4 up active rack-a 1 1/);
await seeRow(/^1 balance done .*\d+ of \d+ steps?/);
await page.getByRole('link', { name: '104' }).click();
await see('Node 4 is the leader.');
await page.getByRole('link', { name: 'Cluster', exact: true }).click();

await kill();
await see('Part of the data is unavailable.');
await see('Group 104 has lost its quorum.');
await seeRow(/^104 unavailable 0 none 4 \(not healthy\)/);
await seeRow(/^4 unreachable active/);
await page.getByRole('heading', { name: 'Group 1', exact: true }).waitFor();
if (picture) await page.screenshot({ path: picture });

// A node may report any text, and a principal's name is part of a plan.
const markup = '<img src=x onerror=alert(1)>';
await page.route('**/v1/cluster/overview', async (route) => {
  const json = await (await fetch(`${address}v1/cluster/overview`)).json();
  Object.assign(json.nodes[0], { zone: markup, version: markup, service: markup, peer: markup });
  Object.assign(json.plans[0], { asked_by: markup, message: markup });
  await route.fulfill({ json });
});
await see(markup);
assert.equal(await page.getByText(markup).count(), 6);
assert.equal(await page.locator('main img').count(), 0);
await page.unrouteAll({ behavior: 'wait' });

await kill();
await kill();
await page.locator('.verdict').getByText('The cluster is down.').waitFor();
await page.locator('#banner').getByText('The cluster is down.').waitFor();
await see('The catalog has no reconciler');
assert.doesNotMatch(await page.locator('body').innerText(), /not affected|Part of the data/);

await kill();
await see('The health of the cluster is not known.');
assert.equal(await page.locator('.lamp.good').count(), 0);
assert.deepEqual(errors, []);
await browser.close();
process.exit(0); // Standard input is still open.
