// site.js CHROMIUM SITE: the manual's site, opened as files, can be browsed and searched without a network.

import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';

import { launch } from './chromium.js';

const [program, site] = process.argv.slice(2);
const { browser, context } = await launch(program);
const faults = [];
await context.setOffline(true);
const page = await context.newPage();
await page.setViewportSize({ width: 1400, height: 900 });
page.on('pageerror', (error) => faults.push(error.message));
page.on(
  'request',
  (request) => /^(file|blob|data):/.test(request.url()) || faults.push(request.url()),
);
try {
  await page.goto(pathToFileURL(`${site}/index.html`).href);
  await page.locator('.md-tabs').getByText('Operate').click();
  await page.getByRole('heading', { name: 'Operating Dongting' }).waitFor();
  await page.waitForLoadState();
  await page.getByPlaceholder('Search').pressSequentially('dt_client_read_at');
  await page.locator('.md-search-result a[href$="-dt_client_read_at"]').click();
  await page.locator('article p', { hasText: 'Choose the node that serves' }).first().waitFor();
  assert.match(page.url(), /dt_client\.h\.html/);
  await page.waitForLoadState();
  await page.getByPlaceholder('Search').pressSequentially('--catch-up-rate');
  await page
    .locator('.md-search-result a[href*="SETTINGS"][href*="catch-up-rate"]')
    .first()
    .waitFor();
  await page.keyboard.press('Escape');
  await page.locator('.md-header .md-logo').click();
  await page.waitForURL(pathToFileURL(`${site}/index.html`).href);
  assert.deepEqual(faults, []);
} finally {
  await browser.close();
}
