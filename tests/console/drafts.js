// An unsaved edit survives a reload, but not a sign-out. test_page_keys.py starts a cluster with a key and runs
//     node drafts.js CHROMIUM ADDRESS WRITER-KEY-FILE LISTER-KEY-FILE
// app.db is "db1". The first client key may read and write `app`, and the second may only list it.

import assert from 'node:assert/strict';
import { launch } from './chromium.js';
import { awaitValue, typeValue } from './editing.js';

const [program, address, writer, lister] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
const signIn = (file) => page.getByLabel('Client key file').setInputFiles(file);
const row = page.locator('.long [href="#/keys/app/db"]');

// A sign-out also forgets the place in the tree.
async function changeUser(file) {
  await page.locator('#who').click();
  await signIn(file);
  await page.locator('#who').waitFor();
  await page.goto(`${address}#/keys/app/db`);
}

await page.goto(`${address}#/keys/app/db`);
await signIn(writer);
await row.getByText('db1').waitFor();
await typeValue(page, 'db2');
await page.reload();
await awaitValue(page, 'db2');

await changeUser(lister);
await row.waitFor();
assert.doesNotMatch(await page.locator('main').textContent(), /db[12]/);

await changeUser(writer);
await awaitValue(page, 'db1');

// An address that is entered just as the node names the user wins over that user's home.
await page.addInitScript(() => {
  const { parse } = JSON;
  JSON.parse = (text) => {
    if (text.includes('"principal"')) globalThis.location.hash ||= '#/keys/app/db';
    return parse(text);
  };
});
await page.goto(address);
await row.waitFor();
assert.equal(page.url(), `${address}#/keys/app/db`);
await browser.close();
