// SPDX-License-Identifier: Apache-2.0
//
// Names the work that a drain, a teardown or a kill ends.
import { html } from '../lib.js';
import { getJson } from '../data.js';
import { t } from '../words.js';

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

/** @type {(query: object) => Promise<{rows: Task[], matched: number}>} */
const readTasks = (query) => getJson('/dashboard/tasks', { ...query, place: 'active', sort: 'id', limit: TASKS_MAX });

/**
 * The work on an agent, or of a framework. Single tasks do not count: a busy cluster would be asked anew for ever.
 * @type {(query: {agent?: string, framework?: string}) => import('./ask.js').Subject}
 */
export const workIn = (query) => ({
  read: async () => {
    const { rows, matched } = await readTasks(query);
    return { work: [...new Set(rows.map(workOf))].sort(), frameworks: [...new Set(rows.map((task) => task.framework_id))].sort(), isCut: matched > rows.length };
  },
  say: ({ work, isCut }) => html`<p id="victims" class=${work.length > 0 ? 'problem' : ''}>
    ${work.length > 0 ? t('This work is hit: {0}', work.join(', ')) : t('You see no task that would end.')}
    ${isCut && html`${' '}<b>${t('There is more than can be listed here.')}</b>`}</p>`,
});

/** @type {(query: {agent: string, framework: string, executor: string}, own: string) => import('./ask.js').Subject} the executor's other tasks */
export const othersIn = (query, own) => ({
  read: async () => (await readTasks(query)).rows.filter((task) => task.id !== own).map((task) => ({ id: task.id, name: task.name })),
  say: (others) => others.length > 0
    && html`<p id="victims" class="problem">${t('These tasks share its executor: {0}', others.map((/** @type {Task} */ task) => task.name || task.id).join(', '))}</p>`,
});
