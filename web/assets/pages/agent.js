// SPDX-License-Identifier: Apache-2.0
//
// One agent: what it has, who uses it, and its tasks.
import { html, useMemo, useState, useStore } from '../lib.js';
import { href, seg } from '../router.js';
import { useLive } from '../data.js';
import { DataTable } from '../parts/table.js';
import { taskColumns, taskHref, taskParams } from '../parts/tasks.js';
import { AgentState, Code, Facts, Failure, PageHead, Section, Skeleton, TaskState, Time, Use } from '../parts/bits.js';
import { AgentActions } from '../parts/actions.js';
import { useHidesWork } from '../parts/troubles.js';
import { overview } from '../live.js';
import { agentTask, executorPath } from './agent_framework.js';
import { RESOURCES, amount, amountOf, date, number, percent } from '../format.js';
import { said, t } from '../words.js';

const frameworkHref = (agent) => (f) => href(`/agents/${seg(agent.id)}/frameworks/${seg(f.id)}`);
const executorHref = (agent) => (e) => href(`/agents/${seg(agent.id)}/frameworks/${seg(e.framework_id)}/executors/${seg(e.id)}`);

const running = (f) => Object.values(f.states).reduce((sum, value) => sum + value, 0);

const frameworkColumns = [
  { key: 'name', title: t('Framework'), sort: true, width: '28%', cell: (f) => f.name || f.id, hint: (f) => f.id },
  { key: 'user', title: t('User'), sort: true, width: '12%', hide: 'phone', cell: (f) => f.user },
  { key: 'tasks', title: t('Tasks'), sort: running, descends: true, align: 'end', width: '6rem', phone: '4rem', cell: (f) => number(running(f)) },
  { key: 'states', title: t('By state'), width: '30%', hide: 'phone', cell: (f) => html`<span class="ends">${Object.entries(f.states).map(([state, count]) => html`<span key=${state}><${TaskState} state=${state} /> ${number(count)}</span>`)}</span>` },
  { key: 'cpus', title: t('CPUs allocated'), sort: (f) => f.used.cpus, descends: true, align: 'end', width: '6rem', hide: 'phone', cell: (f) => amount('cpus', f.used.cpus) },
  { key: 'mem', title: t('Memory allocated'), sort: (f) => f.used.mem, descends: true, align: 'end', width: '7rem', phone: '5.2rem', cell: (f) => amount('mem', f.used.mem) },
];

const executorColumns = [
  { key: 'id', title: t('Executor'), sort: true, width: '26%', cell: (e) => e.id },
  { key: 'name', title: t('Name'), sort: true, width: '20%', hide: 'phone', cell: (e) => e.name },
  { key: 'framework', title: t('Framework'), sort: true, width: '24%', cell: (e) => html`<a href=${href(`/frameworks/${seg(e.framework_id)}`)}>${e.framework}</a>`, hint: (e) => e.framework_id },
  { key: 'cpus', title: t('CPUs asked'), sort: (e) => e.used.cpus, align: 'end', width: '6rem', phone: '4rem', cell: (e) => amount('cpus', e.used.cpus) },
  { key: 'mem', title: t('Memory asked'), sort: (e) => e.used.mem, align: 'end', width: '7rem', phone: '5.2rem', cell: (e) => amount('mem', e.used.mem) },
];

const gpuColumns = [
  { key: 'index', title: t('GPU'), sort: true, width: '4rem', cell: (g) => number(g.index) },
  { key: 'model', title: t('Model'), width: '28%', hide: 'phone', cell: (g) => g.model ?? '–' },
  { key: 'busy', title: t('Busy'), align: 'end', width: '6rem', cell: (g) => (g.busy_percent === undefined ? '–' : percent(g.busy_percent, 100)) },
  { key: 'mem', title: t('Memory'), align: 'end', width: '11rem', hide: 'phone', cell: (g) => (g.mem_mb ? `${amount('mem', g.used_mem_mb)} / ${amount('mem', g.mem_mb)}` : '–') },
  { key: 'health', title: t('Health'), cell: (g) => (g.failure ? html`<strong>${t('Gets no work: {0}', g.failure)}</strong>` : t('Healthy')), hint: (g) => g.failure },
];

/** The master announces no change of their figures, so this asks again by itself. */
function Gpus({ agent }) {
  const { data } = useLive('/slaves', { slave_id: agent.id }, { every: 10000 });
  const rows = (data?.slaves[0]?.gpu_devices ?? []).map((g) => ({ ...g, id: g.index }));
  if (rows.length === 0) return null;
  return html`<${Section} id="gpus" title=${t('GPUs')} count=${rows.length}>
    <${DataTable} label=${t('GPUs')} prefix="gpus" rows=${rows} columns=${gpuColumns} sort="index" search=${false} />
  <//>`;
}

const attributes = (of) => Object.entries(of).filter(([name]) => name !== 'meseta_node').map(([name, value]) => `${name}: ${value}`).join(', ');

function reserved(of) {
  return Object.entries(of).filter(([name]) => name !== 'meseta_node').map(([role, amounts]) => `${role}: ${Object.entries(amounts)
    .filter(([, value]) => value).map(([name, value]) => (typeof value === 'number' ? amountOf(name, value) : `${name} ${value}`)).join(', ')}`).join('; ');
}

function Tasks({ id, place, title, empty }) {
  const [count, setCount] = useState(null);
  const hidesWork = useHidesWork();
  return html`<${Section} id=${place} title=${title} count=${count} note=${hidesWork && t('The tasks of other users are hidden.')}>
    <${DataTable} label=${title} prefix=${place} source="/dashboard/tasks" params=${taskParams(place, { agent: id })} topics=${['tasks']}
      columns=${taskColumns(place, ['agent'])} sort=${place === 'active' ? 'started' : 'updated'} order="desc" rowHref=${taskHref}
      search=${count > 10} empty=${hidesWork ? t('None of yours') : empty} onAnswer=${(data) => !data.isLoading && setCount(data.total)} />
  <//>`;
}

/** A master knows no task that ended before its election. The agent remembers them. */
function EarlierTasks({ id }) {
  const elected = useStore(overview, (state) => state?.elected_time ?? 0);
  const { data } = useLive(`/agent/${seg(id)}/state`);
  const rows = useMemo(() => [...data?.frameworks ?? [], ...data?.completed_frameworks ?? []].flatMap((f) => [...f.executors ?? [], ...f.completed_executors ?? []]
    .flatMap((e) => e.completed_tasks.map((task) => ({ ...agentTask(id, f.id, e.id, task), framework: f.name }))))
    .filter((task) => task.updated < elected), [data, elected]);
  if (rows.length === 0) return null;
  const columns = taskColumns('completed', ['agent', 'role']).map((column) => (['cpus', 'mem'].includes(column.key) ? { ...column, sort: (task) => task.resources[column.key] } : column));
  return html`<${Section} id="earlier" title=${t('Ended before this master was elected')} count=${rows.length} note=${t('As the agent remembers them.')}>
    <${DataTable} label=${t('Tasks that ended earlier')} prefix="earlier" rows=${rows} columns=${columns} sort="updated" order="desc" search=${rows.length > 10}
      rowHref=${(task) => href(executorPath(id, task.framework_id, task.executor_id))} /><//>`;
}

const imageColumns = [
  { key: 'name', title: t('Image'), sort: true, width: '50%', cell: (i) => i.name },
  { key: 'layers', title: t('Layers'), sort: true, align: 'end', width: '5rem', hide: 'phone', cell: (i) => number(i.layers) },
  { key: 'size', title: t('Pulled'), sort: true, descends: true, align: 'end', width: '7rem', cell: (i) => amount('disk', i.size / 2 ** 20) },
  { key: 'containers', title: t('Containers'), sort: true, descends: true, align: 'end', width: '7rem', cell: (i) => number(i.containers) },
];

/** What it has for tasks, and what it is pulling; nothing where there is none. */
function Images({ id }) {
  const { data } = useLive(`/agent/${seg(id)}/images`, {}, { topics: ['tasks'], keep: true });
  if (!data?.images.length && !data?.pulls.length) return null;
  return html`<${Section} id="images" title=${t('Images')} count=${data.images.length}>
    ${data.pulls.map((pull) => html`<p key=${pull.name}><${Code}>${pull.name}<//> <span class="muted">${t('is being pulled.')} ${pull.progress}</span></p>`)}
    <${DataTable} label=${t('Images')} prefix="images" rows=${data.images} columns=${imageColumns} sort="name" search=${data.images.length > 10} empty=${t('None yet')} />
  <//>`;
}

const STATE_TEXTS = {
  unreachable: t('The master does not hear of this agent any more: its tasks are marked unreachable until it comes back.'),
  awaited: t('The cluster knows this agent; it has not come back yet since this master was elected.'),
  disconnected: t('The connection to this agent broke. It is given time to come back.'),
  disk_full: t('This agent takes no tasks, since its disk is full. Free space on its node.'),
  blocked: t('This agent takes no tasks, since something on its node is in the way.'),
  deactivated: t('An operator deactivated this agent: its tasks run on, and it is offered to nobody.'),
  draining: t('This agent is draining: its tasks are being killed. It can be reactivated once they have ended.'),
  drained: t('This agent is drained: nothing runs on it, and it is offered to nobody.'),
};

function Details({ agent, info }) {
  const hidesWork = useHidesWork();
  return html`
    <${Facts} of=${[
      [t('Address'), info.pid.replace(/^.*@/, '')],
      [t('Registered'), html`<${Time} at=${agent.registered} />`],
      [t('Reregistered'), agent.reregistered ? html`<${Time} at=${agent.reregistered} />` : null],
      [t('Version'), agent.kind === 'mesos' ? `${agent.version} (Apache Mesos)` : agent.version],
      [t('Attributes'), attributes(info.attributes)],
      [t('Region'), info.domain?.fault_domain?.region.name],
      [t('Zone'), info.domain?.fault_domain?.zone.name],
      [t('Ports'), info.resources.ports],
      [t('Reserved'), reserved(info.reserved_resources)],
      [t('Unavailable from'), info.unavailability ? date(info.unavailability.start.nanoseconds / 1e9) : null],
    ]} />
    <div class="cards tight">${Object.keys(RESOURCES).filter((name) => agent.total[name] > 0).map((name) => html`<div class="card" key=${name}>
      <h2 class="quiet">${RESOURCES[name].title}</h2>
      <${Use} name=${name} used=${agent.used[name]} offered=${agent.offered[name]} total=${agent.total[name]} />
      <p class="muted small">${agent.state === 'active' ? t('allocated; {0} offered', amount(name, agent.offered[name])) : t('allocated; the rest is out of service')}</p>
    </div>`)}</div>
    ${agent.total.gpus > 0 && html`<${Gpus} agent=${agent} />`}
    <${Section} id="frameworks" title=${t('Frameworks here')} count=${agent.frameworks.length}>
      <${DataTable} label=${t('Frameworks here')} prefix="frameworks" rows=${agent.frameworks} columns=${frameworkColumns} sort="name" search=${agent.frameworks.length > 10}
        rowHref=${frameworkHref(agent)} empty=${hidesWork ? t('None of yours') : t('Nobody uses this agent')} />
    <//>
    ${agent.executors.length > 0 && html`<${Section} id="executors" title=${t('Executors')} count=${agent.executors.length} note=${t('Of command tasks each is its own.')}>
      <${DataTable} label=${t('Executors')} prefix="executors" rows=${agent.executors} columns=${executorColumns} sort="id" search=${agent.executors.length > 10} rowHref=${executorHref(agent)} />
    <//>`}`;
}

export default function Agent({ params }) {
  const { data: agent, error, isLoading, reload } = useLive('/dashboard/agent', { id: params.agent }, { topics: ['agents', 'tasks', 'offers', 'maintenance'] });
  const trail = [[t('Agents'), href('/agents')]];
  if (error && !agent) {
    return html`<${PageHead} title=${params.agent} trail=${trail} />
      <${Failure} error=${error} retry=${reload} />`;
  }
  if (isLoading) return html`<${Skeleton} lines=${8} />`;
  return html`
    <${PageHead} title=${agent.host || agent.id} trail=${trail}>
      <p class="under"><${AgentState} state=${agent.state} /> <${Code}>${agent.id}<//></p>
      ${STATE_TEXTS[agent.state] && html`<p class="muted" id="agent-state">${STATE_TEXTS[agent.state]} ${agent.since ? t('It began {0}.', html`<${Time} at=${agent.since} />`) : ''}</p>`}
      ${agent.obstacle && html`<p class="verdict bad" id="obstacle">${said(agent.obstacle)}</p>`}
    <//>
    <${AgentActions} agent=${agent} done=${reload} />
    ${agent.info && html`<${Details} agent=${agent} info=${agent.info} />`}
    <${Tasks} id=${agent.id} place=${agent.state === 'unreachable' ? 'unreachable' : 'active'} title=${agent.state === 'unreachable' ? t('Unreachable tasks') : t('Active tasks')} empty=${t('No task runs here')} />
    <${Tasks} id=${agent.id} place="completed" title=${t('Completed tasks')} empty=${t('None since this master was elected')} />
    ${agent.info && agent.state !== 'unreachable' && html`<${EarlierTasks} id=${agent.id} /><${Images} id=${agent.id} />`}`;
}
