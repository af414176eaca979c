// SPDX-License-Identifier: Apache-2.0
//
// Definitions: what an answer has beside them, and what changed from one to another.
import { html } from '../lib.js';
import { said, t } from '../words.js';

const OTHERS = new Set(['version', 'versionInfo', 'tasks', 'tasksStaged', 'tasksRunning', 'tasksHealthy', 'tasksUnhealthy', 'deployments',
  'lastTaskFailure', 'earlierTaskFailures', 'taskStats', 'readinessCheckResults', 'ingressState', 'runOnceState',
  'exitState', 'instancesBeforeStop', 'scheduleState']);

/** An app as it was defined, from an answer about it. */
export const definitionOf = (app) => Object.fromEntries(Object.entries(app).filter(([name]) => !OTHERS.has(name)));

const isTree = (value) => typeof value === 'object' && value !== null && Object.keys(value).length > 0;
const text = (value) => (value === undefined ? '' : typeof value === 'string' ? value : JSON.stringify(value));

/** A definition as [[path, value]], one for each value that has no parts. */
export function flatten(value, path = '') {
  if (!isTree(value)) return [[path, value]];
  return Object.entries(value).flatMap(([key, one]) => flatten(one, Array.isArray(value) ? `${path}[${key}]` : path ? `${path}.${key}` : key));
}

/** [{path, before, after}], the values as text or undefined. */
export function compare(before, after) {
  const old = new Map(isTree(before) ? flatten(before) : []);
  const now = new Map(isTree(after) ? flatten(after) : []);
  return [...new Set([...old.keys(), ...now.keys()])]
    .filter((path) => JSON.stringify(old.get(path)) !== JSON.stringify(now.get(path)))
    .map((path) => ({ path, before: old.get(path), after: now.get(path) }));
}

/** What changes, a value a line; colour is not the only sign. */
export function Changes({ before, after }) {
  const changes = compare(before, after);
  if (changes.length === 0) return html`<p class="muted">${t('Both are the same.')}</p>`;
  return html`<dl class="changes">${changes.map((one) => html`<div key=${one.path}><dt><code>${one.path}</code></dt>
    ${one.before !== undefined && html`<dd class="before"><span class="sr">${t('Before')}: </span><del>${text(one.before)}</del></dd>`}
    ${one.after !== undefined ? html`<dd class="after"><span class="sr">${t('After')}: </span><ins>${text(one.after)}</ins></dd>`
    : html`<dd class="muted">${t('left to its default')}</dd>`}</div>`)}</dl>`;
}

/** What was changed since an editor was opened with `first`, and the box that allows to overwrite it. */
export const Newer = ({ first, present }) => compare(first, present).length > 0 && html`<div id="newer" class="stack">
  <p class="problem" role="alert">${t('This was changed after you began to edit. Your definition would overwrite it:')}</p>
  <${Changes} before=${first} after=${present} />
  <label class="check"><input type="checkbox" required /> ${t('Yes, overwrite these changes')}</label></div>`;

/** Pairs from `flatten`, a value a line. */
export const Values = ({ of }) => html`<dl class="changes">${of.map(([path, value]) => html`<div key=${path}>
  <dt><code>${path}</code></dt><dd>${text(value)}</dd></div>`)}</dl>`;

/** A whole definition, a value a line. An outline's empty lists and objects are hidden ones, so they are left out. */
export const Definition = ({ of, isOutline }) => html`
  ${isOutline && html`<p id="outline" class="muted">${t('You see only the outline of another user’s work. Its commands, variables and other settings are hidden.')}</p>`}
  <${Values} of=${flatten(of).filter(([, value]) => !isOutline || typeof value !== 'object')} />`;

// Each whole definition has these fields, and no outline has.
export const isAppOutline = (app) => app.killSelection === undefined;
export const isPodOutline = (pod) => pod.scheduling?.killSelection === undefined;
export const isJobOutline = (job) => job.run.maxLaunchDelay === undefined;

/** What the service accepted in a definition, but ignores or cannot do: misspelt fields, for example. */
export const Warnings = ({ of }) => of?.length > 0 && html`<ul id="warnings" class="card problems" role="status">
  ${of.map((text) => html`<li key=${text} class="problem">${said(text)}</li>`)}</ul>`;
