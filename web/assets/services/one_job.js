// SPDX-License-Identifier: Apache-2.0
//
// One job: its schedule, its runs, and its definition.
import { html } from '../lib.js';
import { getJson, useLive } from '../data.js';
import { go, href, seg } from '../router.js';
import { duration, number } from '../format.js';
import { said, t } from '../words.js';
import { AskButton } from '../parts/ask.js';
import { DataTable } from '../parts/table.js';
import { measuredColumns } from '../parts/measured.js';
import { Empty, Facts, Failure, PageHead, Pill, Section, Skeleton, Time } from '../parts/bits.js';
import { call } from './data.js';
import { DefinitionButton, FindOutput, ForOwner, seconds } from './bits.js';
import { Definition, isJobOutline } from './compare.js';
import { Moment, RunNow, Schedule, deletionOfJob, jobPath, nextRunOf, usedByRun } from './jobs.js';
import { useSums } from './use.js';

const STATES = {
  STARTING: ['warn', t('Starting')], ACTIVE: ['busy', t('Running')], SUCCESS: ['good', t('Completed')], FAILED: ['bad', t('Failed')], INITIAL: ['warn', t('Starting')],
};

const Stop = ({ job, run, done }) => html`<${AskButton} text=${t('Stop')} label=${t('Stop run {0}', run.id)} title=${t('Stop run {0} of {1}?', run.id, job)} submit=${t('Stop it')}
  send=${() => call('POST', `${jobPath(job)}/runs/${seg(run.id)}/actions/stop`).then(done)}><p>${t('Its task is killed, and the run counts as failed. It starts no job that follows this one.')}</p><//>`;

const columns = (job, reload) => [
  { key: 'id', title: t('Run'), width: '20%', sort: true, cell: (run) => run.id },
  { key: 'status', title: t('State'), width: '8rem', sort: true, cell: (run) => html`<${Pill} kind=${(STATES[run.status] ?? ['quiet'])[0]}>${(STATES[run.status] ?? ['', run.status])[1]}<//>` },
  { key: 'createdAt', title: t('Started'), width: '9rem', hide: 'phone', descends: true, sort: (run) => seconds(run.createdAt), cell: (run) => html`<${Time} at=${seconds(run.createdAt)} />` },
  { key: 'took', title: t('Took'), width: '7rem', hide: 'phone', cell: (run) => (run.finishedAt ? duration(seconds(run.finishedAt) - seconds(run.createdAt)) : '') },
  ...measuredColumns(undefined, []),
  { key: 'message', title: t('Why'), width: '22%', hide: 'phone', hint: (run) => said(run.message ?? ''), cell: (run) => said(run.message ?? '') },
  { key: 'files', title: t('Files'), width: '6rem', cell: (run) => { // those of its last try
    const last = run.tasks?.at(-1);
    return last && !isJobOutline(job) ? html`<${FindOutput} task=${last.id ?? last} agent=${run.agentId} framework=${run.frameworkId} />` : '';
  } },
  { key: 'stop', title: t('Stop'), width: '7rem', hide: 'phone', cell: (run) => (run.status === 'ACTIVE' || run.status === 'STARTING' ? html`<span class="edit-cell"><${ForOwner} user=${job.run.user}><${Stop} job=${job.id} run=${run} done=${reload} /><//></span>` : '') },
];

const OTHERS = new Set(['activeRuns', 'history', 'historySummary']);

const definitionOf = (job) => Object.fromEntries(Object.entries(job).filter(([name]) => !OTHERS.has(name)));

/** Its definition without the time of the next run, which changes by itself. */
function editableOf(job) {
  const { nextRunAt, ...schedule } = job.schedules?.[0] ?? {};
  return { ...definitionOf(job), ...(job.schedules?.[0] ? { schedules: [schedule] } : {}) };
}

export default function OneJob({ params }) {
  const id = params.job;
  const path = jobPath(id);
  const { data, error, reload } = useLive(`${path}?embed=activeRuns&embed=schedules&embed=history`, {}, { topics: ['apps', 'link'], keep: true });
  const sums = useSums(data?.activeRuns.length > 0);
  const trail = [[t('Cron jobs'), href('/jobs')]];
  if (error?.status === 404) return html`<${PageHead} title=${id} trail=${trail} /><${Empty} title=${t('There is no such cron job')} />`;
  if (!data) return html`<${PageHead} title=${id} trail=${trail} />${error ? html`<${Failure} error=${error} retry=${reload} />` : html`<${Skeleton} lines=${8} />`}`;
  const definition = definitionOf(data);
  const [schedule] = data.schedules ?? [];
  const runs = [...data.activeRuns.map((run) => ({ ...run, measured: usedByRun(sums, id, run) })), ...data.history.successfulFinishedRuns.map((run) => ({ ...run, status: 'SUCCESS' })), ...data.history.failedFinishedRuns.map((run) => ({ ...run, status: 'FAILED' }))];
  return html`<${PageHead} title=${id} trail=${trail}>
      ${data.description && html`<p>${data.description}</p>`}
      <div class="agent-actions"><${ForOwner} user=${data.run.user}><${RunNow} job=${data} done=${reload} />
        <${DefinitionButton} text=${t('Edit')} title=${t('Change {0}', id)} submit=${t('Change it')} value=${editableOf(data)}
          read=${() => getJson(path, { embed: 'schedules' }).then(editableOf)} path=${`/v1/scheduled-jobs/${seg(id)}`} done=${reload} />
        <${AskButton} text=${t('Delete')} title=${t('Delete {0}?', id)} submit=${t('Delete this cron job')} send=${() => call('DELETE', `${path}?stopCurrentJobRuns=true`).then(() => go('/jobs'))}
          subject=${deletionOfJob(id)} /><//></div><//>
    <${Facts} of=${[
      [t('Schedule'), schedule && html`<${Schedule} of=${schedule} />`], [t('Next run'), schedule && html`<${Moment} at=${nextRunOf(schedule)} />`],
      [t('Completed|runs'), number(data.history.successCount)], [t('Failed|tasks'), number(data.history.failureCount)],
    ]} />
    <${Section} id="runs" title=${t('Runs')} count=${runs.length}><${DataTable} label=${t('Runs')} rows=${runs} columns=${columns(data, reload)} sort="createdAt" order="desc"
      search=${runs.length > 10} empty=${t('It has not run yet')} /><//>
    <${Section} id="configuration" title=${t('Configuration')}><div class="card"><${Definition} of=${definition} isOutline=${isJobOutline(data)} /></div><//>`;
}
