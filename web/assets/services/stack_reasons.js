// SPDX-License-Identifier: Apache-2.0
//
// Why a stack is not well: for each service, its warnings, its failure with its last lines, or what it waits for.
import { html } from '../lib.js';
import { useLive } from '../data.js';
import { said, t } from '../words.js';
import { Time } from '../parts/bits.js';
import { AppState, SandboxLinks, Waiting, appHref, nameOf, seconds, useQueueItem } from './bits.js';
import { isAppOutline } from './compare.js';
import { pathOf } from './data.js';
import { FailedCheck, LastLines, findFailedCheck } from './failures.js';
import { findFailure, isWell } from './stack_bits.js';

/** @typedef {import('./stack_bits.js').App} App */

/** @type {(reason: {declined: number}) => boolean} */
const hasDeclined = (reason) => reason.declined > 0;

/** @param {{app: App, failure: Record<string, any>}} props */
function Failed({ app, failure: { slaveId, taskId, state, message, timestamp, nodeName, host } }) {
  const hasRun = !isAppOutline(app) && slaveId && state !== 'TASK_ERROR';
  return html`<div><p class="failure-message">${said(message ?? '')}</p>
    <p class="under muted"><${Time} at=${seconds(timestamp)} /> ${host && html`<span>${t('on {0}', nodeName ?? host)}</span>`}
      ${hasRun && html`<${SandboxLinks} agent=${slaveId} task=${taskId} />`}</p></div>
    ${hasRun && html`<${LastLines} agent=${slaveId} task=${taskId} />`}`;
}

/** @param {{app: App}} props `app.state` is a key of the states in bits.js */
export function Reason({ app }) {
  const item = useQueueItem(app.id);
  const isOutline = isAppOutline(app);
  const { data } = useLive(isOutline ? null : pathOf(app.id), {}, { topics: [app.id, 'link'], keep: true }); // No list of apps has their warnings.
  /** @type {string[]} */
  const warnings = data?.warnings ?? [];
  const failure = !isWell(app.state) && findFailure(app);
  const unhealthy = app.tasks.find(findFailedCheck);
  const waits = item && (!failure || item.processedOffersSummary.rejectSummaryLastOffers.some(hasDeclined));
  if (!failure && !waits && !unhealthy && warnings.length === 0) return null;
  return html`<div class="card stack cause" data-service=${nameOf(app.id)}>
    <p class="under"><a href=${appHref(app.id)}><b>${nameOf(app.id)}</b></a> <${AppState} state=${app.state} /></p>
    ${warnings.map((text) => html`<p key=${text} class="problem">${said(text)}</p>`)}
    ${unhealthy && html`<${FailedCheck} task=${unhealthy} isOutline=${isOutline} />`}
    ${failure && html`<${Failed} app=${app} failure=${failure} />`}
    ${waits && html`<${Waiting} item=${item} />`}
  </div>`;
}
