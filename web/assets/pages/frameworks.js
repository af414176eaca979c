// SPDX-License-Identifier: Apache-2.0
//
// Frameworks, running and completed.
import { html, useState } from '../lib.js';
import { href, seg } from '../router.js';
import { DataTable } from '../parts/table.js';
import { measuredColumns } from '../parts/measured.js';
import { FrameworkState, Section, Time } from '../parts/bits.js';
import { amount, number, percent, shortId } from '../format.js';
import { t } from '../words.js';

const frameworkHref = (f) => href(`/frameworks/${seg(f.id)}`);

const columns = (isCompleted) => [
  { key: 'name', title: t('Framework'), sort: true, width: '20%', cell: (f) => f.name || f.id, hint: (f) => f.id },
  { key: 'id', title: t('Id'), sort: true, width: '8%', hide: 'narrow', cell: (f) => html`<a href=${frameworkHref(f)}><code title=${f.id}>${shortId(f.id)}</code></a>` },
  { key: 'state', title: t('State'), sort: true, width: '8rem', cell: (f) => html`<${FrameworkState} state=${f.state} />`, hint: (f) => f.state },
  { key: 'roles', title: t('Roles'), sort: true, width: '12%', hide: 'phone', cell: (f) => f.roles.join(', ') },
  { key: 'user', title: t('User'), width: '7rem', hide: 'narrow', cell: (f) => f.user },
  ...(isCompleted ? [
    { key: 'done', title: t('Tasks kept'), align: 'end', width: '7rem', cell: (f) => number(f.completed_tasks) },
  ] : [
    { key: 'tasks', title: t('Tasks'), sort: true, descends: true, align: 'end', width: '5.5rem', cell: (f) => number(f.tasks) },
    ...measuredColumns(undefined, []),
    { key: 'cpus', title: t('CPUs allocated'), sort: true, descends: true, align: 'end', width: '6.5rem', hide: 'phone', cell: (f) => amount('cpus', f.used.cpus) },
    { key: 'mem', title: t('Memory allocated'), sort: true, descends: true, align: 'end', width: '6.5rem', hide: 'phone', cell: (f) => amount('mem', f.used.mem) },
    { key: 'share', title: t('Share'), sort: true, descends: true, align: 'end', width: '5.5rem', hide: 'narrow', cell: (f) => percent(f.share, 1) },
  ]),
  { key: 'registered', title: t('Registered'), sort: true, descends: true, width: '8rem', hide: 'narrow', cell: (f) => html`<${Time} at=${f.registered} />` },
  ...(isCompleted ? [{ key: 'ended', title: t('Ended'), sort: true, descends: true, width: '8rem', hide: 'phone', cell: (f) => html`<${Time} at=${f.ended} />` }] : []),
];

function Table({ id, title, state, sort, empty, note }) {
  const [count, setCount] = useState(null);
  return html`<${Section} id=${id} title=${title} count=${count}>
    <${DataTable} label=${title} prefix=${state === 'completed' ? 'completed' : ''} source="/dashboard/frameworks" params=${{ state, measure: state === 'running' ? true : null }}
      topics=${state === 'completed' ? ['frameworks'] : ['frameworks', 'tasks']} columns=${columns(state === 'completed')}
      sort=${sort} order="desc" rowHref=${frameworkHref} empty=${empty} emptyNote=${note}
      onAnswer=${(data) => !data.isLoading && setCount(data.total)} />
  <//>`;
}

export default () => html`
  <h1>${t('Frameworks')}</h1>
  <${Table} id="frameworks" title=${t('Running')} state="running" sort="registered" empty=${t('No framework has subscribed yet')}
    note=${t('Start one against this master, or run a command: {0}', html`<code>mesos-execute --master=${location.host} --name=hello --command='echo hello'</code>`)} />
  <${Table} id="completed" title=${t('Completed|frameworks')} state="completed" sort="ended" empty=${t('No framework has ended yet')}
    note=${t('The newest stay here with their newest tasks.')} />`;
