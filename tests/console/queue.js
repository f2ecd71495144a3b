// The console's view of a work queue in headless Chromium. test_page.py fills the queue and runs
//     node queue.js CHROMIUM ADDRESS [SCREENSHOT]

import assert from 'node:assert/strict';
import { launch } from './chromium.js';

const [program, address, screenshot] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
const errors = [];
page.on('pageerror', (error) => errors.push(error.message));

const see = (text) => page.getByText(text).first().waitFor();
const button = (name) => page.getByRole('button', { name, exact: true });
const follow = (name) => page.getByRole('link', { name }).click();
const row = (text) => page.getByRole('row').filter({ hasText: text }).innerText();
const queue = `${address}v1/queues/jobs/resize/%3Cb%3Ethumbs`;

async function click(...names) {
  for (const name of names) await button(name).click();
}

await page.goto(`${address}#/queues`);
assert.match(await row('<b>thumbs'), /^jobs\.resize\s+<b>thumbs\s+active\s+22\s+2\s+0\s+22\s/);
await follow('senders');
await see(String.raw`<img src=x>\u202e`);
assert.match(await row('3 B of binary data'), /ff 00 01/);
assert.match(await row('488 KiB in all'), /\sx{120}…/);
assert.equal(await page.locator('main img').count(), 0);
await click('Message 1');
assert.equal(await page.locator('pre.message').innerText(), 'ff 00 01');
await click('Close');

await page.goto(`${address}#/topics`);
assert.match(await row('jobs.resize'), /\s2\s+48\s+22\s/);
await follow('jobs.resize');
assert.match(await row('<b>thumbs'), /active\s+22\s+2\s+0\s+22\s+0/);
await follow('<b>thumbs');
await see('22 (19 not started, 2 held, 1 delayed, 0 ready again)');
await see(/^Unfinished22 messages$/);
assert.match(await row('not an image'), /rejected: <img src=x>\\u202e.*\.\.\./);
assert.match(await row('database is down'), /^22\s+1\s.*delayed/s);
assert.match(await row('no session'), /^23\s+1\s/);

// A cancelled message must not hide the one before it, also after a reload.
await click('Cancel job 49', 'Cancel the job');
await see('Not started (18)');
await button('Cancel job 49').waitFor({ state: 'detached' });
await button('Cancel job 31').waitFor();
await page.reload();
await see('Cancelled messages that may still be listed: 1.');
await click('Message 31');
assert.equal(await page.locator('pre.message').innerText(), 'm31');
await click('Close');

await follow(/^session \d+$/);
await see('unless it is renewed');
await page.goto(`${address}#/keys/jobs/resize/%3Cb%3Ethumbs`);
await follow('work queue');

await click('Pause');
await button('Resume').waitFor();
if (screenshot) {
  await page.setViewportSize({ width: 1100, height: 1750 });
  await page.screenshot({ path: screenshot });
}
await click('Next page of dead letters', 'Message 21');
assert.equal(await page.locator('pre.message').innerText(), 'm21');
await click('Close', 'Discard all dead letters', 'Cancel', 'Discard dead letter 21', 'Discard');
await see('Dead letters (21)');
await click('First page of dead letters');

// The focus stays with its dead letter when a row above it goes away.
await button('Redrive dead letter 3').focus();
await page.request.post(queue, { data: { do: 'discard', offset: 0 } });
await see('Dead letters (20)');
await page.keyboard.press('Enter');
await see('Redrive dead letter 3?');
await click('Redrive');
await see('Delayed and ready jobs (2)');
await click('Redrive all dead letters', 'Redrive');
await see('Delayed and ready jobs (21)');
await see('There are no dead letters.');
await click('Cancel job 1', 'Cancel the job');
await see('Delayed and ready jobs (20)');
await click('Cancel a job');
await page.getByLabel('Offset').fill('30');
await click('Cancel the job');
await see('Job 30 is cancelled.');
await see(/\d.* old$/);

await page.request.delete(queue);
const [refusal] = await Promise.all([
  page.waitForResponse((answer) => answer.request().method() === 'PUT'),
  click('Resume'),
]);
assert.equal(refusal.status(), 412);
await see('These figures are out of date');
assert.deepEqual(errors, []);
await browser.close();
