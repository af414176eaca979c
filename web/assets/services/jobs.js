// SPDX-License-Identifier: Apache-2.0
//
// Jobs: programs that run to their end, by a schedule or when somebody says so.
import { html, useMemo } from '../lib.js';
import { getJson, useLive } from '../data.js';
import { href, seg } from '../router.js';
import { number } from '../format.js';
import { t } from '../words.js';
import { AskButton, hasAll, isSame } from '../parts/ask.js';
import { DataTable } from '../parts/table.js';
import { measuredColumns } from '../parts/measured.js';
import { Code, PageHead, Pill, Time } from '../parts/bits.js';
import { call } from './data.js';
import { DefinitionButton, ForOwner, seconds } from './bits.js';
import { mineFirst, useOwnersKey } from './owners.js';
import { keyOfJob, sumOf, useSums } from './use.js';

const EXAMPLE = { id: 'report', run: { cmd: 'date', cpus: 0.1, mem: 32, disk: 0 }, schedules: [{ id: 'daily', cron: '0 3 * * *', enabled: true }] };

export const jobHref = (id) => href(`/jobs/${seg(id)}`);
export const jobPath = (id) => `/v1/jobs/${seg(id)}`;

/** @type {(id: string) => Promise<{definition: Record<string, any>, runs: string[], history: object}>} A job has no version, so all of its definition counts. */
async function readJob(id) {
  const { activeRuns, historySummary, schedules, ...rest } = await getJson(`${jobPath(id)}?embed=activeRuns&embed=historySummary`);
  return { definition: { ...rest, schedules: schedules.map((one) => ({ ...one, nextRunAt: null })) }, runs: activeRuns.map((run) => run.id), history: historySummary };
}

const coversJob = (shown, present) => isSame(shown.definition, present.definition) && hasAll(shown.runs, present.runs);

const hasRun = (shown, present) => !hasAll(shown.runs, present.runs) || !isSame(shown.history, present.history);

const Program = ({ of: { cmd, args, docker, container } }) => html`<p><${Code}>${cmd ?? args?.join(' ') ?? (docker ?? container?.docker)?.image}<//></p>`;

/** @type {(id: string) => import('../parts/ask.js').Subject} */
export const deletionOfJob = (id) => ({
  read: () => readJob(id),
  covers: coversJob,
  say: ({ definition, runs }) => html`<${Program} of=${definition.run} /><p>${t('Its definition and its history go.')}</p>
    ${runs.length > 0 ? html`<p id="active-runs" class="problem"><b>${t('These runs are stopped: {0}', runs.join(', '))}</b></p>` : html`<p>${t('No run is active.')}</p>`}`,
});

/** @type {(id: string) => import('../parts/ask.js').Subject} what a run of the job would start */
const startOf = (id) => ({
  read: async () => {
    const [job, all] = await Promise.all([readJob(id), getJson('/v1/jobs')]);
    return { ...job, followers: all.filter((one) => one.dependencies?.some((parent) => parent.id === id)).map((one) => one.id).sort() };
  },
  covers: (shown, present) => coversJob(shown, present) && !hasRun(shown, present) && hasAll(shown.followers, present.followers),
  tellChange: (shown, present) => hasRun(shown, present) && t('A run has begun or ended meanwhile, perhaps by an earlier click. Confirm only if you want one more.'),
  say: ({ definition, runs, history, followers }) => html`<${Program} of=${definition.run} />
    <p id="last-run">${t('Last run')}: <${Last} of=${history} /></p>
    ${runs.length > 0 && html`<p id="active-runs" class="problem"><b>${t('It runs beside these active runs: {0}', runs.join(', '))}</b></p>`}
    ${followers.length > 0 && html`<p id="followers">${t('These jobs follow it, and may start after it: {0}', followers.join(', '))}</p>`}`,
});

export const RunNow = ({ job: { id }, done }) => html`<${AskButton} text=${t('Run now')} label=${t('Run now: {0}', id)} title=${t('Run {0} now?', id)} submit=${t('Run it')}
  subject=${startOf(id)} send=${() => call('POST', `${jobPath(id)}/runs`).then(done)}><p>${t('It runs once, whatever its schedule says.')}</p><//>`;

/** How it went last. */
export function Last({ of }) {
  const good = seconds(of?.lastSuccessAt);
  const bad = seconds(of?.lastFailureAt);
  if (!good && !bad) return html`<span class="muted">–</span>`;
  return html`<${Pill} kind=${good > bad ? 'good' : 'bad'}><${Time} at=${Math.max(good, bad)} /><//>`;
}

/** A schedule is read in its own time zone, which need not be the reader's. */
export const Schedule = ({ of }) => html`<code>${of.cron}</code> <span class="muted">${of.timezone ?? 'UTC'}${of.enabled === false && `, ${t('off')}`}</span>`;
Schedule.isSearched = true;

/** @type {(schedule?: {enabled?: boolean, nextRunAt?: string}) => number} 0: none. The API gives a time for a disabled schedule too. */
export const nextRunOf = (schedule) => (schedule?.enabled === false ? 0 : seconds(schedule?.nextRunAt));

export const usedByRun = (sums, job, run) => sums.get(`${keyOfJob(job)}_${run.id}`);

/** @type {(job: {activeRuns?: {status: string, tasks?: {completedAt?: string}[]}[]}) => number} */
const countRunning = (job) => job.activeRuns?.filter((run) => run.status === 'ACTIVE' && !run.tasks?.at(-1)?.completedAt).length ?? 0;

const columns = (reload) => [
  { key: 'id', title: t('Job'), sort: (job) => mineFirst(job.run.user, job.id), width: '20%', hint: (job) => job.description ?? job.id, cell: (job) => job.id },
  { key: 'cron', title: t('Schedule'), width: '20%', hide: 'phone', sort: (job) => job.schedules?.[0]?.cron ?? '',
    cell: (job) => (job.schedules?.[0] ? html`<${Schedule} of=${job.schedules[0]} />` : html`<span class="muted">${t('none')}</span>`) },
  { key: 'next', title: t('Next run'), width: '12.5rem', hide: 'phone', sort: (job) => nextRunOf(job.schedules?.[0]), cell: (job) => html`<${Moment} at=${nextRunOf(job.schedules?.[0])} />` },
  { key: 'last', title: t('Last run'), width: '10rem', hide: 'phone', descends: true, sort: (job) => Math.max(seconds(job.historySummary?.lastSuccessAt), seconds(job.historySummary?.lastFailureAt)),
    cell: (job) => html`<${Last} of=${job.historySummary} />` },
  { key: 'active', title: t('Running'), width: '7rem', align: 'end', hide: 'phone', sort: countRunning, cell: (job) => number(countRunning(job)) },
  ...measuredColumns(undefined, []),
  { key: 'run', title: t('Run'), width: '8.5rem', cell: (job) => html`<span class="edit-cell"><${ForOwner} user=${job.run.user}><${RunNow} job=${job} done=${reload} /><//></span>` },
];

/** A moment to come, in the reader's time zone. */
export function Moment({ at }) {
  if (!at) return html`<span class="muted">–</span>`;
  const date = new Date(at * 1000);
  return html`<time datetime=${date.toISOString()}>${date.toLocaleString(document.documentElement.lang, { month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit', timeZoneName: 'short' })}</time>`;
}

export default function Jobs() {
  const { data, error, reload } = useLive('/v1/jobs?embed=activeRuns&embed=schedules&embed=historySummary', {}, { topics: ['apps', 'link'], keep: true });
  const sums = useSums(data?.some((job) => job.activeRuns?.length > 0) ?? false);
  const ownersKey = useOwnersKey();
  const rows = useMemo(() => data?.map((job) => ({ ...job, measured: sumOf((job.activeRuns ?? []).map((run) => usedByRun(sums, job.id, run))) })) ?? null, [data, sums, ownersKey]);
  return html`<${PageHead} title=${t('Cron jobs')}>
      <div class="agent-actions beside"><${DefinitionButton} text=${t('New cron job')} title=${t('New cron job')} submit=${t('Make it')} value=${EXAMPLE}
        method="POST" path="/v1/scheduled-jobs" done=${reload} /></div><//>
    <div id="jobs"><${DataTable} label=${t('Cron jobs')} rows=${rows} error=${error} retry=${reload} columns=${columns(reload)} sort="id" tall
      search=${(data?.length ?? 0) > 10} rowHref=${(job) => jobHref(job.id)} empty=${t('No cron job yet')} emptyNote=${t('A cron job runs a program on a schedule, or on request.')} /></div>`;
}
