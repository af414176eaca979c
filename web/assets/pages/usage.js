// SPDX-License-Identifier: Apache-2.0
//
// Who used how much in one month: the sums of /usage, by day and by one thing that the reader chooses.
import { html } from '../lib.js';
import { href } from '../router.js';
import { useLive } from '../data.js';
import { DataTable } from '../parts/table.js';
import { Empty, Failure, PageHead, Section, Skeleton } from '../parts/bits.js';
import { megabytes, number, percent } from '../format.js';
import { LOCALE, t, tn } from '../words.js';

const TASK_CPU_HOURS_MIN = 0.01 / 3600; // tasks that held less on average were too short for a share, as in `mesos usage`
/** @type {(row: Record<string, any>) => boolean} */
const hasShare = (row) => row.measured_cpu_hours > 0 && row.measured_cpu_hours >= TASK_CPU_HOURS_MIN * row.tasks;

const GROUPS = { role: t('Role'), user: t('User'), account: t('Account'), framework: t('Framework'), node: t('Node'), state: t('State') };
const EVERY_MS = 60000;
const DAY_MS = 86400000;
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

function Days({ month, rows }) {
  const byDay = new Map(rows.map((row) => [row.keys[0], row]));
  const most = Math.max(...rows.map((row) => row.cpu_hours), 0);
  const days = Array.from({ length: (begin(month, 1) - begin(month)) / DAY_MS }, (_, i) => dayOf(+begin(month) + i * DAY_MS));
  return html`<ol class="days">${days.map((day, i) => {
    const row = byDay.get(day) ?? { cpu_hours: 0, tasks: 0 };
    const text = t('{0}: {1} CPU hours, {2} ended', day, number(row.cpu_hours, 2), tasks(row.tasks));
    return html`<li key=${day} title=${text}><span class="bar" role="img" aria-label=${text}>
      <i style=${{ height: `${most > 0 ? (100 * row.cpu_hours) / most : 0}%` }}></i></span><span aria-hidden="true">${i + 1}</span></li>`;
  })}</ol>`;
}

export default function Usage({ query }) {
  const current = dayOf(Date.now()).slice(0, 7);
  const month = /^[2-4]\d{3}-(0[1-9]|1[0-2])$/.test(query.month ?? '') ? query.month : current;
  const by = Object.hasOwn(GROUPS, query.by ?? '') ? query.by : 'role';
  const period = { since: begin(month) / 1000, until: begin(month, 1) / 1000 };
  const days = useLive('/usage', { by: 'day', ...period }, { every: EVERY_MS });
  const sums = useLive('/usage', { by, ...period }, { every: EVERY_MS });
  const failed = [days, sums].find((one) => one.error);
  const step = (offset) => html`<a href=${href('/usage', { by, month: dayOf(begin(month, offset)).slice(0, 7) })}>${monthName.format(begin(month, offset))}</a>`;
  const head = html`<${PageHead} title=${t('Usage in {0}', monthName.format(begin(month)))}>
    <p class="muted">${t('Running and ended tasks, in days of UTC.')} ${t('Before: {0}.', step(-1))} ${month < current && t('After: {0}.', step(1))}</p><//>`;
  if (failed) return html`${head}<${Failure} error=${failed.error} retry=${failed.reload} />`;
  if (days.isLoading || sums.isLoading) return html`${head}<${Skeleton} lines=${6} />`;

  const rows = (sums.data.rows ?? []).map((row) => ({ running: 0, used_gpu_hours: 0, measured_gpu_hours: 0, ...row, id: row.keys[0] }));
  const total = (key) => rows.reduce((sum, row) => sum + row[key], 0);
  const choices = html`<nav class="groups" aria-label=${t('Group by')}>${Object.entries(GROUPS).map(([key, title]) => html`
    <a key=${key} href=${href('/usage', { by: key, month })} aria-current=${key === by ? 'true' : null}>${title}</a>`)}</nav>`;
  return html`${head}
    ${(sums.data.missing ?? []).map((text) => html`<p key=${text} class="failure" role="alert">${t('The tasks of one master are missing.')} ${text}</p>`)}
    ${rows.length === 0 ? html`<${Empty} title=${t('No task ran in this month')}>${t('A task is counted here from its start.')}<//>` : html`
      <${Section} id="days" title=${t('CPU hours by day')} note=${t('{0} in all, asked for by {1}', number(total('cpu_hours'), 2), tasks(total('tasks') + total('running')))}>
        <${Days} month=${month} rows=${days.data.rows ?? []} /><//>
      <${Section} id="sums" title=${t('By {0}', GROUPS[by].toLowerCase())} actions=${choices} flat>
        <${DataTable} key=${by} label=${t('Usage')} rows=${rows} sort="cpu_hours" order="desc" search=${false}
          columns=${[{ key: 'id', title: GROUPS[by], sort: (row) => row.id, cell: (row) => row.id || '–' }, ...figures, ...(total('measured_gpu_hours') > 0 ? [gpuUse] : [])]} /><//>`}`;
}
