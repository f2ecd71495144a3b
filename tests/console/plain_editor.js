// The editor of a build without CodeMirror. test_page_keys.py starts a node and runs
//     node plain_editor.js CHROMIUM ADDRESS

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { launch } from './chromium.js';
import { saveValue } from './editing.js';

const [program, address] = process.argv.slice(2);
const { browser, context } = await launch(program);
for (const ending of ['js', 'css']) {
  const file = new URL(`../../dtkv/server/console/plain_editor/editor.${ending}`, import.meta.url);
  await context.route(`**/codemirror.${ending}`, (route) =>
    route.fulfill({ path: fileURLToPath(file) }),
  );
}
const values = { json: '{"a":\n1}', windows: 'a\r\nb', mixed: 'a\r\nb\n\u240d\rc' };
for (const [key, body] of Object.entries(values)) {
  const url = `${address}v1/keys/${key}`;
  await fetch(url, { method: 'PUT', body });
  const page = await context.newPage();
  page.on('pageerror', assert.ifError);
  await page.goto(`${address}#/keys/${key}`);
  await page.locator('.editor > div > textarea').press('Control+End');
  await page.keyboard.type('!');
  if (key === 'json') await page.locator('.check.invalid').waitFor();
  await saveValue(page);
  assert.equal(await (await fetch(url)).text(), `${body}!`);
  await page.close();
}
await browser.close();
