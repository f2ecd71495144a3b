// The Keys view in headless Chromium. test_page_keys.py starts three nodes and runs
//     node keys.js CHROMIUM ADDRESS [SCREENSHOT-PREFIX]
// A line `kill` asks it to kill the two other nodes, and the next one to kill the last. Each answer is a line, too.

/* global document -- in functions that run in the page */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { launch } from './chromium.js';
import { awaitValue, saveValue, typeValue } from './editing.js';

const [program, address, screenshots] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
const errors = [];
page.on('pageerror', (error) => errors.push(error.message));
const input = createInterface({ input: process.stdin });

const tree = page.locator('.long');
const panel = page.locator('section.value');
const dialog = page.getByRole('dialog').last();
const row = (path) => tree.locator(`[href="#/keys/${path}"]`);
const see = (text) => page.getByText(text).first().waitFor();
const press = (name, place = panel) => place.getByRole('button', { name, exact: true }).click();
const shoot = (name) =>
  screenshots && page.screenshot({ path: `${screenshots}-${name}.png`, animations: 'disabled' });
const meta = async (path) => (await fetch(`${address}v1/keys/${path}?meta`)).json();
const value = async (path) => (await meta(path)).value?.text;
const put = (path, body) => fetch(`${address}v1/keys/${path}`, { method: 'PUT', body });
const closed = () => dialog.waitFor({ state: 'detached' });

async function open(path) {
  await page.goto(`${address}#/keys/${path}`);
  await row(path).and(page.locator('[aria-current]')).waitFor();
}

async function confirm(name) {
  await press(name, dialog);
  await closed();
}

async function theTreeExpandsWithTheKeyboard() {
  await page.goto(`${address}#/keys/`);
  await row('shop/').focus();
  await page.keyboard.press('ArrowRight');
  await row('shop/db/').waitFor();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('ArrowRight');
  await row('shop/db/host').getByText('db1').waitFor();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await awaitValue(page, 'db1');
  await page.locator('[aria-current]:focus').waitFor();
  await page.keyboard.press('ArrowLeft');
  await page.keyboard.press('ArrowLeft');
  await row('shop/db/host').waitFor({ state: 'detached' });
  await row('far/').locator('.twist').click();
  await row('far/away').getByText('mounted').waitFor();
}

async function editsAndSearchesAreKept() {
  await open('shop/db/port');
  await open('shop/db/host');
  await typeValue(page, 'db2');
  await page.getByRole('searchbox').fill('port');
  await see('1 found');
  await page.goto(`${address}#/locks/`);
  await tree.waitFor({ state: 'detached' });
  await page.reload();
  await page.goto(`${address}#/keys/shop/db/host`);
  await awaitValue(page, 'db2');
  await see('1 found');
  assert.equal(await page.getByRole('searchbox').inputValue(), 'port');
  await page.getByRole('searchbox').fill('');
  await row('far/away').waitFor();
  await row('shop/db/host').getByText('unsaved').waitFor();
  assert.equal(await value('shop/db/host'), 'db1');
  await saveValue(page);
  assert.equal(await value('shop/db/host'), 'db2');
}

async function aKeptEditDoesNotOverwriteUnasked() {
  await typeValue(page, 'mine');
  await put('shop/db/host', 'theirs');
  await page.reload();
  await awaitValue(page, 'mine');
  await press('Save');
  await dialog.locator('del', { hasText: 'theirs' }).waitFor();
  await confirm('Overwrite with my value');
  assert.equal(await value('shop/db/host'), 'mine');
}

async function theScrollPositionIsKept() {
  await open('many/');
  await row('many/k0000').waitFor();
  await tree.evaluate((box) => box.scrollTo(0, 29900));
  await row('many/k1001').waitFor();
  await tree.evaluate((box) => box.scrollTo(0, 45000));
  await row('many/k1505').click();
  await awaitValue(page, '1505');
  // Until all of its rows are loaded, the tree restores its position and would undo a scroll.
  const height = await tree.evaluate((box) => box.scrollHeight);
  const isThere = () =>
    page.waitForFunction((whole) => {
      const box = document.querySelector('.long');
      return box?.scrollTop === 45000 && box.scrollHeight === whole;
    }, height);
  await isThere();
  await page.reload();
  await isThere();
  await tree.evaluate((box) => box.scrollTo(0, 0));
  await row('many/').locator('.twist').click();
}

async function keysAreCopiedAndRenamed() {
  await open('shop/db/port');
  await press('Copy');
  await dialog.getByLabel('New path').fill('shop.db.host');
  await press('Copy', dialog);
  await dialog.getByRole('alert').getByText(/exist/).waitFor();
  await dialog.getByLabel('New path').fill('other.copy');
  await confirm('Copy');
  await panel.getByRole('heading', { name: 'copy' }).waitFor();
  await typeValue(page, 'edited');
  await press('Rename');
  await dialog.getByLabel('New path').fill('other/moved');
  await confirm('Rename');
  await panel.getByRole('heading', { name: 'moved' }).waitFor();
  assert.deepEqual([await value('other/copy'), await value('other/moved')], [undefined, '5432']);
  await saveValue(page);
  assert.equal(await value('other/moved'), 'edited');
}

async function aKeyGetsAndLosesATimeToLive() {
  await press('Time to live');
  await dialog.getByLabel('Time to live').fill('2');
  await dialog.getByLabel('Unit').selectOption('hours');
  await confirm('Set');
  await see('Expires in');
  await press('Remove');
  await see('You cannot undo this.');
  await press('Cancel', dialog);
  assert.equal((await meta('other/moved')).ttl_ms, 7200000);
  await press('Time to live');
  await dialog.getByLabel('Time to live').fill('');
  await confirm('Set');
  assert.equal((await meta('other/moved')).kind, 'value');
}

async function aFileIsImportedExportedAndUndone() {
  await open('shop/');
  await press('Import');
  const buffer = Buffer.from('db:\n  host: db3\n  pool: 10\n');
  await dialog
    .getByLabel('File', { exact: true })
    .setInputFiles({ name: 'shop.yml', mimeType: 'text/plain', buffer });
  await dialog.getByLabel('Remove the keys').check();
  await press('Show changes', dialog);
  await dialog.locator('ins', { hasText: 'db3' }).waitFor();
  assert.equal(await value('shop/db/host'), 'mine');
  await dialog.getByLabel('Message').fill('new <b>database');
  await shoot('import');
  await confirm('Apply');
  assert.deepEqual([await value('shop/db/host'), await value('shop/db/port')], ['db3', undefined]);
  await row('shop/db/pool').waitFor();

  await press('Export');
  const downloaded = page.waitForEvent('download');
  await confirm('Export');
  const file = await downloaded;
  assert.equal(file.suggestedFilename(), 'shop.json');
  assert.deepEqual(JSON.parse(await readFile(await file.path(), 'utf8')), {
    db: { host: 'db3', pool: 10 },
  });
  await shoot('directory');

  await press('History');
  await see('new <b>database');
  await shoot('log');
  await press('Undo this write', dialog);
  await confirm('Undo');
  assert.deepEqual([await value('shop/db/host'), await value('shop/db/port')], ['mine', '5432']);

  await open('shop/db/host');
  await press('History');
  await dialog.getByRole('button', { name: /new <b>database/ }).click();
  await press('Revert to this state', dialog);
  await confirm('Revert');
  await awaitValue(page, 'db3');

  await press('Rename');
  await dialog.getByLabel('New path').fill('shop/server');
  await confirm('Rename');
  await panel.getByRole('heading', { name: 'server' }).waitFor();
  await press('History');
  await press('Undo this write', dialog);
  await confirm('Undo');
  assert.deepEqual([await value('shop/db/host'), await value('shop/server')], ['db3', undefined]);
  await open('shop/db/host');
  await awaitValue(page, 'db3');
}

async function kill() {
  const answer = once(input, 'line');
  process.stdout.write('kill\n');
  await answer;
}

async function theLastKnownValueIsMarkedAsStale() {
  await open('shop/limits');
  await shoot('key');
  await kill();
  await page.goto(`${address}#/keys/shop/db/port`);
  await page.reload();
  await panel.getByText('No quorum answers.').waitFor();
  await awaitValue(page, '5432');
  await row('shop/db/host').getByText('db3').waitFor();
  await see('This list may be out of date.');
  await shoot('stale');
  await kill();
  await panel.getByText('The node does not answer.').waitFor();
  await awaitValue(page, '5432');
  await row('shop/db/host').getByText('db3').waitFor();
}

for (const use of [
  theTreeExpandsWithTheKeyboard,
  editsAndSearchesAreKept,
  aKeptEditDoesNotOverwriteUnasked,
  theScrollPositionIsKept,
  keysAreCopiedAndRenamed,
  aKeyGetsAndLosesATimeToLive,
  aFileIsImportedExportedAndUndone,
  theLastKnownValueIsMarkedAsStale,
]) {
  process.stderr.write(`${use.name}\n`);
  await use().catch(async (error) => {
    await shoot('failure');
    throw new Error([error.stack, ...errors].join('\n'));
  });
}
assert.deepEqual(errors, []);
await browser.close();
process.exit(0); // whatever still listens to stdin
