// A part of a page that refreshes itself, and says how old it is.

import { badge, h } from './dom.js';
import { moment, span } from './format.js';
import { sleep } from './visit.js';

const EVERY_MS = 2000;
const TICK_MS = 500;

/** An answer that takes longer than this is late. */
export const LATE_MS = 3000;

/** Replace the content, and keep the focus and how far tables are scrolled. @param {any} place @param {any[]} content */
function redraw(place, content) {
  const controls = () => [...place.querySelectorAll('a, button, .scroll')];
  const tables = () => [...place.querySelectorAll('.scroll')];
  const at = controls().indexOf(document.activeElement);
  const label = document.activeElement?.ariaLabel;
  const lefts = tables().map((table) => table.scrollLeft);
  place.replaceChildren(...content.flat(Infinity).filter(Boolean));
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
 * @param {(answer: any, isOld: boolean) => any[]} draw
 * @param {AbortSignal} signal
 */
export async function live(load, graphs, draw, signal) {
  const age = h('p.age.dim');
  const wrong = h('p.notice', { role: 'alert', hidden: true });
  const place = h('div');
  let last = { answer: null, text: '', ms: 0, tookMs: 0 };
  let drawn = '';
  let requests = 0;
  let wantsPast = true;
  const pauseMs = () => Math.max(EVERY_MS, 2 * last.tookMs);
  const show = () => {
    const ageMs = Date.now() - last.ms;
    const isOld = !wrong.hidden || ageMs > pauseMs() + last.tookMs + LATE_MS;
    const time = moment(last.ms).slice(-8);
    age.replaceChildren(
      ...(isOld
        ? [badge('Not current', 'warn'), ` Read at ${time}, ${span(ageMs)} ago.`]
        : [`Live, read at ${time}.`]),
    );
    place.classList.toggle('old', isOld);
    // Replacing a button while it is pressed would swallow the click.
    if (drawn === isOld + last.text || place.matches(':active')) return;
    redraw(place, draw(last.answer, isOld));
    drawn = isOld + last.text;
  };
  const read = async () => {
    const request = ++requests;
    const began = Date.now();
    const answer = await load(signal, wantsPast);
    if (request !== requests) return;
    wantsPast = false;
    graphs?.add(answer);
    wrong.hidden = true;
    last = { answer, text: JSON.stringify(answer), ms: Date.now(), tookMs: Date.now() - began };
    show();
  };
  const refresh = () =>
    read().catch((error) => {
      graphs?.add(null);
      wantsPast = true;
      wrong.textContent = `These figures are out of date: ${error.message}`;
      wrong.hidden = false;
    });
  const repeat = async () => {
    for (await sleep(EVERY_MS); !signal.aborted;) {
      if (document.hidden) wantsPast = true;
      else await refresh();
      await sleep(document.hidden ? TICK_MS : pauseMs());
    }
  };
  await read();
  repeat();
  const ticks = setInterval(() => (signal.aborted ? clearInterval(ticks) : show()), TICK_MS);
  return { parts: [age, wrong, graphs?.box, place], refresh };
}
