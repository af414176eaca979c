// SPDX-License-Identifier: Apache-2.0
//
// Tasks as tables show them, wherever they do.
import { html } from '../lib.js';
import { href, seg } from '../router.js';
import { amount, shortId } from '../format.js';
import { TaskState, Time } from './bits.js';
import { measuredColumns } from './measured.js';

/** The sandbox of a task: the path that Mesos' page gave it. */
export const sandboxHref = (task) => href(
  `/agents/${seg(task.agent_id)}/frameworks/${seg(task.framework_id)}/executors/${seg(task.executor_id)}/tasks/${seg(task.id)}/browse`);

export const taskHref = (task) => href(`/frameworks/${seg(task.framework_id)}/tasks/${seg(task.id)}`);

/** On a phone, a cell has a second line. */
const Two = ({ wide, first, second }) => html`<span class="hide-phone">${wide}</span><span class="two"><span>${first}</span><small class="muted">${second}</small></span>`;

/** What a table of tasks in one place has no use for. */
const NEEDLESS = { active: ['updated'], all: ['started'], unreachable: ['cpus_now', 'mem_now'], completed: ['cpus_now', 'mem_now'] };

/** The parameters of /dashboard/tasks for a place; those that run are measured. */
export const taskParams = (place, more) => ({ place, measure: place === 'active' || place === 'all' ? true : null, ...more });

/** Columns for DataTable on /dashboard/tasks; `without` names those that the page has no use for. */
export function taskColumns(place, without = []) {
  const state = (t) => html`<${TaskState} state=${t.state} />`;
  const isMeasured = taskParams(place).measure;
  return [
    { key: 'id', title: 'Task', sort: true, width: '15%', hint: (t) => t.id, cell: (t) => html`<${Two} wide=${t.id} first=${t.name || t.id} second=${t.name === t.id ? '' : t.id} />` },
    { key: 'name', title: 'Name', sort: true, width: '11%', hide: 'phone', cell: (t) => t.name },
    {
      key: 'state', title: 'State', sort: true, width: '7.2rem', phone: '6.2rem', hint: (t) => t.state,
      cell: (t) => html`<${Two} wide=${state(t)} first=${state(t)} second=${html`<${Time} at=${place === 'active' ? t.started : t.updated} />`} />`,
    },
    {
      key: 'framework', title: 'Framework', sort: true, width: '11%', hide: 'narrow', hint: (t) => t.framework_id,
      cell: (t) => html`<a href=${href(`/frameworks/${seg(t.framework_id)}`)}>${t.framework}</a>`,
    },
    { key: 'role', title: 'Role', sort: true, width: '6%', hide: 'narrow', cell: (t) => t.role },
    {
      key: 'agent', title: 'Agent', sort: true, width: '11%', hide: 'phone', hint: (t) => `${t.host} ${t.agent_id}`,
      cell: (t) => html`<a href=${href(`/agents/${seg(t.agent_id)}`)}>${t.host || shortId(t.agent_id)}</a>`,
    },
    ...measuredColumns(),
    { key: 'cpus', title: 'CPUs asked', sort: true, descends: true, align: 'end', width: '5.4rem', hide: 'narrow', cell: (t) => amount('cpus', t.resources.cpus) },
    { key: 'mem', title: 'Memory asked', sort: true, descends: true, align: 'end', width: '6.2rem', hide: 'narrow', cell: (t) => amount('mem', t.resources.mem) },
    { key: 'started', title: 'Started', sort: true, descends: true, width: '7.2rem', hide: 'phone', cell: (t) => html`<${Time} at=${t.started} />` },
    { key: 'updated', title: 'Updated', sort: true, descends: true, width: '7.2rem', hide: place === 'all' ? 'phone' : 'narrow', cell: (t) => html`<${Time} at=${t.updated} />` },
    {
      key: 'sandbox', title: 'Sandbox', width: '6.2rem', phone: '5.6rem', hide: isMeasured ? 'phone' : undefined,
      cell: (t) => html`<a href=${sandboxHref(t)} aria-label=${`Sandbox of ${t.id}`}>Sandbox</a>`,
    },
  ].filter((column) => !without.includes(column.key) && !NEEDLESS[place].includes(column.key));
}
