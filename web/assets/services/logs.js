// SPDX-License-Identifier: Apache-2.0
//
// The logs of a stack, an app or a job in one box, which follows them.
import { html, useEffect, useLayoutEffect, useRef, useState, useStore } from '../lib.js';
import { Refresher } from '../data.js';
import { whyUnread } from '../files.js';
import { t } from '../words.js';
import { nameOf, shortTask } from './bits.js';
import { hasMaster, info } from './data.js';
import { MergedLog } from './log_merge.js';
import { keepsFailing } from './stack_bits.js';

/**
 * @typedef {import('./log_merge.js').Source} Source
 * @typedef {import('./log_merge.js').Line} Line
 */

const EVERY_MS = 2000; // no event tells how a file grows
const SOURCES_MAX = 12; // each costs two requests in a round
const COLOURS = 6;
const END_PX = 30; // The box follows new lines while it is scrolled this near to its end.

/**
 * Its running instances, and the task that has ended last if that explains why one is missing.
 * @type {(app: Record<string, any>) => Source[]}
 */
export function sourcesOf(app) {
  const service = nameOf(app.id);
  /** @type {(task: string, agent: string, hasEnded: boolean) => Source} */
  const source = (task, agent, hasEnded) => ({ service, name: `${service}/${shortTask(task)}`, agent, task, hasEnded });
  /** @type {Record<string, any>[]} */
  const running = app.tasks.filter((/** @type {{state: string}} */ task) => /RUNNING|KILLING/.test(task.state));
  const last = app.runOnceState?.taskId ? app.runOnceState : app.lastTaskFailure;
  const hasLast = (running.length === 0 || keepsFailing(app)) && last?.slaveId && !['TASK_ERROR', 'pending'].includes(last.state);
  return [...running.map((task) => source(task.id, task.slaveId, false)), ...hasLast ? [source(last.taskId, last.slaveId, true)] : []];
}

/** @type {(sources: Source[]) => MergedLog} */
function useMergedLog(sources) {
  const [log] = useState(() => new MergedLog());
  const [, draw] = useState(0);
  const latest = useRef(sources);
  latest.current = sources;
  const isConnected = useStore(hasMaster);
  const canRead = Boolean(useStore(info)?.frameworkId) && isConnected;
  useEffect(() => {
    if (!canRead) return undefined;
    const redraw = () => draw((/** @type {number} */ n) => n + 1);
    const refresher = new Refresher([], (/** @type {AbortSignal} */ signal) => log.poll(latest.current, signal, redraw), EVERY_MS);
    return () => refresher.stop();
  }, [canRead]);
  return log;
}

/** @type {(parts: import('./log_merge.js').Part[]) => unknown} */
export const styled = (parts) => parts.map(({ text, style }) => (style ? html`<span class=${style}>${text}</span>` : text));

/** @param {{children: unknown}} props */
export function LogBox({ children }) {
  const box = useRef(null);
  const follows = useRef(true);
  useLayoutEffect(() => {
    if (follows.current) box.current.scrollTop = box.current.scrollHeight;
  });
  const onScroll = () => {
    follows.current = box.current.scrollHeight - box.current.scrollTop - box.current.clientHeight < END_PX;
  };
  return html`<div class="reader wraps logs" ref=${box} onScroll=${onScroll} tabindex="0" role="log" aria-live="off"
    aria-label=${t('Logs')}>${children}</div>`;
}

/** @param {{sources: Source[], hasNames?: boolean}} props */
export function Logs({ sources, hasNames = true }) {
  // Each service gets its first instance in, before any gets its second.
  const turnOf = (/** @type {Source} */ one) => sources.filter((other) => other.service === one.service).indexOf(one);
  const shown = sources.length <= SOURCES_MAX ? sources
    : sources.map((one) => ({ one, turn: turnOf(one) })).sort((a, b) => a.turn - b.turn).slice(0, SOURCES_MAX).map(({ one }) => one);
  const log = useMergedLog(shown);
  const tasks = [...log.tasks.keys()];
  const all = log.lines();
  const unread = shown.flatMap(({ name, task }) => {
    const error = log.tasks.get(task)?.error;
    return error ? [t('The output of {0} cannot be read: {1}', name, whyUnread(error))] : [];
  });
  const isRead = shown.every(({ task }) => log.tasks.get(task)?.files.stderr);
  const nothing = sources.length === 0 ? t('No instance runs') : isRead ? t('The program wrote nothing.') : '';
  /** @type {(line: Line) => unknown} */
  const draw = ({ key, source, parts }) => html`<div class="line" key=${key}>
    ${hasNames && html`<span class=${`source c${tasks.indexOf(source.task) % COLOURS}`}><span>${source.name}</span></span>`}
    <span>${parts ? styled(parts) : html`<i class="muted">${t('Some lines were skipped.')}</i>`}</span></div>`;
  return html`<${LogBox}>${all.map(draw)}${all.length === 0 && html`<p class="edge">${nothing}</p>`}<//>
    ${unread.map((text) => html`<p class="muted small">${text}</p>`)}
    ${shown.length < sources.length
      && html`<p class="muted small">${t('These are the logs of {0} of {1} instances.', shown.length, sources.length)}</p>`}`;
}
