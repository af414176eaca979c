// SPDX-License-Identifier: Apache-2.0
//
// Who used how much in a month, or in a range of days: the sums of /usage, by day and by one thing that the reader chooses.
import { html, useState } from '../lib.js';
import { go, href } from '../router.js';
import { useLive } from '../data.js';
import { DataTable } from '../parts/table.js';
import { Empty, Failure, PageHead, Section, Skeleton } from '../parts/bits.js';
import { megabytes, number, percent } from '../format.js';
import { LOCALE, t, tn } from '../words.js';

const TASK_CPU_HOURS_MIN = 0.01 / 3600; // tasks that held less on average were too short for a share, as in `mesos usage`
/** @type {(row: Record<string, any>) => boolean} */
const hasShare = (row) => row.measured_cpu_hours > 0 && row.measured_cpu_hours >= TASK_CPU_HOURS_MIN * row.tasks;

const GROUPS = { user: t('User'), role: t('Role'), account: t('Account'), framework: t('Framework'), node: t('Node'), state: t('State') };
const EVERY_MS = 60000;
const DAY_MS = 86400000;
const BARS_MAX = 62; // a longer period has no chart
const monthName = new Intl.DateTimeFormat(LOCALE, { month: 'long', year: 'numeric', timeZone: 'UTC' });

const figure = (key, title, hide, cell = (row) => number(row[key], 2)) => ({
  key, title, sort: (row) => row[key], descends: true, align: 'end', width: '8rem', phone: '5.5rem', hide, cell,
});
const figures = [
  figure('tasks', t('Ended|tasks')), figure('failed', t('Failed|tasks'), 'phone'), figure('running', t('Running'), 'narrow'), figure('cpu_hours', t('CPU hours')),
  figure('used_cpu_hours', t('Used'), 'phone', (row) => (hasShare(row) ? percent(row.used_cpu_hours, row.measured_cpu_hours) : '–')),
  figure('gpu_hours', t('GPU hours'), 'narrow'), figure('mem_gb_hours', t('GB hours'), 'narrow'),
  figure('peak_mem_mb', t('Peak memory'), 'narrow', (row) => (row.peak_mem_mb > 0 ? megabytes(row.peak_mem_mb) : '–')),
];
const gpuUse = figure('used_gpu_hours', t('GPUs busy'), 'narrow', (row) => (row.measured_gpu_hours > 0 ? percent(row.used_gpu_hours, row.measured_gpu_hours) : '–'));

/** The first moment of the month "2026-12", or of one that lies `offset` months from it. */
const begin = (month, offset = 0) => new Date(Date.UTC(Number(month.slice(0, 4)), Number(month.slice(5)) - 1 + offset));
const dayOf = (time) => new Date(time).toISOString().slice(0, 10);

const tasks = (count) => tn(count, '{0} task', '{0} tasks');

const isDay = (text) => /^[2-4]\d{3}-\d\d-\d\d$/.test(text ?? '') && !Number.isNaN(Date.parse(text));

/** The period that the address names: the days `from` and `to`, both included, or else a month. `until` is the moment after it. */
function periodOf({ from, to, month: named }, current) {
  if (isDay(from) && isDay(to) && from <= to) return { query: { from, to }, since: Date.parse(from), until: Date.parse(to) + DAY_MS };
  const month = /^[2-4]\d{3}-(0[1-9]|1[0-2])$/.test(named ?? '') ? named : current;
  return { query: { month }, since: +begin(month), until: +begin(month, 1) };
}

function Range({ by, since, until }) {
  const [from, setFrom] = useState(dayOf(since));
  const [to, setTo] = useState(dayOf(until - DAY_MS));
  const show = (event) => {
    event.preventDefault();
    go('/usage', { by, from, to });
  };
  return html`<form class="range" onSubmit=${show}>
    <label>${t('From')} <input type="date" name="from" required min="2000-01-01" value=${from} onInput=${(event) => setFrom(event.target.value)} /></label>
    <label>${t('Until')} <input type="date" name="to" required min=${from} max="4999-12-31" value=${to} onInput=${(event) => setTo(event.target.value)} /></label>
    <button type="submit">${t('Show these days')}</button>
    <a id="last-week" href=${href('/usage', { by, from: dayOf(Date.now() - 6 * DAY_MS), to: dayOf(Date.now()) })}>${t('The last 7 days')}</a></form>`;
}

function Days({ since, until, rows }) {
  const byDay = new Map(rows.map((row) => [row.keys[0], row]));
  const most = Math.max(...rows.map((row) => row.cpu_hours), 0);
  const days = Array.from({ length: (until - since) / DAY_MS }, (_, i) => dayOf(since + i * DAY_MS));
  return html`<ol class="days">${days.map((day) => {
    const row = byDay.get(day) ?? { cpu_hours: 0, tasks: 0 };
    const text = t('{0}: {1} CPU hours, {2} ended', day, number(row.cpu_hours, 2), tasks(row.tasks));
    return html`<li key=${day} title=${text}><span class="bar" role="img" aria-label=${text}>
      <i style=${{ height: `${most > 0 ? (100 * row.cpu_hours) / most : 0}%` }}></i></span><span aria-hidden="true">${Number(day.slice(8))}</span></li>`;
  })}</ol>`;
}

export default function Usage({ query }) {
  const current = dayOf(Date.now()).slice(0, 7);
  const { query: chosen, since, until } = periodOf(query, current);
  const month = dayOf(since).slice(0, 7);
  const by = Object.hasOwn(GROUPS, query.by ?? '') ? query.by : 'user';
  const period = { since: since / 1000, until: until / 1000 };
  const days = useLive('/usage', { by: 'day', ...period }, { every: EVERY_MS });
  const sums = useLive('/usage', { by, ...period }, { every: EVERY_MS });
  const failed = [days, sums].find((one) => one.error);
  const step = (offset) => html`<a href=${href('/usage', { by, month: dayOf(begin(month, offset)).slice(0, 7) })}>${monthName.format(begin(month, offset))}</a>`;
  const title = chosen.month ? t('Usage in {0}', monthName.format(since)) : t('Usage from {0} to {1}', chosen.from, chosen.to);
  const head = html`<${PageHead} title=${title}>
    <p class="muted">${t('Running and ended tasks, in days of UTC.')} ${t('Before: {0}.', step(-1))} ${month < current && t('After: {0}.', step(1))}</p>
    <${Range} key=${`${since} ${until}`} by=${by} since=${since} until=${until} /><//>`;
  if (failed) return html`${head}<${Failure} error=${failed.error} retry=${failed.reload} />`;
  if (days.isLoading || sums.isLoading) return html`${head}<${Skeleton} lines=${6} />`;

  const rows = (sums.data.rows ?? []).map((row) => ({ running: 0, used_gpu_hours: 0, measured_gpu_hours: 0, ...row, id: row.keys[0] }));
  const total = (key) => rows.reduce((sum, row) => sum + row[key], 0);
  const choices = html`<nav class="groups" aria-label=${t('Group by')}>${Object.entries(GROUPS).map(([key, name]) => html`
    <a key=${key} href=${href('/usage', { by: key, ...chosen })} aria-current=${key === by ? 'true' : null}>${name}</a>`)}</nav>`;
  return html`${head}
    ${(sums.data.missing ?? []).map((text) => html`<p key=${text} class="failure" role="alert">${t('The tasks of one master are missing.')} ${text}</p>`)}
    ${rows.length === 0 ? html`<${Empty} title=${t('No task ran in this period')}>${t('A task is counted here from its start.')}<//>` : html`
      <${Section} id="days" title=${t('CPU hours by day')} note=${t('{0} in all, asked for by {1}', number(total('cpu_hours'), 2), tasks(total('tasks') + total('running')))}>
        ${until - since <= BARS_MAX * DAY_MS ? html`<${Days} since=${since} until=${until} rows=${days.data.rows ?? []} />`
    : html`<p class="muted">${t('The chart needs a period of at most {0} days.', BARS_MAX)}</p>`}<//>
      <${Section} id="sums" title=${t('By {0}', GROUPS[by].toLowerCase())} actions=${choices} flat>
        <${DataTable} key=${by} label=${t('Usage')} rows=${rows} sort="cpu_hours" order="desc" search=${false}
          columns=${[{ key: 'id', title: GROUPS[by], sort: (row) => row.id, cell: (row) => row.id || '–' }, ...figures, ...(total('measured_gpu_hours') > 0 ? [gpuUse] : [])]} /><//>`}`;
}
