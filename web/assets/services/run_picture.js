// SPDX-License-Identifier: Apache-2.0
//
// All elements of a run as squares on a canvas. In a large run, a square stands for several. What the pointer or the arrow keys
// are on is told in words below, and a click or Enter shows those elements in the table.
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib.js';
import { number } from '../format.js';
import { t } from '../words.js';
import { STATES, runHref } from './run_words.js';

/** @typedef {import('./run_words.js').Run} Run */

// A failed square is the only dark one with a gap in it, so colour is not its only sign.
/** @type {Record<string, {state: string, colour: string, alpha: number}>} */
const CELLS = {
  C: { state: 'COMPLETED', colour: '--good', alpha: 0.45 }, X: { state: 'CANCELLED', colour: '--muted', alpha: 0.6 },
  P: { state: 'PENDING', colour: '--free', alpha: 1 }, R: { state: 'RUNNING', colour: '--offered', alpha: 1 }, F: { state: 'FAILED', colour: '--bad', alpha: 1 },
};
const HEIGHT_MAX = 240;

/** @type {(array: string, position: number) => number} the index at that place of a list like “1,5,10-20:2” */
function indexAt(array, position) {
  const ranges = array.split(',').map((text) => text.split(/[-:]/).map(Number)).sort(([a], [b]) => a - b);
  let left = position;
  for (const [first, last = first, step = 1] of ranges) {
    const count = Math.floor((last - first) / step) + 1;
    if (left < count) return first + left * step;
    left -= count;
  }
  return NaN;
}

/** @type {(run: Run, cell: number) => string} “17” or “10-19” */
function indicesOf({ array, count, picture: { step } }, cell) {
  const first = indexAt(array, cell * step);
  const last = indexAt(array, Math.min(count, (cell + 1) * step) - 1);
  return first === last ? String(first) : `${first}-${last}`;
}

/** @type {(count: number, width: number) => {size: number, columns: number}} */
function grid(count, width) {
  let size = 22;
  while (size > 3 && Math.ceil(count / Math.floor(width / size)) * size > HEIGHT_MAX) size -= 1;
  return { size, columns: Math.max(1, Math.floor(width / size)) };
}

/** @type {(node: HTMLElement, name: string) => string} */
function readColour(node, name) {
  node.style.color = `var(${name})`;
  const { color } = getComputedStyle(node);
  node.style.color = '';
  return color;
}

/** @type {(canvas: HTMLCanvasElement, cells: string, at: number | null) => void} */
function draw(canvas, cells, at) {
  const width = canvas.clientWidth;
  if (width === 0) return;
  const { size, columns } = grid(cells.length, width);
  const height = Math.ceil(cells.length / columns) * size;
  const side = size - (size > 8 ? 2 : 1);
  const ratio = devicePixelRatio || 1;
  canvas.style.height = `${height}px`;
  canvas.width = Math.round(width * ratio);
  canvas.height = Math.round(height * ratio);
  const context = canvas.getContext('2d');
  if (!context) return;
  context.scale(ratio, ratio);
  /** @type {(i: number) => [number, number]} */
  const corner = (i) => [(i % columns) * size, Math.floor(i / columns) * size];
  for (const [letter, { colour, alpha }] of Object.entries(CELLS)) {
    context.fillStyle = readColour(canvas, colour);
    context.globalAlpha = alpha;
    for (let i = cells.indexOf(letter); i >= 0; i = cells.indexOf(letter, i + 1)) {
      const [x, y] = corner(i);
      context.fillRect(x, y, side, side);
      if (letter === 'F' && side > 6) context.clearRect(x + side / 4, y + side / 2 - 1, side / 2, 2);
    }
  }
  if (at === null) return;
  context.globalAlpha = 1;
  context.strokeStyle = readColour(canvas, '--ink');
  context.lineWidth = 2;
  context.strokeRect(...corner(at), side, side);
}

/** @type {() => number} changes with the theme and the window's size */
function useLooks() {
  const [count, setCount] = useState(0);
  useEffect(() => {
    const again = () => setCount((/** @type {number} */ n) => n + 1);
    const media = matchMedia('(prefers-color-scheme: dark)');
    const watcher = new MutationObserver(again);
    watcher.observe(document.documentElement, { attributes: true, attributeFilter: ['data-theme'] });
    media.addEventListener('change', again);
    addEventListener('resize', again);
    return () => {
      watcher.disconnect();
      media.removeEventListener('change', again);
      removeEventListener('resize', again);
    };
  }, []);
  return count;
}

/** @type {(props: {run: Run}) => unknown} */
export function Picture({ run }) {
  const { cells, step } = run.picture;
  const [at, setAt] = useState(null);
  const canvas = useRef(null);
  const looks = useLooks();
  useLayoutEffect(() => draw(canvas.current, cells, at), [cells, at, looks]);
  const find = (/** @type {MouseEvent} */ event) => {
    const box = canvas.current.getBoundingClientRect();
    const { size, columns } = grid(cells.length, canvas.current.clientWidth);
    const column = Math.floor((event.clientX - box.left) / size);
    const i = Math.floor((event.clientY - box.top) / size) * columns + column;
    return column >= 0 && column < columns && i >= 0 && i < cells.length ? i : null;
  };
  const open = (/** @type {number | null} */ i) => {
    if (i !== null) location.hash = runHref(run.number, { search: indicesOf(run, i) });
  };
  const press = (/** @type {KeyboardEvent} */ event) => {
    const { columns } = grid(cells.length, canvas.current.clientWidth);
    const from = at ?? -1;
    const next = { ArrowRight: from + 1, ArrowLeft: from - 1, ArrowDown: at === null ? 0 : from + columns, ArrowUp: from - columns, Home: 0, End: cells.length - 1 }[event.key];
    if (event.key === 'Enter') open(at);
    if (next === undefined) return;
    event.preventDefault();
    setAt(Math.max(0, Math.min(cells.length - 1, next)));
  };
  const legend = step === 1 ? t('Each square is one task.') : t('Each square stands for {0} tasks. It shows a failure if one of them has failed.', number(step));
  return html`<div class="heat">
    <canvas ref=${canvas} id="picture" tabindex="0" role="img" aria-label=${t('All tasks by their state. Arrow keys move, Enter shows them in the table.')}
      onPointerMove=${(/** @type {MouseEvent} */ event) => setAt(find(event))} onPointerLeave=${() => setAt(null)}
      onClick=${(/** @type {MouseEvent} */ event) => open(find(event))} onKeyDown=${press}
      onBlur=${() => setAt(null)}></canvas>
    <p id="picture-word" class="heat-foot" aria-live="polite">${at === null ? legend : `${indicesOf(run, at)}: ${STATES[CELLS[cells[at]].state][1]}`}</p>
  </div>`;
}
