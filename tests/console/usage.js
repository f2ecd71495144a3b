// The console's Usage page in headless Chromium. test_page.py starts a node with access rules and runs
//     node usage.js CHROMIUM ADDRESS OPERATOR-KEY-FILE OTHER-KEY-FILE [SCREENSHOT]
// The operator is alice, with limits of 7 connections and 16 MiB for watches. "<b>eve" has a limit too.

import assert from 'node:assert/strict';
import { launch } from './chromium.js';

const [program, address, operatorKey, otherKey, screenshot] = process.argv.slice(2);
const { browser, context } = await launch(program);

async function openUsage(keyFile) {
  const page = await context.newPage();
  await page.goto(`${address}#/usage`);
  await page.getByLabel('Client key file').setInputFiles(keyFile);
  return page;
}

const page = await openUsage(operatorKey);
const row = (principal, pool) =>
  page
    .getByRole('row')
    .filter({ hasText: principal })
    .filter({ has: page.getByRole('cell', { name: pool, exact: true }) })
    .innerText();
assert.match(await row('alice', 'connections'), /node 1\s.*\d of 7\s.*own limit/s);
assert.match(await row('alice', 'watch-bytes'), / of 16(\.0)? MiB\s.*own limit/s);
assert.match(await row('all clients', 'reply-bytes'), /whole pool/);
assert.match(await row('<b>eve', 'writes'), / of 500/, 'a name is shown as text, not as markup');
if (screenshot) {
  await page.screenshot({ path: screenshot, fullPage: true });
}

const refused = await openUsage(otherKey);
await refused.getByText(/operate/).waitFor();
assert.equal(await refused.getByRole('row').count(), 0);
await browser.close();
