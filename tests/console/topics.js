// The console's Topics view in headless Chromium. test_page.py adds the topics and runs
//     node topics.js CHROMIUM ADDRESS [SCREENSHOT]

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { launch } from './chromium.js';

const [program, address, screenshot] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
const errors = [];
page.on('pageerror', (error) => errors.push(error.message));

const see = (text) => page.getByText(text).first().waitFor();
const button = (name) => page.getByRole('button', { name, exact: true });
const row = (text) => page.getByRole('row').filter({ hasText: text }).innerText();
const beginsAt = (offset) =>
  page.locator(`.messages tr:first-child [aria-label="Message ${offset}"]`).waitFor();

async function send(method, path, data) {
  const answer = await page.request.fetch(`${address}v1/${path}`, { method, data });
  assert.ok(answer.ok(), await answer.text());
}

async function goTo(start) {
  await page.getByLabel('Offset or time').fill(start);
  await button('Go').click();
}

await page.goto(address);
await see('This is a single node, so its data is not replicated.');
await page.goto(`${address}#/keys/jobs/`);
await button('Remove directory').click();
await see('it contains the topic jobs.resize');
await page
  .locator('.long')
  .getByRole('link', { name: /^resize.*topic$/ })
  .click();
await page.getByRole('link', { name: 'thumbnails consumer' }).click();
await see('This consumer reads offset 40 next.');
assert.deepEqual(await page.locator('main button').allInnerTexts(), ['History', 'Download']);
assert.equal(await page.locator('textarea').count(), 0);
await page.getByRole('link', { name: 'Open topic' }).click();
await beginsAt(30);

await page.getByRole('link', { name: 'Topics' }).click();
assert.match(await row('far.<b>mounted'), /\s1\s.*unlimited/s);
assert.match(await row('jobs.resize'), /\s45\s.*7 d, 1.0 GiB\s+2\s+45\s/s);
await page.getByRole('link', { name: 'jobs.resize' }).click();
assert.match(await row('archive'), /\s2\s+45\s.*3 deleted before it read them/s);

for (const [name, offset] of [
  ['Older', 10],
  ['Older', 5],
  ['Newer', 10],
  ['Oldest', 5],
]) {
  await button(name).click();
  await beginsAt(offset);
}
await goTo('1');
await see('(4 missed)');
await goTo('2001-02-30');
await see('Enter an offset, or a time');
await goTo('2001-02-03 04:05');
await beginsAt(5);

await send('POST', 'messages/jobs/resize', [
  { value: '<img src=x>\u202e', key: '', headers: [{ name: '<b>trace', value: null }] },
  { value: { base64: '/wD+' } },
]);
await see(/^Largest lag47 messages$/);
const line = (name) => page.getByRole('figure', { name }).locator('path').getAttribute('d');
assert.match(await line('Publish rate'), / (?!100)[\d.]+(h0|L|$)/, 'a rate above 0');
assert.match(await line('Largest lag'), /^M\S+ 25h0.*L100 21\.6\d*$/, '45 and 47 of 60');
await button('Show unread').click();
await beginsAt(40);
if (screenshot) {
  await page.setViewportSize({ width: 1100, height: 1100 });
  await page.screenshot({ path: screenshot });
}
await button('Message 50').click();
assert.match(
  await page.getByRole('dialog').innerText(),
  /empty.*<b>trace: nil.*<img src=x>\\u202e/s,
);
await button('Close').click();
await button('Message 51').click();
const [saved] = await Promise.all([
  page.waitForEvent('download'),
  button('Download value').click(),
]);
assert.deepEqual([...(await readFile(await saved.path()))], [255, 0, 254]);
await button('Close').click();

await send('DELETE', 'topics/jobs/resize');
await see('These figures are out of date');
await send('PUT', 'topics/jobs/resize');
await button('Newer').click();
await see('the topic was removed and added again');
assert.deepEqual(errors, []);
await browser.close();
