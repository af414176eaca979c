// SPDX-License-Identifier: Apache-2.0
//
// One app: its state and address, what is being changed, why it waits, how it failed last, its definition with former ones, and its
// instances with their use and logs.
import { html, useEffect, useLayoutEffect, useMemo, useState, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { href, seg, setQuery } from '../router.js';
import { amount, date, megabytes, number } from '../format.js';
import { t } from '../words.js';
import { DataTable } from '../parts/table.js';
import { measuredColumns } from '../parts/measured.js';
import { Code, Empty, Facts, Failure, PageHead, Pill, Section, Skeleton, TaskState, Time } from '../parts/bits.js';
import { AppAddresses } from './addresses.js';
import { pathOf, store } from './data.js';
import { AppActions, AppState, SandboxLinks, Waiting, idOf, instanceHref, podHref, seconds, shortTask, trailOf, useQueueItem, useMayChange } from './bits.js';
import { Changes, Definition, Warnings, definitionOf, isAppOutline } from './compare.js';
import { OwnDefinition } from './defaults.js';
import { FailedCheck, Failures, findFailedCheck } from './failures.js';
import { Logs, sourcesOf } from './logs.js';
import { ownerName } from './owners.js';
import { findFailure, isWell, memoryOf, mountsOf, stateOfApp } from './stack_bits.js';
import { Deployment } from './steps.js';
import { instanceOf, useInstances } from './use.js';
import { UseCharts } from './use_charts.js';
import { Mounts } from './volume_bits.js';

/** What an instance's ports lead to: those of a checked HTTPS port by HTTPS. */
export function Addresses({ app, task }) {
  const ip = task.ipAddresses?.[0]?.ipAddress;
  // Each node's bridge has the same addresses.
  if (task.ports.length === 0 && ip && app?.networks?.[0]?.mode === 'container/bridge') return t('{0}, only on {1}', ip, task.nodeName ?? task.host);
  if (task.ports.length === 0) return ip ?? task.host;
  const secure = (app?.healthChecks ?? []).filter((check) => check.protocol?.includes('HTTPS')).map((check) => check.portIndex ?? 0);
  return task.ports.map((port, i) => html`<a key=${port} rel="noreferrer" target="_blank"
    href=${`${secure.includes(i) ? 'https' : 'http'}://${task.host}:${port}/`}>${task.host}:${port}</a> `);
}
Addresses.isSearched = true;

export function Health({ task }) {
  const checks = task.healthCheckResults ?? [];
  if (task.agentSilent) return html`<${Pill} kind="warn">${t('Agent silent')}<//>`;
  if (checks.length === 0) return null;
  const isAlive = checks.every((check) => check.alive);
  return html`<${Pill} kind=${isAlive ? 'good' : 'bad'}>${isAlive ? t('Healthy') : t('Unhealthy')}<//>`;
}
Health.isSearched = true;

const columns = (app) => [
  { key: 'id', title: t('Instance'), width: '10%', phone: '5.6rem', sort: true, hint: (task) => task.id, cell: (task) => shortTask(task.id) },
  { key: 'state', title: t('State'), width: '8rem', phone: '6.2rem', sort: true, cell: (task) => html`<${TaskState} state=${task.state} />` },
  { key: 'health', title: t('Health'), width: '8rem', hide: 'phone', sort: (task) => task.healthCheckResults?.map((check) => check.alive).join(), cell: (task) => html`<${Health} task=${task} />` },
  { key: 'host', title: t('Address'), width: '21%', sort: true, hint: (task) => task.host, cell: (task) => html`<${Addresses} app=${app} task=${task} />` },
  ...(app.tasks?.some((task) => task.nodeName) ? [{ key: 'nodeName', title: t('Node'), width: '10%', hide: 'phone', sort: true, cell: (task) => task.nodeName }] : []),
  ...measuredColumns(undefined, []),
  { key: 'startedAt', title: t('Started'), width: '8rem', hide: 'phone', descends: true, sort: (task) => seconds(task.startedAt), cell: (task) => html`<${Time} at=${seconds(task.startedAt)} />` },
  { key: 'version', title: t('Version'), width: '9rem', hide: 'narrow', sort: true, cell: (task) => (seconds(task.version) >= seconds(app.versionInfo?.lastConfigChangeAt ?? app.version) ? t('newest')
    : html`<span title=${task.version}>${date(seconds(task.version))}</span>`) },
  { key: 'sandbox', title: t('Sandbox'), width: '12rem', hide: 'phone', cell: (task) => !isAppOutline(app) && html`<${SandboxLinks} agent=${task.slaveId} task=${task.id} />` },
];

const PULL_EVERY_MS = 2000;
const digestOf = ({ versionInfo }) => versionInfo?.imageDigest && html`<code title=${versionInfo.imageDigest}>${versionInfo.imageDigest.slice(0, 19)}</code>`;

/** The definition now, and a former one beside it. */
function Versions({ app }) {
  const [chosen, choose] = useState('');
  const { data: list } = useLive(`${pathOf(app.id)}/versions`, {}, { topics: [app.id, 'link'] });
  const former = useLive(chosen ? `${pathOf(app.id)}/versions/${chosen}` : null, {});
  const others = (list?.versions ?? []).filter((version) => version !== app.version);
  const definition = definitionOf(app);
  const mayChange = useMayChange(app.user);
  const actions = others.length > 0 && html`<label>${t('Compare with')}${' '}<select id="versions" value=${chosen} onChange=${(event) => choose(event.target.value)}>
    <option value="">${t('no other')}</option>${others.map((version) => html`<option key=${version} value=${version}>${date(seconds(version))}</option>`)}</select></label>`;
  return html`<${Section} id="configuration" title=${t('Configuration')} note=${html`${t('Changed')} <${Time} at=${seconds(app.version)} />`} actions=${actions}>
    <div class="card">${chosen === '' ? html`<${isAppOutline(app) ? Definition : OwnDefinition} of=${definition} isOutline />`
    : former.error ? html`<${Failure} error=${former.error} />` : !former.data ? html`<${Skeleton} />`
      : html`<p>${t('What has changed since {0}:', date(seconds(chosen)))}</p><${Changes} before=${definitionOf(former.data)} after=${definition} />
        ${digestOf(former.data) && html`<p>${t('Digest')}: ${digestOf(former.data)}</p>`}
        ${mayChange && html`<p><a class="button" href=${href(`/edit${app.id.split('/').map(seg).join('/')}`, { version: chosen })}>${t('Roll back to that one')}</a></p>`}`}</div><//>`;
}

/** Following them costs the nodes work, so that begins on request. */
function AppLogs({ app, isOpen }) {
  const actions = html`<button type="button" id="show-logs" aria-expanded=${isOpen} onClick=${() => setQuery({ logs: isOpen ? '' : 'true' })}>
    ${isOpen ? t('Hide') : t('Show')}</button>`;
  return html`<${Section} id="logs" title=${t('Logs')} actions=${actions} note=${t('The last lines of each instance, and then new lines as they come.')}>
    ${isOpen && html`<${Logs} sources=${sourcesOf(app)} />`}<//>`;
}

function App({ app, warnings, reload, query }) {
  const item = useQueueItem(app.id);
  const deployment = useStore(store, ({ deployments }) => deployments.find((one) => one.affectedApps.includes(app.id)));
  const use = useInstances(app.id, app.tasksRunning > 0);
  const rows = useMemo(() => app.tasks.map((task) => ({ ...task, measured: use.get(instanceOf(task.id)) })), [app.tasks, use]);
  const once = app.runOnceState;
  const state = stateOfApp(app, item);
  const pulling = app.tasks.find((task) => task.pull);
  const mounts = mountsOf(app);
  const unhealthy = app.tasks.find(findFailedCheck);
  const isCause = !isWell(state) && findFailure(app);
  const failures = html`<${Failures} isOutline=${isAppOutline(app)} failures=${app.lastTaskFailure ? [app.lastTaskFailure, ...app.earlierTaskFailures ?? []] : []} />`;
  return html`<${PageHead} title=${app.id} trail=${trailOf(app.id)}>
      <p class="under" id="state"><${AppState} state=${state} /> ${once ? !isAppOutline(app) && html`<${SandboxLinks} agent=${once.slaveId} task=${once.taskId} />`
    : !app.scheduleState && html`<span>${t('{0} of {1} running', number(app.tasksRunning), number(app.instances))}</span>`}</p>
      <${AppAddresses} apps=${[app]} reload=${reload} />
      <${AppActions} app=${app} />
    <//>
    <${Warnings} of=${warnings} />
    <${Facts} of=${[
      [t('Owner'), ownerName(app.user)], ['CPUs', amount('cpus', app.cpus)], [t('Memory'), memoryOf(app)], [t('Disk'), app.disk ? megabytes(app.disk) : null],
      [t('GPUs'), app.gpus || null], [t('Image'), app.container?.docker?.image], [t('Digest'), digestOf(app)],
      [t('Pull'), pulling && `${pulling.pull} (${pulling.nodeName ?? pulling.host})`], [t('Command'), app.cmd && html`<${Code}>${app.cmd}<//>`],
      [t('Service ports'), (app.portDefinitions ?? app.container?.portMappings ?? []).map((one) => one.port ?? one.servicePort).filter(Boolean).join(', ')],
      [t('Schedule'), app.schedule?.cron], [t('Next run'), app.scheduleState?.nextRunAt && date(seconds(app.scheduleState.nextRunAt))],
      [t('Volumes'), mounts.length > 0 ? html`<${Mounts} of=${mounts} />` : null],
    ]} />
    ${deployment && html`<${Section} id="deployment" title=${t('Deployment')}><${Deployment} key=${deployment.id} deployment=${deployment} /><//>`}
    ${item && html`<${Section} id="waiting" title=${t('Waiting')} count=${item.count}><${Waiting} item=${item} /><//>`}
    ${unhealthy && html`<${Section} id="check" title=${t('Health check')}><div class="card stack cause">
      <${FailedCheck} task=${unhealthy} isOutline=${isAppOutline(app)} /></div><//>`}
    ${isCause && failures}
    <${Versions} app=${app} />
    <${Section} id="instances" title=${t('Instances')} count=${app.tasks.length}>
      <${DataTable} label=${t('Instances')} prefix="instances" rows=${rows} columns=${columns(app)} sort="startedAt" order="desc" search=${app.tasks.length > 10}
        rowHref=${(task) => instanceHref(task.id)} empty=${t('No instance runs')} /><//>
    <${UseCharts} apps=${[app]} parts=${rows.filter((task) => task.measured).map((task) => [shortTask(task.id), task.measured])} />
    ${!isAppOutline(app) && html`<${AppLogs} app=${app} isOpen=${Boolean(query.logs)} />`}
    ${!isCause && failures}`;
}

/** Troubles call a pod an app, as `mesos app` does. So the id may be a pod's. */
function NoApp({ id }) {
  const { data: pod } = useLive(`/v2/pods${id.split('/').map(seg).join('/')}`);
  useLayoutEffect(() => {
    if (pod?.id === id) location.replace(podHref(id));
  }, [pod]);
  return html`<${PageHead} title=${id} trail=${trailOf(id)} /><${Empty} title=${t('There is no such app')}><a href=${href('/')}>${t('All apps')}</a><//>`;
}

export default function OneApp({ params, query }) {
  const id = idOf(params.app);
  const { data, error, isLoading, reload } = useLive(`${pathOf(id)}?embed=app.earlierTaskFailures&embed=app.instancesBeforeStop`, {}, { topics: [id, 'link'], keep: true });
  const isPulling = data?.app.tasks.some((task) => task.pull);
  useEffect(() => { // no event tells of a pull's progress
    const timer = isPulling ? setInterval(reload, PULL_EVERY_MS) : 0;
    return () => clearInterval(timer);
  }, [isPulling]);
  if (error?.status === 404) return html`<${NoApp} id=${id} />`;
  if (isLoading && !data) return html`<${PageHead} title=${id} trail=${trailOf(id)} /><${Skeleton} lines=${8} />`;
  return html`${error && html`<${Failure} error=${error} retry=${reload} />`}${data && html`<${App} app=${data.app} warnings=${data.warnings} reload=${reload} query=${query} />`}`;
}
