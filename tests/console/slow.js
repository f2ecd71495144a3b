// The console's page of slow requests in headless Chromium. test_page_slow.py runs
//     node slow.js CHROMIUM ADDRESS [SCREENSHOT]
// after a read has waited for an election at the node that serves the page.

import assert from 'node:assert/strict';
import { launch } from './chromium.js';

const [program, address, screenshot] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
await page.goto(`${address}#/slow`);
await page
  .getByRole('img', { name: /waiting for a leader/ })
  .first()
  .waitFor();

const { whole, pieces } = await page
  .locator('.bar')
  .first()
  .evaluate((bar) => ({
    whole: bar.getBoundingClientRect().width,
    pieces: [...bar.children].map((piece) => piece.getBoundingClientRect().width),
  }));
const sum = pieces.reduce((total, width) => total + width, 0);
assert.ok(Math.abs(sum - whole) < 1, `the slowest request fills its bar: ${sum} of ${whole}`);
if (screenshot) {
  await page.screenshot({ path: screenshot, fullPage: true });
}
await browser.close();
