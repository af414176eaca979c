// SPDX-License-Identifier: Apache-2.0
//
// The words for runs and their elements. They are those of the commands (src/tools/cli/frame/shared/cli_run_words.c).
import { html } from '../lib.js';
import { href, seg } from '../router.js';
import { duration, megabytes } from '../format.js';
import { codeOfElement } from '../sentences.js';
import { said, t } from '../words.js';
import { Pill } from '../parts/bits.js';

/** @typedef {Record<string, any>} Run as /v1/runs shows it */
/** @typedef {Record<string, any>} Element */

/** What “failed” stands for, in each list, filter and action. */
export const FAILED_STATES = ['FAILED', 'TIMEOUT', 'OUT_OF_MEMORY', 'NODE_FAIL'];
/** The service adds PREEMPTED to a query for those. */
const SHOWN_AS_FAILED = [...FAILED_STATES, 'PREEMPTED'];

/** @type {Record<string, [string, string]>} */
export const STATES = {
  COMPLETED: ['good', t('Completed')], FAILED: ['bad', t('Failed')], CANCELLED: ['quiet', t('Cancelled')],
  RUNNING: ['busy', t('Running')], COMPLETING: ['warn', t('Completing')], PENDING: ['warn', t('Pending')],
};

/** @type {Record<string, string>} */
export const REASONS = {
  Resources: t('Waits for resources'), Held: t('Is held'), Dependency: t('Waits for another job'), MaxRunning: t('Waits for its turn'),
  DependencyNeverSatisfied: t('Its condition cannot come true'), RetryDelay: t('Waits for its retry'),
  FilesNodeDown: t('Waits for its files'),
  InvalidAccount: t('Its user was removed, or is held after a restore'), BeginTime: t('Waits for its time'), Priority: t('Waits for earlier jobs'),
  UserLimit: t('Its user is at a limit'), Maintenance: t('Waits for the end of maintenance'), Reservation: t('Waits because of a reservation'),
  Volume: t('Waits for its volume'),
  PartitionAccess: t('Is not admitted to its partition'), PartitionTimeLimit: t('Exceeds the time limit of its partition'),
  NeverFits: t('Fits on no agents'), NodeResting: t('Only a quarantined node has room'),
  NodeCannotStart: t('Only nodes that cannot start it have room'),
  HeldByAdmin: t('Is held by an admin'), HeldByRestore: t('Is held by a restore'),
};

/** The words of the columns “State” and “Why”, for the service's search. */
export const SEARCH_NAMES = [
  ...Object.entries(STATES).flatMap(([key, [, text]]) => (key === 'FAILED' ? FAILED_STATES : [key]).map((state) => [state, text])), ...Object.entries(REASONS),
  ['TIMEOUT', t('Timeout (limit {0})', '')], ['OUT_OF_MEMORY', t('Out of memory (asked for {0})', '')], ['NODE_FAIL', t('Node lost')],
  ['exitCode', t('Exit code {0}', '')], ['signal', t('Signal {0}', '')], ['notStarted', t('Not started')],
].map((pair) => pair.join(':')).join('|');

/** @type {(element?: Element) => string} its reason, with the kind of a hold */
export function reasonOf(element) {
  if (element?.heldByAdmin) return 'HeldByAdmin';
  return element?.heldByRestore ? 'HeldByRestore' : element?.reason ?? '';
}

/** @type {(id: string | number, query?: object) => string} */
export const runHref = (id, query) => href(`/runs/${seg(id)}`, query);

/** @type {(state: string) => string[]} the states of the API that a key of STATES stands for */
export const statesOf = (state) => (state === 'FAILED' ? FAILED_STATES : [state]);

/** @type {(run: Run, state: string) => number} */
export const countOf = (run, state) => (state === 'FAILED' ? SHOWN_AS_FAILED : [state]).reduce((sum, one) => sum + (run.counts[one] ?? 0), 0);

/** @type {(run: Run) => number} */
export const countEnded = (run) => countOf(run, 'COMPLETED') + countOf(run, 'FAILED') + countOf(run, 'CANCELLED');

/** @type {(one: Run | Element) => string} a key of STATES */
export function stateOf(one) {
  if (SHOWN_AS_FAILED.includes(one.state)) return 'FAILED';
  return one.counts && one.ended && countOf(one, 'FAILED') > 0 ? 'FAILED' : one.state; // the API puts a cancel before a timeout
}

/** @param {{of: Run | Element}} props */
export const State = ({ of }) => html`<${Pill} kind=${STATES[stateOf(of)][0]}>${STATES[stateOf(of)][1]}<//>`;
State.isSearched = true;

/** @type {(one: Run | Element) => string} */
export const took = (one) => (one.started ? duration(((one.ended ?? Date.now()) - one.started) / 1000) : '');

/** @type {(run: Run, index: number | string) => string} */
export const idOf = (run, index) => (run.array ? `${run.number}_${index}` : String(run.number));

/** @type {(run: Run, element: Element) => string} why it waits, or has not completed */
export function why(run, element) {
  const cause = element.preemption?.cause;
  if (element.state === 'PREEMPTED') return cause ? t('Preempted for {0}', cause) : t('Preempted');
  const earlier = cause && stateOf(element) !== 'FAILED' && t('Was preempted for {0}', cause);
  return [explainState(run, element), earlier].filter(Boolean).join('. ');
}

/** @type {(run: Run, element: Element) => string} */
function explainState(run, element) {
  const message = element.message && said(element.message);
  if (element.reason === 'DependencyNeverSatisfied' && element.ended) return t('Its condition could not come true');
  if (element.reason) return [REASONS[reasonOf(element)] ?? element.reason, message].filter(Boolean).join(': ');
  if (element.state === 'TIMEOUT') return run.timeLimit ? t('Timeout (limit {0})', duration(run.timeLimit)) : t('Timeout');
  if (element.state === 'OUT_OF_MEMORY') return t('Out of memory (asked for {0})', megabytes(run.mem));
  if (element.state === 'NODE_FAIL' && codeOfElement(element) !== 'framework_lost') return [t('Node lost'), message].filter(Boolean).join(': ');
  if (element.notStarted && codeOfElement(element) !== 'not_started') return [t('Not started'), message].filter(Boolean).join(': ');
  if (message) return message;
  if (element.cancelledBy) return t('By {0}', element.cancelledBy);
  if (element.signal) return t('Signal {0}', element.signal);
  return element.exitCode ? t('Exit code {0}', element.exitCode) : '';
}
