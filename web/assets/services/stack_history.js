// SPDX-License-Identifier: Apache-2.0
//
// A stack's releases, the newest first. They are a list, since a table would cut their messages and reasons.
import { html } from '../lib.js';
import { said, t } from '../words.js';
import { Pill, Section, Time } from '../parts/bits.js';
import { nameOf, seconds } from './bits.js';
import { RollbackButton } from './stack_actions.js';
import { nameChange } from './stack_bits.js';

/**
 * @typedef {import('./stack_bits.js').Stack} Stack
 * @typedef {import('./stack_bits.js').Release} Release
 */

/** @type {Record<string, string>} */
const ACTIONS = {
  deploy: t('Deploy|release'), rollback: t('Rollback'), edit: t('Edit|release'), restart: t('Restart|release'), stop: t('Stop|release'),
  start: t('Start|release'), delete: t('Delete|release'),
};

/** @type {Record<string, [string, string]>} */
const OUTCOMES = {
  resolving: ['busy', t('Resolving images')], waiting: ['busy', t('Waiting')], deploying: ['busy', t('Deploying')],
  succeeded: ['good', t('Succeeded')], failed: ['bad', t('Failed')], superseded: ['quiet', t('Superseded')], refused: ['warn', t('Refused')],
};

/** @type {(release: Release) => string[]} what it has changed, and its ties to other releases */
const factsOf = ({ changes = [], restores, supersededBy, rolledBackBy }) => [
  ...changes.length > 0 ? [t('Services: {0}', changes.map(({ service, change }) => nameChange(service, change)).join(', '))] : [],
  ...restores ? [t('Returns to release {0}', restores)] : [],
  ...supersededBy ? [t('Superseded by release {0}', supersededBy)] : [],
  ...rolledBackBy ? [t('Rolled back by release {0}', rolledBackBy)] : [],
];

/** @param {{release: Release, children?: unknown}} props The children are its buttons. */
export function ReleaseRow({ release, children }) {
  const { number, action, state, version, author, message, reason, service, isCurrent, notes = [], warnings = [] } = release;
  const facts = factsOf(release);
  return html`<div class="release" data-number=${number}>
    <div class="under"><b class="number">${t('Release {0}', number)}</b> <span class="action">${ACTIONS[action] ?? action}</span>
      <span class="outcome"><${Pill} kind=${OUTCOMES[state]?.[0]}>${OUTCOMES[state]?.[1] ?? state}<//></span>
      ${isCurrent && html`<b class="current">${t('Current')}</b>`}
      ${author && html`<span class="author">${author}</span>`} <span class="muted"><${Time} at=${seconds(version)} /></span>
      <span class="edit-cell">${children}</span></div>
    ${message && html`<p class="message">${message}</p>`}
    ${state === 'waiting' && service && html`<p>${t('It waits for the one-time step {0}.', nameOf(service))}</p>`}
    ${reason && html`<p class="problem reason">${service && html`<b>${nameOf(service)}: </b>`}${said(reason)}</p>`}
    ${[...warnings, ...notes].map((text) => html`<p key=${text} class="muted small">${said(text)}</p>`)}
    ${facts.length > 0 && html`<p class="under muted small">${facts.map((text) => html`<span key=${text}>${text}</span>`)}</p>`}
  </div>`;
}

/** @param {{stack: Stack, mayChange: boolean}} props */
export const History = ({ stack, mayChange }) => html`<${Section} id="history" title=${t('History')} count=${stack.releases.length}>
  <div class="card">${stack.releases.map((one) => html`<${ReleaseRow} key=${one.number} release=${one}>
    ${mayChange && one.canRollBack && html`<${RollbackButton} stack=${stack} to=${one.number} />`}<//>`)}</div><//>`;
