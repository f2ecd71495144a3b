// Types, renames and line endings in the Keys view, in headless Chromium. test_page_keys.py runs
//     node configuration.js CHROMIUM ADDRESS KEY-FILE
// The key's principal may use only `app`, so the node cannot show it what a write changed elsewhere.

import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { launch } from './chromium.js';
import { awaitValue, typeValue } from './editing.js';

const [program, address, keyFile] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
const errors = [];
page.on('pageerror', (error) => errors.push(error.message));

const headers = { Authorization: `Bearer ${await readFile(keyFile, 'base64')}` };
const panel = page.locator('section.value');
const dialog = page.getByRole('dialog').last();
const row = (path) => page.locator(`.long [href="#/keys/app/${path}"]`);
const press = (name, place = panel) => place.getByRole('button', { name, exact: true }).click();
const meta = async (path) =>
  (await fetch(`${address}v1/keys/app/${path}?meta`, { headers })).json();
const value = async (path) => (await meta(path)).value?.text;
const put = (path, body) =>
  fetch(`${address}v1/keys/app/${path}`, { method: 'PUT', body, headers });

async function open(path) {
  await page.goto(`${address}#/keys/app/${path}`);
  await row(path).and(page.locator('[aria-current]')).waitFor();
}

async function confirm(name) {
  await press(name, dialog);
  await dialog.waitFor({ state: 'detached' });
}

async function rename(from, to) {
  await open(from);
  await press('Rename');
  await dialog.getByLabel('New path').fill(`app/${to}`);
  await confirm('Rename');
  await panel.getByRole('heading', { name: to }).waitFor();
}

async function theTreeShowsTypes() {
  await open('db/');
  const types = { port: 'number', tls: 'boolean', proxy: 'null', since: 'date', 'zones/': 'list' };
  for (const [name, type] of Object.entries({ ...types, 'a%252Eb': 'number' })) {
    await row(`db/${name}`).locator('.type', { hasText: type }).waitFor();
  }
  await row('db/a%252Eb').getByText('a.b', { exact: true }).waitFor();
  assert.equal(await row('db/pin').locator('.type').count(), 0);
  assert.doesNotMatch(await page.locator('.long').innerText(), /%types/);
  await panel.locator('dt:text-is("Items") + dd:text-is("7")').waitFor();
}

async function losingATypeIsAnnounced() {
  await open('db/port');
  await typeValue(page, '5433');
  await press('Save');
  await dialog.locator('ins').waitFor();
  assert.equal(await dialog.locator('.notice').count(), 0);
  await confirm('Save');

  const file = { name: 'port', mimeType: 'text/plain', buffer: Buffer.from('5434\n') };
  await panel.locator('input[type=file]').setInputFiles(file);
  await dialog.getByText('remove the spaces and line breaks').waitFor();
  await confirm('Cancel');

  await typeValue(page, '54x');
  await press('Save');
  await dialog.getByText('has the type number').waitFor();
  assert.equal(await value('db/port'), '5433');
  await confirm('Save as text');
  await row('db/port').getByText('54x').waitFor();
  assert.equal(await row('db/port').locator('.type').count(), 0);
}

async function undoingAWholeRenameDoesNotWarn() {
  await rename('db/', 'store');
  await press('History');
  await press('Undo this write', dialog);
  await dialog.getByLabel('Message for the log').waitFor();
  assert.deepEqual(await dialog.locator('.notice').allInnerTexts(), []);
  await confirm('Undo');
  assert.deepEqual([await value('db/tls'), await value('store/tls')], ['true', undefined]);
}

async function anEditFollowsItsRenamedDirectory() {
  for (const name of ['calm', 'contested']) {
    await put(`old/${name}`, 'first');
    await open(`old/${name}`);
    await typeValue(page, 'mine');
  }
  await put('old/contested', 'theirs');
  await rename('old/', 'new');
  await open('new/calm');
  await awaitValue(page, 'mine');
  assert.doesNotMatch(await panel.innerText(), /Another client/);
  await press('Save');
  await confirm('Save');
  assert.equal(await value('new/calm'), 'mine');
  await open('new/contested');
  await panel.getByText('Another client has changed this key.').waitFor();
}

async function lineEndingsAreMarkedOnlyWhereTheyDiffer() {
  const lastDifference = async (text) => {
    await put('lines', text);
    await open('lines');
    await press('History');
    await dialog.locator('.difference').waitFor();
    const lines = await dialog.locator('.difference > *').allTextContents();
    await confirm('Close');
    return lines;
  };
  await put('lines', 'a\r\nb\r\nc');
  assert.deepEqual(await lastDifference('a\r\nB\r\nc\r\nd'), ['  a', '- b', '+ B', '  c', '+ d']);
  assert.deepEqual(await lastDifference('a\r\nB\nc\r\nd'), [
    '  a',
    '- BCRLF',
    '+ BLF',
    '  c',
    '  d',
  ]);
}

async function aDirectoryGetsAndLosesATimeToLive() {
  await put('lease/key', 'x');
  await open('lease/');
  for (const [seconds, kind] of [
    ['7200', 'temporary directory'],
    ['', 'directory'],
  ]) {
    await press('Time to live');
    await dialog.getByLabel('Time to live').fill(seconds);
    await confirm('Set');
    await panel.getByText(kind, { exact: true }).waitFor();
    assert.equal((await meta('lease')).kind, kind);
  }
}

await page.goto(`${address}#/keys/app/`);
await page.locator('form.login input[type=file]').setInputFiles(keyFile);
await row('db/').waitFor();
for (const use of [
  theTreeShowsTypes,
  losingATypeIsAnnounced,
  undoingAWholeRenameDoesNotWarn,
  anEditFollowsItsRenamedDirectory,
  lineEndingsAreMarkedOnlyWhereTheyDiffer,
  aDirectoryGetsAndLosesATimeToLive,
]) {
  process.stderr.write(`${use.name}\n`);
  await use();
}
assert.deepEqual(errors, []);
await browser.close();
