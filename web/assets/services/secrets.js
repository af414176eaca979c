// SPDX-License-Identifier: Apache-2.0
//
// The names of the reader's secrets. No route shows a value.
import { html, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { reader } from '../live.js';
import { t } from '../words.js';
import { Empty, PageHead, Time } from '../parts/bits.js';
import { DataTable } from '../parts/table.js';
import { ownerName } from './owners.js';

/** @typedef {{owner: string, name: string, updated: number, updated_by: string}} Secret */

const LIVE = { topics: ['link'], every: 5000, isPlain: true }; // no event tells of secrets

/** @type {(secret: Secret) => string | undefined} the stack whose deploy has uploaded it */
const stackOf = ({ name }) => /^compose\.([^.]+)\./.exec(name)?.[1];

/** @type {(secret: Secret) => string} Each deploy may add uploads, so the secrets that a user has set come first. */
const sortKeyOf = (secret) => `${stackOf(secret) ? 'b' : 'a'} ${secret.name}`;

/** @type {(secret: Secret) => string} */
function kindOf(secret) {
  const stack = stackOf(secret);
  return stack ? t('A file of the stack {0}', stack) : t('Secret');
}

/** @type {import('../parts/columns.js').Column<Secret>[]} */
const COLUMNS = [
  { key: 'name', title: t('Name'), sort: sortKeyOf, cell: (one) => one.name },
  { key: 'owner', title: t('Owner'), width: '16%', phone: '7.5rem', sort: true, cell: (one) => ownerName(one.owner) },
  { key: 'kind', title: t('Kind'), width: '22%', hide: 'phone', sort: kindOf, cell: kindOf },
  { key: 'updated', title: t('Changed'), width: '9rem', hide: 'phone', sort: true, descends: true,
    cell: (one) => html`<${Time} at=${one.updated} />` },
  { key: 'updated_by', title: t('Changed by'), width: '14%', hide: 'narrow', sort: true, cell: (one) => one.updated_by },
];

export default function Secrets() {
  const isSecure = useStore(reader, (state) => state?.is_secure);
  const { data, error, reload } = useLive(isSecure ? '/page/secrets' : null, {}, LIVE);
  if (isSecure === false) {
    return html`<${PageHead} title=${t('Secrets')} />
      <div class="card"><${Empty} title=${t('Only a secure cluster stores secrets')} /></div>`;
  }
  return html`<${PageHead} title=${t('Secrets')}>
      <p class="muted">${t('Only their owner’s tasks get the values. To set one: {0}', html`<code>mesos secret set NAME</code>`)}</p><//>
    <div id="secrets"><${DataTable} label=${t('Secrets')} rows=${data?.secrets} error=${error} retry=${reload} columns=${COLUMNS}
      sort="name" tall search=${data?.secrets.length > 10} empty=${t('No secret yet')} /></div>`;
}
