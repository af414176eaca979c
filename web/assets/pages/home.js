// SPDX-License-Identifier: Apache-2.0
//
// Home: the cluster's troubles, its figures, its last hour, and the three tables of tasks that Mesos' home had.
import { html, useMemo, useState, useStore } from '../lib.js';
import { link, overview } from '../live.js';
import { MEASURE_MS, useLive } from '../data.js';
import { useHistory } from '../history.js';
import { href, setQuery } from '../router.js';
import { Chart } from '../parts/chart.js';
import { DataTable } from '../parts/table.js';
import { taskColumns, taskHref, taskParams } from '../parts/tasks.js';
import { Troubles } from '../parts/troubles.js';
import { Facts, Section, Skeleton, Time } from '../parts/bits.js';
import { RESOURCES, amount, number, percent, stateName } from '../format.js';
import { t } from '../words.js';

const ROLES_SHOWN = 6;

/** How many minutes the charts span. A new leader has no hour to show yet. */
const minutesOf = (history) => [4, 20].find((minutes) => history && history.samples * history.interval <= 60 * minutes) ?? 60;

/** The largest roles one by one, and the others together. */
function seriesByRole(data, name) {
  const last = (list) => list[name].reduce((sum, value) => sum + value, 0);
  const roles = Object.entries(data.roles).sort(([, a], [, b]) => last(b) - last(a));
  const series = roles.slice(0, ROLES_SHOWN).map(([role, lists], i) => ({ name: role === '*' ? t('* (default)') : role, kind: `c${i}`, values: lists[name] }));
  const others = roles.slice(ROLES_SHOWN);
  if (others.length > 0) {
    const values = others[0][1][name].map((_, i) => others.reduce((sum, [, lists]) => sum + (lists[name][i] ?? 0), 0));
    series.push({ name: t('{0} others', others.length), kind: 'c6', values });
  }
  return series;
}

function ResourceCard({ name, of, history, byRole, measured }) {
  const free = Math.max(0, of.total - of.used - of.offered - of.withheld);
  const show = RESOURCES[name].show;
  const series = useMemo(() => {
    if (!history) return [];
    const lists = history.resources[name];
    return byRole ? seriesByRole(history, name) : [{ name: t('Allocated'), kind: 'used', values: lists.used }, { name: t('Offered'), kind: 'offered', values: lists.offered }];
  }, [history, byRole]);
  return html`<div class="card resource" id=${`use-${name}`}>
    <h2>${RESOURCES[name].title}</h2>
    <p class="big">${percent(of.used, of.total)} <span class="muted">${t('of {0} allocated', amount(name, of.total))}</span></p>
    <p class="small measured">${measured !== undefined && html`<a href=${href('/tasks', { place: 'active', sort: `${name}_now`, order: 'desc' })}>${t('{0} used now', amount(name, measured))}</a>`}
      ${name === 'disk' && of.reserved > 0 && html`<a id="reserved-disk" href=${href('/volumes')}>
        ${t('{0} ({1}) is reserved for volumes or roles', amount(name, of.reserved), percent(of.reserved, of.total))}</a>`}</p>
    ${history ? html`<${Chart} label=${RESOURCES[name].title} series=${series} total=${history.resources[name].total} show=${show}
      newest=${history.newest} interval=${history.interval} slots=${Math.min(360, 1 + (60 * minutesOf(history)) / history.interval)} />` : html`<div class="chart-room"></div>`}
    ${byRole ? html`<ul class="legend-row">${series.map((one) => html`<li key=${one.name} class=${one.kind}>${one.name}</li>`)}
        ${series.length === 0 && html`<li class="free">${t('Nothing was allocated')}</li>`}</ul>`
      : html`<ul class="legend-row">
        <li class="used">${t('Allocated')} <b>${amount(name, of.used)}</b></li>
        <li class="offered">${t('Offered')} <b>${amount(name, of.offered)}</b></li>
        <li class="free">${t('Free')} <b>${amount(name, free)}</b></li>
        ${of.withheld > 0 && html`<li class="withheld" title=${t('Unused, on agents that are drained, deactivated or disconnected')}>${t('Out of service')} <b>${amount(name, of.withheld)}</b></li>`}</ul>`}
  </div>`;
}

/** Figures in a card: [[name, value, href], ...]. */
const Figures = ({ id, title, total, to, of }) => html`<div class="card figures" id=${id}>
  <h2><a href=${to}>${title}</a></h2>
  <p class="big">${number(total)}</p>
  <dl>${of.map(([name, value, link]) => html`<div key=${name} class=${value ? '' : 'zero'}>
    <dt>${link && value ? html`<a href=${link}>${name}</a>` : name}</dt><dd>${number(value)}</dd></div>`)}</dl>
</div>`;

const STATES = ['TASK_STAGING', 'TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING', 'TASK_UNREACHABLE'];
const ENDS = ['TASK_FINISHED', 'TASK_KILLED', 'TASK_FAILED', 'TASK_LOST', 'TASK_ERROR', 'TASK_DROPPED', 'TASK_GONE', 'TASK_GONE_BY_OPERATOR'];
const ALWAYS = ['TASK_STAGING', 'TASK_RUNNING', 'TASK_FINISHED', 'TASK_KILLED', 'TASK_FAILED', 'TASK_LOST'];

function ClusterCards({ state }) {
  const { agents, frameworks, tasks } = state;
  const states = (names, counts) => names.filter((name) => counts[name] || ALWAYS.includes(name))
    .map((name) => [stateName(name), counts[name] ?? 0, href('/tasks', { state: name })]);
  const optional = (of) => of.filter(([, value, , always]) => value || always);
  return html`<div class="cards small">
    <${Figures} id="agents-card" title=${t('Agents')} total=${agents.total} to=${href('/agents')} of=${optional([
      [t('Active|plural'), agents.active, href('/agents', { search: 'active' }), true],
      [t('Deactivated|plural'), agents.inactive - agents.disconnected - agents.disk_full - agents.blocked, href('/agents', { sort: 'state', order: 'desc' })],
      [t('Disconnected|plural'), agents.disconnected, href('/agents', { search: 'disconnected' }), true],
      [t('Disk full'), agents.disk_full, href('/agents', { search: 'disk_full' })],
      [t('Blocked|plural'), agents.blocked, href('/agents', { search: 'blocked' })],
      [t('Draining or drained'), agents.draining, href('/agents', { search: 'drain' })],
      [t('Unreachable|plural'), agents.unreachable, href('/agents', { search: 'unreachable' }), true],
      [t('Not back since the failover'), agents.awaited, href('/agents', { search: 'awaited' })],
      [t('Gone|plural'), agents.gone, null],
    ])} />
    <${Figures} id="frameworks-card" title=${t('Frameworks')} total=${frameworks.total} to=${href('/frameworks')} of=${optional([
      [t('Active|plural'), frameworks.active, href('/frameworks', { search: 'active' }), true],
      [t('Disconnected|plural'), frameworks.disconnected, href('/frameworks', { search: 'disconnected' })],
      [t('Completed|frameworks'), frameworks.completed, href('/frameworks'), true],
    ])} />
    <${Figures} id="tasks-card" title=${t('Tasks')} total=${tasks.active} to=${href('/tasks')} of=${[
      ...states(STATES, tasks.states), ...states(ENDS, tasks.ended)]} />
  </div>`;
}

const TABLES = [
  ['active', t('Active tasks'), t('No task is active'), t('A task appears here as soon as a framework launches it.')],
  ['unreachable', t('Unreachable tasks'), t('No task is unreachable'), ''],
  ['completed', t('Completed tasks'), t('No task has ended yet'), t('The newest of each framework stay here after they ended. Those that ended before this master was elected are on their agent’s page.')],
];

function TaskTable({ place, title, empty, emptyNote }) {
  const [count, setCount] = useState(null);
  return html`<${Section} id=${place} title=${title} count=${count}>
    <${DataTable} label=${title} prefix=${place} source="/dashboard/tasks" params=${taskParams(place)} topics=${['tasks']}
      columns=${taskColumns(place)} sort=${place === 'active' ? 'started' : 'updated'} order="desc" rowHref=${taskHref}
      empty=${empty} emptyNote=${emptyNote} search=${count > 10}
      onAnswer=${(data) => !data.isLoading && setCount(data.total)} />
  <//>`;
}

export default function Home({ query }) {
  const state = useStore(overview);
  const byRole = query.by === 'role';
  const { data: history } = useHistory({ byRole });
  const { data: usage } = useLive(state?.tasks.active > 0 ? '/dashboard/usage' : null, { measure: true }, { every: MEASURE_MS });
  const isLost = useStore(link, ({ kind }) => kind === 'lost');
  if (!state) return isLost ? html`<h1 class="sr">${t('Cluster')}</h1><${Troubles} />` : html`<${Skeleton} lines=${8} />`;
  const names = Object.keys(RESOURCES).filter((name) => name !== 'gpus' || state.resources.gpus.total > 0);
  return html`
    <h1 class="sr">${state.cluster || t('Cluster')}</h1>
    <${Troubles} />
    <${Facts} of=${[
      [t('Leader'), html`<a href=${href('/members')}>${state.hostname}:${state.port}</a>`],
      [t('Elected'), html`<${Time} at=${state.elected_time} />`],
      [t('Version'), t('{0}, with the API of Mesos {1}', state.build, state.version)],
    ]} />
    <section aria-labelledby="use-title" class="use-section">
      <header class="section-head">
        <h2 id="use-title">${minutesOf(history) < 60 ? t('Allocation over the last {0} minutes', minutesOf(history)) : t('Allocation over the last hour')}</h2>
        <div class="switch" role="group" aria-label=${t('Show the use')}>
          <button type="button" aria-pressed=${!byRole} onClick=${() => setQuery({ by: '' })}>${t('In total')}</button>
          <button type="button" aria-pressed=${byRole} onClick=${() => setQuery({ by: 'role' })}>${t('By role')}</button>
        </div>
      </header>
      <div class="cards">${names.map((name) => html`<${ResourceCard} key=${name} name=${name} of=${state.resources[name]} history=${history} byRole=${byRole} measured=${usage?.measured?.[name]} />`)}</div>
    </section>
    <${ClusterCards} state=${state} />
    ${TABLES.filter(([place]) => place !== 'unreachable' || state.tasks.unreachable > 0).map(([place, title, empty, emptyNote]) =>
      html`<${TaskTable} key=${place} place=${place} title=${title} empty=${empty} emptyNote=${emptyNote} />`)}`;
}
