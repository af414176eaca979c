// SPDX-License-Identifier: Apache-2.0
//
// The keyboard: `/` to search, `?` for help, `g` and a letter to go to a page, `j`, `k` and the arrows into the page's
// tables and from one to the next. Nothing is taken from a field in which somebody types, nor from the browser's own keys.
import { createStore } from './lib.js';
import { go, routes, shortest } from './router.js';

export const helpIsOpen = createStore(false);

let waits = 0; // until when a letter after `g` counts

function isTyping(target) {
  return target instanceof HTMLElement &&
    (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName));
}

function focusSearch() {
  const field = document.querySelector('main [data-search]') ?? document.querySelector('[data-search]');
  if (!field) return false;
  field.focus();
  field.select?.();
  return true;
}

const STEPS = { j: 1, ArrowDown: 1, k: -1, ArrowUp: -1 };

function isInSight(node) {
  const { top, bottom } = node.getBoundingClientRect();
  return bottom > 0 && top < innerHeight;
}

/** Into a table, or from its end to the next one; the table itself then takes the key (parts/table.js). */
function enterTable(event) {
  const tables = [...document.querySelectorAll('main .table-box')].filter((one) => one.querySelector('a.row-link'));
  const at = tables.indexOf(event.target.closest?.('.table-box'));
  const isArrow = event.key.startsWith('Arrow');
  let to;
  if (at >= 0) {
    to = tables[at + STEPS[event.key]];
  } else {
    // As long as no table is in sight, arrows scroll the page.
    to = tables.find(isInSight) ?? (isArrow ? null : tables[0]);
  }
  if (!to) return;
  event.preventDefault();
  const key = at >= 0 && STEPS[event.key] < 0 ? 'End' : 'ArrowDown';
  to.dispatchEvent(new KeyboardEvent('keydown', { key, cancelable: true }));
}

addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return;
  if (event.key === 'Escape' && isTyping(event.target) && event.target.hasAttribute('data-search')) {
    event.target.blur();
    return;
  }
  if (isTyping(event.target) || helpIsOpen.get()) return;
  const now = performance.now();
  const page = now < waits && routes.find((route) => route.key === event.key);
  if (page) {
    event.preventDefault();
    waits = 0;
    go(shortest(page.path));
    return;
  }
  waits = event.key === 'g' ? now + 1500 : 0;
  if (event.key === '/' && focusSearch()) event.preventDefault();
  if (event.key === '?') helpIsOpen.set(true);
  if (event.key in STEPS && !document.querySelector('dialog[open]')) enterTable(event);
});
