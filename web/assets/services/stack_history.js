// SPDX-License-Identifier: Apache-2.0
//
// A stack's history, and the rollback to one of its deploys.
import { html } from '../lib.js';
import { getJson } from '../data.js';
import { date } from '../format.js';
import { t } from '../words.js';
import { AskButton, isSameButVersion } from '../parts/ask.js';
import { Pill, Section } from '../parts/bits.js';
import { DataTable } from '../parts/table.js';
import { nameOf, seconds, volumesOf } from './bits.js';
import { Changes } from './compare.js';
import { call } from './data.js';
import { groupPath, isService } from './stack_bits.js';
import { findDifferences, readVersion } from './stack_deploys.js';

/**
 * @typedef {import('./stack_bits.js').App} App
 * @typedef {import('./stack_deploys.js').Deploy} Deploy
 * @typedef {import('./stack_deploys.js').Difference} Difference
 * @typedef {Deploy & {id: string, isCurrent: boolean, changed: string}} Row
 */

/** @type {(one: Difference) => string} */
function nameDifference({ id, before, after }) {
  if (before && after) return nameOf(id);
  return after ? t('{0} (added)', nameOf(id)) : t('{0} (deleted)', nameOf(id));
}

// ---- rolling back ----

/** @type {(id: string, deploy: Deploy) => Promise<{differences: Difference[], steps: string[], version: string}>} `steps` are running now */
async function readRollback(id, deploy) {
  const path = groupPath(id);
  const [group, apps, [version]] = await Promise.all([
    getJson(path), getJson(`${path}/apps`, { embed: 'apps.tasks' }), getJson(`${path}/versions`),
  ]);
  // A rollback replaces the whole group. It would delete other apps, and destroy their volumes.
  if (group.groups.length + group.pods.length > 0 || apps.some((/** @type {App} */ app) => !isService(app) || volumesOf(app).length > 0)) {
    throw new Error(t('This group has more than the stack. Roll its services back one by one.'));
  }
  return {
    version: group.version,
    differences: findDifferences(await readVersion(id, version) ?? group, deploy),
    steps: apps.filter((/** @type {App} */ app) => app.runOnce && app.tasks.length > 0).map((/** @type {App} */ app) => nameOf(app.id)),
  };
}

/** @param {{differences: Difference[], steps: string[]}} facts */
const sayRollback = ({ differences, steps }) => html`
  <p>${t('The services return to the definitions, files and images of that deploy. The data in volumes stays as it is.')}</p>
  <div id="differences" class="stack">${differences.map((one) => html`<div key=${one.id}><h3>${nameDifference(one)}</h3>
    ${one.before && one.after && html`<${Changes} before=${one.before} after=${one.after} />`}</div>`)}
    ${differences.length === 0 && html`<p class="muted">${t('Both are the same.')}</p>`}</div>
  ${steps.length > 0 && html`<label class="check"><input type="checkbox" required />${' '}
    ${t('Yes, interrupt the one-time step {0}', steps.join(', '))}</label>`}`;

/** @param {{id: string, deploy: Deploy}} props It replaces an unfinished deployment of the stack, as a deploy does. */
export function RollbackButton({ id, deploy }) {
  const when = date(seconds(deploy.version));
  return html`<${AskButton} text=${t('Roll back')} label=${t('Roll back to the deploy of {0}', when)}
    title=${t('Roll {0} back to the deploy of {1}?', id, when)} submit=${t('Roll it back')}
    subject=${{ read: () => readRollback(id, deploy), say: sayRollback, covers: isSameButVersion }}
    send=${(/** @type {unknown} */ _, /** @type {{version: string}} */ present) => call('PUT', `${groupPath(id)}?force=true`, { id, version: deploy.version }, present.version)} />`;
}

// ---- the table ----

/** @param {Row} row */
function stateCell({ isCurrent, givenUp }) {
  if (isCurrent) return html`<${Pill} kind="busy">${t('Current')}<//>`;
  return html`<${Pill} kind=${givenUp ? 'warn' : 'quiet'}>${givenUp ? t('Given up') : t('Earlier')}<//>`;
}

/** @type {(row: Row) => string} */
const imagesOf = (row) => [...new Set(row.apps.map((app) => app.container?.docker?.image).filter(Boolean))].join(', ');

/** @type {(id: string, mayChange: boolean) => import('../parts/columns.js').Column<Row>[]} */
const columnsOf = (id, mayChange) => [
  { key: 'version', title: t('Version'), width: '24%', cell: (row) => date(seconds(row.version)) },
  { key: 'state', title: t('State'), width: '8rem', phone: '7.8rem', cell: stateCell },
  { key: 'changed', title: t('Changed services'), hide: 'phone', cell: (row) => row.changed },
  { key: 'images', title: t('Images'), hide: 'narrow', cell: imagesOf },
  ...mayChange ? [{
    key: 'rollback', title: t('Roll back'), width: '8.5rem', hide: /** @type {const} */ ('phone'),
    cell: (/** @type {Row} */ row) => !row.isCurrent && html`<span class="edit-cell"><${RollbackButton} id=${id} deploy=${row} /></span>`,
  }] : [],
];

/** @param {{id: string, deploys?: Deploy[], error?: Error, mayChange: boolean}} props */
export function History({ id, deploys, error, mayChange }) {
  const rows = deploys?.map((one, i) => ({
    ...one, id: one.version, isCurrent: i === 0,
    changed: deploys[i + 1] ? findDifferences(deploys[i + 1], one).map(nameDifference).join(', ') : t('(the oldest that is kept)'),
  }));
  return html`<${Section} id="history" title=${t('History')} count=${rows?.length}>
    <${DataTable} label=${t('Deploys of {0}', id)} prefix="history" rows=${rows} error=${error} columns=${columnsOf(id, mayChange)}
      search=${false} /><//>`;
}
