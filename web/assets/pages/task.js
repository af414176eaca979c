// SPDX-License-Identifier: Apache-2.0
//
// One task: what became of it, when and why, and all that the master knows of it.
import { html } from '../lib.js';
import { href, seg } from '../router.js';
import { useLive } from '../data.js';
import { sandboxHref } from '../parts/tasks.js';
import { Code, Empty, Facts, Failure, PageHead, Section, Skeleton, TaskState, kindOfState } from '../parts/bits.js';
import { KillTask } from '../parts/actions.js';
import { UseNow, useUsage } from '../parts/usage.js';
import { RESOURCES, amount, date, duration, number, shortId, stateName, taskName } from '../format.js';
import { said, t, tn } from '../words.js';

/** What the sources of a status are. */
const SOURCES = { SOURCE_MASTER: t('Said by the master'), SOURCE_AGENT: t('Said by the agent'), SOURCE_EXECUTOR: t('Said by the executor') };
const ENDED = new Set(['TASK_FINISHED', 'TASK_FAILED', 'TASK_KILLED', 'TASK_ERROR', 'TASK_LOST', 'TASK_DROPPED', 'TASK_GONE', 'TASK_GONE_BY_OPERATOR']);

/** REASON_CONTAINER_LIMITATION_MEMORY -> "container limitation memory". */
const reasonText = (reason) => reason.replace(/^REASON_/, '').toLowerCase().replaceAll('_', ' ');

const seconds = (time) => Number(time ?? 0);

/** Scalars by name, summed; ranges and sets as text. */
function sum(resources = []) {
  const found = {};
  for (const one of resources) {
    if (one.type === 'SCALAR') found[one.name] = (found[one.name] ?? 0) + one.scalar.value;
    else if (one.ranges) found[one.name] = [found[one.name], ...one.ranges.range.map((r) => (r.begin === r.end ? `${r.begin}` : `${r.begin}–${r.end}`))].filter(Boolean).join(', ');
    else if (one.set) found[one.name] = [found[one.name], ...(one.set.item ?? [])].filter(Boolean).join(', ');
  }
  return found;
}

function checkText(status) {
  const code = status?.command?.exit_code ?? status?.http?.status_code;
  if (code !== undefined) return status.command ? t('exit status {0}', code) : t('HTTP status {0}', code);
  return status?.tcp?.succeeded === undefined ? null : status.tcp.succeeded ? t('connected') : t('not connected');
}

/** Neighbouring statuses that say the same but for their time are one. */
function steps(statuses) {
  const shown = [];
  for (const status of statuses) {
    const key = [status.state, status.message, status.reason, status.source, status.healthy, checkText(status.check_status)].join('|');
    const last = shown.at(-1);
    if (last?.key === key) last.again += 1;
    else shown.push({ key, status, again: 0 });
  }
  return shown;
}

function Step({ step, next, isLast }) {
  const { status, again } = step;
  const at = seconds(status.timestamp);
  const until = next ? seconds(next.status.timestamp) : isLast && !ENDED.has(status.state) ? Date.now() / 1000 : null;
  const check = checkText(status.check_status);
  const kind = status.healthy === false ? 'bad' : kindOfState(status.state);
  return html`<li class=${kind}>
    <p class="step-head"><b>${stateName(status.state)}</b>
      ${status.healthy !== undefined && html`<span class="muted">${status.healthy ? t('healthy') : t('not healthy')}</span>`}
      ${check && html`<span class="muted">${t('check: {0}', check)}</span>`}
      <time class="muted" datetime=${new Date(at * 1000).toISOString()}>${date(at)}</time>
      ${until !== null && html`<span class="muted">${t('for {0}', duration(Math.max(0, until - at)))}</span>`}
      ${again > 0 && html`<span class="muted">${t('told {0} times', number(again + 1))}</span>`}</p>
    ${status.message && html`<p class="step-message">${said(status.message)}</p>`}
    <p class="muted small">${status.source && (SOURCES[status.source] ?? status.source)}${status.reason && html`${status.source ? ': ' : ''}<span title=${status.reason}>${reasonText(status.reason)}</span>`}</p>
  </li>`;
}

/** The states' share of the task's life, as a bar. */
function Bar({ shown }) {
  const from = seconds(shown[0].status.timestamp);
  const ended = ENDED.has(shown.at(-1).status.state);
  const to = ended ? seconds(shown.at(-1).status.timestamp) : Date.now() / 1000;
  if (to - from <= 0) return null;
  const parts = shown.slice(0, ended ? -1 : undefined).map((step, i) => {
    const start = seconds(step.status.timestamp);
    const end = shown[i + 1] ? seconds(shown[i + 1].status.timestamp) : to;
    return { state: step.status.state, kind: step.status.healthy === false ? 'bad' : kindOfState(step.status.state), share: (end - start) / (to - from), lasts: end - start };
  });
  return html`<div class="life" role="img" aria-label=${t('{0} in all', duration(to - from))}>
    ${parts.map((part, i) => html`<i key=${i} class=${part.kind} style=${{ flexGrow: Math.max(part.share, 0.004) }}
      title=${`${stateName(part.state)}: ${duration(part.lasts)}`}></i>`)}
  </div>`;
}

function Timeline({ statuses }) {
  const shown = steps(statuses);
  if (shown.length === 0) return html`<${Empty} title=${t('No status yet')}>${t('The task was sent to its agent, which has not told anything of it.')}<//>`;
  return html`<${Bar} shown=${shown} />
    <ol class="timeline">${shown.map((step, i) => html`<${Step} key=${i} step=${step} next=${shown[i + 1]} isLast=${i === shown.length - 1} />`)}</ol>`;
}

function addresses(status) {
  const infos = status?.container_status?.network_infos ?? [];
  return infos.flatMap((info) => info.ip_addresses ?? []).map((one) => one.ip_address).filter(Boolean).join(', ');
}

/** "8080/tcp (http)" */
const ports = (discovery) => (discovery?.ports?.ports ?? [])
  .map((port) => `${port.number}${port.protocol ? `/${port.protocol}` : ''}${port.name ? ` (${port.name})` : ''}`).join(', ');

function labels(message) {
  return (message?.labels ?? []).map((label) => (label.value === undefined ? label.key : `${label.key}=${label.value}`)).join(', ');
}

function Resources({ task }) {
  const asked = sum(task.resources);
  const limits = task.limits ?? {};
  const value = (name, of) => (typeof of === 'string' ? of : amount(name, of));
  const limit = (name) => {
    const { value: most } = limits[name] ?? {};
    return most === undefined ? '' : most === 'Infinity' || most === Infinity ? t('no limit') : t('at most {0}', amount(name, most));
  };
  const rows = Object.entries(asked);
  if (rows.length === 0) return html`<p class="muted">${t('It asked for nothing.')}</p>`;
  return html`<${Facts} of=${rows.map(([name, of]) => [RESOURCES[name]?.title ?? name, html`${value(name, of)} <span class="muted">${limit(name)}</span>`])} />`;
}

/** Words as a shell takes them. */
const quoted = (word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** What it runs: its agent knows. */
function Command({ link }) {
  const { data, error } = useLive(`/agent/${seg(link.agent_id)}/task-command`, { framework_id: link.framework_id, executor_id: link.executor_id, task_id: link.id });
  const command = data?.command ?? data?.executor_command;
  // The first argument is the name that the program is given.
  const text = command && (command.shell ? command.value : [command.value, ...command.arguments.slice(1)].map(quoted).join(' '));
  return html`<${Section} id="command" title=${data?.executor_command ? t('Command of its executor') : t('Command')}><div class="card">
    ${data?.image && html`<p id="image">${t('In the image {0}', data.image)}</p>`}
    ${text ? html`<pre class="command" tabindex="0">${text}</pre>` : html`<p class="muted">${error ? t('Not known. {0}', error.message) : data ? t('It has none of its own.') : t('Asking its agent')}</p>`}</div><//>`;
}

function Now({ link }) {
  const { of, error } = useUsage(link.agent_id, { framework: link.framework_id, executor: link.executor_id });
  const use = of(link.framework_id, link.executor_id);
  return html`<div class="card" id="use-now"><h2>${t('Used now')}</h2>
    ${error ? html`<p class="muted">${t('Not known. {0}', error.message)}</p>` : html`<div class="cards tight">${['cpus', 'mem'].map((name) => html`<div key=${name}>
      <span class="muted">${RESOURCES[name].title}</span> <${UseNow} of=${use} name=${name} /></div>`)}</div>`}
    <p class="muted small">${link.executor_id === link.id ? t('With what its executor uses.') : t('By its executor, with all tasks of it.')}</p></div>`;
}

function One({ task, framework, place, trail }) {
  const statuses = task.statuses ?? [];
  const newest = statuses.at(-1);
  const container = statuses.map((status) => status.container_status?.container_id).filter(Boolean).at(-1);
  const isLive = place === 'active' && !ENDED.has(task.state);
  const agent = task.agent_id.value;
  const executor = task.executor_id?.value || task.task_id.value;
  const link = { id: task.task_id.value, agent_id: agent, framework_id: framework, executor_id: executor };
  const user = task.user;
  return html`
    <${PageHead} title=${taskName(task.task_id.value, task.name) || task.task_id.value} trail=${trail}>
      <p class="under"><${TaskState} state=${task.state} />
        ${place === 'unreachable' && html`<span class="muted">${t('its agent is not reached')}</span>`}
        <a class="button" href=${sandboxHref(link)}>${t('Sandbox')}</a>
        <a href=${href(`/agents/${seg(agent)}/frameworks/${seg(framework)}/executors/${seg(executor)}`)}>${t('Executor')}</a>
        <a href=${href(`/agents/${seg(agent)}`)}>${t('Agent')}</a>
        ${isLive && container && html`<${KillTask} key=${container.value} task=${task} container=${container} isShared=${!container.parent && executor !== link.id} />`}</p>
    <//>
    <${Facts} of=${[
      [t('Task'), html`<${Code}>${task.task_id.value}<//>`], [t('Framework'), html`<${Code}>${framework}<//>`], [t('Agent'), html`<${Code}>${agent}<//>`],
      [t('Executor'), executor === task.task_id.value ? null : html`<${Code}>${executor}<//>`],
      [t('Container'), container && html`<${Code}>${container.value}<//>`], [t('User'), user], [t('Addresses'), addresses(newest)],
    ]} />
    <${Command} link=${link} />
    <${Section} id="timeline" title=${t('Timeline')}><div class="card"><${Timeline} statuses=${statuses} /></div><//>
    <div class="cards">
      ${isLive && html`<${Now} link=${link} />`}
      <div class="card"><h2>${t('Resources')}</h2><${Resources} task=${task} /></div>
      ${(task.discovery || task.labels || task.health_check) && html`<div class="card"><h2>${t('More')}</h2><${Facts} of=${[
        [t('Labels'), labels(task.labels)],
        [t('Visibility'), task.discovery?.visibility?.toLowerCase()], [t('Discovery name'), task.discovery?.name], [t('Ports'), ports(task.discovery)],
        [t('Health check'), task.health_check && t('{0}, every {1}', (task.health_check.type ?? 'command').toLowerCase(), duration(task.health_check.interval_seconds ?? 10))],
      ]} /></div>`}
    </div>`;
}

function useFrameworkName(id) {
  const { data } = useLive('/dashboard/frameworks', { search: id, limit: 1 });
  return data?.rows?.[0]?.name || shortId(id);
}

export default function Task({ params }) {
  const { data, error, isLoading, reload } = useLive('/dashboard/task', { framework: params.framework, id: params.task }, { topics: ['tasks'], keep: true });
  const trail = [[t('Frameworks'), href('/frameworks')], [useFrameworkName(params.framework), href(`/frameworks/${seg(params.framework)}`)]];
  if (error && error.status === 404) {
    return html`<${PageHead} title=${params.task} trail=${trail} /><${Empty} title=${t('This task is not here')}>${error.message}<//>`;
  }
  if (error && !data) return html`<${PageHead} title=${params.task} trail=${trail} /><${Failure} error=${error} retry=${reload} />`;
  if (isLoading && !data) return html`<${PageHead} title=${params.task} trail=${trail} /><${Skeleton} lines=${8} />`;
  const all = [
    ...(data.completed_tasks ?? []).map((task) => [task, 'completed']), ...(data.unreachable_tasks ?? []).map((task) => [task, 'unreachable']),
    ...(data.tasks ?? []).map((task) => [task, 'active']),
  ];
  const [task, place] = all.at(-1);
  return html`<${One} task=${task} framework=${params.framework} place=${place} trail=${trail} />
    ${all.length > 1 && html`<p class="muted">${tn(all.length - 1, '{0} earlier task of this framework had the same id;', '{0} earlier tasks of this framework had the same id;')}${' '}
      ${t('the newest of them:')} ${all.at(-2)[0].statuses?.length ? `${stateName(all.at(-2)[0].state)}, ${date(seconds(all.at(-2)[0].statuses.at(-1).timestamp))}` : stateName(all.at(-2)[0].state)}.</p>`}
    ${error && html`<${Failure} error=${error} retry=${reload} />`}`;
}
