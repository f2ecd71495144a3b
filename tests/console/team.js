// A team's way through the console in headless Chromium. test_page_team.py fills the tree and runs
//     node team.js CHROMIUM ADDRESS KEY-FILE VIEWER-KEY-FILE OPERATOR-KEY-FILE
// The viewer may list everything, but read only teams.billing.etc.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { launch } from './chromium.js';

const [program, address, keyFile, viewerKeyFile, operatorKeyFile] = process.argv.slice(2);
const { browser, context } = await launch(program);
const page = await context.newPage();
const errors = [];
page.on('pageerror', (error) => errors.push(error.message));

const headers = { Authorization: `Bearer ${await readFile(keyFile, 'base64')}` };
const tree = page.locator('.long');
const dialog = page.getByRole('dialog');
const see = (text) => page.getByText(text).first().waitFor();
const press = (name, place = page) => place.getByRole('button', { name, exact: true }).click();
const row = (path) => tree.locator(`[href="#/keys/${path}"]`);
const cells = () => page.locator('main td:first-child a').allInnerTexts();

async function view(name) {
  await page.locator('#nav').getByRole('link', { name }).click();
  await page.getByRole('heading', { name, level: 1 }).waitFor();
  assert.deepEqual(await page.locator('main .error, main .notice:visible').allInnerTexts(), []);
}

async function itsOwnSubtreesAreShownAtOnce() {
  await page.goto(address);
  await page.getByLabel('Client key file').setInputFiles(keyFile);
  await row('shared/motd').getByText('hello').waitFor();
  await row('teams/billing/').waitFor();
  await page.locator('.contents').getByRole('link', { name: 'teams' }).waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /permission|needs|private/);
  assert.deepEqual(await page.locator('#nav a:visible').allInnerTexts(), [
    'Cluster',
    'Keys',
    'Changes',
    'Topics',
    'Queues',
    'Locks',
    'Quotas',
  ]);
  await row('teams/new/').click();
  await tree.getByText('Empty').waitFor();
}

async function aLargeDirectoryIsInNumericOrder() {
  await page.goto(`${address}#/keys/teams/billing/hosts/`);
  for (let length = 100; length <= 1100; length += 100) {
    await page.locator(`.contents tbody tr:nth-child(${length})`).waitFor();
    if (length < 1100) await press('Show more');
  }
  assert.deepEqual(
    await cells(),
    Array.from({ length: 1100 }, (_, at) => String(at + 1)),
  );
}

async function whatIsShownIsFound() {
  const conf = 'teams/billing/etc/nginx%252Econf';
  const town = 'teams/billing/far/M%C3%BCnchen%20Ost';
  for (const [text, path] of [
    ['NGINX.conf', conf],
    ['MÜNCHEN ost', town],
    ['teams.billing.etc.nginx.conf', conf],
    ['hello', 'shared/motd'],
    ['50%off', 'teams/billing/etc/50%2525off'],
    ['<b>SOUTH', town],
  ]) {
    await page.getByRole('searchbox').fill(text);
    await page
      .getByRole('group', { name: 'Search results' })
      .locator(`[href$="${path}"]`)
      .waitFor();
    await see(/^1 found$/);
  }
  await page.getByRole('searchbox').fill('hosts');
  await see('The search stopped early');
  await page.getByRole('searchbox').fill('');
  await page.goto(`${address}#/keys/teams/billing/etc/50%2525off`);
  await page.getByRole('heading', { name: '50%off' }).waitFor();
  await see(/^another principal \(id \d+\)$/);
}

async function graphsHaveTheirPast() {
  // The page alone has only one point at first, which makes no line.
  const hasLine = async (name) =>
    assert.match(
      await page.getByRole('figure', { name }).locator('path').getAttribute('d'),
      /L.*L/,
    );
  await view('Topics');
  await hasLine('Largest lag');
  assert.deepEqual(await cells(), ['teams.billing.far.mail-2', 'teams.billing.far.mail-10']);
  await page.getByRole('link', { name: 'mail-2' }).click();
  await page.getByRole('link', { name: 'senders' }).waitFor();
  await hasLine('Largest lag');
  await page.getByRole('link', { name: 'senders' }).click();
  await hasLine('Unfinished');
  await page.getByRole('cell', { name: /^billing, session \d+$/ }).waitFor();
  await page.getByRole('cell', { name: /^session \d+$/ }).waitFor();
  assert.equal(await page.getByRole('link', { name: /session/ }).count(), 0);
  await view('Cluster');
  await see('Node 1 is the leader.');
}

async function aTopicIsAddedAndPublishedTo() {
  await view('Topics');
  await press('New topic');
  await dialog.getByLabel('Path').fill('teams.billing.far.mail-2');
  await press('Add', dialog);
  await see('This topic already exists.');
  await dialog.getByLabel('Path').fill('teams.billing.invoices');
  await dialog.getByLabel('Keep messages for').fill('7');
  await press('Add', dialog);
  await see(/^7 d$/);
  assert.match(page.url(), /topics\/teams\/billing\/invoices$/);
  await press('Publish');
  await dialog.getByLabel('Value').fill('<i>first');
  await dialog.getByLabel('Key').fill('customer-4');
  await dialog.getByLabel('Headers').fill('trace: a:1');
  await press('Publish', dialog);
  await page.getByRole('row', { name: /customer-4 <i>first trace: a:1/ }).waitFor();
}

async function locksAndChangesSayWho() {
  await view('Quotas');
  await view('Locks');
  await page.getByRole('row', { name: /far\.leader holding billing \d{4}-/ }).waitFor();
  await view('Changes');
  await see('Waiting for changes.');
  const paths = ['etc/new', ...[1, 2, 3, 4].map((number) => `far/kept/${number}`)];
  for (const method of ['PUT', 'DELETE']) {
    await Promise.all(
      paths.map((path) => fetch(`${address}v1/keys/teams/billing/${path}`, { method, headers })),
    );
  }
  for (const what of ['created', 'removed']) {
    for (const path of paths) {
      const hasText = new RegExp(
        `^\\d\\d:\\d\\d:\\d\\d${what}.*${path.replaceAll('/', '.')}billing$`,
      );
      await page.locator('.changes li', { hasText }).waitFor();
    }
  }
}

async function secretsAreMasked() {
  const put = (body) =>
    fetch(`${address}v1/keys/teams/billing/etc/vault/pin`, { method: 'PUT', headers, body });
  const isMasked = async (...places) => {
    for (const place of places) await page.locator(place).getByText('••••').first().waitFor();
    assert.doesNotMatch(await page.content(), /hunter/);
  };
  await put('hunter1');
  await page.goto(`${address}#/keys/teams/billing/etc/vault/`);
  await page.locator('.contents').getByText('hunter1').waitFor();
  await press('Mark as secret');
  await press('Mark as secret', dialog);
  await page.getByText('Secret', { exact: true }).waitFor();
  await isMasked('.contents', '.long');
  await press('History');
  await dialog
    .getByRole('button', { name: /billing/ })
    .last()
    .click();
  await dialog.getByText('This value is secret.').waitFor();
  await isMasked();
  await press('Close', dialog);
  await page.getByRole('searchbox').fill('vault.pin');
  await see(/^1 found$/);
  await isMasked('[aria-label="Search results"]');
  await page.getByRole('searchbox').fill('');
  await page.goto(`${address}#/watch/teams/billing/etc`);
  await see('Waiting for changes.');
  await put('hunter2');
  await isMasked('ins', 'del');
  await fetch(`${address}v1/keys/teams/billing/etc/vault?recursive`, {
    method: 'DELETE',
    headers,
  });
  await page.locator('.changes li', { hasText: /removed.*pin••••••••billing$/ }).waitFor();
  assert.equal(await page.locator('.changes ins').count(), 1);
  assert.doesNotMatch(await page.locator('.changes').innerText(), /%types/);
}

async function aViewerWalksThroughNamesAlone() {
  await press('Sign out');
  await page.getByLabel('Client key file').waitFor();
  await page.goto(`${address}#/`);
  await page.getByLabel('Client key file').setInputFiles(viewerKeyFile);
  await row('teams/billing/etc/nginx%252Econf').getByText('listen 8080;').waitFor();
  await row('@access').click();
  await row('@access/who').waitFor();
  await page.getByRole('searchbox').fill('listen 8080');
  await see(/^1 found$/);
}

async function anOperatorSeesWhoHoldsEachJob() {
  await press('Sign out');
  await page.getByLabel('Client key file').waitFor();
  await page.goto(`${address}#/topics/teams/billing/far/mail-2/senders?queue`);
  await page.getByLabel('Client key file').setInputFiles(operatorKeyFile);
  await page.getByRole('cell', { name: /^oncall, session/ }).waitFor();
  await page
    .getByRole('cell', { name: /^billing, session/ })
    .getByRole('link')
    .click();
  await see('unless it is renewed');
}

for (const use of [
  itsOwnSubtreesAreShownAtOnce,
  aLargeDirectoryIsInNumericOrder,
  whatIsShownIsFound,
  graphsHaveTheirPast,
  aTopicIsAddedAndPublishedTo,
  locksAndChangesSayWho,
  secretsAreMasked,
  aViewerWalksThroughNamesAlone,
  anOperatorSeesWhoHoldsEachJob,
]) {
  process.stderr.write(`${use.name}\n`);
  await use();
}
assert.deepEqual(errors, []);
await browser.close();
