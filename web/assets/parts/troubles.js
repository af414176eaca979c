// SPDX-License-Identifier: Apache-2.0
//
// What is wrong, as `mesos status` lists it: the list on the home page, and its sum in the frame. Nothing is shown as well
// unless an answer has just said so.
import { createStore, html, useState, useStore } from '../lib.js';
import { link } from '../live.js';
import { poll } from '../poll.js';
import { href, seg } from '../router.js';
import { t, tn, troubleWords } from '../words.js';
import { Code, Time } from './bits.js';

/**
 * @typedef {{kind: string, severity: string, part: string, subject: string, id: string, since: number, text: string, remedy: string,
 *   command: string, values: string[], service?: string, node?: string, cause?: string, outage?: boolean}} Trouble
 * @typedef {Trouble & {effects: Trouble[]}} Problem a trouble with its effects, and with the worst severity among them
 * @typedef {{troubles: Trouble[], unknown: Trouble[], notes?: Trouble[], omitted: number, isPartial?: boolean, hides_work?: boolean}} List
 *   `isPartial`: only a service's own; `hides_work`: without the work that the reader may not see
 */

const FOLDED = 6; // so many are shown at first, and beyond them the first of each kind

const troubles = createStore({ data: null, error: null });

/** @type {() => boolean} whether the reader may not see all users' work */
export const useHidesWork = () => useStore(troubles, (/** @type {{data: List | null}} */ state) => Boolean(state.data?.hides_work));

/** @param {(signal: AbortSignal) => Promise<List>} ask */
export const watchTroubles = (ask) => poll(ask, troubles.set);

/** @type {Record<string, [string, string]>} */
const SEVERITIES = { critical: ['bad', t('Critical')], warning: ['warn', t('Warning')], unknown: ['quiet', t('Not known')] };

/** @type {Record<string, (subject: string, query: object) => string>} */
const PLACES = {
  master: () => href('/members'),
  service: () => href('/services'),
  agent: (subject) => href('/agents', { search: subject }),
  framework: (subject) => href('/frameworks', { search: subject }),
  app: (subject, query) => href(`/apps/${seg(subject)}`, query),
  job: (subject, query) => href(`/jobs/${seg(subject)}`, query),
  run: (subject, query) => href(`/runs/${seg(subject)}`, query),
  volume: (subject, query) => href(`/volumes/${seg(subject)}`, query),
};

// Their part is `app`, but their subject is a volume.
const OF_VOLUMES = ['volume_undecided', 'volume_missing', 'volume_missing_restorable', 'volume_move_stuck'];

/** @type {(trouble: Trouble) => boolean} */
const isOfWork = ({ part }) => ['app', 'job', 'run'].includes(part);

/**
 * Puts effects into their causes, and outages above the troubles of work, as `mesos status` does.
 * @param {List} list
 * @returns {Problem[]}
 */
function groupByCause(list) {
  const all = [...list.troubles, ...list.unknown];
  const ids = new Set(all.map((one) => one.id));
  const problems = all.filter((one) => !ids.has(one.cause ?? '')).map((one) => {
    const effects = all.filter((other) => other.cause === one.id);
    return { ...one, effects, severity: effects[0]?.severity === 'critical' ? 'critical' : one.severity };
  });
  const rest = problems.splice(Math.max(problems.findIndex(isOfWork), 0));
  return rest.some(isOfWork) ? [...problems, ...rest.filter((one) => one.outage), ...rest.filter((one) => !one.outage)] : rest;
}

/** @param {List} list */
function sumUp(list) {
  const count = groupByCause(list).filter((one) => one.severity !== 'unknown').length + list.omitted;
  const text = list.isPartial ? tn(count, 'At least {0} problem', 'At least {0} problems') : tn(count, '{0} problem', '{0} problems');
  if (count > 0) return { kind: SEVERITIES[list.troubles[0]?.severity]?.[0] ?? 'warn', text };
  if (list.unknown.length > 0) return { kind: 'warn', text: t('Not all is known') };
  if (list.isPartial) return { kind: 'quiet', text: t('Status') };
  if (list.notes?.length) return { kind: 'quiet', text: t('Instances are starting'), isWell: true };
  return list.hides_work ? { kind: 'quiet', text: t('Your part is well'), isWell: true } : { kind: 'good', text: t('All is well'), isWell: true };
}

/** The list and its sum; null until the first answer. */
function useTroubles() {
  const { data, error } = useStore(troubles);
  const isLive = useStore(link, (state) => state.kind === 'live');
  if (!data && !error) return null;
  const sum = data && sumUp(data);
  const isVouched = sum && (isLive || !sum.isWell);
  return { list: /** @type {List | null} */ (data), error, ...(isVouched ? sum : { kind: 'warn', text: t('Status not known') }) };
}

export function TroubleBadge() {
  const state = useTroubles();
  return state && html`<a id="trouble-badge" class=${`badge pill ${state.kind}`} href=${href('/cluster')}>${state.text}</a>`;
}

/** @type {(text: string) => unknown[]} what stands between backticks becomes code */
const withCode = (text) => text.split(/`([^`]+)`/).map((piece, i) => (i % 2 ? html`<code>${piece}</code>` : piece));

/** @type {(trouble: Trouble) => string} where a command of the system belongs, as `mesos status` says it */
function machineOf({ command, part, subject }) {
  if (command.startsWith('mesos ')) return '';
  const host = subject.replace(/:\d+$/, '');
  const isHost = part === 'agent' || (['master', 'service'].includes(part) && host !== subject);
  return isHost ? t('On {0}:', host) : t('On its node:');
}

/**
 * The trouble's text, as a link to its page. With `isCause`, an outage stands under the name of its node.
 * @param {{trouble: Trouble, isCause?: boolean}} props
 */
function Statement({ trouble, isCause }) {
  const [words] = troubleWords(trouble);
  const text = isCause && trouble.outage && trouble.node && trouble.node !== trouble.subject ? t('Node {0}: {1}', trouble.node, words) : words;
  const to = PLACES[OF_VOLUMES.includes(trouble.kind) ? 'volume' : trouble.part]?.(trouble.subject, { service: /@service\/([^@]+)$/.exec(trouble.id)?.[1] });
  return to ? html`<a href=${to}>${text}</a>` : text;
}

/** @param {{trouble: Problem}} props */
function Item({ trouble }) {
  const [kind, name] = SEVERITIES[trouble.severity] ?? SEVERITIES.warning;
  const [, remedy] = troubleWords(trouble);
  return html`<li class=${kind} data-kind=${trouble.kind}>
    <p class="trouble-when"><span class=${`pill ${kind}`}>${name}</span> <span class="muted"><${Time} at=${trouble.since / 1000} /></span></p>
    <div><p class="trouble-text"><${Statement} trouble=${trouble} isCause /></p>
      ${trouble.effects.map((one) => html`<p key=${one.id} class="trouble-effect" data-effect=${one.kind}><${Statement} trouble=${one} /></p>`)}
      <p class="muted">${withCode(remedy)} <a class="trouble-manual" href=${href('/manual', { problem: trouble.kind })}>${t('Manual')}</a></p></div>
    ${trouble.command && html`<p class="trouble-command"><span class="muted">${machineOf(trouble)}</span> <${Code}>${trouble.command}<//></p>`}
  </li>`;
}

/** @param {{isQuiet?: boolean}} props `isQuiet`: it draws nothing if it has nothing to list */
export function Troubles({ isQuiet }) {
  const state = useTroubles();
  const [isOpen, setOpen] = useState(false);
  const all = state?.list ? groupByCause(state.list) : [];
  if (isQuiet && all.length === 0) return null;
  if (!state) return html`<div class="card troubles"><p class="trouble-sum muted" role="status">${t('Loading')}</p></div>`;
  const first = all.filter((one, i) => i < FOLDED || all.findIndex((other) => other.kind === one.kind) === i);
  const isFolded = !isOpen && all.length > first.length + 1;
  const omitted = state.list?.omitted ?? 0;
  return html`<section id="troubles" class=${`card troubles ${state.kind}`} aria-labelledby="troubles-title">
    <header class="trouble-sum"><h2 id="troubles-title" class=${`pill ${state.kind}`} aria-live="polite">${state.text}</h2>
      <p class="muted">${state.error?.message ?? (state.kind === 'good' && t('No daemon, node, app or job has a problem.'))}
        ${state.list?.hides_work && t('This covers the cluster and your work. The problems of other users’ work are not shown to you.')}</p>
      <p class="muted small">${t('The same in a terminal:')} <code>mesos status</code></p></header>
    ${all.length > 0 && html`<ul class="plain">${(isFolded ? first : all).map((one) => html`<${Item} key=${one.id} trouble=${one} />`)}</ul>`}
    ${isFolded && html`<p class="trouble-more"><button type="button" class="link" onClick=${() => setOpen(true)}>${t('Show {0} more', all.length - first.length)}</button></p>`}
    ${!isFolded && omitted > 0 && html`<p class="trouble-more muted">${tn(omitted, '{0} more of these kinds is not listed.', '{0} more of these kinds are not listed.')}</p>`}
  </section>`;
}
