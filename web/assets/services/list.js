// SPDX-License-Identifier: Apache-2.0
//
// Apps and groups: a folder at a time, or, once something is searched or filtered, all apps below it.
// A member's own work comes first, and the top folder shows her stacks directly.
import { html, useMemo, useStore } from '../lib.js';
import { reader } from '../live.js';
import { href, setQuery } from '../router.js';
import { amount, megabytes, number } from '../format.js';
import { t, tn } from '../words.js';
import { DataTable } from '../parts/table.js';
import { useMay } from '../parts/ask.js';
import { measuredColumns } from '../parts/measured.js';
import { Failure, PageHead, Pill, Skeleton } from '../parts/bits.js';
import { GroupAddresses } from './addresses.js';
import { reload, store } from './data.js';
import { AppState, WORST, appHref, groupHref, idOf, parentOf, stateOf, stateText, trailOf } from './bits.js';
import { DeleteGroup, Leftovers } from './group_delete.js';
import { MineChip, isMine, mineFirst, ownerName, useOwnersKey } from './owners.js';
import { OwnProjects } from './projects.js';
import { keyOf, sumOf, useSums } from './use.js';

const LABELS_MAX = 100; // to choose from

const isBelow = (id, group) => group === '/' || id.startsWith(`${group}/`);

/** Folders of this group and the apps right in it. A folder sums up what is below it. */
function folderRows(apps, group) {
  const rows = [];
  const folders = new Map();
  const from = group === '/' ? 1 : group.length + 1;
  for (const app of apps) {
    const slash = app.id.indexOf('/', from);
    if (slash < 0) {
      rows.push(app);
      continue;
    }
    const id = group === '/' && app.stack && isMine(app.user) ? app.stack : app.id.slice(0, slash);
    const folder = folders.get(id) ?? { id, isGroup: true, isStack: true, users: [], apps: 0, instances: 0, running: 0, staged: 0, healthy: 0, unhealthy: 0, cpus: 0, mem: 0, labels: [], states: {} };
    if (folder.apps === 0) folders.set(id, folder);
    folder.apps += 1;
    folder.isStack &&= app.stack === id;
    if (app.user && !folder.users.includes(app.user)) folder.users.push(app.user);
    for (const name of app.isScheduled ? [] : SUMS) folder[name] += app[name];
    folder.cpus += app.cpus * app.instances;
    folder.mem += app.mem * app.instances;
    if (app.measured) folder.measured = sumOf([folder.measured, app.measured]);
    folder.states[app.state] = (folder.states[app.state] ?? 0) + 1;
  }
  return [...folders.values(), ...rows];
}

const SUMS = ['instances', 'running', 'staged', 'healthy', 'unhealthy'];

/** The state that asks most for a look. */
function FolderState({ states }) {
  const state = WORST.find((one) => states[one]);
  const isAll = Object.keys(states).every((one) => one === state || (['succeeded', 'scheduled'].includes(one) && state === 'running'));
  return html`<${AppState} state=${state} />${!isAll && html` <span class="muted">${number(states[state])}</span>`}`;
}
FolderState.isSearched = true;

/** How the instances are, as a bar: each part is as long as there are many of it. */
function HealthBar({ of }) {
  const all = Math.max(of.instances, of.running + of.staged);
  const parts = [
    ['good', of.healthy, t('{0} healthy', number(of.healthy))], ['bad', of.unhealthy, t('{0} unhealthy', number(of.unhealthy))],
    ['busy', of.running - of.healthy - of.unhealthy, t('{0} not checked', number(of.running - of.healthy - of.unhealthy))],
    ['warn', of.staged, t('{0} starting', number(of.staged))], ['free', all - of.running - of.staged, t('{0} missing', number(all - of.running - of.staged))],
  ].filter(([, count]) => count > 0);
  const words = parts.map(([, , text]) => text).join(', ') || t('No instance');
  return html`<span class="meter health" role="img" aria-label=${words} title=${words}>
    ${parts.map(([kind, count]) => html`<i key=${kind} class=${kind} style=${{ width: `${(100 * count) / all}%` }}></i>`)}</span>`;
}

const usersOf = (row) => row.users ?? [row.user];
const ownersOf = (row) => usersOf(row).map((user) => ownerName(user)).join(', ');

const columns = (group, isFlat, hasOwners) => [
  {
    key: 'id', title: t('Name'), width: '22%', hint: (row) => row.id,
    sort: (row) => mineFirst(usersOf(row).find(isMine), `${row.isGroup ? 0 : 1}${row.id}`),
    cell: (row) => html`<span class=${row.isGroup ? 'entry directory' : 'entry'}>
      ${row.id.slice(group !== '/' ? group.length + 1 : isFlat ? 0 : 1)}${row.isGroup && !row.isStack ? '/' : ''}</span>`,
  },
  ...(hasOwners ? [{ key: 'owner', title: t('Owner'), width: '9rem', hide: 'phone', sort: ownersOf, cell: ownersOf }] : []),
  {
    key: 'state', title: t('State'), width: '9rem', phone: '7.8rem', sort: (row) => stateText(row.state ?? WORST.find((one) => row.states[one])),
    cell: (row) => (row.isGroup ? html`<${FolderState} states=${row.states} />` : html`<${AppState} state=${row.state} />`),
  },
  {
    key: 'running', title: t('Running'), width: '8rem', hide: 'phone', align: 'end', sort: true, descends: true,
    cell: (row) => !row.once && !row.isScheduled && t('{0} of {1}', number(row.running), number(row.instances)),
  },
  { key: 'health', title: t('Health'), width: '7rem', hide: 'phone', sort: (row) => (row.instances ? row.healthy / row.instances : 1), cell: (row) => html`<${HealthBar} of=${row} />` },
  ...measuredColumns(),
  {
    key: 'cpus', title: t('CPUs asked'), width: '6rem', hide: 'phone', align: 'end', descends: true,
    sort: (row) => (row.isGroup ? row.cpus : row.cpus * row.instances), cell: (row) => amount('cpus', row.isGroup ? row.cpus : row.cpus * row.instances),
  },
  {
    key: 'mem', title: t('Memory asked'), width: '6.4rem', hide: 'phone', align: 'end', descends: true,
    sort: (row) => (row.isGroup ? row.mem : row.mem * row.instances), cell: (row) => megabytes(row.isGroup ? row.mem : row.mem * row.instances),
  },
  {
    key: 'labels', title: t('Labels'), width: '12%', hide: 'narrow', hint: (row) => row.labels.join(', '),
    cell: (row) => (row.isGroup ? html`<span class="muted">
      ${row.isStack ? tn(row.apps, '{0} service', '{0} services') : tn(row.apps, '{0} app', '{0} apps')}</span>`
      : row.labels.map((label) => html`<button type="button" class="chip" key=${label} aria-pressed="false" onClick=${() => setQuery({ label })}>${label}</button> `)),
  },
];

function Filters({ apps, states, chosen, label, query }) {
  const labels = useMemo(() => {
    const counts = new Map();
    for (const app of apps) for (const one of app.labels) counts.set(one, (counts.get(one) ?? 0) + 1);
    // Of many, those that only one app has choose nothing.
    return [...counts].filter(([, count]) => count > 1 || counts.size <= LABELS_MAX).sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1)).slice(0, LABELS_MAX);
  }, [apps]);
  const change = (state) => setQuery({ state: (chosen.includes(state) ? chosen.filter((one) => one !== state) : [...chosen, state]).join(',') });
  const shown = WORST.filter((state) => states[state] || chosen.includes(state));
  return html`<${MineChip} isOn=${Boolean(query.mine)} />
    ${query.owner && html`<button type="button" class="chip" aria-pressed="true" onClick=${() => setQuery({ owner: '' })}>${ownerName(query.owner)}</button>`}
    <div class="states" role="group" aria-label=${t('States')}>
      ${shown.map((state) => html`<button type="button" key=${state} class="chip" aria-pressed=${chosen.includes(state)} data-state=${state}
        onClick=${() => change(state)}>${stateText(state)} <b>${number(states[state] ?? 0)}</b></button>`)}</div>
    ${(labels.length > 0 || label) && html`<select aria-label=${t('Label')} value=${label} onChange=${(event) => setQuery({ label: event.target.value })}>
      <option value="">${t('All labels')}</option>
      ${label && !labels.some(([one]) => one === label) && html`<option value=${label}>${label}</option>`}
      ${labels.map(([one, count]) => html`<option key=${one} value=${one}>${one} (${number(count)})</option>`)}</select>`}`;
}

function GroupActions({ group, apps }) {
  const owners = useStore(reader)?.owners;
  if (group === '/' || (owners !== undefined && apps.some((app) => !owners.includes(app.user)))) return null;
  return html`<${DeleteGroup} group=${group} />`;
}

/** What is going on besides, in a line each. */
function Notes({ group, all }) {
  const deployments = all.filter((one) => [...one.affectedApps, ...one.affectedPods ?? []].some((id) => isBelow(id, group)));
  if (deployments.length === 0) return null;
  return html`<p id="changes"><${Pill} kind="busy"><a href=${href('/deployments')}>${tn(deployments.length, '{0} deployment is under way', '{0} deployments are under way')}</a><//></p>`;
}

export default function List({ params, query }) {
  const { apps: known, queue, deployments, error } = useStore(store);
  const group = idOf(params.group);
  const chosen = (query.state ?? '').split(',').filter((state) => WORST.includes(state));
  const label = query.label ?? '';
  const isFlat = chosen.length > 0 || label !== '' || Boolean(query.search);
  const mayChange = useMay();
  const ownersKey = useOwnersKey();
  const sums = useSums(useMemo(() => [...known?.values() ?? []].some((app) => app.running > 0), [known]));
  const apps = useMemo(() => {
    if (!known) return null;
    const waiting = new Map(queue.map((item) => [(item.app ?? item.pod).id, item]));
    return [...known.values()].filter((app) => isBelow(app.id, group)).map((app) => ({ ...app, state: stateOf(app, waiting.get(app.id)), measured: sums.get(keyOf(app.id)) }));
  }, [known, queue, group, sums]);
  const [states, rows] = useMemo(() => {
    const counts = {};
    for (const app of apps ?? []) counts[app.state] = (counts[app.state] ?? 0) + 1;
    if (!apps) return [counts, null];
    const owned = apps.filter((app) => (!query.mine || isMine(app.user)) && (!query.owner || app.user === query.owner));
    return [counts, isFlat ? owned.filter((app) => (chosen.length === 0 || chosen.includes(app.state)) && (label === '' || app.labels.includes(label)))
      : folderRows(owned, group)];
  }, [apps, isFlat, chosen.join(), label, query.mine, query.owner, ownersKey]);
  const trail = group === '/' ? [] : trailOf(group);
  if (!apps) return html`<${PageHead} title=${group === '/' ? t('Apps') : group} trail=${trail} />${error ? html`<${Failure} error=${error} retry=${reload} />` : html`<${Skeleton} lines=${6} />`}`;
  const isNothing = apps.length === 0 && group === '/';
  const served = apps.filter((app) => parentOf(app.id) === group && app.hasAddress).map((app) => app.id);
  return html`<${PageHead} title=${group === '/' ? t('Apps') : group} trail=${trail}>
      <div class="agent-actions beside">${mayChange && html`<a class="button primary" href=${href('/new', { group: group === '/' ? '' : group })}>${t('New app')}</a>`}
        <${GroupActions} group=${group} apps=${apps} /></div>
    <//>
    ${error && html`<${Failure} error=${error} retry=${reload} />`}
    ${group === '/' && html`<${OwnProjects} />`}
    ${group !== '/' && served.length > 0 && html`<${GroupAddresses} key=${group} group=${group} ids=${served} />`}
    <${Leftovers} />
    <${Notes} group=${group} all=${deployments} />
    <div id="apps">
      <${DataTable} label=${t('Apps')} rows=${rows} columns=${columns(group, isFlat, apps.some((app) => app.user))} sort="id" tall search=${!isNothing}
        rowHref=${(row) => (row.isGroup ? groupHref(row.id) : appHref(row.id))}
        tools=${(apps.length > 1 || query.mine || query.owner) && html`<${Filters} apps=${apps} states=${states} chosen=${chosen} label=${label} query=${query} />`}
        empty=${isNothing ? t('No app yet') : isFlat || query.mine || query.owner ? t('No app is like that') : t('There is no stack {0}, and no app below it', group)}
        emptyNote=${isNothing ? t('An app keeps so many instances of a program running.') : ''} />
    </div>`;
}
