// The console's page in headless Chromium, as somebody uses it. test_page.py starts the cluster and gives
//     node browser.js CHROMIUM ADDRESS...
// the address of each node's page. A line `kill` asks it to kill node 1, whose answer is a line, too.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { launch } from './chromium.js';
import { awaitValue, saveValue, typeValue } from './editing.js';

const [program, ...addresses] = process.argv.slice(2);

const { browser, context } = await launch(program);
const page = await context.newPage();
const errors = [];
page.on('pageerror', (error) => errors.push(error.message));
page.on('dialog', (dialog) => errors.push(`a dialog: ${dialog.message()}`));

const open = (hash, node = 1) => page.goto(`${addresses[node - 1]}#/${hash}`);
const reads = (text) => awaitValue(page, text);
const see = (text) => page.getByText(text).first().waitFor();

async function aKeyIsMadeAndEdited() {
  await open('keys/');
  await page.getByRole('button', { name: 'New key' }).click();
  await page.getByRole('textbox', { name: 'Name' }).fill('app/db/url');
  await page.getByRole('dialog').getByLabel('Value').fill('postgres://one');
  await page.getByRole('button', { name: 'Create' }).click();
  await typeValue(page, 'postgres://two');
  await page.keyboard.press('Control+s');
  await page.locator('dialog ins mark', { hasText: 'two' }).waitFor();
  await page.keyboard.press('Enter');
  await see('Saved.');
  await page.getByRole('button', { name: 'Undo' }).click();
  await reads('postgres://one');
  await page.getByRole('button', { name: 'History' }).click();
  await see(/version 3/);
  await page.locator('dialog ins', { hasText: 'postgres://one' }).waitFor();
  await page.keyboard.press('Escape');
}

async function aNewKeyGetsATypeAndAMark() {
  await open('keys/');
  await page.getByRole('button', { name: 'New key' }).click();
  await page.getByRole('textbox', { name: 'Name' }).fill('typed/on');
  await page.getByRole('dialog').getByLabel('Value').fill('yes');
  await page.getByRole('combobox', { name: 'Type' }).selectOption('boolean');
  await page.getByRole('checkbox', { name: 'Mark as secret' }).check();
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('button', { name: 'Reveal' }).click();
  await reads('true');
}

async function whoWasSlowerIsTold() {
  await typeValue(page, 'mine');
  const answer = await fetch(`${addresses[1]}v1/keys/app/db/url`, {
    method: 'PUT',
    body: 'theirs',
  });
  assert.equal(answer.status, 204);
  await see('Another client has changed this key. When you save');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.locator('dialog del', { hasText: 'theirs' }).waitFor();
  await page.getByRole('button', { name: 'Discard my changes' }).click();
  await reads('theirs');
}

async function textStaysText() {
  await open('keys/odd/');
  await page
    .locator('.contents')
    .getByRole('link', { name: '<img src=x onerror=alert(1)>' })
    .click();
  await reads('<script>alert(2)</script>');
  assert.equal(await page.locator('main img').count(), 0);
}

async function pathsAreShownAsDtctlTakesThem() {
  for (const [path, text] of [
    ['etc/a%2Fb/nginx%252Econf', 'etc.a/b.nginx%2Econf'],
    ["-x/it's%20%FF%0A", String.raw`$'.-x.it\x27s\x20\xff\x0a'`],
  ]) {
    await fetch(`${addresses[0]}v1/keys/${path}`, { method: 'PUT', body: 'v' });
    await open(`keys/${path}`);
    await page.getByText(text, { exact: true }).waitFor();
  }
}

async function largeDirectoriesAreQuick() {
  await open('keys/many/');
  await see(/^100\s000$/);
  const list = page.getByRole('group', { name: 'Keys' });
  await list.getByRole('link', { name: 'key-000000' }).focus();
  await page.keyboard.press('End');
  await page.keyboard.press('ArrowDown');
  await list.getByRole('link', { name: 'key-001' }).first().waitFor();
  assert.ok((await list.getByRole('link').count()) < 100, 'only what is seen is in the page');
  await page.getByRole('searchbox').fill('KEY-07654');
  await list.waitFor({ state: 'detached' });
  await page.getByRole('link', { name: 'key-076543' }).focus();
  await page.keyboard.press('Enter');
  await reads('value-76543');
}

async function searchesCrossMountPoints() {
  await open('keys/');
  await page.getByRole('heading', { name: 'All keys' }).waitFor();
  await page.getByRole('searchbox').fill('mounted-key');
  await page.getByRole('link', { name: 'mounted-key' }).waitFor();
  await open('locks/');
  await page.getByRole('link', { name: 'mounted-lock' }).waitFor();
}

async function aSessionSaysWhoHasIt() {
  await open('locks/');
  await page.getByRole('row', { name: /mounted-lock holding dtctl on \S+ \(pid \d+\)/ }).waitFor();
  await open('sessions/');
  await page.getByRole('row', { name: /dtctl on \S+ \(pid \d+\) held-lock/ }).waitFor();
  await page
    .getByRole('row', { name: /dtctl on \S+ \(pid \d+\) far\.mounted-lock/ })
    .getByRole('link')
    .last()
    .click();
  await page.getByRole('link', { name: /^session \d+$/ }).click();
  await page.getByRole('link', { name: 'far.mounted-lock' }).waitFor();
}

async function groupsShowTheirSubtrees() {
  await open('cluster');
  await page.getByRole('row', { name: /^1 healthy .* the root$/ }).waitFor();
  await page.getByRole('row', { name: /^\d+ healthy .*B far$/ }).waitFor();
}

async function skippingToTheContentKeepsTheView() {
  await open('locks/');
  await page.getByRole('link', { name: 'Skip to content' }).press('Enter');
  await page.locator('main:focus').waitFor();
  assert.match(page.url(), /#\/locks\/$/);
}

async function changesAreSeen() {
  await open('watch/app');
  await see('Waiting for changes.');
  await fetch(`${addresses[2]}v1/keys/app/live`, { method: 'PUT', body: 'news' });
  await page.locator('.changes ins', { hasText: 'news' }).waitFor();
}

async function aLeaderThatDiesIsSeen(line) {
  await open('cluster', 2);
  await see('Node 1 is the leader.');
  process.stdout.write('kill\n');
  await line;
  await see(/Node [23] is the leader\./);
  await page.locator('.lamp.bad').waitFor();
  await open('keys/app/db/url', 2);
  await typeValue(page, 'still writes');
  await saveValue(page);
  await open('cluster', 2);
  await page.getByRole('button', { name: 'Change node 1 in group 1' }).click();
  await page.getByRole('button', { name: 'Remove from group' }).click();
  await page.getByRole('row', { name: /voters 1, 2, 3 2, 3/ }).waitFor();
  await page.getByRole('button', { name: 'Apply' }).click();
  await page
    .getByRole('button', { name: 'Change node 1 in group 1' })
    .waitFor({ state: 'detached' });
}

const line = once(createInterface({ input: process.stdin }), 'line');
for (const use of [
  aKeyIsMadeAndEdited,
  whoWasSlowerIsTold,
  textStaysText,
  pathsAreShownAsDtctlTakesThem,
  largeDirectoriesAreQuick,
  searchesCrossMountPoints,
  aSessionSaysWhoHasIt,
  groupsShowTheirSubtrees,
  skippingToTheContentKeepsTheView,
  changesAreSeen,
  aNewKeyGetsATypeAndAMark,
  () => aLeaderThatDiesIsSeen(line),
]) {
  process.stderr.write(`${use.name || 'aLeaderThatDiesIsSeen'}\n`);
  await use();
}
assert.deepEqual(errors, []);
await browser.close();
process.exit(0); // whatever still listens to stdin
