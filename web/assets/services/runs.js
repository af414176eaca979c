// SPDX-License-Identifier: Apache-2.0
//
// Submitted runs: the newest ones, and the elements of one.
import { html, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { href, seg } from '../router.js';
import { duration, megabytes, number } from '../format.js';
import { t } from '../words.js';
import { AskButton } from '../parts/ask.js';
import { DataTable } from '../parts/table.js';
import { Empty, Facts, Failure, PageHead, Pill, Section, Skeleton, Time } from '../parts/bits.js';
import { call, info } from './data.js';
import { ForOwner, sandboxHref } from './bits.js';

const SHOWN = 1000;
const LIVE = { topics: ['link'], keep: true, every: 3000 }; // no event tells of a submission

const STATES = {
  PENDING: ['warn', t('Waiting')], RUNNING: ['busy', t('Running')], COMPLETING: ['warn', t('Ending')], COMPLETED: ['good', t('Finished')],
  FAILED: ['bad', t('Failed')], CANCELLED: ['quiet', t('Cancelled')], TIMEOUT: ['bad', t('Out of time')],
  OUT_OF_MEMORY: ['bad', t('Out of memory')], NODE_FAIL: ['bad', t('Agent lost')],
};
export const REASONS = {
  Resources: t('Waits for resources'), Held: t('Is held'), Dependency: t('Waits for another run'), MaxRunning: t('Waits for its turn'),
  DependencyNeverSatisfied: t('Its condition cannot come true'), RetryDelay: t('Waits for its retry'),
  InvalidAccount: t('Its user was removed'), BeginTime: t('Waits for its time'), Priority: t('Waits for earlier runs'),
  UserLimit: t('Its user is at a limit'), Maintenance: t('Waits for the end of maintenance'), Reservation: t('Waits because of a reservation'),
  NeverFits: t('Fits on no agents'), NodeResting: t('Only a resting agent has room'),
};

export const runHref = (id, query) => href(`/runs/${seg(id)}`, query);
const State = ({ of }) => html`<${Pill} kind=${STATES[of][0]}>${STATES[of][1]}<//>`;
const took = (one) => (one.started ? duration(((one.ended ?? Date.now()) - one.started) / 1000) : '');
const ended = (run) => run.count - (run.counts.PENDING ?? 0) - (run.counts.RUNNING ?? 0) - (run.counts.COMPLETING ?? 0);

function why(element) {
  if (element.signal) return element.message ?? t('Signal {0}', element.signal);
  return REASONS[element.reason] ?? element.message ?? (element.exitCode ? t('Exit code {0}', element.exitCode) : '');
}

const RUN_COLUMNS = [
  { key: 'number', title: t('Run'), width: '7rem', sort: true, descends: true, cell: (run) => run.number },
  { key: 'name', title: t('Name'), sort: true, cell: (run) => run.name },
  { key: 'user', title: t('User'), width: '9rem', hide: 'phone', sort: true, cell: (run) => run.user },
  { key: 'state', title: t('State'), width: '10rem', sort: true, cell: (run) => html`<${State} of=${run.state} />` },
  { key: 'count', title: t('Elements ended'), width: '12rem', align: 'end', hide: 'phone', sort: true, cell: (run) => `${number(ended(run))} / ${number(run.count)}` },
  { key: 'submitted', title: t('Submitted'), width: '9rem', hide: 'phone', cell: (run) => html`<${Time} at=${run.submitted / 1000} />` },
];

const ELEMENT_COLUMNS = [
  { key: 'index', title: t('Index'), width: '6rem', sort: true, cell: (element) => element.index },
  { key: 'state', title: t('State'), width: '10rem', sort: true, cell: (element) => html`<${State} of=${element.state} />` },
  { key: 'hosts', title: t('Host'), width: '20%', hide: 'phone', cell: (element) => element.hosts?.join(', ') ?? '' },
  { key: 'took', title: t('Took'), width: '7rem', hide: 'phone', cell: took },
  { key: 'why', title: t('Why'), hide: 'phone', cell: why },
  { key: 'files', title: t('Files'), width: '6rem', cell: (element) => element.taskId
    && html`<a href=${sandboxHref(element.agentId, element.taskId)} aria-label=${t('Files of {0}', element.index)}>${t('Files')}</a>` },
];

function Runs() {
  const newest = useLive('/v1/runs', { last: SHOWN }, LIVE);
  const active = useLive('/v1/runs', { state: 'active' }, LIVE);
  const rows = newest.data && [...new Map([...active.data?.runs ?? [], ...newest.data.runs].map((run) => [run.number, { ...run, id: run.number }])).values()];
  return html`<${PageHead} title=${t('Runs')} />
    <div id="runs"><${DataTable} label=${t('Runs')} rows=${rows} error=${newest.error} retry=${newest.reload} columns=${RUN_COLUMNS} sort="number" order="desc" tall
      search=${rows?.length > 10} rowHref=${(run) => runHref(run.number)} empty=${t('No run yet')} emptyNote=${t('The command “mesos job submit” starts one.')} /></div>`;
}

function OneRun({ id, state }) {
  const path = `/v1/runs/${seg(id)}`;
  const { data: run, error, reload } = useLive(path, { embed: 'elements', limit: SHOWN, state }, LIVE);
  useStore(info); // links to sandboxes need the framework's id
  const trail = [[t('Runs'), href('/runs')]];
  if (error?.status === 404) return html`<${PageHead} title=${id} trail=${trail} /><${Empty} title=${t('There is no such run')} />`;
  if (!run) return html`<${PageHead} title=${id} trail=${trail} />${error ? html`<${Failure} error=${error} retry=${reload} />` : html`<${Skeleton} lines=${8} />`}`;
  return html`<${PageHead} title=${`${run.number} ${run.name}`} trail=${trail}>
      ${!run.ended && html`<div class="agent-actions"><${ForOwner} user=${run.user}><${AskButton} text=${t('Stop')} title=${t('Stop this run?')} submit=${t('Stop it')}
        send=${() => call('POST', `${path}/actions/cancel`).then(reload)} /><//></div>`}<//>
    <${Facts} of=${[
      [t('User'), run.user], [t('Submitted'), html`<${Time} at=${run.submitted / 1000} />`], [t('Took'), took(run)],
      [t('Each task'), `${number(run.cpus, 3)} CPU, ${megabytes(run.mem)}`], [t('Elements'), html`<a href=${runHref(id)}>${number(run.count)}</a>`],
      ...Object.entries(run.counts).map(([name, count]) => [STATES[name][1], html`<a href=${runHref(id, { state: name })}>${number(count)}</a>`]),
    ]} />
    <${Section} id="elements" title=${STATES[state]?.[1] ?? t('Elements')}>
      ${run.next && html`<p class="muted">${t('These are the first {0}. The numbers above select by state.', number(run.elements.length))}</p>`}
      <${DataTable} label=${`${run.number} ${run.name}`} rows=${run.elements.map((element) => ({ ...element, id: element.number }))} columns=${ELEMENT_COLUMNS} sort="index"
        search=${run.elements.length > 10} empty=${t('Nothing matches')} /><//>`;
}

export default ({ params, query }) => (params.run ? html`<${OneRun} id=${params.run} state=${query.state} />` : html`<${Runs} />`);
