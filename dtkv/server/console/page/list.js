// A long list: only the rows that are seen are in the page.

import { h } from './dom.js';

const OVERSCAN = 10; // rows drawn above and below those that are seen

/**
 * @template {{ id: string }} T
 * @param {object} options
 * @param {(row: T) => HTMLElement} options.draw
 * @param {(rows: T[]) => void} options.drawn gets the rows that are in the page
 */
export function longList({ draw, drawn }) {
  /** @type {T[]} */
  let all = [];
  let focused = 0;
  let outdated = false;
  const rows = h('ul', { role: 'list' });
  const space = h('div.space', {}, rows);
  const box = h('div.long', { tabIndex: -1, role: 'group' }, space);

  const height = () => parseFloat(getComputedStyle(box).getPropertyValue('--row')) || 30;

  function show() {
    // Replacing a row while it is pressed would swallow the click.
    outdated = rows.matches(':active');
    if (outdated) return;
    const each = height();
    const first = Math.max(0, Math.floor(box.scrollTop / each) - OVERSCAN);
    const end = Math.min(all.length, first + Math.ceil(box.clientHeight / each) + 2 * OVERSCAN);
    const hadFocus = box.contains(document.activeElement);
    const isDrawn = focused >= first && focused < end;
    const part = all.slice(first, end);
    rows.style.transform = `translateY(${first * each}px)`;
    rows.replaceChildren(
      ...part.map((row, place) => {
        const at = first + place;
        const element = draw(row);
        element.tabIndex = at === focused ? 0 : -1;
        element.addEventListener('focus', () => {
          focused = at;
        });
        return h('li', { 'aria-setsize': all.length, 'aria-posinset': at + 1 }, element);
      }),
    );
    box.tabIndex = isDrawn ? -1 : 0;
    if (hadFocus) {
      (isDrawn ? rows.children[focused - first].firstChild : box).focus({ preventScroll: true });
    }
    drawn(part);
  }

  /** Make a row the current one, and scroll to it. @param {number} to */
  function move(to) {
    const each = height();
    focused = Math.max(0, Math.min(all.length - 1, to));
    if (focused * each < box.scrollTop) box.scrollTop = focused * each;
    if ((focused + 1) * each > box.scrollTop + box.clientHeight) {
      box.scrollTop = (focused + 1) * each - box.clientHeight;
    }
    show();
  }

  /** Replace the rows. The top row and the current one stay, if they still exist. @param {T[]} next */
  function set(next) {
    const each = height();
    const { scrollTop } = box;
    const top = Math.floor(scrollTop / each);
    const [nextTop, nextFocused] = [top, focused].map((at) => {
      const found = next.findIndex((row) => row.id === all[at]?.id);
      return found < 0 ? Math.max(0, Math.min(at, next.length - 1)) : found;
    });
    all = next;
    focused = nextFocused;
    space.style.height = `${all.length * each}px`;
    if (scrollTop > 0 && nextTop !== top) box.scrollTop = scrollTop + (nextTop - top) * each;
    show();
  }

  let frame = 0;
  const showSoon = () => {
    cancelAnimationFrame(frame);
    frame = requestAnimationFrame(show);
  };
  box.addEventListener('scroll', showSoon);
  for (const event of ['pointerup', 'pointerleave']) {
    box.addEventListener(event, () => outdated && showSoon());
  }
  box.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
    const page = Math.floor(box.clientHeight / height());
    /** @type {Record<string, number>} */
    const to = {
      ArrowDown: focused + 1,
      ArrowUp: focused - 1,
      PageDown: focused + page,
      PageUp: focused - page,
      Home: 0,
      End: all.length - 1,
    };
    if (event.key in to) {
      event.preventDefault();
      move(to[event.key]);
    }
  });
  return {
    box,
    set,
    show,
    move,
    current: () => all[focused],
    /** @param {string} id */
    find: (id) => all.findIndex((row) => row.id === id),
    /** Make a row the current one without scrolling. @param {number} at */
    choose(at) {
      focused = Math.max(0, at);
    },
  };
}
