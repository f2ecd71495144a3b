// A long list: only the rows that are seen are in the page, more are fetched as one comes near the end.

import { h } from './dom.js';

const OVERSCAN = 10; // rows drawn above and below those that are seen

/**
 * @template T
 * @param {object} options
 * @param {string} options.label
 * @param {(item: T) => HTMLElement} options.draw a row: a link or button
 * @param {() => Promise<T[] | null>} options.more the next items; null: there are none
 * @param {(error: Error) => void} options.failed
 */
export function longList({ label, draw, more, failed }) {
  /** @type {T[]} */
  const items = [];
  let ended = false;
  let busy = false;
  let focused = 0;
  const rows = h('ul', { role: 'list' });
  const space = h('div.space', {}, rows);
  const box = h('div.long', { tabIndex: -1, role: 'group', 'aria-label': label }, space);

  const height = () => parseFloat(getComputedStyle(box).getPropertyValue('--row')) || 30;

  function show() {
    const each = height();
    const first = Math.max(0, Math.floor(box.scrollTop / each) - OVERSCAN);
    const end = Math.min(items.length, first + Math.ceil(box.clientHeight / each) + 2 * OVERSCAN);
    const kept = rows.contains(document.activeElement) ? focused : -1;
    space.style.height = `${items.length * each}px`;
    rows.style.transform = `translateY(${first * each}px)`;
    rows.replaceChildren(
      ...items.slice(first, end).map((item, place) => {
        const at = first + place;
        const link = draw(item);
        link.tabIndex = at === Math.min(focused, items.length - 1) ? 0 : -1;
        link.addEventListener('focus', () => {
          focused = at;
        });
        return h(
          'li',
          { 'aria-setsize': ended ? items.length : -1, 'aria-posinset': at + 1 },
          link,
        );
      }),
    );
    if (kept >= first && kept < end) {
      rows.children[kept - first].firstChild.focus({ preventScroll: true });
    }
    if (!ended && !busy && (items.length - end) * each < 2 * box.clientHeight) fetchMore();
  }

  async function fetchMore() {
    busy = true;
    try {
      const next = await more();
      if (next) items.push(...next);
      else ended = true;
    } catch (error) {
      ended = true;
      if (/** @type {Error} */ (error).name !== 'AbortError') failed(/** @type {Error} */ (error));
    }
    busy = false;
    show();
  }

  /** @param {number} to */
  function move(to) {
    const each = height();
    focused = Math.max(0, Math.min(items.length - 1, to));
    if (focused * each < box.scrollTop) box.scrollTop = focused * each;
    if ((focused + 1) * each > box.scrollTop + box.clientHeight) {
      box.scrollTop = (focused + 1) * each - box.clientHeight;
    }
    show();
    rows.querySelector('[tabindex="0"]')?.focus({ preventScroll: true });
  }

  let drawn = 0;
  box.addEventListener('scroll', () => {
    cancelAnimationFrame(drawn);
    drawn = requestAnimationFrame(show);
  });
  box.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
    const page = Math.floor(box.clientHeight / height());
    /** @type {Record<string, number>} */
    const to = {
      ArrowDown: focused + 1,
      ArrowUp: focused - 1,
      PageDown: focused + page,
      PageUp: focused - page,
      Home: 0,
      End: items.length - 1,
    };
    if (event.key in to) {
      event.preventDefault();
      move(to[event.key]);
    }
  });
  new ResizeObserver(show).observe(box);
  return { box, items, show, isWhole: () => ended };
}
