// SPDX-License-Identifier: Apache-2.0
//
// The page of a stack: its addresses, why it fails, its services, volumes, use, logs and history.
// A group that has other apps too gets the list of apps instead.
import { html, useMemo, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { setQuery } from '../router.js';
import { amount, megabytes, number } from '../format.js';
import { t, tn } from '../words.js';
import { Failure, PageHead, Section, Skeleton } from '../parts/bits.js';
import { measuredColumns } from '../parts/measured.js';
import { DataTable } from '../parts/table.js';
import { AppAddresses } from './addresses.js';
import { AppState, WORST, appHref, idOf, nameOf, trailOf, useMayChange } from './bits.js';
import { isAppOutline } from './compare.js';
import { store } from './data.js';
import { DeleteGroup } from './group_delete.js';
import List from './list.js';
import { Logs, sourcesOf } from './logs.js';
import { ownerName } from './owners.js';
import { groupPath, keepsFailing, memoryOf, mountsOf, stateOfApp } from './stack_bits.js';
import { findFormer, useDeploys } from './stack_deploys.js';
import { History, RollbackButton } from './stack_history.js';
import { Reason } from './stack_reasons.js';
import { RestartButton } from './stack_restart.js';
import { Deployment } from './steps.js';
import { keyOf, useGroupSums } from './use.js';
import { UseCharts } from './use_charts.js';
import { VolumeState, findVolume, useVolumes, volumeHref } from './volume_bits.js';

/**
 * @typedef {import('./stack_bits.js').App} App
 * @typedef {{id: string, mounts: string[], volume?: import('./volume_bits.js').Volume}} VolumeRow
 */

// ---- services ----

/** @type {(app: App) => string} */
const nodesOf = (app) => [...new Set(app.tasks.map((/** @type {App} */ task) => task.nodeName ?? task.host))].join(', ');

/** @type {(app: App) => string} */
const digestOf = (app) => app.versionInfo?.imageDigest ?? '';

/** @type {import('../parts/columns.js').Column<App>[]} */
const SERVICE_COLUMNS = [
  { key: 'id', title: t('Service'), width: '11%', sort: true, cell: (app) => nameOf(app.id) },
  { key: 'state', title: t('State'), width: '9rem', phone: '7.8rem', cell: (app) => html`<${AppState} state=${app.state} />` },
  { key: 'running', title: t('Running'), width: '7.5rem', hide: 'phone',
    cell: (app) => (app.runOnce ? t('one-time') : t('{0} of {1}', number(app.tasksRunning), number(app.instances))) },
  { key: 'image', title: t('Image'), hide: 'phone', hint: (app) => `${app.container?.docker?.image ?? ''} ${digestOf(app)}`,
    cell: (app) => html`${app.container?.docker?.image} <code class="muted">${digestOf(app).slice(0, 19)}</code>` },
  { key: 'nodes', title: t('Nodes'), width: '10%', hide: 'narrow', cell: nodesOf },
  .../** @type {import('../parts/columns.js').Column<App>[]} */ (measuredColumns()),
  { key: 'cpus', title: t('CPUs each'), width: '6rem', hide: 'narrow', align: 'end', cell: (app) => amount('cpus', app.cpus) },
  { key: 'mem', title: t('Memory each'), width: '11rem', hide: 'narrow', align: 'end', cell: memoryOf },
];

/** @type {(app: App, queue: App[]) => string} A service that keeps exiting is failing also between two tries. */
function stateOfService(app, queue) {
  return keepsFailing(app) ? 'delayed' : stateOfApp(app, queue.find((item) => item.app?.id === app.id));
}

// ---- volumes ----

/** @type {import('../parts/columns.js').Column<VolumeRow>[]} */
const VOLUME_COLUMNS = [
  { key: 'id', title: t('Name'), width: '24%', sort: true, cell: (row) => row.id },
  { key: 'state', title: t('State'), width: '8rem', phone: '7.5rem',
    cell: ({ volume }) => (volume ? html`<${VolumeState} state=${volume.state} />` : t('not created')) },
  { key: 'node', title: t('Node'), width: '12%', hide: 'phone', cell: ({ volume }) => volume?.node },
  { key: 'size', title: t('Size'), width: '6.5rem', hide: 'phone', align: 'end', cell: ({ volume }) => volume && megabytes(volume.size) },
  { key: 'mounts', title: t('Mounted by'), hide: 'phone', cell: (row) => row.mounts.join(', ') },
];

/** @param {{apps: App[]}} props */
function Volumes({ apps }) {
  const { volumes, error, reload } = useVolumes();
  /** @type {Map<string, string[]>} */
  const mounts = new Map();
  for (const app of apps) {
    for (const { volume, containerPath, mode } of mountsOf(app)) {
      const text = t('{0} at {1}', nameOf(app.id), containerPath) + (mode === 'RO' ? ` ${t('(read only)')}` : '');
      mounts.set(volume, [...mounts.get(volume) ?? [], text]);
    }
  }
  const rows = volumes && [...mounts].map(([id, texts]) => ({ id, mounts: texts, volume: findVolume(volumes, id) }));
  return html`<${Section} id="volumes" title=${t('Volumes')} count=${mounts.size}>
    <${DataTable} label=${t('Volumes of the stack')} prefix="volumes" rows=${rows} error=${error} retry=${reload} columns=${VOLUME_COLUMNS}
      sort="id" search=${false} rowHref=${(/** @type {VolumeRow} */ row) => row.volume && volumeHref(row.id)} /><//>`;
}

// ---- logs ----

/** @param {{apps: App[], chosen?: string}} props */
function StackLogs({ apps, chosen = '' }) {
  const choose = (/** @type {{target: HTMLSelectElement}} */ event) => setQuery({ logs: event.target.value });
  const names = apps.map((app) => nameOf(app.id));
  const only = names.includes(chosen) ? chosen : '';
  const actions = html`<select id="logs-of" aria-label=${t('Service')} value=${only} onChange=${choose}>
    <option value="">${t('All services')}</option>
    ${names.map((name) => html`<option key=${name} value=${name}>${name}</option>`)}</select>`;
  return html`<${Section} id="logs" title=${t('Logs')} actions=${actions}
      note=${t('The last lines of each instance, and then new lines as they come.')}>
    <${Logs} key=${only} sources=${apps.filter((app) => only === '' || nameOf(app.id) === only).flatMap(sourcesOf)} /><//>`;
}

// ---- the page ----

/** @param {{id: string, found: App[], query: Record<string, string>, reload: () => void}} props */
function Stack({ id, found, query, reload }) {
  const { queue, deployments } = useStore(store);
  const sums = useGroupSums(id, found.some((app) => app.tasksRunning > 0));
  /** @type {App[]} */
  const apps = found.map((app) => ({ ...app, state: stateOfService(app, queue), measured: sums.get(keyOf(app.id)) }));
  const { deploys, error } = useDeploys(id, apps);
  const former = deploys && findFormer(deploys);
  // A deployment's own rollback returns to the deploy before it, even if that was given up. The stack's rollback skips it.
  const followsGivenUp = Boolean(former && deploys?.[1]?.givenUp);
  const isOutline = apps.some(isAppOutline);
  const mayChange = useMayChange(apps[0].user) && !isOutline;
  /** @type {App[]} */
  const own = deployments.filter((/** @type {App} */ one) => apps.some((app) => one.affectedApps.includes(app.id)));
  return html`<${PageHead} title=${id} trail=${trailOf(id)}>
      <p class="under" id="state"><${AppState} state=${WORST.find((state) => apps.some((app) => app.state === state))} />
        <span>${tn(apps.length, 'A stack with {0} service', 'A stack with {0} services')}</span>
        ${apps[0].user && html`<span class="muted">${t('Owner')}: ${ownerName(apps[0].user)}</span>`}</p>
      <${AppAddresses} apps=${apps} reload=${reload} hasNames />
      ${mayChange && html`<div class="agent-actions"><${RestartButton} id=${id} />
        ${former && html`<${RollbackButton} key=${former.version} id=${id} deploy=${former} />`}
        <${DeleteGroup} group=${id} isStack /></div>`}
    <//>
    <div id="reasons" class="stack">${apps.map((app) => html`<${Reason} key=${app.id} app=${app} />`)}</div>
    <${Section} id="services" title=${t('Services')} count=${apps.length}>
      <${DataTable} label=${t('Services of {0}', id)} rows=${apps} columns=${SERVICE_COLUMNS} sort="id" search=${false}
        rowHref=${(/** @type {App} */ app) => appHref(app.id)} /><//>
    ${own.length > 0 && html`<${Section} id="deployment" title=${t('Deployment')}><div class="stack">
      ${own.map((one) => html`<${Deployment} key=${one.id} deployment=${one} hasRollback=${!followsGivenUp} />`)}</div><//>`}
    ${apps.some((app) => mountsOf(app).length > 0) && html`<${Volumes} apps=${apps} />`}
    <${UseCharts} apps=${apps} parts=${apps.filter((app) => app.measured).map((app) => [nameOf(app.id), app.measured])} />
    ${!isOutline && html`<${StackLogs} apps=${apps} chosen=${query.logs} />
      <${History} id=${id} deploys=${deploys} error=${error} mayChange=${mayChange} />`}`;
}

/** @param {{id: string, ids: string[], query: Record<string, string>}} props `ids` are those of its services */
function LiveStack({ id, ids, query }) {
  const path = `${groupPath(id)}/apps?embed=apps.tasks&embed=apps.lastTaskFailure`;
  const { data, error, reload } = useLive(path, {}, { topics: [...ids, 'link'], keep: true });
  const failure = error && html`<${Failure} error=${error} retry=${reload} />`;
  if (data?.length > 0) return html`${failure}<${Stack} id=${id} found=${data} query=${query} reload=${reload} />`;
  return html`<${PageHead} title=${id} trail=${trailOf(id)} />${failure || html`<${Skeleton} lines=${8} />`}`;
}

/** @param {{params: {group: string}, query: Record<string, string>}} props */
export default function Group({ params, query }) {
  const id = idOf(params.group);
  const known = useStore(store, (state) => state.apps);
  /** @type {{id: string, stack?: string}[]} */
  const below = useMemo(() => [...known?.values() ?? []].filter((app) => app.id.startsWith(`${id}/`)), [known, id]);
  const isStack = below.length > 0 && below.every((app) => app.stack === id);
  if (!isStack) return html`<${List} params=${params} query=${query} />`;
  return html`<${LiveStack} id=${id} ids=${below.map((app) => app.id)} query=${query} />`;
}
