// The console's past in headless Chromium. test_page_past.py writes the keys, and runs
//     node past.js CHROMIUM ADDRESS FUNCTION [PREFIX OF SCREENSHOTS [TOKEN]]

import assert from 'node:assert/strict';
import { launch } from './chromium.js';

const [program, address, chosen, screenshots, token] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
const writes = page.locator('.past > li:visible');
const dialog = page.locator('dialog[open]').last();
const HOUR_MS = 3600000;

const press = (name, within = page) => within.getByRole('button', { name, exact: true }).click();
const shoot = (name) =>
  screenshots && page.screenshot({ path: `${screenshots}-${name}.png`, fullPage: true });

async function showPast(path, count) {
  await page.goto(`${address}#/watch/${path}/`);
  await page.reload();
  await page.getByText('The past reaches back to').waitFor();
  await press('Show the past');
  await writes.first().waitFor();
  assert.equal(await writes.count(), count);
}

async function goBack(card, way, verb, said) {
  await press(way, card);
  await press(verb, dialog);
  await page.getByText(said).waitFor();
}

const steps = {
  async revertsOnlyWhatWasShown() {
    await showPast('shop', 3);
    await shoot('writes');
    await press('Revert to here', writes.nth(1));
    await dialog.getByText('shop.stock').waitFor();
    const late = await fetch(`${address}v1/keys/shop/late`, { method: 'PUT', body: 'x' });
    assert.equal(late.status, 201);
    await press('Revert', dialog);
    await page.getByText('This has changed since the last preview').waitFor();
    await dialog.getByText('shop.late').waitFor();
    await press('Revert', dialog);
    await writes.nth(4).waitFor();
  },

  async removalsAcrossGroupsComeBack() {
    for (const top of ['moved', 'above']) {
      for (const number of [0, 1, 2]) {
        await showPast(top + number, 2);
        await writes.first().getByText('6 removed').waitFor();
        await shoot(top);
        if (number < 2) await goBack(writes.first(), 'Revert to here', 'Revert', 'Reverted.');
        else await goBack(writes.first(), 'Undo only this', 'Undo', 'Undone.');
      }
    }
  },

  async removesAboveAMountPoint() {
    await page.goto(`${address}#/keys/shop/`);
    await press('Remove directory');
    await dialog.getByText('(keys and directories: 5)').waitFor();
    await fetch(`${address}v1/keys/shop/db/host`, { method: 'PUT', body: 'db1' });
    await press('Remove', dialog);
    await page.getByText('This has changed since the last preview').waitFor();
    await press('Remove', dialog);
    await page.waitForURL(/#\/keys\/$/);
    const { items } = await (await fetch(`${address}v1/log/?since=1970-01-02T00:00:00Z`)).json();
    assert.doesNotMatch(JSON.stringify(items), /console-once/);
    assert.deepEqual(items[0].counts, { created: 0, changed: 0, removed: 6, renamed: 0 });
    await showPast('shop', 3);
    await goBack(writes.first(), 'Undo only this', 'Undo', 'Undone.');
  },

  async aLargeRenameIsASummary() {
    await showPast('shop', 3);
    const card = writes.filter({ hasText: 'Renamed shop.old to shop.new, with 200 keys' });
    const lines = card.locator('.compared > details');
    assert.ok((await card.boundingBox()).height < 200);
    await shoot('rename');
    await card.locator('summary').click();
    await lines.nth(200).waitFor();
    assert.equal(await lines.count(), 201);
    assert.ok((await card.boundingBox()).height < 700);
    const undo = await card.getByRole('button', { name: 'Undo only this' }).boundingBox();
    assert.ok(undo.y < (await lines.first().boundingBox()).y);
    await shoot('rename-open');

    await page.getByLabel('Filter changes by text').fill('new.k199');
    assert.equal(await writes.count(), 1);
    assert.deepEqual(await lines.allInnerTexts(), ['rename shop.old.k199 to shop.new.k199']);
    await shoot('rename-filtered');
    await goBack(card, 'Undo only this', 'Undo', 'Undone.');
  },

  async dialogsSayWhatIsTrue() {
    const advice = 'You can undo this in the Changes view';
    await page.goto(`${address}#/keys/shop/`);
    await press('Remove directory');
    await dialog.getByText(advice).waitFor();
    await dialog.getByText('(keys and directories: 5)').waitFor();
    await shoot('removal');
    await press('Cancel', dialog);
    await press('Import');
    await dialog.getByText(advice).waitFor();
    await press('Cancel', dialog);
    await page.goto(`${address}#/keys/shop/name`);
    await press('Remove');
    await dialog.getByText(advice).waitFor();
  },

  async historyHasEachWriteOnce() {
    await page.goto(`${address}#/keys/shop/a`);
    await press('History');
    const versions = dialog.locator('.versions li');
    await versions.first().waitFor();
    await shoot('history');
    const indexes = (await versions.allInnerTexts()).map((text) => +text.match(/index (\d+)/)[1]);
    assert.equal(indexes.length, 5);
    assert.deepEqual(
      indexes,
      [...new Set(indexes)].sort((a, b) => b - a),
    );
    await versions.nth(2).getByRole('button').click();
    await dialog.getByText('rename shop.a to shop.b').waitFor();
  },

  async aTeamUndoesItsRemoval() {
    await page.goto(address);
    await page.getByLabel('Token').fill(token);
    await press('Sign in');
    await page.getByRole('link', { name: 'Changes' }).click();
    await page.getByRole('heading', { name: 'Earlier writes' }).waitFor();
    await showPast('teams/shop', 3);
    await shoot('team');
    await goBack(writes.filter({ hasText: '6 removed' }), 'Undo only this', 'Undo', 'Undone.');
  },

  async theNodeTellsTheTime() {
    for (const aheadMs of [-HOUR_MS, HOUR_MS]) {
      await page.clock.setSystemTime(Date.now() + aheadMs);
      await showPast('shop', 2);
    }
    await goBack(writes.first(), 'Revert to here', 'Revert', 'Reverted.');
  },
};

await steps[chosen]();
await browser.close();
