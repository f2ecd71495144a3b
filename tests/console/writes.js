// Writes do what was shown, once, and their outcome is told. SETUP (user.js) also has `top`: a directory
// that keeps versions, and in which the user may do everything. `numbered`: the user has a place for markers.

import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { awaitValue, saveValue, typeValue } from './editing.js';
import { api, confirm, dialog, dtctl, open, page, press, run, see, setup, shoot } from './user.js';

const { top } = setup;
const dotted = (path) => `${top}/${path}`.replaceAll('/', '.');
const put = (path, text) => api('PUT', `keys/${top}/${path}`, text);
const item = (path) => api('GET', `keys/${top}/${path}?meta&reveal`);
const exported = (path) => api('GET', `documents/${top}/${path}`);
const openKey = (path) => open(`keys/${top}/${path}`);
const AGAIN = 'This has changed since the last preview';

/** Give the page's next write to `handle`. The result is what that returns. */
async function catchWrite(handle) {
  const { promise, resolve } = Promise.withResolvers();
  await page.route('**/v1/**', async (route) => {
    const request = route.request();
    if (request.method() === 'GET' || request.url().endsWith('/check')) return route.fallback();
    const handled = handle(route);
    handle = (later) => later.fallback();
    return resolve(await handled);
  });
  return { caught: promise };
}

const loseReply = () =>
  catchWrite(async (route) => {
    assert.ok((await route.fetch()).ok());
    await route.abort();
  });

async function rename(to) {
  await press('Rename');
  await dialog.getByLabel('New path').fill(dotted(to));
  await confirm('Rename');
  await page.getByRole('heading', { name: to.split('/').pop(), exact: true }).waitFor();
}

async function editSecret(path) {
  await put(`${path}?secret`, 'hunter1');
  await openKey(path);
  await press('Reveal');
  await typeValue(page, 'hunter2');
}

async function aDraftKeepsItsMark() {
  await editSecret('vault/pin');
  await rename('moved/code');
  await see('This value is secret.');
  assert.doesNotMatch(await page.content(), /hunter/);
  await press('Reveal');
  await awaitValue(page, 'hunter2');
  await saveValue(page);
  assert.equal((await item('moved/code')).secret, true);

  await editSecret('vault/pin');
  await api('POST', `keys/${top}/vault/pin`, { do: 'move', to: `${top}/vault/away` });
  await openKey('vault/pin');
  await see('This value is secret.');
  assert.doesNotMatch(await page.content(), /hunter/);
  await press('Reveal');
  await press('Save');
  await confirm('Overwrite with my value');
  const { secret, value } = await item('vault/pin');
  assert.deepEqual([secret, value.text], [true, 'hunter2']);
}

async function undoBringsTheTypeBack() {
  const document = { tls: true, none: null, text: '7', port: 5432 };
  await api('PUT', `documents/${top}/typed`, document);
  for (const name of Object.keys(document)) {
    await openKey(`typed/${name}`);
    await press('Remove');
    await press('Undo');
    await awaitValue(page, String(document[name]));
  }
  assert.deepEqual(Object.entries(await exported('typed')), Object.entries(document));
}

async function aRevertDoesOnlyWhatItShowed() {
  for (const text of ['1', '2']) await put('past/a', text);
  await openKey('past/');
  await press('History');
  await dialog.locator('ol button').nth(1).click();
  await press('Revert to this state', dialog);
  await see('Revert to the state after');
  await put('past/newer', 'x');
  await press('Revert', dialog);
  await see(AGAIN);
  await see(dotted('past/newer'), dialog);
  await shoot('again');
  assert.deepEqual(await exported('past'), { a: '2', newer: 'x' });
  await confirm('Revert');
  assert.deepEqual(await exported('past'), { a: '1' });
}

async function aRemovalDoesOnlyWhatItShowed() {
  await put('doomed/a', '1');
  await openKey('doomed/');
  await press('Remove directory');
  await see('(keys and directories: 1)');
  await put('doomed/b', '2');
  await press('Remove', dialog);
  await see('(keys and directories: 2)');
  assert.deepEqual(await exported('doomed'), { a: '1', b: '2' });
  await confirm('Remove');
  await assert.rejects(item('doomed/b'), /NOT_FOUND/);
}

async function onlyTheDeadLettersThatWereCountedGo() {
  const queue = `${top}/mail/senders`;
  const job = (data) => api('POST', `jobs/${queue}`, data);
  await api('PUT', `topics/${top}/mail`);
  await api(
    'POST',
    `messages/${top}/mail`,
    [...'abcdef'].map((value) => ({ value })),
  );
  const { token } = await job({ do: 'take', count: 5 });
  await job({ do: 'ack', token, offset: 1 });
  for (const offset of [0, 2, 4]) await job({ do: 'reject', token, offset, reason: 'two\nlines' });
  await open(`topics/${queue}?queue`);
  assert.equal(await page.locator('.reason .lines').first().innerText(), 'two\nlines');
  await press('Discard all dead letters');
  await see('The queue has 3 at the moment.');
  await job({ do: 'reject', token, offset: 3 });
  await confirm('Discard');
  const { items } = await api('GET', `jobs/${queue}?state=dead`);
  assert.deepEqual(
    items.map(({ offset }) => offset),
    [3],
  );

  await press('Cancel job 5');
  await job({ do: 'take' });
  await press('Cancel the job', dialog);
  await see('A worker has started it', dialog);
  await confirm('Cancel the job');
  await see('Job 5 is cancelled. A worker has started it');
}

async function aTimerThatWasSetAgainIsShownAgain() {
  const set = (value) =>
    api('PUT', `timers/${top}/mail/late`, { delay_ms: 9000000, messages: { value } });
  await set('old');
  await open(`topics/${top}/mail`);
  await press('Cancel timer late');
  await set('new');
  await press('Cancel timer', dialog);
  await see(AGAIN);
  await confirm('Cancel timer');
  assert.equal((await api('GET', `topics/${top}/mail`)).timers, 0);
}

async function aLostReplyCausesNoConflictAndNoDuplicate() {
  await put('once', 'old');
  await openKey('once');
  await typeValue(page, 'new');
  await loseReply();
  await saveValue(page);
  const { version, value } = await item('once');
  assert.deepEqual([version, value.text], [2, 'new']);

  const end = async () => (await api('GET', `topics/${top}/mail`)).end;
  const before = await end();
  await open(`topics/${top}/mail`);
  await press('Publish');
  await loseReply();
  await press('Publish', dialog);
  await see(setup.numbered ? 'Published' : 'It is not known whether the write took effect');
  if (!setup.numbered) await page.keyboard.press('Escape');
  assert.equal(await end(), before + 1);
  await page.unrouteAll();
}

async function aCancelledWriteCannotArriveLater() {
  await openKey('once');
  await typeValue(page, 'discarded');
  const { caught } = await catchWrite((route) => route.request());
  await press('Save');
  await press('Save', dialog);
  const request = await caught;
  await press('Keep editing', dialog);
  await see('The write was withdrawn');
  await press('Discard');
  assert.equal((await page.request.fetch(request)).ok(), false);
  assert.equal((await item('once')).value.text, 'new');

  await openKey('once');
  await typeValue(page, 'too late');
  const done = await catchWrite((route) => route.fetch());
  await press('Save');
  await press('Save', dialog);
  await done.caught;
  await press('Keep editing', dialog);
  await see('Saved.');
  await page.unrouteAll();
}

async function directoriesAreMadeAndKeepTheirHistory() {
  await openKey('');
  await press('New directory');
  await dialog.getByLabel('Name').fill('etc.conf');
  await see(/This is the directory conf in the directory .* › etc\./);
  await shoot('directory');
  await confirm('Create');
  await see('This directory is empty.');
  await press('Import');
  const file = { name: 'db.json', mimeType: 'text/plain', buffer: Buffer.from('{"port": 1}') };
  await dialog.getByLabel('File', { exact: true }).setInputFiles(file);
  await dialog.getByLabel('Subdirectory').fill('db');
  await press('Show changes', dialog);
  await dialog.getByLabel('Message').fill('first import');
  await confirm('Apply');
  await page.getByRole('heading', { name: 'db', exact: true }).waitFor();
  assert.deepEqual(await exported('etc'), { conf: { db: { port: 1 } } });

  await rename('store');
  await press('History');
  await dialog.getByRole('button', { name: /first import/ }).click();
  await see(`the path was ${dotted('etc/conf/db')}`);
  await shoot('history');
  await dialog.locator('ol button').first().click();
  await press('Undo this write', dialog);
  await see('Undo the write at');
  await confirm('Undo');
  assert.deepEqual(await exported('etc'), { conf: { db: { port: 1 } } });
}

async function aLargeWriteSaysWhatIsLeftOut() {
  await open(`watch/${top}`);
  await see('Waiting for changes.');
  const then = Array.from({ length: 2000 }, (_, at) => ({
    do: 'put',
    path: `${top}/many/k${at}`,
    value: 'v',
  }));
  await api('POST', 'transaction', { then });
  await see(/the last 500 of 2\s001 changes, so 1\s501 are left out/);
  await shoot('changes');
}

async function noMarkerIsLeftAmongTheKeysThatWereEdited() {
  assert.doesNotMatch(await dtctl('ls', dotted('').slice(0, -1)), /console-once/);
}

await run([
  aDraftKeepsItsMark,
  undoBringsTheTypeBack,
  aRevertDoesOnlyWhatItShowed,
  aRemovalDoesOnlyWhatItShowed,
  directoriesAreMadeAndKeepTheirHistory,
  onlyTheDeadLettersThatWereCountedGo,
  aTimerThatWasSetAgainIsShownAgain,
  aLostReplyCausesNoConflictAndNoDuplicate,
  aCancelledWriteCannotArriveLater,
  noMarkerIsLeftAmongTheKeysThatWereEdited,
  aLargeWriteSaysWhatIsLeftOut,
]);
