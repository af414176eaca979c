// SPDX-License-Identifier: Apache-2.0
//
// Why an app or a pod fails: its failures with their times, and the last lines that its program wrote.
import { html, useEffect, useState, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { read, sizeOf, whyUnread } from '../files.js';
import { date } from '../format.js';
import { said, t } from '../words.js';
import { Section, TaskState, Time } from '../parts/bits.js';
import { EXECUTOR_NOTE, lines } from '../parts/text.js';
import { hasMaster, info } from './data.js';
import { SandboxLinks, sandboxPath, seconds } from './bits.js';

const TAIL = 8192; // bytes
const LINES_MAX = 8;

export async function tailOf(agent, path, signal, count = LINES_MAX) {
  const start = Math.max(0, await sizeOf(agent, path, signal) - TAIL);
  const { text } = await read(agent, path, start, TAIL, signal);
  const all = lines({ start: 0, text }).map((line) => line.parts.map((part) => part.text).join('').replace(EXECUTOR_NOTE, '').trimEnd());
  // The first line of a piece may be cut.
  return all.slice(start > 0 && all.length > 1 ? 1 : 0).filter((line) => line !== '').slice(-count);
}

/** They are read again when `since` changes. */
export function LastLines({ agent, task, since = '' }) {
  const path = useStore(info, () => info.get()?.frameworkId) && sandboxPath(task);
  const [state, setState] = useState(null);
  useEffect(() => {
    if (!path) return undefined;
    const controller = new AbortController();
    Promise.all(['stderr', 'stdout'].map((file) => tailOf(agent, `${path}/${file}`, controller.signal)))
      .then(([stderr, stdout]) => setState({ stderr, stdout }), (error) => !controller.signal.aborted && setState({ error }));
    return () => controller.abort();
  }, [agent, path, since]);
  if (!state) return null;
  if (state.error) return html`<p class="muted">${t('Its output cannot be read: {0}', whyUnread(state.error))}</p>`;
  const files = [[t('Its last errors'), state.stderr], [t('Its last output'), state.stdout]].filter(([, found]) => found.length > 0);
  if (files.length === 0) return html`<p class="muted">${t('The program wrote nothing.')}</p>`;
  return files.map(([title, found]) => html`<div key=${title}><p class="muted small">${title}</p>
    <pre class="command last-lines" tabindex="0">${found.join('\n')}</pre></div>`);
}

/** @type {(task: {healthCheckResults?: {alive: boolean, lastFailure?: string, lastFailureCause?: string}[]}) => Record<string, any> | undefined} */
export const findFailedCheck = (task) => task.healthCheckResults?.find((one) => !one.alive);

/** @param {{task: Record<string, any>, isOutline: boolean}} props A check writes to its task's errors. */
export function FailedCheck({ task, isOutline }) {
  const { lastFailure, lastFailureCause } = findFailedCheck(task) ?? {};
  return html`<p class="failure-message">${t('Its health check fails.')} ${said(lastFailureCause ?? '')}</p>
    ${!isOutline && html`<${LastLines} agent=${task.slaveId} task=${task.id} since=${lastFailure} />`}`;
}

/** `failures` are like an app's lastTaskFailure, the newest first. */
export function Failures({ failures, isOutline }) {
  const [newest, ...earlier] = failures;
  // A pod's history names no agent, but the master may know it.
  const isThere = useStore(hasMaster);
  const { data } = useLive(isThere && newest && newest.slaveId === undefined ? '/agent' : null, { task: newest?.taskId });
  if (!newest) return null;
  const last = { slaveId: data?.tasks[0]?.slave_id, ...newest };
  const links = (one) => !isOutline && html`<${SandboxLinks} agent=${one.slaveId} task=${one.taskId} />`;
  const hasRun = !isOutline && last.slaveId && last.state !== 'TASK_ERROR';
  return html`<${Section} id="failure" title=${t('Last failure')}><div class="card stack">
    <p class="under"><${TaskState} state=${last.state} /> <${Time} at=${seconds(last.timestamp)} /> <span class="muted">${date(seconds(last.timestamp))}</span>
      ${last.host && html`<span>${t('on {0}', last.nodeName ?? last.host)}</span>`} ${links(last)}</p>
    ${last.message && html`<p class="failure-message">${said(last.message)}</p>`}
    ${hasRun && html`<${LastLines} agent=${last.slaveId} task=${last.taskId} />`}
    ${earlier.length > 0 && html`<div id="earlier"><h3>${t('Earlier failures')}</h3><ul class="plain earlier">${earlier.map((one) => html`<li class="under" key=${one.taskId + one.timestamp}>
      <time datetime=${one.timestamp}>${date(seconds(one.timestamp))}</time> <${TaskState} state=${one.state} />
      <span class="failure-message">${said(one.message ?? '')}</span> <span class="muted">${one.nodeName ?? one.host}</span> ${links(one)}</li>`)}</ul></div>`}
  </div><//>`;
}
