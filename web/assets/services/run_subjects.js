// SPDX-License-Identifier: Apache-2.0
//
// What the questions of a run's page act on: its elements, and the runs that wait for it.
import { html } from '../lib.js';
import { getJson } from '../data.js';
import { date } from '../format.js';
import { said, t } from '../words.js';
import { hasAll, isSame, listOf } from '../parts/ask.js';
import { FAILED_STATES, REASONS, idOf, reasonOf } from './run_words.js';

/** @typedef {import('./run_words.js').Run} Run */
/** @typedef {import('./run_words.js').Element} Element */
/** @typedef {import('../parts/ask.js').Subject} Subject */

const ELEMENTS_MAX = 1000; // that one answer has
const RUNS_MAX = 10000; // likewise

/**
 * The search for the held elements that the reader may release. No host or message is likely to have its word.
 * @type {(isAdmin: boolean) => object}
 */
export const heldFor = (isAdmin) => ({ state: 'PENDING', search: '~held~', names: `Held:~held~|HeldByRestore:~held~${isAdmin ? '|HeldByAdmin:~held~' : ''}` });

// ---- the runs that wait ----

/** @type {(run: Run) => string} */
const nameOf = (run) => `${run.number} (${run.name})`;

/** @type {(run: Run) => {run: number, on: string}[]} */
const conditionsOf = (run) => run.after ?? [];

/** @type {(child: Run, parent: Run) => string[]} the events of the parent that the child waits for */
const eventsOf = (child, parent) => conditionsOf(child).filter((one) => one.run === parent.number).map((one) => one.on);

/** @type {(run: Run) => string} what a singleton shares with those that it waits for */
const kinOf = (run) => JSON.stringify([run.user, run.name]);

/** @type {(query: {state: string, from?: number}) => Promise<{runs: Run[], isCut: boolean}>} those with conditions, and with elements in that state */
async function readDependents(query) {
  const { runs, next } = await getJson('/v1/runs', { ...query, limit: RUNS_MAX });
  return { runs: runs.filter((/** @type {Run} */ one) => one.after || one.singleton), isCut: Boolean(next) };
}

/** @type {(child: Run, parent: Run) => boolean} */
function needsSuccess(child, parent) {
  const events = eventsOf(child, parent);
  return child.afterAny ? events.every((on) => on === 'success') : events.includes('success');
}

/** @type {(run: Run, others: Run[]) => Map<number, Run>} by number: the run, and those that need its success, also along a chain */
function chainOf(run, others) {
  /** @type {Map<number, Set<Run>>} */
  const children = new Map();
  for (const child of others) {
    for (const one of conditionsOf(child)) children.set(one.run, (children.get(one.run) ?? new Set()).add(child));
  }
  const chain = new Map([[run.number, run]]);
  for (const parent of chain.values()) {
    for (const child of children.get(parent.number) ?? []) if (!chain.has(child.number) && needsSuccess(child, parent)) chain.set(child.number, child);
  }
  return chain;
}

/** @type {(chain: Map<number, Run>, others: Run[]) => Run[]} those that may start when the chain is cancelled */
function freedBy(chain, others) {
  const oldest = new Map([...chain.values()].sort((a, b) => b.number - a.number).map((one) => [kinOf(one), one.number]));
  return others.filter((child) => {
    const isMet = conditionsOf(child).some((one) => chain.has(one.run) && one.on !== 'success');
    if (chain.has(child.number)) return Boolean(child.afterAny) && isMet;
    return isMet || (Boolean(child.singleton) && (oldest.get(kinOf(child)) ?? Infinity) < child.number);
  });
}

/** @type {(props: {isCut: boolean}) => unknown} */
const Cut = ({ isCut }) => isCut && html`<p>${t('There are too many jobs to search. Others may wait for it too.')}</p>`;

/** @type {(shown: {isCut: boolean}, present: {isCut: boolean}) => boolean} */
const isNewlyCut = (shown, present) => present.isCut && !shown.isCut;

/** @type {(run: Run) => Subject} */
export const cancelOf = (run) => ({
  read: async () => {
    const { runs, isCut } = await readDependents({ state: 'PENDING' }); // an update can make an earlier run wait for this one
    const chain = chainOf(run, runs);
    return { lost: [...chain.values()].slice(1).map(nameOf), freed: freedBy(chain, runs).map(nameOf), isCut };
  },
  covers: (shown, present) => !isNewlyCut(shown, present) && hasAll(shown.lost, present.lost) && hasAll(shown.freed, present.freed),
  say: ({ lost, freed, isCut }) => html`
    ${lost.length > 0 && html`<p id="lost-runs" class="problem"><b>${t('These jobs need its success, and may be cancelled with it: {0}', listOf(lost))}</b></p>`}
    ${freed.length > 0 && html`<p id="freed-runs" class="problem"><b>${t('These jobs wait for it, and may start now: {0}', listOf(freed))}</b></p>`}
    <${Cut} isCut=${isCut} />`,
});

/** @typedef {{waiting: string[], cancelled: string[], isCut: boolean}} Followers */

/** @type {(run: Run) => Promise<Followers>} */
async function readFollowers(run) {
  const [pending, cancelled] = await Promise.all([readDependents({ state: 'PENDING' }), readDependents({ state: 'CANCELLED', from: run.number })]);
  return {
    waiting: pending.runs.filter((child) => eventsOf(child, run).length > 0).map(nameOf),
    cancelled: [...chainOf(run, cancelled.runs).values()].slice(1).map(nameOf), isCut: pending.isCut || cancelled.isCut,
  };
}

/** @type {(shown: Followers, present: Followers) => boolean} */
const hasAllFollowers = (shown, present) => !isNewlyCut(shown, present) && hasAll(shown.waiting, present.waiting);

/** @type {(followers: Followers) => unknown} */
const sayFollowers = ({ waiting, cancelled, isCut }) => html`
  ${waiting.length > 0 && html`<p id="waiting-runs">${t('These jobs wait for it, and go by its new outcome: {0}', listOf(waiting))}</p>`}
  ${cancelled.length > 0 && html`<p id="lost-runs">${t('These jobs needed its success. Their cancelled tasks stay cancelled: {0}', listOf(cancelled))}</p>`}
  <${Cut} isCut=${isCut} />`;

// ---- its elements ----

/** @typedef {{count: number, elements: Element[]}} Chosen */

/** @type {(path: string, query: object) => Promise<Chosen>} */
async function readElements(path, query) {
  const { matched, rows } = await getJson(`${path}/elements`, { ...query, limit: ELEMENTS_MAX });
  const elements = rows.map((/** @type {Element} */ one) => ({ index: one.index, attempt: one.attempt, ended: one.ended, reason: reasonOf(one), message: one.message }));
  return { count: matched, elements };
}

/** @type {(shown: Chosen) => {indices?: string}} what limits an action to the elements that were read, if those are all */
export const limitTo = ({ count, elements }) => (count > elements.length ? {} : { indices: elements.map((one) => one.index).join() });

/** @type {(shown: Chosen, present: Chosen) => boolean} none of those shown has failed anew, or is held in another way */
function areUnchanged(shown, present) {
  const byIndex = new Map(present.elements.map((one) => [one.index, one]));
  return shown.elements.every((one) => isSame(one, byIndex.get(one.index) ?? one));
}

/** @type {(shown: Chosen) => unknown} */
const sayUnlimited = ({ count, elements }) => count > elements.length && html`<p>${t('This also applies to all that join them until you confirm.')}</p>`;

/** @type {(run: Run, path: string) => Subject} */
export const failuresOf = (run, path) => ({
  read: async () => {
    const [failed, followers] = await Promise.all([readElements(path, { state: FAILED_STATES.join() }), readFollowers(run)]);
    return { ...failed, followers };
  },
  covers: (shown, present) => areUnchanged(shown, present) && hasAllFollowers(shown.followers, present.followers),
  say: ({ count, elements, followers }) => html`
    <p id="asked-elements">${listOf(elements.map((/** @type {Element} */ one) => t('{0} (failed at {1})', idOf(run, one.index), date(one.ended / 1000))), count)}</p>
    ${sayUnlimited({ count, elements })}${sayFollowers(followers)}`,
});

/** @type {(one: Element) => string} after a restore, only the message may tell that it has run */
const tellHold = ({ reason, message }) => (message ? `${REASONS[reason]}: ${said(message)}` : REASONS[reason]);

/** @type {(run: Run, path: string, isAdmin: boolean) => Subject} */
export const holdsOf = (run, path, isAdmin) => ({
  read: () => readElements(path, heldFor(isAdmin)),
  covers: (shown, present) => areUnchanged(shown, present) && (present.count > 0 || shown.count === 0),
  say: ({ count, elements }) => html`
    <p id="asked-elements">${listOf(elements.map((/** @type {Element} */ one) => `${idOf(run, one.index)} (${tellHold(one)})`), count)}</p>
    ${count === 0 && html`<p class="problem">${t('No task is held that you may release.')}</p>`}
    ${sayUnlimited({ count, elements })}`,
});

/** @type {(run: Run, path: string) => Subject} */
export const endOf = (run, path) => ({
  read: async () => {
    const [{ ended }, followers] = await Promise.all([getJson(path), readFollowers(run)]);
    return { ended, followers };
  },
  covers: (shown, present) => shown.ended === present.ended && hasAllFollowers(shown.followers, present.followers),
  say: ({ ended, followers }) => html`
    <p>${ended ? t('It ended last at {0}.', date(ended / 1000)) : t('It has been started again meanwhile.')}</p>${sayFollowers(followers)}`,
});
