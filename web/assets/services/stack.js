// SPDX-License-Identifier: Apache-2.0
//
// The page of a stack: its addresses, why it fails, its services, volumes, use, logs and history.
// A group that is no stack gets the list of apps instead.
import { html, useStore } from '../lib.js';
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
import List from './list.js';
import { Logs, sourcesOf } from './logs.js';
import { ownerName } from './owners.js';
import { StackActions } from './stack_actions.js';
import { keepsFailing, memoryOf, mountsOf, stackPath, stateOfApp } from './stack_bits.js';
import { History, ReleaseRow } from './stack_history.js';
import { Reason } from './stack_reasons.js';
import { Deployment } from './steps.js';
import { keyOf, useGroupSums } from './use.js';
import { UseCharts } from './use_charts.js';
import { VolumeState, findVolume, useVolumes, volumeHref } from './volume_bits.js';

/**
 * @typedef {import('./stack_bits.js').App} App
 * @typedef {import('./stack_bits.js').Stack} Stack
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
    cell: (app) => (app.runOnce ? t('one-time') : app.schedule?.cron ?? t('{0} of {1}', number(app.tasksRunning), number(app.instances))) },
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

/** @param {{stack: Stack}} props The stack's changes leave them alone. */
function OtherApps({ stack }) {
  /** @type {string[]} */
  const ids = [...useStore(store, (state) => state.apps)?.keys() ?? []].filter((id) => id.startsWith(`${stack.id}/`) && !stack.services.includes(id));
  return ids.length > 0 && html`<p class="under" id="others"><span class="muted">${t('Also in this group, but not of the stack:')}</span>
    ${ids.map((id) => html`<a key=${id} href=${appHref(id)}>${id}</a>`)}</p>`;
}

/** @param {{stack: Stack, found: App[], query: Record<string, string>, reload: () => void}} props */
function StackPage({ stack, found, query, reload }) {
  const { id, user, releases: [newest] } = stack;
  const { queue, deployments } = useStore(store);
  const sums = useGroupSums(id, found.some((app) => app.tasksRunning > 0));
  /** @type {App[]} */
  const apps = found.map((app) => ({ ...app, state: stateOfService(app, queue), measured: sums.get(keyOf(app.id)) }));
  const state = WORST.find((one) => apps.some((app) => app.state === one));
  const isOutline = apps.some(isAppOutline);
  const mayChange = useMayChange(user) && !isOutline;
  /** @type {App[]} */
  const own = deployments.filter((/** @type {App} */ one) => apps.some((app) => one.affectedApps.includes(app.id)));
  return html`<${PageHead} title=${id} trail=${trailOf(id)}>
      <p class="under" id="state">${state && html`<${AppState} state=${state} />`}
        <span>${tn(apps.length, 'A stack with {0} service', 'A stack with {0} services')}</span>
        ${user && html`<span class="muted">${t('Owner')}: ${ownerName(user)}</span>`}</p>
      ${isOutline && html`<p id="outline" class="muted">
        ${t('You see only the outline of another user’s work. Its commands, variables and other settings are hidden.')}</p>`}
      <${AppAddresses} apps=${apps} reload=${reload} hasNames />
      ${mayChange && html`<${StackActions} stack=${stack} hasStopped=${apps.some((app) => app.instancesBeforeStop > 0)} />`}
    <//>
    ${newest && newest.state !== 'succeeded' && html`<div class="card" id="newest"><${ReleaseRow} release=${newest} /></div>`}
    <div id="reasons" class="stack">${apps.map((app) => html`<${Reason} key=${app.id} app=${app} />`)}</div>
    <${Section} id="services" title=${t('Services')} count=${apps.length}>
      <${DataTable} label=${t('Services of {0}', id)} rows=${apps} columns=${SERVICE_COLUMNS} sort="id" search=${false}
        rowHref=${(/** @type {App} */ app) => appHref(app.id)} /><//>
    <${OtherApps} stack=${stack} />
    ${own.length > 0 && html`<${Section} id="deployment" title=${t('Deployment')}><div class="stack">
      ${own.map((one) => html`<${Deployment} key=${one.id} deployment=${one} hasRollback=${false} />`)}</div><//>`}
    ${!isOutline && apps.some((app) => mountsOf(app).length > 0) && html`<${Volumes} apps=${apps} />`}
    ${apps.length > 0 && html`<${UseCharts} apps=${apps} parts=${apps.filter((app) => app.measured).map((app) => [nameOf(app.id), app.measured])} />`}
    ${!isOutline && html`<${StackLogs} apps=${apps} chosen=${query.logs} />`}
    <${History} stack=${stack} mayChange=${mayChange} />`;
}

const OF_STACKS = { topics: ['stacks', 'link'] };
const APPS = '/v2/apps?embed=apps.tasks&embed=apps.lastTaskFailure&embed=apps.instancesBeforeStop';

/** @param {{id: string, query: Record<string, string>}} props */
function LiveStack({ id, query }) {
  const one = useLive(stackPath(id), {}, OF_STACKS);
  /** @type {string[]} */
  const ids = one.data?.services ?? [];
  const below = useLive(APPS, { id: `${id}/` }, { topics: [...ids, ...OF_STACKS.topics] });
  const failed = [one, below].find(({ error }) => error);
  const failure = failed && html`<${Failure} error=${failed.error} retry=${failed.reload} />`;
  if (!one.data || !below.data) return html`<${PageHead} title=${id} trail=${trailOf(id)} />${failure ?? html`<${Skeleton} lines=${8} />`}`;
  const found = below.data.apps.filter((/** @type {App} */ app) => ids.includes(app.id));
  return html`${failure}<${StackPage} stack=${one.data} found=${found} query=${query} reload=${below.reload} />`;
}

/** @param {{params: {group: string}, query: Record<string, string>}} props */
export default function Group({ params, query }) {
  const id = idOf(params.group);
  const { data, isLoading } = useLive('/v2/stacks', {}, OF_STACKS);
  if (isLoading) return html`<${PageHead} title=${id} trail=${trailOf(id)} /><${Skeleton} lines=${6} />`;
  if (data?.stacks.some((/** @type {Stack} */ one) => one.id === id)) return html`<${LiveStack} key=${id} id=${id} query=${query} />`;
  return html`<${List} params=${params} query=${query} />`;
}
