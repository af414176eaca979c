// SPDX-License-Identifier: Apache-2.0
//
// A deployment: its steps, where it is, and what can be done about it.
import { html, useStore } from '../lib.js';
import { getJson } from '../data.js';
import { reader } from '../live.js';
import { t } from '../words.js';
import { AskButton } from '../parts/ask.js';
import { Time } from '../parts/bits.js';
import { call, store } from './data.js';
import { appHref, podHref, seconds } from './bits.js';

const ACTIONS = {
  StartApplication: t('Launch'), StopApplication: t('Delete'), ScaleApplication: t('Scale'), RestartApplication: t('Replace the instances of'),
  StartPod: t('Launch'), StopPod: t('Delete'), ScalePod: t('Scale'), RestartPod: t('Replace the instances of'),
};

const subjectOf = (action) => action.app ?? action.pod;
const namesOf = (deployment) => [...deployment.affectedApps, ...deployment.affectedPods ?? []].join(', ');
const readDeployment = async (id) => (await getJson('/v2/deployments?embed=created')).find((one) => one.id === id);

/** Its children, unless a member is known to be refused: the deployment has a pod, or another user's app. */
function ForOwners({ deployment, children }) {
  const owners = useStore(reader)?.owners;
  const apps = useStore(store, (state) => state.apps);
  const isOthers = deployment.affectedPods?.length > 0 || deployment.affectedApps.some((id) => apps?.has(id) && !owners?.includes(apps.get(id).user));
  return owners !== undefined && isOthers ? null : children;
}

/** The steps of a plan; `at` is the one under way, from 1 on, or null where none is. */
export function Steps({ steps, at = null, current = [] }) {
  const results = new Map(current.map((action) => [subjectOf(action), action.readinessCheckResults ?? []]));
  const stateOf = (i) => (at === null ? 'later' : i + 1 < at ? 'done' : i + 1 === at ? 'now' : 'later');
  const words = { done: t('Done'), now: t('Under way'), later: t('Later') };
  return html`<ol class="steps">${steps.map((step, i) => html`<li key=${i} class=${stateOf(i)} aria-current=${stateOf(i) === 'now' ? 'step' : undefined}>
    ${at !== null && html`<span class="sr">${words[stateOf(i)]}: </span>`}
    ${step.actions.map((action) => html`<span class="action" key=${subjectOf(action)}>${ACTIONS[action.action] ?? action.action} <a href=${action.pod ? podHref(action.pod) : appHref(action.app)}>${subjectOf(action)}</a>
      ${stateOf(i) === 'now' && (results.get(subjectOf(action)) ?? []).map((one) => html`<span class="muted" key=${one.taskId}> ${one.ready ? t('ready') : t('not ready yet')}</span>`)}</span>`)}
  </li>`)}</ol>`;
}

/** @type {(deployment?: Record<string, any>) => {id: string, replaced: number, instances: number}[]} */
const progressOf = (deployment) => (deployment?.currentActions ?? []).filter((action) => action.pause)
  .map((action) => ({ id: subjectOf(action), replaced: action.pause.replaced, instances: action.pause.instances }));

/** @type {(deployment: Record<string, any>) => import('../parts/ask.js').Subject} */
const pauseOf = (deployment) => ({
  known: progressOf(deployment), read: () => readDeployment(deployment.id).then(progressOf),
  say: (all) => all.map((one) => html`<p key=${one.id}>${one.id}: ${t('{0} of {1} instances are replaced.', one.replaced, one.instances)}</p>`),
});

/** A change in steps that waits for a time, or for somebody's word. */
function Pause({ deployment }) {
  const pauses = (deployment.currentActions ?? []).filter((action) => action.pause);
  if (pauses.length === 0) return null;
  return html`<div class="pause">${pauses.map(({ pause, ...action }) => html`<p key=${subjectOf(action)}><b>${t('{0} of {1} instances are replaced.', pause.replaced, pause.instances)}</b>${' '}
      ${pause.secondsLeft === undefined ? t('The rest waits until somebody says so.') : t('The rest follows in {0} s.', pause.secondsLeft)}</p>`)}
    <${ForOwners} deployment=${deployment}><${AskButton} key=${pauses.map(({ pause }) => pause.replaced).join()} text=${t('Continue')} title=${t('Go on with the change of {0}?', namesOf(deployment))}
      submit=${t('Continue')} subject=${pauseOf(deployment)} send=${() => call('POST', `/v2/deployments/${deployment.id}/continue`)}>
      <p>${t('The next part of the instances is replaced.')}</p><//><//></div>`;
}

/** @type {(deployment?: Record<string, any>) => Record<string, string[]>} Its steps also name what a forced change has taken from it since. */
function reachOf(deployment) {
  const all = [...deployment?.affectedApps ?? [], ...deployment?.affectedPods ?? []];
  const held = new Set(all);
  const actions = (deployment?.steps ?? []).flatMap((step) => step.actions).filter((one) => held.has(subjectOf(one)));
  const having = (pattern) => actions.filter(({ action }) => pattern.test(action)).map(subjectOf);
  return { all, made: deployment?.created ?? having(/^Start/), deleted: having(/^Stop/) };
}

const sayRollback = ({ all, made, deleted }) => html`
  ${deleted.length < all.length && html`<p>${t('The apps get their former definitions, and the new instances end. What still runs from before stays.')}${' '}
    ${t('An app that this change has made is deleted. If it has run on persistent volumes, it keeps them, and is only scaled to 0.')}</p>`}
  ${made.length > 0 && html`<p id="made" class="problem"><b>${t('These are new, so they end and are deleted: {0}', made.join(', '))}</b></p>`}
  ${deleted.length > 0 && html`<p id="deleted"><b>${t('These were deleted, and come back: {0}', deleted.join(', '))}</b>${' '}
    ${t('They keep the persistent volumes that are not destroyed yet.')}</p>`}`;

const sayStop = ({ all, deleted }) => html`
  ${deleted.length < all.length && html`<p>${t('Nothing is rolled back: the apps keep their new definitions, and instances of both may run.')}</p>`}
  ${deleted.length > 0 && html`<p id="deleted" class="problem"><b>${t('These stay deleted, and their persistent volumes are destroyed, with their data: {0}', deleted.join(', '))}</b></p>
    <p>${t('To keep what is left of them, roll back instead, and do so at once.')}</p>`}`;

export function TakeBack({ deployment, hasRollback = true }) {
  const what = namesOf(deployment);
  const reach = { known: reachOf(deployment), read: () => readDeployment(deployment.id).then(reachOf) };
  return html`${hasRollback && html`<${AskButton} text=${t('Roll back')} label=${t('Roll back the change of {0}', what)} title=${({ all }) => t('Roll back the change of {0}?', all.join(', ') || what)}
      submit=${t('Roll it back')} subject=${{ ...reach, say: sayRollback }} send=${() => call('DELETE', `/v2/deployments/${deployment.id}`)} />`}
    <${AskButton} text=${t('Stop here')} label=${t('Stop here: the change of {0}', what)} title=${({ all }) => t('Stop the change of {0} here?', all.join(', ') || what)}
      submit=${t('Stop here')} subject=${{ ...reach, say: sayStop }} send=${() => call('DELETE', `/v2/deployments/${deployment.id}?force=true`)} />`;
}

export const Deployment = ({ deployment, hasRollback = true }) => html`<div class="card deployment" data-id=${deployment.id}>
  <div class="deployment-head"><p><b>${t('Step {0} of {1}', deployment.currentStep, deployment.totalSteps)}</b> <span class="muted">${t('begun')} <${Time} at=${seconds(deployment.version)} /></span></p>
    <div class="agent-actions"><${ForOwners} deployment=${deployment}><${TakeBack} deployment=${deployment} hasRollback=${hasRollback} /><//></div></div>
  <${Steps} steps=${deployment.steps} at=${deployment.currentStep} current=${deployment.currentActions} />
  <${Pause} deployment=${deployment} />
</div>`;
