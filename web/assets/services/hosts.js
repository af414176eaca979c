// SPDX-License-Identifier: Apache-2.0
//
// The host names at the ingress, as `mesos ingress list` shows them. A member gets her own.
import { html, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { date } from '../format.js';
import { said, t } from '../words.js';
import { PageHead, Pill, webLink } from '../parts/bits.js';
import { DataTable } from '../parts/table.js';
import { NOT_READY } from './addresses.js';
import { appHref, seconds } from './bits.js';
import { store } from './data.js';
import { ownerName } from './owners.js';

/** @typedef {import('./addresses.js').Route & {owner?: string, expiresAt?: string, apps: string[]}} Host */

const LIVE = { topics: ['link'], every: 5000, isPlain: true }; // no event tells of a certificate

/** @type {Record<string, [string, string]>} */
const STATES = { ...NOT_READY, ready: ['good', t('Ready|host name')], unused: ['quiet', t('Unused')] };

/** @param {Host} one */
function nameCell({ host, url }) {
  return webLink(url) ? html`<a href=${url} target="_blank" rel="noreferrer">${host}</a>` : host;
}

/** @type {import('../parts/columns.js').Column<Host>[]} */
const COLUMNS = [
  { key: 'host', title: t('Host name'), sort: true, hint: (one) => one.host, cell: nameCell },
  { key: 'state', title: t('State'), width: '8rem', phone: '7rem', sort: true,
    cell: ({ state }) => html`<${Pill} kind=${STATES[state]?.[0]}>${STATES[state]?.[1] ?? state}<//>` },
  { key: 'owner', title: t('Owner'), width: '16%', hide: 'phone', sort: true, cell: (one) => ownerName(one.owner) },
  { key: 'apps', title: t('Apps'), width: '26%', hide: 'phone', hint: (one) => one.apps.join(', '),
    cell: (one) => one.apps.map((id, i) => html`${i > 0 && ', '}<a href=${appHref(id)}>${id}</a>`) },
  { key: 'expiresAt', title: t('Certificate expires'), width: '12.5rem', hide: 'narrow', sort: (one) => seconds(one.expiresAt),
    cell: (one) => date(seconds(one.expiresAt)) },
];

/** @param {{hosts: Host[]}} props A message names the cause and the way out, and is too long for a cell. */
function Messages({ hosts }) {
  const all = hosts.filter((one) => one.message);
  return all.length > 0 && html`<div class="card" id="host-messages">
    ${all.map((one) => html`<p key=${one.host} class="failure-message"><b>${one.host}</b>: ${said(one.message ?? '')}</p>`)}</div>`;
}

export default function Hosts() {
  const { data, error, reload } = useLive('/v2/ingress', {}, LIVE);
  /** @type {{id: string, user?: string, hosts: string[]}[]} */
  const apps = [...useStore(store, (state) => state.apps)?.values() ?? []].filter((app) => app.hosts.length > 0);
  const rows = data?.hosts.map((/** @type {Host} */ one) => ({
    ...one, apps: apps.filter((app) => app.hosts.includes(one.host)).map((app) => app.id),
  }));
  const note = t('An app gets one by the field {0}, and a service of a Compose file by {1}.',
    html`<code>ingress</code>`, html`<code>x-ingress</code>`);
  return html`<${PageHead} title=${t('Host names')} />
    <${Messages} hosts=${rows ?? []} />
    <div id="hosts"><${DataTable} label=${t('Host names')} rows=${rows} error=${error} retry=${reload} columns=${COLUMNS} sort="host" tall
      search=${rows?.length > 10} empty=${t('No host name yet')} emptyNote=${note} /></div>`;
}
