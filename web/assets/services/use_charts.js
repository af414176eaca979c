// SPDX-License-Identifier: Apache-2.0
//
// Charts of the CPUs and the memory that an app or a stack uses. No daemon keeps their history, so the page
// collects it while it is in sight.
import { html, useEffect, useRef, useState } from '../lib.js';
import { MEASURE_MS } from '../data.js';
import { RESOURCES } from '../format.js';
import { t } from '../words.js';
import { Section } from '../parts/bits.js';
import { Chart } from '../parts/chart.js';
import { sumOf } from './use.js';

/**
 * @typedef {{cpus?: number, mem?: number}} Amounts
 * @typedef {[string, Amounts][]} Parts the use of each service or instance, by its name
 * @typedef {{at: number, parts: Map<string, Amounts>}} Sample
 */

const SLOTS = 81; // four minutes
const TOP_OF_PEAK = 1.25; // On the scale of what is reserved, a small use would be invisible.
const TOP_MIN = { cpus: 0.05, mem: 1 };
const NAMED_MAX = 6; // The chart has a colour for each, and one for all others.

/** @type {(parts: Parts) => Sample[]} */
function useSamples(parts) {
  const [samples, setSamples] = useState([]);
  const latest = useRef(parts);
  latest.current = parts;
  useEffect(() => {
    const take = (/** @type {Sample[]} */ former) => (document.hidden || former.length + latest.current.length === 0 ? []
      : [...former, { at: Date.now() / 1000, parts: new Map(latest.current) }].slice(-SLOTS));
    const timer = setInterval(() => setSamples(take), MEASURE_MS);
    return () => clearInterval(timer);
  }, []);
  return samples;
}

/** @param {{name: 'cpus' | 'mem', samples: Sample[], parts: Parts, reserved: number}} props */
function UseChart({ name, samples, parts, reserved }) {
  const { title, show } = RESOURCES[name];
  const names = [...new Set(samples.flatMap((sample) => [...sample.parts.keys()]))];
  const groups = names.slice(0, NAMED_MAX).map((one) => ({ label: one, members: [one] }));
  if (names.length > NAMED_MAX) groups.push({ label: t('{0} others', names.length - NAMED_MAX), members: names.slice(NAMED_MAX) });
  /** @type {(sample: Sample, members: string[]) => number} */
  const usedBy = (sample, members) => members.reduce((sum, one) => sum + (sample.parts.get(one)?.[name] ?? 0), 0);
  const series = groups.map(({ label, members }, i) => ({
    name: label, kind: `c${i}`, values: samples.map((one) => usedBy(one, members)),
  }));
  const now = /** @type {Amounts} */ (sumOf(parts.map(([, used]) => used)))[name];
  const peak = Math.max(now ?? 0, ...samples.map((one) => usedBy(one, names)));
  return html`<div class="card" id=${`use-${name}`}>
    <p><b>${title}</b> ${now === undefined ? '–' : t('{0} used now', show(now))}${' '}
      <span class="muted">${t('(peak {0}, reserved {1})', show(peak), show(reserved))}</span></p>
    <${Chart} label=${title} series=${series} total=${samples.map((one) => Math.max(reserved, usedBy(one, names)))} show=${show}
      newest=${samples.at(-1)?.at ?? Date.now() / 1000} interval=${MEASURE_MS / 1000} slots=${SLOTS}
      top=${Math.max(TOP_OF_PEAK * peak, TOP_MIN[name])} />
    <ul class="legend-row">${series.map((one) => html`<li key=${one.name} class=${one.kind}>${one.name}</li>`)}</ul>
  </div>`;
}

/** @param {{parts: Parts, apps: {cpus: number, mem: number, tasksRunning: number}[]}} props */
export function UseCharts({ parts, apps }) {
  const samples = useSamples(parts);
  if (samples.length === 0 && apps.every((app) => app.tasksRunning === 0)) return null;
  const reserved = (/** @type {'cpus' | 'mem'} */ name) => apps.reduce((sum, app) => sum + app[name] * app.tasksRunning, 0);
  return html`<${Section} id="use" title=${t('Use')} note=${t('Measured while this page is open.')}><div class="cards">
    <${UseChart} name="cpus" samples=${samples} parts=${parts} reserved=${reserved('cpus')} />
    <${UseChart} name="mem" samples=${samples} parts=${parts} reserved=${reserved('mem')} /></div><//>`;
}
