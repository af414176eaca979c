// SPDX-License-Identifier: Apache-2.0
//
// Names the work that a drain, a teardown or a kill ends.
import { html } from '../lib.js';
import { getJson } from '../data.js';
import { t } from '../words.js';
import { hasAll, listOf } from './ask.js';

export const JOBS_FAIL = t('A job that loses a task fails, also on its other nodes. Unless it is retried, the jobs that wait for it are cancelled or start.');

const TASKS_MAX = 1000; // that one answer has

/** @typedef {{id: string, name: string, framework: string, framework_id: string}} Task */

/** @type {(task: string) => string | undefined} the path of the app or pod whose task that is; a defined job's run looks the same */
export function ownerOf(task) {
  const [, key] = /^([^.].*)\.instance-[^.]+\.[^.]+\.\d+$/.exec(task) ?? [];
  return key && `/${key.replaceAll('_', '/')}`;
}

/** @type {(task: Task) => {kind: 'app' | 'run' | 'framework', name: string}} its app, pod or run, or else its framework */
function workOf(task) {
  const [, run] = /^Run\.(\d+)\./.exec(task.id) ?? [];
  if (run) return { kind: 'run', name: `${t('Job')} ${run} (${task.name})` };
  const owner = ownerOf(task.id);
  if (!owner) return { kind: 'framework', name: `${task.framework} (${task.framework_id})` };
  return { kind: /\/\d{14}\w{5}$/.test(owner) ? 'run' : 'app', name: owner }; // a defined job's run ends with a time and five letters or digits
}

/** @type {(tasks: Task[], kind: string) => string[]} */
const namesOf = (tasks, kind) => [...new Set(tasks.map(workOf).filter((work) => work.kind === kind).map((work) => work.name))].sort();

/** @type {(query: object, place?: string) => Promise<{rows: Task[], matched: number}>} */
const readTasks = (query, place = 'active') => getJson('/dashboard/tasks', { ...query, place, sort: 'id', limit: TASKS_MAX });

/**
 * The work on an agent, or of a framework. Runs come and go, so the question names them as a whole.
 * @type {(query: {agent?: string, framework?: string}) => import('./ask.js').Subject}
 */
export const workIn = (query) => ({
  read: async () => {
    const places = query.framework ? ['active', 'unreachable'] : ['active'];
    const answers = await Promise.all(places.map((place) => readTasks(query, place)));
    const tasks = answers.flatMap((answer) => answer.rows);
    const isCut = answers.some((answer) => answer.matched > TASKS_MAX);
    const kinds = isCut ? ['app', 'run'] : ['app']; // a scheduler with runs here may have apps that are not listed
    const schedulers = [...new Set(tasks.filter((task) => kinds.includes(workOf(task).kind)).map((task) => task.framework_id))];
    return { schedulers, apps: namesOf(tasks, 'app'), frameworks: namesOf(tasks, 'framework'), runs: namesOf(tasks, 'run'), isCut };
  },
  covers: (shown, present) => shown.isCut || (!present.isCut && hasAll(shown.apps, present.apps) && hasAll(shown.frameworks, present.frameworks)),
  say: ({ apps, frameworks, runs, isCut }) => html`<div id="victims">
    ${apps.length > 0 && html`<p class="problem">${t('These apps and pods are hit: {0}', apps.join(', '))}</p>`}
    ${frameworks.length > 0 && html`<p class="problem">${t('Tasks of these frameworks are hit: {0}', frameworks.join(', '))}</p>`}
    <p class=${runs.length > 0 ? 'problem' : ''}>${t('All jobs and other tasks that it has when you confirm are hit.')}${' '}
      ${runs.length > 0 && t('At present: {0}', listOf(runs))}</p>
    ${isCut && html`<p><b>${t('There is more than can be listed here. Apps and pods that are not listed are hit too.')}</b></p>`}</div>`,
});

/** @type {(query: {agent: string, framework: string, executor: string}, own: string) => import('./ask.js').Subject} the executor's other tasks */
export const othersIn = (query, own) => ({
  read: async () => (await readTasks(query)).rows.filter((task) => task.id !== own).map((task) => task.name || task.id),
  covers: () => true, // the question says that all of them end
  say: (others) => others.length > 0 && html`<p id="victims" class="problem">${t('These tasks share its executor: {0}', listOf(others))}</p>`,
});
