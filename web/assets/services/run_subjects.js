// SPDX-License-Identifier: Apache-2.0
//
// What the questions of a run's page act on: its elements, and the runs that wait for it.
import { html } from '../lib.js';
import { getJson } from '../data.js';
import { date, number } from '../format.js';
import { t } from '../words.js';
import { FAILED_STATES, REASONS, idOf, reasonOf } from './run_words.js';

/** @typedef {import('./run_words.js').Run} Run */
/** @typedef {import('./run_words.js').Element} Element */
/** @typedef {import('../parts/ask.js').Subject} Subject */

const ELEMENTS_MAX = 1000; // that one answer has
const RUNS_MAX = 10000; // likewise
const NAMED_MAX = 10;

/** The search for held elements. No host or message is likely to have its word. */
export const HELD = { state: 'PENDING', search: '~held~', names: 'Held:~held~|HeldByAdmin:~held~|HeldByRestore:~held~' };

/** @type {(names: string[], count?: number) => string} the first of `count` */
const listOf = (names, count = names.length) => (count > NAMED_MAX
  ? t('{0} and {1} more', names.slice(0, NAMED_MAX).join(', '), number(count - NAMED_MAX)) : names.join(', '));

// ---- the runs that wait ----

/** @type {(run: Run) => string} */
const nameOf = (run) => `${run.number} (${run.name})`;

/** @type {(child: Run, parent: Run) => string[]} the events of the parent that the child waits for */
const eventsOf = (child, parent) => (child.after ?? []).filter((/** @type {{run: number}} */ one) => one.run === parent.number).map((/** @type {{on: string}} */ one) => one.on);

/** @type {(child: Run, parent: Run) => boolean} */
const isNextNamesake = (child, parent) => Boolean(child.singleton) && child.number > parent.number && child.name === parent.name && child.user === parent.user;

/** @type {(state: string) => Promise<{runs: Run[], isCut: boolean}>} those with conditions, and with elements in that state */
async function readDependents(state) {
  const { runs, next } = await getJson('/v1/runs', { state, limit: RUNS_MAX });
  return { runs: runs.filter((/** @type {Run} */ one) => one.after || one.singleton), isCut: Boolean(next) };
}

/** @type {(run: Run, others: Run[]) => Set<Run>} the run, and those that need its success, also along a chain */
function chainOf(run, others) {
  const chain = new Set([run]);
  for (const parent of chain) {
    for (const child of others) if (child.number !== run.number && eventsOf(child, parent).includes('success')) chain.add(child);
  }
  return chain;
}

/** @type {(props: {isCut: boolean}) => unknown} */
const Cut = ({ isCut }) => isCut && html`<p>${t('There are too many runs to search. Others may wait for it too.')}</p>`;

/** @type {(run: Run) => Subject} */
export const cancelOf = (run) => ({
  read: async () => {
    const { runs, isCut } = await readDependents('PENDING');
    const chain = chainOf(run, runs);
    const parents = [...chain];
    const freed = runs.filter((child) => child.number !== run.number && !chain.has(child)
      && parents.some((parent) => eventsOf(child, parent).length > 0 || isNextNamesake(child, parent)));
    return { lost: parents.slice(1).map(nameOf), freed: freed.map(nameOf), isCut };
  },
  say: ({ lost, freed, isCut }) => html`
    ${lost.length > 0 && html`<p id="lost-runs" class="problem"><b>${t('These runs need its success, and may be cancelled with it: {0}', listOf(lost))}</b></p>`}
    ${freed.length > 0 && html`<p id="freed-runs" class="problem"><b>${t('These runs wait for it, and may start now: {0}', listOf(freed))}</b></p>`}
    <${Cut} isCut=${isCut} />`,
});

/** @typedef {{waiting: string[], cancelled: string[], isCut: boolean}} Followers */

/** @type {(run: Run) => Promise<Followers>} */
async function readFollowers(run) {
  const [pending, cancelled] = await Promise.all([readDependents('PENDING'), readDependents('CANCELLED')]);
  return {
    waiting: pending.runs.filter((child) => eventsOf(child, run).length > 0).map(nameOf),
    cancelled: [...chainOf(run, cancelled.runs)].slice(1).map(nameOf), isCut: pending.isCut || cancelled.isCut,
  };
}

/** @type {(followers: Followers) => unknown} */
const sayFollowers = ({ waiting, cancelled, isCut }) => html`
  ${waiting.length > 0 && html`<p id="waiting-runs">${t('These runs wait for it, and go by its new outcome: {0}', listOf(waiting))}</p>`}
  ${cancelled.length > 0 && html`<p id="lost-runs">${t('These runs needed its success. Their cancelled elements stay cancelled: {0}', listOf(cancelled))}</p>`}
  <${Cut} isCut=${isCut} />`;

// ---- its elements ----

/** @type {(path: string, query: object) => Promise<{count: number, elements: Element[]}>} */
async function readElements(path, query) {
  const { matched, rows } = await getJson(`${path}/elements`, { ...query, limit: ELEMENTS_MAX });
  return { count: matched, elements: rows.map((/** @type {Element} */ one) => ({ index: one.index, attempt: one.attempt, ended: one.ended, reason: reasonOf(one) })) };
}

/** @type {(run: Run, path: string) => Subject} */
export const failuresOf = (run, path) => ({
  read: async () => {
    const [failed, followers] = await Promise.all([readElements(path, { state: FAILED_STATES.join() }), readFollowers(run)]);
    return { ...failed, followers };
  },
  say: ({ count, elements, followers }) => html`
    <p id="asked-elements">${listOf(elements.map((/** @type {Element} */ one) => t('{0} (failed at {1})', idOf(run, one.index), date(one.ended / 1000))), count)}</p>
    ${sayFollowers(followers)}`,
});

/** @type {(run: Run, path: string) => Subject} */
export const holdsOf = (run, path) => ({
  read: () => readElements(path, HELD),
  say: ({ count, elements }) => html`
    <p id="asked-elements">${listOf(elements.map((/** @type {Element} */ one) => `${idOf(run, one.index)} (${REASONS[one.reason]})`), count)}</p>`,
});

/** @type {(run: Run, path: string) => Subject} */
export const endOf = (run, path) => ({
  read: async () => {
    const [{ ended }, followers] = await Promise.all([getJson(path), readFollowers(run)]);
    return { ended, followers };
  },
  say: ({ ended, followers }) => html`
    <p>${ended ? t('It ended last at {0}.', date(ended / 1000)) : t('It has been started again meanwhile.')}</p>${sayFollowers(followers)}`,
});
