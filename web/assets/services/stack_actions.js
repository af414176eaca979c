// SPDX-License-Identifier: Apache-2.0
//
// The changes of a stack, each with its question. Each is one call below /v2/stacks, and the service decides what it does.
import { html, useState } from '../lib.js';
import { getJson } from '../data.js';
import { go } from '../router.js';
import { said, t } from '../words.js';
import { AskButton } from '../parts/ask.js';
import { ChangeButton, nameOf } from './bits.js';
import { Changes, Warnings, definitionOf } from './compare.js';
import { call } from './data.js';
import { Uploads, findUploads, removeUploads } from './group_delete.js';
import { nameChange, stackPath } from './stack_bits.js';

/**
 * @typedef {import('./stack_bits.js').App} App
 * @typedef {import('./stack_bits.js').Stack} Stack
 * @typedef {{id: string, before?: App, after?: App, imageDigestBefore?: string, imageDigestAfter?: string, skipsStep?: boolean}} PlanChange
 * @typedef {{id: string, before?: App, after?: App, skipsStep?: boolean}} Difference
 * @typedef {{differences: Difference[], warnings?: string[]}} Preview
 */

/** @type {(answer: {release: import('./stack_bits.js').Release}) => void} The service may refuse a release that it has recorded. */
function checkRelease({ release }) {
  if (release.state === 'refused') throw new Error(said(release.reason ?? ''));
}

/** @param {{stack: Stack, verb: string}} props The other properties are those of a ChangeButton. */
const ReleaseButton = ({ stack, verb, ...rest }) => html`<${ChangeButton} ...${rest} method="POST" path=${`${stackPath(stack.id)}/${verb}`}
  isChanging=${['resolving', 'waiting', 'deploying'].includes(stack.releases[0]?.state)} done=${checkRelease} />`;

// ---- rolling back ----

/** @type {(change: PlanChange) => Difference} */
const differenceOf = ({ id, before, after, imageDigestBefore, imageDigestAfter = imageDigestBefore, skipsStep }) => ({
  id, skipsStep,
  before: before && { ...definitionOf(before), imageDigest: imageDigestBefore },
  after: after && { ...definitionOf(after), imageDigest: imageDigestAfter },
});

/** @type {(path: string) => Promise<Preview>} It is forced, so that a release in progress does not hide it. */
async function readPreview(path) {
  const { changes = [], warnings } = await call('POST', `${path}&plan=true&embed=plan.changes&force=true`);
  return { differences: changes.map(differenceOf), warnings };
}

/** @param {Preview} preview */
const sayPreview = ({ differences, warnings }) => html`
  <p>${t('The services return to the definitions, files and images of that release. The data in volumes stays as it is.')}</p>
  <${Warnings} of=${warnings} />
  <div id="differences" class="stack">${differences.map(({ id, before, after, skipsStep }) => html`<div key=${id}>
    <h3>${nameChange(nameOf(id), before ? after ? 'changed' : 'deleted' : 'added')}</h3>
    ${skipsStep && html`<p class="muted">${t('This one-time step does not run again.')}</p>`}
    ${before && after && html`<${Changes} before=${before} after=${after} />`}</div>`)}
    ${differences.length === 0 && html`<p class="muted">${t('Both are the same.')}</p>`}</div>`;

/** @param {{stack: Stack, to: number}} props `to` is a release's number */
export function RollbackButton({ stack, to }) {
  const verb = `rollback?to=${to}`;
  const subject = { read: () => readPreview(`${stackPath(stack.id)}/${verb}`), say: sayPreview };
  return html`<${ReleaseButton} stack=${stack} verb=${verb} text=${t('Roll back')} label=${t('Roll back to release {0}', to)}
    title=${t('Roll {0} back to release {1}?', stack.id, to)} submit=${t('Roll it back')} subject=${subject} />`;
}

// ---- deleting ----

/** @typedef {{services: string[], volumes: string[], uploads: import('./group_delete.js').Secret[]}} Content */

/** @type {(id: string) => Promise<Content>} */
async function readContent(id) {
  const stack = await getJson(stackPath(id));
  return { services: stack.services, volumes: stack.volumes, uploads: await findUploads([stack]) };
}

/** @param {{stack: Stack}} props */
function DeleteButton({ stack }) {
  const [withVolumes, setWithVolumes] = useState(false);
  const say = (/** @type {Content} */ { services, volumes, uploads }) => html`
    <p id="group-apps">${t('These services end, and their definitions and history go: {0}', services.map(nameOf).join(', '))}</p>
    <${Uploads} of=${uploads} />
    ${volumes.length > 0 && html`${withVolumes
      ? html`<p id="lost-volumes" class="problem"><b>${t('These volumes are destroyed, with their data: {0}', volumes.join(', '))}</b></p>`
      : html`<p id="kept-volumes">${t('These volumes are kept: {0}', volumes.join(', '))}</p>`}
      <label class="check"><input type="checkbox" name="volumes" checked=${withVolumes}
        onChange=${(/** @type {{target: HTMLInputElement}} */ event) => setWithVolumes(event.target.checked)} /> ${t('Also destroy its volumes')}</label>`}`;
  const send = async (/** @type {Content} */ { uploads }) => {
    checkRelease(await call('DELETE', `${stackPath(stack.id)}?volumes=${withVolumes}`));
    await removeUploads(uploads);
    go('/');
  };
  return html`<${AskButton} text=${t('Delete')} title=${t('Delete {0}?', stack.id)} submit=${t('Delete this stack')}
    onOpen=${() => setWithVolumes(false)} subject=${{ read: () => readContent(stack.id), say }} send=${send} />`;
}

// ---- all of them ----

/** @param {{stack: Stack, hasStopped: boolean}} props With `hasStopped`, one of its services was stopped alone. */
export function StackActions({ stack, hasStopped }) {
  const { id, isStopped, rollbackTo } = stack;
  /** @type {(verb: string, text: string, title: string, effect: string) => unknown} */
  const button = (verb, text, title, effect) => html`<${ReleaseButton} key=${verb} stack=${stack} verb=${verb}
    text=${text} title=${title} submit=${text}><p>${effect}</p><//>`;
  return html`<div class="agent-actions">
    ${(isStopped || hasStopped) && button('start', t('Start|an app'), t('Start {0}?', id),
    t('The services start in the order of their dependencies, each with its former number of instances.'))}
    ${!isStopped && button('restart', t('Restart'), t('Restart {0}?', id),
    t('The services restart in the order of their dependencies. Each keeps its image. One-time steps run again.'))}
    ${!isStopped && button('stop', t('Stop'), t('Stop {0}?', id),
    t('All services stop, and those that depend on others do so first. Their definitions and volumes stay.'))}
    ${rollbackTo && html`<${RollbackButton} key=${rollbackTo} stack=${stack} to=${rollbackTo} />`}
    <${DeleteButton} stack=${stack} /></div>`;
}
