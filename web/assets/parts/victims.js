// SPDX-License-Identifier: Apache-2.0
//
// Names the work that a drain, a teardown or a kill ends.
import { html } from '../lib.js';
import { getJson } from '../data.js';
import { t } from '../words.js';
import { hasAll, listOf } from './ask.js';

const TASKS_MAX = 1000; // that one answer has

/** @typedef {{id: string, name: string, framework: string, framework_id: string}} Task */

/** @type {(task: string) => string | undefined} the path of the app or pod whose task that is; a defined job's run looks the same */
export function ownerOf(task) {
  const [, key] = /^([^.].*)\.instance-[^.]+\.[^.]+\.\d+$/.exec(task) ?? [];
  return key && `/${key.replaceAll('_', '/')}`;
}

/** @type {(task: Task) => string} its app, pod or run, or else its framework */
function workOf(task) {
  const [, run] = /^Run\.(\d+)\./.exec(task.id) ?? [];
  return run ? `${t('Run')} ${run} (${task.name})` : ownerOf(task.id) ?? t('tasks of {0}', task.framework || task.framework_id);
}

/** @type {(task: Task) => boolean} the path of a defined job's run ends with a time and five letters or digits */
const isOfApp = (task) => !/^$|\/\d{14}\w{5}$/.test(ownerOf(task.id) ?? '');

/** @type {(tasks: Task[]) => string[]} */
const namesOf = (tasks) => [...new Set(tasks.map(workOf))].sort();

/** @type {(query: object, place?: string) => Promise<{rows: Task[], matched: number}>} */
const readTasks = (query, place = 'active') => getJson('/dashboard/tasks', { ...query, place, sort: 'id', limit: TASKS_MAX });

/**
 * The work on an agent, or of a framework. Runs and other tasks come and go, so the question names them as a whole.
 * @type {(query: {agent?: string, framework?: string}) => import('./ask.js').Subject}
 */
export const workIn = (query) => ({
  read: async () => {
    const places = query.framework ? ['active', 'unreachable'] : ['active'];
    const answers = await Promise.all(places.map((place) => readTasks(query, place)));
    const tasks = answers.flatMap((answer) => answer.rows);
    return { apps: namesOf(tasks.filter(isOfApp)), others: namesOf(tasks.filter((task) => !isOfApp(task))), isCut: answers.some((answer) => answer.matched > TASKS_MAX) };
  },
  covers: (shown, present) => shown.isCut || hasAll(shown.apps, present.apps),
  say: ({ apps, others, isCut }) => html`<div id="victims">
    ${apps.length > 0 && html`<p class="problem">${t('These apps and pods are hit: {0}', listOf(apps))}</p>`}
    <p class=${others.length > 0 ? 'problem' : ''}>${t('All runs and other tasks that it has when you confirm are hit.')}${' '}
      ${others.length > 0 ? t('At present: {0}', listOf(others)) : t('At present you see none.')}</p>
    ${isCut && html`<p><b>${t('There is more than can be listed here.')}</b></p>`}</div>`,
});

/** @type {(query: {agent: string, framework: string, executor: string}, own: string) => import('./ask.js').Subject} the executor's other tasks */
export const othersIn = (query, own) => ({
  read: async () => (await readTasks(query)).rows.filter((task) => task.id !== own).map((task) => task.name || task.id),
  covers: () => true, // the question says that all of them end
  say: (others) => others.length > 0 && html`<p id="victims" class="problem">${t('These tasks share its executor: {0}', listOf(others))}</p>`,
});
