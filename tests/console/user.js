// A user of the console in headless Chromium, for the scripts that test_page_safety.py runs as
//     node SCRIPT SETUP
// SETUP is JSON with the fields `chromium`, `address`, `token`, `dtctl` (a command of the administrator) and more.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { launch } from './chromium.js';

export const setup = JSON.parse(process.argv[2]);
const { browser, context } = await launch(setup.chromium, { ignoreHTTPSErrors: true });
export { context };
export const page = await context.newPage();
const errors = [];
context.on('weberror', (error) => errors.push(error.error().stack));

export const dialog = page.getByRole('dialog').last();
export const see = (text, place = page) => place.getByText(text).first().waitFor();
export const press = (name, place = page) =>
  place.getByRole('button', { name, exact: true }).click();
export const closed = () =>
  page.waitForFunction(() => !globalThis.document.querySelector('dialog'));

/** With DT_SCREENSHOT=PREFIX, save a picture. */
export const shoot = (name) =>
  process.env.DT_SCREENSHOT &&
  page.screenshot({ path: `${process.env.DT_SCREENSHOT}-${name}.png`, animations: 'disabled' });

export async function dtctl(...words) {
  const [program, ...flags] = setup.dtctl;
  return (await promisify(execFile)(program, [...flags, ...words])).stdout.trim();
}

/** A request of another client with the user's permissions. Returns the answer's JSON, if it has any. */
export async function api(method, route, data) {
  const headers = { Authorization: `Bearer ${setup.token}`, 'X-Requested-With': 'console' };
  const answer = await context.request.fetch(`${setup.address}v1/${route}`, {
    method,
    data,
    headers,
  });
  assert.ok(answer.ok(), `${method} ${route}: ${await answer.text()}`);
  return answer.json().catch(() => null);
}

export async function open(hash, tab = page) {
  await tab.goto(`${setup.address}#/${hash}`);
  await tab.reload(); // So nothing of the last view is taken for the new one.
  await tab.locator('main:not([aria-busy]) h1').waitFor();
}

export async function signIn(token = setup.token, tab = page) {
  await tab.getByLabel('Token').fill(token);
  await press('Sign in', tab);
  await see('Signed in as', tab);
}

export async function confirm(name) {
  await press(name, dialog);
  await closed();
}

export async function run(uses) {
  await page.goto(setup.address);
  await signIn();
  for (const use of uses) {
    process.stderr.write(`${use.name}\n`);
    await use().catch(async (error) => {
      await shoot('failure');
      throw new Error([error.stack, ...errors].join('\n'));
    });
  }
  assert.deepEqual(errors, []);
  await browser.close();
}
