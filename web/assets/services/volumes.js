// SPDX-License-Identifier: Apache-2.0
//
// The list of volumes, and the page of a volume, of a further copy, or of an app's own volume.
import { html } from '../lib.js';
import { href } from '../router.js';
import { megabytes } from '../format.js';
import { said, t } from '../words.js';
import { DataTable } from '../parts/table.js';
import { Code, Empty, Facts, Failure, PageHead, Section, Skeleton } from '../parts/bits.js';
import { appHref } from './bits.js';
import { ownerName } from './owners.js';
import { CreateButton, VolumeActions } from './volume_actions.js';
import { MountedBy, Progress, VolumeState, findVolume, isCopyOf, isNamed, mountEntry, namesOfMounters, useHeld, useVolumes, volumeHref } from './volume_bits.js';

/** @typedef {import('./volume_bits.js').Volume} Volume */

/** @type {(volume: Volume) => string} */
const kindOf = ({ app, copyOf }) => (app ? t('Own volume of {0}', app) : copyOf ? t('Copy of {0}', copyOf) : t('Named volume'));

/** @param {{name: string}} props */
const HowToMount = ({ name }) => t('To mount a volume, add {0} to {1} in an app’s definition.', html`<code>${mountEntry(name)}</code>`, html`<code>container.volumes</code>`);

// ---- the list ----

/** @type {import('../parts/columns.js').Column<Volume>[]} */
const COLUMNS = [
  // Copies follow their volume.
  { key: 'name', title: t('Name'), width: '16%', sort: (one) => (one.copyOf ? `${one.copyOf} ${one.name}` : one.name), cell: (one) => one.name },
  { key: 'kind', title: t('Kind'), width: '16%', hide: 'phone', sort: kindOf, cell: kindOf },
  { key: 'user', title: t('Owner'), width: '8%', hide: 'narrow', sort: true, cell: (one) => ownerName(one.user) },
  { key: 'node', title: t('Node'), width: '8%', phone: '4.6rem', sort: true, cell: (one) => one.node },
  { key: 'size', title: t('Size'), width: '6.5rem', align: 'end', hide: 'phone', sort: true, descends: true, cell: (one) => megabytes(one.size) },
  { key: 'state', title: t('State'), width: '9rem', phone: '7.5rem', sort: true, cell: (one) => html`<${VolumeState} state=${one.state} />` },
  { key: 'message', title: t('Message'), hide: 'phone', cell: (one) => (one.message ? said(one.message) : one.move && html`<${Progress} of=${one.move} />`) },
  { key: 'usedBy', title: t('Mounted by'), width: '13%', hide: 'phone', hint: (one) => namesOfMounters(one.usedBy).join(', '), cell: (one) => html`<${MountedBy} of=${one.usedBy} />` },
];

const COPY_COLUMNS = COLUMNS.filter((column) => !['kind', 'user', 'usedBy'].includes(column.key))
  .map((column) => (column.key === 'name' ? { ...column, width: '40%' } : column));

/** @type {(volume: Volume) => string} */
const rowHref = (volume) => volumeHref(volume.name);

export function AllVolumes() {
  const { volumes, error, reload } = useVolumes();
  return html`<${PageHead} title=${t('Volumes')}><div class="agent-actions beside"><${CreateButton} /></div><//>
    <div id="volumes"><${DataTable} label=${t('Volumes')} rows=${volumes} error=${error} retry=${reload} columns=${COLUMNS} sort="name" tall
      search=${(volumes?.length ?? 0) > 10} rowHref=${rowHref} empty=${t('No volume yet')}
      emptyNote=${html`${t('A named volume is a directory on a node that outlives the apps and jobs that mount it.')}${' '}
        <${HowToMount} name="pgdata" /> ${t('It is created if it does not exist.')}`} /></div>`;
}

// ---- a volume ----

/** @type {Record<string, string>} */
const MEANINGS = {
  spare: t('No task uses it. It keeps its data and its disk space until it is removed.'),
  undecided: t('It has several copies, and no new task mounts it until you choose a copy.'),
  unreachable: t('Its node is not available. Tasks that need the volume wait for that node.'),
  missing: t('Its node no longer has it.'),
};

/** @type {(text: string) => string} as a word of the shell; the id of an app's own volume holds a path that its user chose */
const quote = (text) => (/^[\w.-]+$/.test(text) ? text : `'${text.replace(/'/g, () => String.raw`'\''`)}'`);

/** @param {{verb: string, volume: Volume}} props */
const Transfer = ({ verb, volume }) => html`<${Code}>${`mesos volume ${verb} ${quote(volume.name)} ${isNamed(volume) ? volume.name : 'volume'}.tar.gz`}<//>`;

/** @param {import('./volume_actions.js').Props} props */
function Details(props) {
  const { volume, volumes } = props;
  const copies = volumes.filter((one) => isCopyOf(one, volume));
  const held = useHeld(volume);
  const original = volumes.find((one) => isCopyOf(volume, one));
  const kind = volume.app ? t('Own volume of {0}', html`<a href=${appHref(volume.app)}>${volume.app}</a>`)
    : original ? t('Copy of {0}', html`<a href=${volumeHref(original.name)}>${original.name}</a>`) : kindOf(volume);
  return html`<${PageHead} title=${volume.name} trail=${[[t('Volumes'), href('/volumes')]]}>
      <p class="under" id="state"><${VolumeState} state=${volume.state} /> <span>${MEANINGS[volume.state]}</span></p>
      ${volume.message && html`<p class="failure-message" id="message">${said(volume.message)}</p>`}
      ${volume.move && html`<p id="progress"><${Progress} of=${volume.move} /></p>`}
      <${VolumeActions} ...${props} held=${held} /><//>
    <${Facts} of=${[
      [t('Kind'), kind], [t('Owner'), ownerName(volume.user)], [t('Node'), volume.node], [t('Size'), megabytes(volume.size)],
      [t('Holds'), held === undefined ? null : megabytes(held)],
      [t('Mounted by'), volume.copyOf ? null : html`<${MountedBy} of=${volume.usedBy} />`], [t('Id'), volume.id !== volume.name ? html`<${Code}>${volume.id}<//>` : null],
    ]} />
    ${copies.length > 0 && html`<${Section} id="copies" title=${t('Further copies')} count=${copies.length} note=${t('Open a copy to use it or to remove it.')}>
      <${DataTable} label=${t('Copies of {0}', volume.name)} prefix="copies" rows=${copies} columns=${COPY_COLUMNS} sort="name" search=${false} rowHref=${rowHref} /><//>`}
    <${Section} id="data" title=${t('Its data')}><div class="card stack">
      ${isNamed(volume) && html`<p><${HowToMount} name=${volume.name} /></p>`}
      <p>${t('To save its data in an archive:')} <${Transfer} verb="export" volume=${volume} /></p>
      ${!volume.copyOf && html`<p>${t('To fill it from an archive:')} <${Transfer} verb="import" volume=${volume} /></p>`}
      ${volume.usedBy.length > 0 && html`<p class="muted">${t('First stop the apps and jobs that mount it.')}</p>`}</div><//>`;
}

/** @param {{params: {volume: string}}} props */
export function OneVolume({ params }) {
  const { volumes, error, reload } = useVolumes();
  const volume = volumes && findVolume(volumes, params.volume);
  const head = html`<${PageHead} title=${params.volume} trail=${[[t('Volumes'), href('/volumes')]]} />`;
  const failure = error && html`<${Failure} error=${error} retry=${reload} />`;
  if (volume) return html`${failure}<${Details} key=${volume.name} volume=${volume} volumes=${volumes} done=${reload} />`;
  return html`${head}${failure || (volumes ? html`<${Empty} title=${t('There is no such volume')}><a href=${href('/volumes')}>${t('All volumes')}</a><//>` : html`<${Skeleton} lines=${6} />`)}`;
}
