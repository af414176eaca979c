// SPDX-License-Identifier: Apache-2.0
//
// Tasks as tables show them, wherever they do.
import { html } from '../lib.js';
import { href, seg } from '../router.js';
import { amount, shortId, taskName } from '../format.js';
import { TaskState, Time } from './bits.js';
import { measuredColumns } from './measured.js';
import { t } from '../words.js';

/** The sandbox of a task: the path that Mesos' page gave it. */
export const sandboxHref = (task) => href(
  `/agents/${seg(task.agent_id)}/frameworks/${seg(task.framework_id)}/executors/${seg(task.executor_id)}/tasks/${seg(task.id)}/browse`);

export const taskHref = (task) => href(`/frameworks/${seg(task.framework_id)}/tasks/${seg(task.id)}`);

/** On a phone, a cell has a second line. */
const Two = ({ wide, first, second }) => html`<span class="hide-phone">${wide}</span><span class="two"><span>${first}</span><small class="muted">${second}</small></span>`;
Two.isSearched = true;

/** What a table of tasks in one place has no use for. */
const NEEDLESS = { active: ['updated'], all: ['started'], unreachable: ['cpus_now', 'mem_now'], completed: ['cpus_now', 'mem_now'] };

/** The parameters of /dashboard/tasks for a place; those that run are measured. */
export const taskParams = (place, more) => ({ place, measure: place === 'active' || place === 'all' ? true : null, ...more });

/** Columns for DataTable on /dashboard/tasks; `without` names those that the page has no use for. */
export function taskColumns(place, without = []) {
  const state = (task) => html`<${TaskState} state=${task.state} />`;
  const isMeasured = taskParams(place).measure;
  return [
    { key: 'id', title: t('Task'), sort: true, width: '10%', hint: (task) => task.id, cell: (task) => html`<${Two} wide=${task.id} first=${taskName(task.id, task.name) || task.id} second=${task.name === task.id ? '' : task.id} />` },
    { key: 'name', title: t('Name'), sort: true, width: '16%', hide: 'phone', cell: (task) => taskName(task.id, task.name) },
    {
      key: 'state', title: t('State'), sort: true, width: '7.2rem', phone: '6.2rem', hint: (task) => task.state,
      cell: (task) => html`<${Two} wide=${state(task)} first=${state(task)} second=${html`<${Time} at=${place === 'active' ? task.started : task.updated} />`} />`,
    },
    {
      key: 'framework', title: t('Framework'), sort: true, width: '10%', hide: 'narrow', hint: (task) => task.framework_id,
      cell: (task) => html`<a href=${href(`/frameworks/${seg(task.framework_id)}`)}>${task.framework}</a>`,
    },
    { key: 'role', title: t('Role'), sort: true, width: '8%', hide: 'narrow', cell: (task) => task.role },
    {
      key: 'agent', title: t('Agent'), sort: true, width: '11%', hide: 'phone', hint: (task) => `${task.host} ${task.agent_id}`,
      cell: (task) => html`<a href=${href(`/agents/${seg(task.agent_id)}`)}>${task.host || shortId(task.agent_id)}</a>`,
    },
    ...measuredColumns(),
    { key: 'cpus', title: t('CPUs asked'), sort: true, descends: true, align: 'end', width: '5.4rem', hide: 'narrow', cell: (task) => amount('cpus', task.resources.cpus) },
    { key: 'mem', title: t('Memory asked'), sort: true, descends: true, align: 'end', width: '6.2rem', hide: 'narrow', cell: (task) => amount('mem', task.resources.mem) },
    { key: 'started', title: t('Started'), sort: true, descends: true, width: '7.2rem', hide: 'phone', cell: (task) => html`<${Time} at=${task.started} />` },
    { key: 'updated', title: t('Updated'), sort: true, descends: true, width: '7.2rem', hide: place === 'all' ? 'phone' : 'narrow', cell: (task) => html`<${Time} at=${task.updated} />` },
    {
      key: 'sandbox', title: t('Sandbox'), width: '6.2rem', phone: '5.6rem', hide: isMeasured ? 'phone' : undefined,
      cell: (task) => html`<a href=${sandboxHref(task)} aria-label=${t('Sandbox of {0}', task.id)}>${t('Sandbox')}</a>`,
    },
  ].filter((column) => !without.includes(column.key) && !NEEDLESS[place].includes(column.key));
}
