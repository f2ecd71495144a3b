// A part of a page that refreshes itself, below its graphs.

import { limited } from './api.js';
import { h } from './dom.js';

const EVERY_MS = 2000;

/** Replace the content, and keep the focus and how far tables are scrolled. @param {any} place @param {any[]} content */
function redraw(place, content) {
  const controls = () => [...place.querySelectorAll('a, button, .scroll')];
  const tables = () => [...place.querySelectorAll('.scroll')];
  const at = controls().indexOf(document.activeElement);
  const label = document.activeElement?.ariaLabel;
  const lefts = tables().map((table) => table.scrollLeft);
  place.replaceChildren(...content.filter(Boolean));
  tables().forEach((table, number) => table.scrollTo(lefts[number] ?? 0, 0));
  if (at < 0) return;
  // Rows come and go, and Enter must not then act on another row.
  [controls()[at], ...(label ? controls() : [])]
    .find((control) => control?.ariaLabel === label)
    ?.focus({ preventScroll: true });
}

/**
 * Show what `draw` makes of the answers of `load`. Only the first request's failure is thrown.
 * @param {(signal: AbortSignal, wantsPast: boolean) => Promise<any>} load
 * @param {{ box: HTMLElement, add: (answer: any) => void } | null} graphs they get null while there is no answer
 * @param {(answer: any) => any[]} draw
 * @param {AbortSignal} signal
 */
export async function live(load, graphs, draw, signal) {
  const wrong = h('p.notice', { role: 'alert', hidden: true });
  const place = h('div');
  let last = '';
  let requests = 0;
  let wantsPast = true;
  const show = async () => {
    const request = ++requests;
    const answer = await load(limited(signal), wantsPast);
    if (request !== requests) return;
    wantsPast = false;
    graphs?.add(answer);
    wrong.hidden = true;
    const text = JSON.stringify(answer);
    // Replacing a button while it is pressed would swallow the click.
    if (text === last || place.matches(':active')) return;
    redraw(place, draw(answer));
    last = text;
  };
  const refresh = () =>
    show().catch((error) => {
      graphs?.add(null);
      wantsPast = true;
      wrong.textContent = `These figures are out of date: ${error.message}`;
      wrong.hidden = false;
    });
  const repeat = async () => {
    if (signal.aborted) return;
    const began = Date.now();
    if (document.hidden) wantsPast = true;
    else await refresh();
    setTimeout(repeat, Math.max(EVERY_MS, 2 * (Date.now() - began)));
  };
  await show();
  setTimeout(repeat, EVERY_MS);
  return { parts: [wrong, graphs?.box, place], refresh };
}
