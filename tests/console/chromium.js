// Starts headless Chromium for the tests of the console's page.

import { createRequire } from 'node:module';

const { chromium } = createRequire(new URL('../../dtkv/client/js/package.json', import.meta.url))(
  'playwright-core',
);

const PATIENCE_MS = 60000; // for a busy machine

export async function launch(program, options = {}) {
  const browser = await chromium.launch({
    executablePath: program,
    chromiumSandbox: process.getuid?.() !== 0, // as root it does not start with it
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  });
  const context = await browser.newContext({ viewport: { width: 1100, height: 700 }, ...options });
  context.setDefaultTimeout(PATIENCE_MS);
  return { browser, context };
}
