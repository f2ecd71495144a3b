// How the tests use the editor of the Keys view.

/* global document -- in functions that run in the page */

/** Wait until the editor has this text. */
export const awaitValue = (page, text) =>
  page.waitForFunction(
    (wanted) => document.querySelector('.CodeMirror')?.CodeMirror.getValue() === wanted,
    text,
  );

export async function typeValue(page, text) {
  await page.locator('.CodeMirror').click();
  await page.keyboard.press('Control+a');
  await page.keyboard.insertText(text);
  await awaitValue(page, text);
}

export async function saveValue(page) {
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await page.getByText('Saved.').waitFor();
}
