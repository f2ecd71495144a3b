// Nothing outlasts its user's permission, and tabs do not block each other. SETUP is as in user.js.
// The principal `shop` may use `shop` and `once.shop`, and read `extra`. shop.pin is the secret "hunter1",
// and only shop.kept keeps versions.

/* global sessionStorage -- in functions that run in the page */
import assert from 'node:assert/strict';
import { awaitValue, saveValue, typeValue } from './editing.js';
import { api, context, dialog, dtctl, open, page, press, run, see, setup, signIn } from './user.js';

const everything = async () =>
  (await page.content()) + (await page.evaluate(() => JSON.stringify({ ...sessionStorage })));

async function showSecrets() {
  await open('keys/shop/pin');
  await press('Reveal');
  await typeValue(page, 'hunter2');
}

async function isAllGone() {
  await page.getByLabel('Token').waitFor();
  assert.doesNotMatch(page.url(), /shop/);
  assert.doesNotMatch(await everything(), /hunter|shop|dtt_\w|<dialog|Undo/);
}

async function signingOutLeavesNothing() {
  await showSecrets();
  await saveValue(page);
  assert.match(await dtctl('ls', 'once.shop'), /console-once/);
  await typeValue(page, 'hunter3');
  await press('Sign out');
  await isAllGone();
}

async function aRevokedTokenLeavesNothing() {
  await signIn(await dtctl('token', 'new', 'shop', '--ttl', '1h', '--name', 'brief'));
  await open('keys/shop/pin');
  await press('Reveal');
  await typeValue(page, 'hunter4');
  await press('History');
  await press('Reveal secret values', dialog);
  await see('hunter', dialog);
  await dtctl('token', 'revoke', 'shop', 'brief');
  await isAllGone();
  await see(/token/, page.getByRole('alert'));
}

async function anExpiredTokenLeavesNothingWhileTheNodeIsSilent() {
  await page.bringToFront();
  await press('Sign out');
  await signIn(await dtctl('token', 'new', 'shop', '--ttl', '1h', '--name', 'short'));
  await page.clock.install();
  await showSecrets();
  await page.waitForResponse('**/v1/self*');
  await page.route('**/v1/**', (route) => route.abort());
  const reloaded = page.waitForEvent('load');
  await page.clock.fastForward('01:00:00');
  await reloaded;
  assert.doesNotMatch(await everything(), /hunter|dtt_\w/);
  await page.unrouteAll();
  await see('The token has expired.');
}

async function aViewWaitsForTheNodeAndForItsUser() {
  await open('locks');
  await see('Live, read at');
  await page.route('**/v1/quotas/**', () => {});
  await page.goto(`${setup.address}#/quotas`);
  await see('Waiting for the node');
  await page.unrouteAll({ behavior: 'ignoreErrors' });

  await page.route('**/v1/self*', (route) => route.abort());
  await page.goto(`${setup.address}#/watch`);
  await page.reload();
  await see('needs watch');
  await page.unrouteAll();
  await see('Signed in as');
  await see('Waiting for changes.');
}

async function aRevokedPermissionLeavesOnlyPermittedDrafts() {
  await signIn();
  await open('keys/shop/name');
  await typeValue(page, 'still mine');
  await open('keys/extra/key');
  await typeValue(page, 'hunter5');
  await press('Save');
  await dialog.waitFor();
  const reloaded = page.waitForEvent('load');
  await dtctl('access', 'revoke', 'shop', 'read', 'extra');
  await reloaded;
  await see('Signed in as');
  assert.doesNotMatch(await everything(), /hunter|<dialog/);
  await open('keys/shop/name');
  await awaitValue(page, 'still mine');
}

async function aRenameOutOfVersionsAsksFirst() {
  await open('keys/shop/kept/');
  await press('Rename');
  await dialog.getByLabel('New path').fill('shop.loose');
  await press('Rename', dialog);
  await see('shop.loose keeps no versions', dialog);
  await press('Rename', dialog);
  await page.getByRole('heading', { name: 'loose', exact: true }).waitFor();
}

async function anyNumberOfTabsWorks() {
  const tabs = [];
  for (let number = 0; number < 8; number++) {
    const tab = await context.newPage();
    await tab.goto(`${setup.address}#/${number % 4 ? 'watch/shop' : 'keys/shop/'}`);
    await signIn(setup.token, tab);
    await see(number % 4 ? 'Waiting for changes.' : 'Modified', tab);
    tabs.push(tab);
  }
  await api('PUT', 'keys/shop/news', 'for all tabs');
  for (const tab of tabs) await see('for all tabs', tab);
}

await run([
  signingOutLeavesNothing,
  aRevokedTokenLeavesNothing,
  aRevokedPermissionLeavesOnlyPermittedDrafts,
  aViewWaitsForTheNodeAndForItsUser,
  aRenameOutOfVersionsAsksFirst,
  anyNumberOfTabsWorks,
  anExpiredTokenLeavesNothingWhileTheNodeIsSilent, // It moves the clock.
]);
