// The past in the Changes view in headless Chromium. test_page_past.py runs
//     node past.js CHROMIUM ADDRESS [SCREENSHOT]
// after three writes: shop.price is good, then bad, and then shop.stock is created.

import assert from 'node:assert/strict';
import { launch } from './chromium.js';

const [program, address, screenshot] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
await page.goto(`${address}#/watch/shop/`);
await page.getByText('The past reaches back to').waitFor();
await page.getByRole('button', { name: 'Show the past' }).click();
const writes = page.locator('.past > li');
await writes.nth(2).waitFor();
if (screenshot) {
  await page.screenshot({ path: screenshot, fullPage: true });
}

await writes.nth(1).getByRole('button', { name: 'Revert to here' }).click();
const dialog = page.locator('dialog[open]').last();
await dialog.getByText('shop.stock').waitFor();
const late = await fetch(`${address}v1/keys/shop/late`, { method: 'PUT', body: 'x' });
assert.equal(late.status, 201);
await dialog.getByRole('button', { name: 'Revert', exact: true }).click();
await page.getByText('This has changed since the last preview').waitFor();
await dialog.getByText('shop.late').waitFor();
await dialog.getByRole('button', { name: 'Revert', exact: true }).click();
await writes.nth(4).waitFor();
await browser.close();
