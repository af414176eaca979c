// SPDX-License-Identifier: Apache-2.0
//
// Who belongs to a secure cluster: its machines, and its people with their laptops. The master lists them only for admins.
import { html, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { reader } from '../live.js';
import { href } from '../router.js';
import { date } from '../format.js';
import { t } from '../words.js';
import { Empty, PageHead, Pill, Skeleton, Time } from '../parts/bits.js';
import { DataTable } from '../parts/table.js';

/**
 * @typedef {{name: string, kind: string, hosts: string[], may_vouch: boolean, joined: number, expires: number, certificate: string}} Machine
 * @typedef {{name: string, role: string, user: string, is_login: boolean, laptops: string}} Account
 */

const LIVE = { topics: [], every: 15000 };

/** @type {Record<string, [string, string]>} */
const CERTIFICATES = { valid: ['good', t('Valid')], outdated: ['warn', t('Outdated')], expired: ['bad', t('Expired')],
  future: ['bad', t('Not valid yet')] };
/** @type {Record<string, string>} */
const RANKS = { admin: t('Admin'), member: t('Member'), viewer: t('Viewer') };

/** @type {import('../parts/columns.js').Column<Machine>[]} */
const MACHINE_COLUMNS = [
  { key: 'name', title: t('Node'), sort: true, cell: (one) => one.name },
  { key: 'kind', title: t('Kind'), sort: true, width: '7rem', phone: '5rem', cell: (one) => (one.kind === 'master' ? t('Master') : t('Agent')) },
  { key: 'hosts', title: t('Names'), hide: 'phone', cell: (one) => one.hosts.join(', ') },
  { key: 'may_vouch', title: t('Login node'), sort: true, width: '11rem', hide: 'narrow', cell: (one) => (one.may_vouch ? t('yes') : t('no')) },
  { key: 'joined', title: t('Joined'), sort: true, width: '8rem', hide: 'phone', cell: (one) => html`<${Time} at=${one.joined} />` },
  { key: 'certificate', title: t('Certificate'), sort: true, width: '8.5rem',
    cell: (one) => html`<${Pill} kind=${CERTIFICATES[one.certificate][0]}>${CERTIFICATES[one.certificate][1]}<//>` },
  { key: 'expires', title: t('Expires'), sort: true, width: '15rem', hide: 'phone', cell: (one) => date(one.expires) },
];

/** @type {import('../parts/columns.js').Column<Account>[]} */
const ACCOUNT_COLUMNS = [
  { key: 'name', title: t('Name'), sort: true, cell: (one) => one.name },
  { key: 'role', title: t('Role'), sort: true, width: '9rem', cell: (one) => RANKS[one.role] ?? one.role },
  { key: 'is_login', title: t('Kind'), sort: true, width: '11rem', hide: 'phone', cell: (one) => (one.is_login ? t('Service account') : t('Person')) },
  { key: 'user', title: t('Runs work as'), sort: true, hide: 'phone', cell: (one) => one.user },
  { key: 'laptops', title: t('Laptops'), hide: 'phone', cell: (one) => one.laptops || '–' },
];

function MachineTable() {
  const { data, error, reload } = useLive('/meseta/machines', {}, LIVE);
  return html`<div id="machines"><${DataTable} label=${t('Nodes')} rows=${data?.machines} error=${error} retry=${reload} columns=${MACHINE_COLUMNS}
    sort="name" tall search=${data?.machines.length > 10} /></div>`;
}

function PeopleTable() {
  const { data, error, reload } = useLive('/meseta/accounts', {}, LIVE);
  /** @type {Map<string, string[]>} */
  const laptops = new Map();
  for (const one of data?.laptops ?? []) laptops.set(one.user, [...laptops.get(one.user) ?? [], one.name]);
  const rows = data?.accounts.map((/** @type {Account} */ one) => ({ ...one, laptops: laptops.get(one.name)?.join(', ') }));
  return html`<div id="people"><${DataTable} label=${t('Users')} rows=${rows} error=${error} retry=${reload} columns=${ACCOUNT_COLUMNS} sort="name" tall
    search=${rows?.length > 10} empty=${t('Nobody has an account yet')} emptyNote=${t('An admin adds one with {0}.', html`<code>mesos user add</code>`)} /></div>`;
}

/** @param {{children: unknown}} props */
function ForAdmins({ children }) {
  const who = useStore(reader);
  if (!who) return html`<${Skeleton} lines=${6} />`;
  if (who.is_admin) return children;
  if (who.is_secure) return html`<div class="card"><${Empty} title=${t('Only admins see this list')}>${t('You are signed in as {0}.', who.principal)}<//></div>`;
  return html`<div class="card"><${Empty} title=${t('This cluster keeps no list of members')}>
    ${t('A secure cluster admits each node and person by name. {0} makes this one secure.', html`<code>mesos cluster lock</code>`)}${' '}
    <a href=${href('/agents')}>${t('All agents')}</a><//></div>`;
}

export const Machines = () => html`<${PageHead} title=${t('Nodes')} /><${ForAdmins}><${MachineTable} /><//>`;
export const People = () => html`<${PageHead} title=${t('Users')} /><${ForAdmins}><${PeopleTable} /><//>`;
