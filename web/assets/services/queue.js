// SPDX-License-Identifier: Apache-2.0
//
// The queue, as the commands `mesos queue list`, `shares`, `nodes` and `reservations` show it.
import { html, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { href } from '../router.js';
import { RESOURCES, amountOf, duration, megabytes, number, percent } from '../format.js';
import { said, t, tn } from '../words.js';
import { AgentState, Meter, PageHead, Pill, Section, Use } from '../parts/bits.js';
import { DataTable } from '../parts/table.js';
import { store } from './data.js';
import { Moment } from './jobs.js';
import { REASONS, reasonOf, runHref } from './run_words.js';

/**
 * @typedef {Record<string, number>} Amounts
 * @typedef {{number: number, name?: string, user: string, nodes: number, cpus: number, timeLimit?: number, counts: Amounts,
 *   firstWaiting?: {place?: number, reason?: string, expectedStart?: number}}} Run
 * @typedef {{user: string, account: string, users: string[], weight: number, share: number, usage: number, waiting: number,
 *   running: Amounts, limits?: Amounts}} Share of a user or an account
 * @typedef {{name: string, state: string, masterState?: string, reason?: string, rest?: string, total: Amounts, allocated: Amounts,
 *   unavailability?: {start: number}}} Node
 * @typedef {{name: string, start: number, end: number, hosts: string[], users?: string[], accounts?: string[]}} Reservation
 */
/**
 * @template Row
 * @typedef {import('../parts/columns.js').Column<Row>[]} Columns
 */

const RUNS_MAX = 2000;
const LIVE = { topics: [], keep: true, every: 5000, isPlain: true }; // no event tells of the queue

/** @param {{title: string, command: string, children?: unknown}} props */
const Head = ({ title, command, children }) => html`<${PageHead} title=${title}>
  <p class="muted">${children} ${t('The same in a terminal:')} <code>${command}</code></p><//>`;

// ---- who waits ----

/** @param {Run} run */
function reasonCell(run) {
  const reason = reasonOf(run.firstWaiting);
  const text = REASONS[reason] ?? reason;
  return /Never/.test(reason) ? html`<${Pill} kind="bad">${text}<//>` : text;
}

/** @type {Columns<Run>} */
const RUN_COLUMNS = [
  { key: 'number', title: t('Job'), sort: true, cell: (run) => `${run.number} ${run.name ?? ''}` },
  { key: 'place', title: t('Place'), width: '6rem', phone: '4.6rem', align: 'end', sort: (run) => run.firstWaiting?.place ?? Number.MAX_SAFE_INTEGER,
    cell: (run) => number(run.firstWaiting?.place) },
  { key: 'user', title: t('User'), width: '8rem', hide: 'phone', sort: true, cell: (run) => run.user },
  { key: 'pending', title: t('Pending|elements'), width: '7rem', align: 'end', hide: 'phone', descends: true, sort: (run) => run.counts.PENDING,
    cell: (run) => number(run.counts.PENDING) },
  { key: 'nodes', title: t('Nodes'), width: '5rem', align: 'end', hide: 'narrow', sort: true, descends: true, cell: (run) => number(run.nodes) },
  { key: 'cpus', title: t('CPUs'), width: '5rem', align: 'end', hide: 'phone', sort: true, descends: true, cell: (run) => number(run.cpus, 2) },
  { key: 'limit', title: t('Time limit'), width: '8rem', align: 'end', hide: 'narrow', cell: (run) => (run.timeLimit ? duration(run.timeLimit) : '–') },
  { key: 'reason', title: t('Reason'), width: '24%', phone: '11rem', cell: reasonCell, hint: (run) => reasonOf(run.firstWaiting) },
  { key: 'start', title: t('Expected start'), width: '13.5rem', hide: 'phone', cell: (run) => html`<${Moment} at=${(run.firstWaiting?.expectedStart ?? 0) / 1000} />` },
];

export function Pending() {
  const { data, error, reload } = useLive('/v1/runs', { state: 'PENDING', embed: 'firstWaiting', limit: RUNS_MAX }, LIVE);
  const apps = useStore(store, (state) => state.queue.length);
  return html`<${Head} title=${t('Pending jobs')} command="mesos queue list">${t('Whoever has used little goes first. Places and starts are estimates.')}<//>
    ${apps > 0 && html`<p><a href=${href('/deployments')}>${tn(apps, '{0} app waits too, and goes first.', '{0} apps wait too, and go first.')}</a></p>`}
    ${data?.next && html`<p class="verdict warn">${t('These are the {0} oldest jobs. The command lists all.', number(data.runs.length))}</p>`}
    <div id="pending"><${DataTable} label=${t('Pending jobs')} rows=${data?.runs} error=${error} retry=${reload} columns=${RUN_COLUMNS} sort="place" tall
      search=${data?.runs.length > 10} rowHref=${(/** @type {Run} */ run) => runHref(run.number)} empty=${t('No job is pending')}
      emptyNote=${t('The command “mesos job submit” starts one.')} /></div>`;
}

// ---- shares ----

/** @param {number} part */
const fraction = (part) => html`<span class="use"><span>${percent(part, 1)}</span><${Meter} used=${part} total=${1} label=${percent(part, 1)} /></span>`;

/** @param {Amounts} limits */
function limitsOf({ maxCpus, maxMem, maxGpus, maxRunning, maxVolumeDisk }) {
  const amounts = Object.entries({ cpus: maxCpus, mem: maxMem, gpus: maxGpus }).filter(([, most]) => most !== undefined);
  const texts = amounts.map(([name, most]) => amountOf(name, most));
  if (maxRunning !== undefined) texts.push(t('{0} running', number(maxRunning)));
  if (maxVolumeDisk !== undefined) texts.push(t('{0} for volumes', megabytes(maxVolumeDisk)));
  return texts.join(', ') || '–';
}

/** @type {Columns<Share>} */
const FRACTIONS = [
  { key: 'weight', title: t('Weight'), width: '6rem', align: 'end', hide: 'phone', sort: true, descends: true, cell: (one) => number(one.weight, 3) },
  { key: 'share', title: t('Share'), width: '15%', sort: true, descends: true, cell: (one) => fraction(one.share) },
  { key: 'usage', title: t('Usage'), width: '15%', sort: true, descends: true, cell: (one) => fraction(one.usage) },
];

/** @type {Columns<Share>} */
const USER_COLUMNS = [
  { key: 'user', title: t('User'), width: '14%', sort: true, cell: (one) => one.user },
  ...FRACTIONS,
  { key: 'cpus', title: t('CPUs'), width: '5rem', align: 'end', hide: 'phone', cell: (one) => number(one.running.cpus, 2) },
  { key: 'gpus', title: t('GPUs'), width: '5rem', align: 'end', hide: 'narrow', cell: (one) => number(one.running.gpus) },
  { key: 'running', title: t('Running'), width: '8rem', align: 'end', hide: 'phone', cell: (one) => number(one.running.elements) },
  { key: 'waiting', title: t('Pending|elements'), width: '7rem', align: 'end', hide: 'phone', sort: true, descends: true, cell: (one) => number(one.waiting) },
  { key: 'limits', title: t('Limits'), hide: 'narrow', cell: (one) => limitsOf(one.limits ?? {}) },
];

/** @type {Columns<Share>} */
const ACCOUNT_COLUMNS = [
  { key: 'account', title: t('Account'), width: '14%', sort: true, cell: (one) => one.account },
  ...FRACTIONS,
  { key: 'users', title: t('Users'), hide: 'phone', cell: (one) => one.users.join(', ') },
];

export function Shares() {
  const { data, error, reload } = useLive('/v1/queue/shares', {}, LIVE);
  return html`<${Head} title=${t('Shares')} command="mesos queue shares">
      ${t('A share is what a user is due while all have work. Usage is her part of what was used lately.')}<//>
    <div id="shares"><${DataTable} label=${t('Users')} rows=${data?.users} error=${error} retry=${reload} columns=${USER_COLUMNS} sort="user"
      search=${data?.users.length > 10} empty=${t('Nobody has used the queue lately')} /></div>
    ${data?.accounts.length > 0 && html`<${Section} id="accounts" title=${t('Accounts')} count=${data.accounts.length}>
      <${DataTable} label=${t('Accounts')} prefix="accounts" rows=${data.accounts} columns=${ACCOUNT_COLUMNS} sort="account" search=${data.accounts.length > 10} /><//>`}`;
}

// ---- nodes and reservations ----

/**
 * @param {keyof typeof RESOURCES} name
 * @param {'phone' | 'narrow'} [hide]
 * @returns {Columns<Node>[0]}
 */
const allocated = (name, hide) => ({
  key: name, title: RESOURCES[name].title, width: '15%', hide, descends: true, sort: (node) => node.allocated[name] / (node.total[name] || 1),
  cell: (node) => (node.total[name] ? html`<${Use} name=${name} used=${node.allocated[name]} total=${node.total[name]} />` : '–'),
});

/** @param {Node} node */
const stateOf = (node) => (node.rest && node.state === 'active' ? 'resting' : node.masterState ?? node.state);

/** @param {Node} node */
function nodeReason(node) {
  if (node.reason) return node.reason;
  if (node.rest) return said(node.rest);
  return node.unavailability ? t('Maintenance from {0}', html`<${Moment} at=${node.unavailability.start / 1000} />`) : '';
}

/** @type {Columns<Node>} */
const NODE_COLUMNS = [
  { key: 'name', title: t('Node'), width: '16%', sort: true, cell: (node) => node.name },
  { key: 'state', title: t('State'), width: '9rem', phone: '7.5rem', sort: stateOf, cell: (node) => html`<${AgentState} state=${stateOf(node)} />` },
  allocated('cpus'), allocated('mem', 'phone'), allocated('gpus', 'narrow'),
  { key: 'reason', title: t('Reason'), hide: 'phone', cell: nodeReason },
];

export function Nodes() {
  const { data, error, reload } = useLive('/v1/queue/nodes', {}, { ...LIVE, every: 10000 });
  return html`<${Head} title=${t('Nodes')} command="mesos queue nodes">${t('The agents as the queue sees them, with what is allocated there.')}<//>
    ${data?.complete === false && html`<p class="verdict warn">${t('The master has not confirmed this list, so nodes may be missing.')}</p>`}
    <div id="nodes"><${DataTable} label=${t('Nodes')} rows=${data?.nodes} error=${error} retry=${reload} columns=${NODE_COLUMNS} sort="host" tall
      search=${data?.nodes.length > 10} rowHref=${(/** @type {Node} */ node) => href('/agents', { search: node.name })} empty=${t('No agent has registered yet')} /></div>`;
}

/** @type {Columns<Reservation>} */
const RESERVATION_COLUMNS = [
  { key: 'name', title: t('Name'), width: '16%', sort: true, cell: (one) => one.name },
  { key: 'start', title: t('From'), width: '13.5rem', sort: true, cell: (one) => html`<${Moment} at=${one.start / 1000} />` },
  { key: 'end', title: t('Until'), width: '13.5rem', hide: 'phone', sort: true, cell: (one) => html`<${Moment} at=${one.end / 1000} />` },
  { key: 'hosts', title: t('Nodes'), hide: 'phone', cell: (one) => one.hosts.join(', ') },
  { key: 'users', title: t('Users and accounts'), hide: 'phone', cell: (one) => [...one.users ?? [], ...one.accounts ?? []].join(', ') },
];

export function Reservations() {
  const { data, error, reload } = useLive('/v1/queue/reservations', {}, LIVE);
  return html`<${Head} title=${t('Reservations')} command="mesos queue reservations">${t('A reservation keeps nodes for some users.')}<//>
    <div id="reservations"><${DataTable} label=${t('Reservations')} rows=${data?.reservations} error=${error} retry=${reload} columns=${RESERVATION_COLUMNS}
      sort="start" search=${data?.reservations.length > 10} empty=${t('Nothing is reserved')}
      emptyNote=${t('An admin adds one with {0}.', html`<code>mesos queue reserve</code>`)} /></div>`;
}
