// SPDX-License-Identifier: Apache-2.0
//
// Submitted runs: the newest ones, and those that have not ended. one_run.js shows one of them.
import { html } from '../lib.js';
import { useLive } from '../data.js';
import { number } from '../format.js';
import { t } from '../words.js';
import { DataTable } from '../parts/table.js';
import { PageHead, Time } from '../parts/bits.js';
import { OneRun } from './one_run.js';
import { MineChip, isMine, ownerName, useOwnersKey } from './owners.js';
import { State, countEnded, countOf, runHref, stateOf, why } from './run_words.js';

const SHOWN = 1000;
const MINE_FIRST = 2 ** 48; // is above each job's number
const LIVE = { topics: ['link'], keep: true, every: 3000 }; // no event tells of a submission

const COLUMNS = [
  { key: 'number', title: t('Job'), width: '7rem', sort: (run) => run.number + (isMine(run.user) ? MINE_FIRST : 0), descends: true, cell: (run) => run.number },
  { key: 'name', title: t('Name'), sort: true, cell: (run) => run.name },
  { key: 'user', title: t('User'), width: '9rem', hide: 'phone', sort: true, cell: (run) => ownerName(run.user) },
  { key: 'state', title: t('State'), width: '9rem', sort: stateOf, cell: (run) => html`<${State} of=${run} />` },
  { key: 'why', title: t('Why'), hide: 'narrow', cell: (run) => (run.state === 'PENDING' && run.firstWaiting ? why(run, run.firstWaiting) : '') },
  { key: 'count', title: t('Tasks ended'), width: '12rem', align: 'end', hide: 'phone', sort: true, cell: (run) => `${number(countEnded(run))} / ${number(run.count)}` },
  { key: 'failed', title: t('Failed'), width: '6rem', align: 'end', hide: 'phone', descends: true, sort: (run) => countOf(run, 'FAILED'),
    cell: (run) => (countOf(run, 'FAILED') > 0 ? number(countOf(run, 'FAILED')) : '') },
  { key: 'submitted', title: t('Submitted'), width: '9rem', hide: 'phone', cell: (run) => html`<${Time} at=${run.submitted / 1000} />` },
];

function Runs({ onlyMine }) {
  const isMember = Boolean(useOwnersKey());
  const newest = useLive('/v1/runs', { last: SHOWN }, LIVE);
  const active = useLive('/v1/runs', { state: 'active', embed: 'firstWaiting' }, LIVE);
  const all = new Map((active.data?.runs ?? []).map((run) => [run.number, run]));
  for (const run of newest.data?.runs ?? []) all.set(run.number, { ...run, firstWaiting: all.get(run.number)?.firstWaiting });
  const rows = [...all.values()].filter((run) => !onlyMine || isMine(run.user));
  return html`<${PageHead} title=${t('Batch jobs')} />
    <div id="runs"><${DataTable} label=${t('Batch jobs')} rows=${newest.data && rows} tools=${isMember && html`<${MineChip} isOn=${onlyMine} />`}
      error=${newest.error} retry=${newest.reload} columns=${COLUMNS}
      sort="number" order="desc" tall search=${all.size > 10} rowHref=${(run) => runHref(run.number)} empty=${t('No batch job yet')}
      emptyNote=${t('The command “mesos job submit” starts one.')} /></div>`;
}

export default ({ params, query }) => (params.run ? html`<${OneRun} key=${params.run} id=${params.run} query=${query} />` : html`<${Runs} onlyMine=${Boolean(query.mine)} />`);
