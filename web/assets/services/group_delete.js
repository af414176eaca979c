// SPDX-License-Identifier: Apache-2.0
//
// Deleting a group. The files beside a Compose file are secrets of its owner, which the master keeps.
// mesos-marathon leaves them, so the page removes them, as `mesos app delete` does.
import { createStore, html, useStore } from '../lib.js';
import { getJson, withQuery } from '../data.js';
import { reader } from '../live.js';
import { date } from '../format.js';
import { t } from '../words.js';
import { AskButton, isSameButVersion, listOf } from '../parts/ask.js';
import { LostVolumes, groupHref, nameOf, parentOf, seconds, useForce, volumesOf } from './bits.js';
import { call } from './data.js';
import { groupPath, mountsOf } from './stack_bits.js';

/**
 * @typedef {import('./stack_bits.js').App} App
 * @typedef {import('./stack_bits.js').Stack} Stack
 * @typedef {{owner: string, name: string}} Secret
 * @typedef {{apps: string[], pods: string[], volumes: string[], kept: string[], uploads: Secret[], versions: string[][], version: string}} Content
 */

/** Which uploads could not be removed, and why. The question is gone by then, with the group's page. */
const leftovers = createStore('');

/** @type {(stacks: Stack[]) => Promise<Secret[]>} also those that no release needs any more */
export async function findUploads(stacks) {
  if (stacks.length === 0 || !reader.get()?.is_secure) return []; // An open cluster stores no secrets.
  /** @type {{secrets: Secret[]}} */
  const { secrets } = await getJson('/page/secrets');
  return secrets.filter((one) => stacks.some(({ id, user = 'root' }) => one.owner === user && one.name.startsWith(`compose.${nameOf(id)}.`)))
    .map(({ owner, name }) => ({ owner, name })).sort((a, b) => a.name.localeCompare(b.name));
}

/** @param {{of: Secret[]}} props */
export const Uploads = ({ of }) => of.length > 0
  && html`<p id="group-uploads">${t('These uploaded files are removed: {0}', listOf(of.map(({ name }) => name)))}</p>`;

/** @type {(uploads: Secret[]) => Promise<void>} */
export async function removeUploads(uploads) {
  leftovers.set('');
  for (const [i, one] of uploads.entries()) {
    const error = await call('DELETE', withQuery('/page/secrets', one)).then(() => null, (reason) => reason);
    if (!error || error.status === 404) continue;
    const names = uploads.slice(i).map(({ name }) => name).join(', ');
    leftovers.set(`${t('The stack is deleted, but these secrets of it remain: {0}.', names)} ${error.message}`);
    return;
  }
}

export function Leftovers() {
  const text = useStore(leftovers);
  return text && html`<p class="problem" id="leftovers" role="alert">${text}</p>`;
}

/** @type {(group: string) => Promise<Content>} all that goes with a group */
async function readContent(group) {
  const { version } = await getJson(groupPath(group)); // first, so that it is no newer than the content
  const [{ apps: allApps }, allPods, { stacks }] = await Promise.all([getJson('/v2/apps', { id: group }), getJson('/v2/pods'), getJson('/v2/stacks')]);
  /** @type {App[][]} */
  const [apps, pods] = [allApps, allPods].map((all) => all.filter((/** @type {App} */ one) => one.id.startsWith(`${group}/`)));
  return {
    apps: apps.map((app) => app.id).sort(),
    pods: pods.map((pod) => pod.id).sort(),
    volumes: [...apps, ...pods].flatMap(volumesOf).sort(),
    kept: [...new Set(apps.flatMap(mountsOf).map((one) => one.volume))].sort(),
    uploads: await findUploads(stacks.filter((/** @type {Stack} */ one) => one.id.startsWith(`${group}/`))),
    versions: [...apps, ...pods].map((one) => [one.id, one.version]).sort(),
    version,
  };
}

/** @param {Content} content */
function sayContent({ apps, pods, volumes, kept, uploads, versions }) {
  const changed = versions.map(([, version]) => version).sort().at(-1);
  return html`<${LostVolumes} of=${volumes} />
    ${changed && html`<p>${t('Its content was last changed at {0}.', date(seconds(changed)))}</p>`}
    <p id="group-apps">${apps.length > 0 ? t('These apps end, and their definitions go: {0}', apps.join(', ')) : t('No app is in it.')}</p>
    ${pods.length > 0 && html`<p id="group-pods">${t('These pods end too, and their definitions go: {0}', pods.join(', '))}</p>`}
    <${Uploads} of=${uploads} />
    ${kept.length > 0 && html`<p id="kept-volumes">${t('These volumes are kept: {0}', kept.join(', '))}</p>`}`;
}

/** @param {{group: string}} props */
export function DeleteGroup({ group }) {
  const force = useForce(false);
  const text = t('Delete this group');
  const send = async (/** @type {Content} */ { uploads }, /** @type {Content} */ { version }) => {
    await force.call('DELETE', groupPath(group), undefined, version);
    await removeUploads(uploads);
    location.hash = groupHref(parentOf(group));
  };
  return html`<${AskButton} text=${text} title=${t('Delete {0}?', group)} submit=${text} onOpen=${force.reset}
    subject=${{ read: () => readContent(group), say: sayContent, covers: isSameButVersion }} send=${send}>${force.box}<//>`;
}
