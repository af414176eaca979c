// SPDX-License-Identifier: Apache-2.0
//
// What the list of volumes, a volume's page and an app's page show alike.
import { html } from '../lib.js';
import { useLive } from '../data.js';
import { href, seg } from '../router.js';
import { bytes } from '../format.js';
import { t } from '../words.js';
import { Meter, Pill } from '../parts/bits.js';
import { appHref } from './bits.js';

/**
 * @typedef {{node: string, agentId: string, id: string, bytes: number, total: number}} Move
 * @typedef {{name: string, id: string, user: string, node: string, agentId: string, size: number, state: string, message?: string,
 *   app?: string, reservation?: string, copyOf?: string, move?: Move, usedBy: string[]}} Volume
 *   a named volume, a further copy (`copyOf`), or an app's own (`app`)
 */

/** @type {(name: string) => string} */
export const volumeHref = (name) => href(`/volumes/${seg(name)}`);

/** @returns {{volumes: Volume[] | undefined, error: any, reload: () => void}} */
export function useVolumes() {
  // No event tells of volumes.
  const { data, error, reload } = useLive('/v2/volumes', {}, { topics: ['link'], keep: true, every: 2000, isPlain: true });
  return { volumes: data?.volumes, error, reload };
}

/** @type {(volume: Volume) => number | undefined} The megabytes that it holds. Measuring them costs its node work, so that is seldom. */
export function useHeld({ id }) {
  const used = useLive(`/v2/volumes/${seg(id)}`, { embed: 'used' }, { topics: ['link'], every: 15000, isPlain: true }).data?.volume.used;
  return used && used / 2 ** 20;
}

/** @type {(volume: Volume) => boolean} */
export const isNamed = (volume) => !volume.app && !volume.copyOf;

/** @type {(volumes: Volume[], name: string) => Volume | undefined} by its name or its id */
export const findVolume = (volumes, name) => volumes.find((one) => one.name === name) ?? volumes.find((one) => one.id === name);

/** @type {(copy: Volume, volume: Volume) => boolean} Another user's volume may have taken the name. */
export const isCopyOf = (copy, volume) => isNamed(volume) && copy.copyOf === volume.name && copy.user === volume.user;

/** @type {Record<string, [string, string]>} */
const STATES = {
  creating: ['busy', t('Creating')], ready: ['good', t('Ready|volume')], resizing: ['busy', t('Resizing')], moving: ['busy', t('Moving|volume')],
  spare: ['quiet', t('Spare')], undecided: ['bad', t('Undecided')], unreachable: ['warn', t('Unreachable')], missing: ['bad', t('Missing')],
  removing: ['quiet', t('Removing')],
};

/** @param {{state: string}} props */
export const VolumeState = ({ state }) => html`<${Pill} kind=${STATES[state]?.[0]}>${STATES[state]?.[1] ?? state}<//>`;
VolumeState.isSearched = true;

/** @param {{of: Move}} props */
export function Progress({ of: move }) {
  const text = move.total > 0 ? t('To {0}: {1} of about {2}', move.node, bytes(move.bytes), bytes(move.total)) : t('To {0}: nothing is copied yet', move.node);
  return html`<span class="use"><span>${text}</span><${Meter} used=${move.bytes} total=${move.total} label=${t('Progress')} /></span>`;
}

/** @type {(id: string) => [string, string]} The text and the address of what mounts a volume. Jobs run under ids that no app can have. */
function placeOf(id) {
  const run = /^\/Run\/(\d+)$/.exec(id)?.[1];
  if (run) return [t('Job {0}', run), href(`/runs/${run}`)];
  const job = /^\/(.+)\/\d{14}[A-Z]\w*$/.exec(id)?.[1].replaceAll('/', '.');
  return job ? [job, href(`/jobs/${seg(job)}`)] : [id, appHref(id)];
}

/** @param {{of: string[]}} props */
export const MountedBy = ({ of }) => (of.length === 0 ? html`<span class="muted">–</span>`
  : of.map(placeOf).map(([text, to], i) => html`${i > 0 && ', '}<a href=${to}>${text}</a>`));
MountedBy.isSearched = true;

/** @type {(ids: string[]) => string[]} */
export const namesOfMounters = (ids) => ids.map((id) => placeOf(id)[0]);

/** @type {(name: string) => string} the entry of a definition that mounts the volume */
export const mountEntry = (name) => `{"volume": "${name}", "containerPath": "/data"}`;

/** @param {{of: {volume: string, containerPath: string, mode?: string}[]}} props an app's entries that name a volume */
export const Mounts = ({ of }) => of.map((one, i) => html`${i > 0 && ', '}${t('{0} at {1}', html`<a href=${volumeHref(one.volume)}>${one.volume}</a>`,
  html`<code>${one.containerPath}</code>`)}${one.mode === 'RO' && ` ${t('(read only)')}`}`);
