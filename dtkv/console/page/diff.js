// Which lines two texts share. Pure.

const CELLS_MAX = 4_000_000; // of the table; beyond that the middle counts as all different

/**
 * @param {string} before
 * @param {string} after
 * @returns {{ kind: ' ' | '-' | '+', line: string }[]}
 */
export function diff(before, after) {
  const a = before.split('\n');
  const b = after.split('\n');
  let head = 0;
  while (head < a.length && head < b.length && a[head] === b[head]) head++;
  let tail = 0;
  while (
    tail < a.length - head &&
    tail < b.length - head &&
    a[a.length - 1 - tail] === b[b.length - 1 - tail]
  ) {
    tail++;
  }
  /** @type {{ kind: ' ' | '-' | '+', line: string }[]} */
  const lines = a.slice(0, head).map((line) => ({ kind: ' ', line }));
  lines.push(...middle(a.slice(head, a.length - tail), b.slice(head, b.length - tail)));
  for (const line of a.slice(a.length - tail)) lines.push({ kind: ' ', line });
  return lines;
}

/** @param {string[]} a @param {string[]} b */
function middle(a, b) {
  /** @type {{ kind: ' ' | '-' | '+', line: string }[]} */
  const lines = [];
  const wide = b.length + 1;
  const common = a.length * b.length > CELLS_MAX ? null : new Uint32Array((a.length + 1) * wide);
  for (let i = a.length - 1; common && i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      common[i * wide + j] =
        a[i] === b[j]
          ? common[(i + 1) * wide + j + 1] + 1
          : Math.max(common[(i + 1) * wide + j], common[i * wide + j + 1]);
    }
  }
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    if (common && i < a.length && j < b.length && a[i] === b[j]) {
      lines.push({ kind: ' ', line: a[i] });
      i++;
      j++;
    } else if (
      i < a.length &&
      (!common || j === b.length || common[(i + 1) * wide + j] >= common[i * wide + j + 1])
    ) {
      lines.push({ kind: '-', line: a[i++] });
    } else {
      lines.push({ kind: '+', line: b[j++] });
    }
  }
  return lines;
}
