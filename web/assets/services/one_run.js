// SPDX-License-Identifier: Apache-2.0
//
// One submitted run: its program and output, its progress, what it has used, why elements have failed, and all of them as a picture and a table.
import { html, useEffect, useRef, useState, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { href, seg, setQuery } from '../router.js';
import { date, duration, megabytes, number, percent } from '../format.js';
import { said, t, tn } from '../words.js';
import { Ask } from '../parts/ask.js';
import { DataTable } from '../parts/table.js';
import { Empty, Facts, Failure, Meter, PageHead, Section, Skeleton, Time } from '../parts/bits.js';
import { call, info } from './data.js';
import { sandboxHref, useMayChange } from './bits.js';
import { Warnings } from './compare.js';
import { ownerName } from './owners.js';
import { Causes } from './run_causes.js';
import { Output } from './run_output.js';
import { Picture } from './run_picture.js';
import { Program, directoryOf, fileOf, imageOf } from './run_program.js';
import { cancelOf, endOf, failuresOf, heldFor, holdsOf, limitTo } from './run_subjects.js';
import { FAILED_STATES, SEARCH_NAMES, STATES, State, countEnded, countOf, idOf, runHref, statesOf, took, why } from './run_words.js';

/** @typedef {import('./run_words.js').Run} Run */
/** @typedef {import('./run_words.js').Element} Element */

const EVERY_MS = 3000; // no event tells of an element's end
const ENDED_STATES = ['COMPLETED', 'CANCELLED', ...FAILED_STATES]; // a requeue of all would kill what runs by now
const EXECUTOR_MB = 32; // that an agent adds to a task's limit
const ELEMENTS_PER_MS = 100; // each look is a pass over all elements, so a larger run is asked less often

// ---- what can be done ----

/**
 * Not an AskButton, which is hidden from a submitter. She may change her own runs, and nothing else.
 * Without `isOffered` the button goes, and an open question stays.
 * @param {{run: Run, text: string, isOffered?: boolean, children: unknown}} props
 */
function Action({ run, text, isOffered = true, children, ...rest }) {
  const [isOpen, setOpen] = useState(false);
  return html`${isOffered && html`<button type="button" onClick=${() => setOpen(true)}>${text}…</button>`}
    ${isOpen && html`<${Ask} ...${rest} close=${() => setOpen(false)}><p><b>${t('Job')} ${run.number} (${run.name})</b></p>${children}<//>`}`;
}

/** @type {(props: {run: Run, path: string, every: number, done: (answer: {warnings?: string[]} | null) => void}) => unknown} */
function Actions({ run, path, every, done }) {
  const isAdmin = useMayChange();
  const held = useLive(run.counts.PENDING ? `${path}/elements` : null, { ...heldFor(isAdmin), limit: 1 }, { topics: ['link'], every });
  const firstHeld = held.data?.rows[0];
  /** @type {(action: string, body?: object) => () => Promise<void>} */
  const send = (action, body) => () => call('POST', `${path}/actions/${action}`, body).then(done).then(held.reload);
  /** @type {(action: string, body?: object) => (shown: import('./run_subjects.js').Chosen) => Promise<void> | false} */
  const sendForShown = (action, body) => (shown) => shown.count > 0 && send(action, { ...body, ...limitTo(shown) })();
  const failed = countOf(run, 'FAILED');
  const isSingle = run.count === 1; // Both ways to run it again do the same, so only one is offered.
  const hasHitLimit = Boolean(run.counts.TIMEOUT || run.counts.OUT_OF_MEMORY);
  return html`<div class="agent-actions">
    ${failed > 0 && html`<${Action} run=${run} key="failed" text=${isSingle ? t('Run again') : t('Run failed again')} subject=${failuresOf(run, path)}
      title=${({ count } = { count: failed }) => tn(count, 'Run {0} failed task again?', 'Run {0} failed tasks again?')}
      submit=${t('Run them again')} send=${sendForShown('requeue', { states: FAILED_STATES })}>
      <p>${t('They start with the same command and the same limits. The other tasks stay as they are.')}</p>
      ${hasHitLimit && html`<p>${t('Some have hit a limit, and will probably hit it again.')}</p>`}<//>`}
    <${Action} run=${run} key="release" isOffered=${Boolean(firstHeld)} text=${t('Release')} title=${t('Let the held tasks start?')}
      submit=${t('Release')} subject=${holdsOf(run, path, isAdmin)} send=${sendForShown('release')}>
      <p>${t('If a restore from a backup has held them, they may have run already, and would then run twice.')}</p><//>
    ${run.ended ? html`<${Action} run=${run} key="all" isOffered=${!isSingle || failed === 0} subject=${endOf(run, path)}
      text=${isSingle ? t('Run again') : t('Run all again')} title=${tn(run.count, 'Run {0} task again?', 'Run all {0} tasks again?')}
      submit=${t('Run them again')} send=${send('requeue', { states: ENDED_STATES })}>
      <p>${t('Those that have completed start again too, and may overwrite their results.')}</p><//>`
    : html`<${Action} run=${run} key="cancel" subject=${cancelOf(run)} text=${t('Cancel the job')} title=${t('Cancel this job?')}
      submit=${t('Cancel the job')} dismiss=${t('Keep the job')} send=${send('cancel')}>
      <p>${t('Pending tasks are cancelled at once, and running tasks are killed.')}</p><//>`}
  </div>`;
}

// ---- what it is ----

/** @type {(run: Run) => string} Its CPUs and memory are those on one node, which may run several of Slurm's tasks. */
function titleOfResources(run) {
  if (run.nodes > 1) return t('Each node');
  return run.count > 1 ? t('Each task') : t('Resources');
}

/** @type {(run: Run) => [string, unknown][]} what the ended elements have used, beside what was asked */
function factsOfUse(run) {
  const use = run.summary?.use ?? {};
  const where = (/** @type {number} */ index) => run.count > 1 && html` <a href=${runHref(run.number, { search: String(index) })}>${idOf(run, index)}</a>`;
  const isWhole = run.counts.OUT_OF_MEMORY && use.maxMem > run.mem; // a kill for memory has the figure of the whole container
  const peak = () => (isWhole ? t('{0} of {1} asked', megabytes(use.maxMem), megabytes(run.mem))
    : t('{0} in the largest process, of {1} asked for all processes', megabytes(use.maxMem), megabytes(run.mem)));
  return [
    [t('Peak memory'), use.maxMem && html`${peak()}${where(use.maxMemIndex)}`],
    [t('Added for the executor'), isWhole && use.maxMem <= run.mem + EXECUTOR_MB + 1 ? megabytes(EXECUTOR_MB) : null],
    [t('Mean memory'), use.measured > 1 ? megabytes(use.meanMem) : null],
    [t('CPUs used'), use.meanCpus === undefined ? null : t('{0} of {1} asked', number(use.meanCpus, 2), number(run.cpus, 3))],
    [t('Longest'), run.count > 1 && use.maxSeconds !== undefined ? html`${duration(use.maxSeconds)}${where(use.maxSecondsIndex)}` : null],
  ];
}

/** @type {(props: {run: Run}) => unknown} */
function Waits({ run: { firstWaiting: first, summary, ...run } }) {
  const start = first?.expectedStart && `. ${t('Expected start: {0}', date(first.expectedStart / 1000))}`;
  return html`${first && run.state === 'PENDING' && html`<p id="waits">${why(run, first)}${start}</p>`}
    ${summary?.obstacle && html`<p id="obstacle" class="problem">${said(summary.obstacle)}</p>`}`;
}

/** @type {(props: {run: Run}) => unknown} */
function Progress({ run }) {
  const label = t('{0} of {1} tasks have ended', number(countEnded(run)), number(run.count));
  const counts = Object.keys(STATES).filter((state) => countOf(run, state) > 0).map((state) => [
    html`<i class=${`cell ${state.toLowerCase()}`}></i>${STATES[state][1]}`, html`<a href=${runHref(run.number, { state })}>${number(countOf(run, state))}</a>`]);
  return html`<${Section} id="progress" title=${t('Progress')} count=${percent(countEnded(run), run.count)} note=${label}><div class="card stack">
    <${Meter} used=${countEnded(run)} offered=${countOf(run, 'RUNNING')} total=${run.count} label=${label} />
    <dl class="facts">${counts.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>
    ${run.picture && html`<${Picture} run=${run} />`}
  </div><//>`;
}

// ---- its elements ----

/** @type {(run: Run, mayRead: boolean) => import('../parts/columns.js').Column<Element>[]} */
const columnsOf = (run, mayRead) => [
  { key: 'index', title: t('Index'), width: '6rem', sort: true, cell: (element) => element.index },
  { key: 'state', title: t('State'), width: '9rem', sort: true, cell: (element) => html`<${State} of=${element} />` },
  { key: 'hosts', title: t('Node'), width: '20%', hide: 'phone', cell: (element) => (element.nodeNames ?? element.hosts)?.join(', ') ?? '' },
  { key: 'took', title: t('Elapsed'), width: '7rem', hide: 'phone', cell: took },
  { key: 'maxMem', title: t('Peak memory'), width: '9rem', align: 'end', hide: 'narrow', cell: (element) => (element.maxMem ? megabytes(element.maxMem) : '') },
  { key: 'why', title: t('Why'), hide: 'phone', cell: (element) => why(run, element) },
  { key: 'files', title: t('Files'), width: run.count > 1 ? '9.5rem' : '6rem', cell: (element) => mayRead && element.taskId && html`<span class="links">
    <a href=${sandboxHref(element.agentId, element.taskId, '', element.frameworkId)} aria-label=${t('Files of {0}', element.index)}>${t('Files')}</a>
    ${run.count > 1 && html`<button type="button" class="link" aria-label=${t('Output of {0}', element.index)}
      onClick=${() => setQuery({ output: element.index })}>${t('Output')}</button>`}</span>` },
];

/** @type {(props: {run: Run, path: string, mayRead: boolean, query: Record<string, string>}) => unknown} */
function Elements({ run, path, mayRead, query: { state, like, search } }) {
  const table = useRef(null);
  const news = run.ended ?? run; // the table is read again with the run, until that has ended
  useEffect(() => {
    if (table.current?.answer) table.current.reload();
  }, [news]);
  useEffect(() => { // links far above choose what the table shows
    if (state || like || search) document.querySelector('#elements')?.scrollIntoView({ block: 'nearest' });
  }, [state, like, search]);
  const title = like ? t('Tasks that ended like {0}', idOf(run, like)) : STATES[state]?.[1] ?? t('Tasks');
  return html`<${Section} id="elements" title=${title} actions=${(state || like) && html`<a href=${runHref(run.number)}>${t('Show all')}</a>`}>
    <${DataTable} label=${`${run.number} ${run.name}`} source=${`${path}/elements`} params=${{ state: state && statesOf(state).join(), like, names: search && SEARCH_NAMES }} topics=${['link']}
      columns=${columnsOf(run, mayRead)} sort="index" search=${run.count > 10 || Boolean(search)} empty=${t('Nothing matches')}
      onAnswer=${(/** @type {unknown} */ data) => { table.current = data; }} /><//>`;
}

// ---- the page ----

/**
 * `first` is the first answer. It has the definition, if the reader may change the run.
 * @param {{first: Run, query: Record<string, string>, trail: string[][]}} props
 */
function LiveRun({ first, query, trail }) {
  const path = `/v1/runs/${first.number}`;
  const every = Math.max(EVERY_MS, first.count / ELEMENTS_PER_MS);
  const { data, error, reload } = useLive(path, { embed: 'summary,picture,firstWaiting' }, { topics: ['link'], every });
  const run = data ?? first;
  const mayRead = Boolean(first.definition) || run.summary?.use?.measured !== undefined;
  const shown = run.count > 1 ? query.output : first.elements[0]?.index; // whose output is shown
  const [warnings, setWarnings] = useState([]);
  const done = (/** @type {{warnings?: string[]} | null} */ answer) => {
    setWarnings(answer?.warnings ?? []);
    reload();
  };
  return html`<${PageHead} title=${`${t('Job')} ${run.number} (${run.name})`} trail=${trail}>
      ${first.definition && html`<${Actions} run=${run} path=${path} every=${every} done=${done} />`}<//>
    <${Warnings} of=${warnings} />
    ${error && html`<${Failure} error=${error} retry=${reload} />`}
    <${Facts} of=${[
      [t('State'), html`<${State} of=${run} />`], [t('User'), ownerName(run.user)], [t('Submitted'), html`<${Time} at=${run.submitted / 1000} />`], [t('Elapsed'), took(run)],
      [titleOfResources(run), `${number(run.cpus, 3)} CPU, ${megabytes(run.mem)}`], [t('GPUs'), run.gpus ? number(run.gpuShare ?? run.gpus, 3) : null], [t('Time limit'), run.timeLimit ? duration(run.timeLimit) : null],
      [t('Nodes'), run.nodes > 1 ? number(run.nodes) : null], [t('Partition'), run.partition], [t('Directory'), directoryOf(run)], [t('Image'), imageOf(first)],
      [t('Output'), run.count > 1 ? fileOf(run, 'stdout') : null], [t('Digest'), run.imageDigest?.slice(0, 19)], [t('Pull'), run.pull], ...factsOfUse(run),
    ]} />
    <${Waits} run=${run} />
    ${run.count > 1 && html`<${Progress} run=${run} />`}
    <${Causes} run=${run} mayRead=${mayRead} />
    ${first.definition && html`<${Program} run=${first} />`}
    ${data && !mayRead && html`<p class="muted">${t('It belongs to another user, so its script and output are not shown.')}</p>`}
    ${mayRead && shown !== undefined && html`<${Output} key=${shown} run=${{ ...run, definition: first.definition }} index=${shown} />`}
    <${Elements} run=${run} mayRead=${mayRead} path=${path} query=${query} />`;
}

/** @type {(props: {id: string, query: Record<string, string>}) => unknown} */
export function OneRun({ id, query }) {
  const { data: first, error, reload } = useLive(`/v1/runs/${seg(id)}`, { embed: 'definition,elements', limit: 1 }, { topics: ['link'] });
  useStore(info); // links to sandboxes need the framework's id
  const isElement = first && first.count > 1 && String(first.number) !== id;
  useEffect(() => {
    if (isElement) location.replace(runHref(first.number, { search: String(first.elements[0].index) }));
  }, [isElement]);
  const trail = [[t('Batch jobs'), href('/runs')]];
  if (error?.status === 404) return html`<${PageHead} title=${id} trail=${trail} /><${Empty} title=${t('There is no such batch job')} />`;
  if (first && !isElement) return html`<${LiveRun} first=${first} query=${query} trail=${trail} />`;
  return html`<${PageHead} title=${id} trail=${trail} />${error ? html`<${Failure} error=${error} retry=${reload} />` : html`<${Skeleton} lines=${8} />`}`;
}
