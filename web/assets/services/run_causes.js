// SPDX-License-Identifier: Apache-2.0
//
// Why elements of a run have not completed. The service groups them by how they ended. One exit code may hide several errors, so
// the page reads the last lines of some examples, and groups those too. src/tools/cli/job/cli_run_endings.c has the same rules.
import { html, useEffect, useRef, useState, useStore } from '../lib.js';
import { whyUnread } from '../files.js';
import { number } from '../format.js';
import { t, tn } from '../words.js';
import { Section } from '../parts/bits.js';
import { info } from './data.js';
import { SandboxLinks, sandboxPath } from './bits.js';
import { tailOf } from './failures.js';
import { State, idOf, runHref, why } from './run_words.js';

/** @typedef {import('./run_words.js').Run} Run */
/** @typedef {import('./run_words.js').Element} Element */
/** @typedef {{lines?: string[], last?: string, error?: Error}} Tail `last` is the stream's last line, if the error's line is from elsewhere */

const READS_MAX = 128; // for all causes together
const ENDINGS_SHOWN = 5;
const LINES_MAX = 8;
const LINES_SEARCHED = 200; // for one that names an error
/** @type {Record<string, string>} */
const LIMIT_FLAGS = { OUT_OF_MEMORY: '--mem', TIMEOUT: '--time' };

/** @type {(line: string) => boolean} a frame of a trace, such as "at ErrorHandler.run", does not */
const namesError = (line) => /error|exception|fatal|fail|panic/i.test(line) && !/^\s+at /.test(line);

/** @type {(lines: string[]) => string} */
const tellingLine = (lines) => lines.filter(namesError).at(-1) ?? lines.at(-1) ?? '';

/** @type {(line: string) => string} equal for lines that tell of the same error */
const keyOf = (line) => line.replace(/(?<!\w)('[^']*'|"[^"]*")/g, '').replace(/[^\s/:]*\d[^\s/:]*/g, '').replace(/\s+/g, '');

/** @type {(causes: Record<string, any>[]) => number} how many examples of each may be read; small ones leave their part to the others */
function shareReads(causes) {
  const sum = (/** @type {number} */ share) => causes.filter((one) => one.state === 'FAILED').reduce((all, one) => all + Math.min(one.examples.length, share), 0);
  let share = READS_MAX;
  while (share > 1 && sum(share) > READS_MAX) share -= 1;
  return share;
}

/** @type {(run: Run) => boolean} A job of sbatch names its files in labels. */
const writesToFile = (run) => Boolean(run.stdout || run.stderr || run.labels?.['slurm.stdout']);

/** @type {(run: Run) => boolean} The output of srun and salloc is not in the sandbox either. */
const isOfSlurm = (run) => Boolean(run.labels?.['slurm.tasks']);

/** @type {(run: Run, cause: Record<string, any>) => Element[]} those whose output is read, evenly spread */
function chooseExamples(run, cause) {
  /** @type {Element[]} */
  const all = cause.examples.filter((/** @type {Element} */ one) => one.taskId && one.started && !one.notStarted);
  if (cause.state === 'CANCELLED' || cause.state === 'NODE_FAIL' || writesToFile(run) || isOfSlurm(run)) return [];
  const count = Math.min(all.length, cause.state === 'FAILED' ? shareReads(run.summary.causes) : 1);
  return Array.from({ length: count }, (_, i) => all[Math.floor((i * all.length) / count)]);
}

/** @type {(all: string[]) => Tail} If the last lines name no error, the last earlier line that does goes before them. */
function lastLines(all) {
  const lines = all.slice(-LINES_MAX);
  const at = all.map(namesError).lastIndexOf(true);
  const left = all.length - at;
  if (at < 0 || left <= LINES_MAX) return { lines };
  return { lines: [all[at], ...(left > LINES_MAX + 1 ? ['...'] : []), ...lines], last: all.at(-1) };
}

/** @type {(element: Element, signal: AbortSignal) => Promise<Tail>} Errors that name no error may be mere warnings. */
async function readTail({ agentId, taskId, frameworkId }, signal) {
  /** @type {(file: string) => Promise<string[]>} */
  const read = (file) => tailOf(agentId, `${sandboxPath(taskId, frameworkId)}/${file}`, signal, LINES_SEARCHED);
  const errors = await read('stderr');
  if (errors.length === 0) return lastLines(await read('stdout'));
  if (errors.some(namesError)) return lastLines(errors);
  const error = (await read('stdout').catch(() => [])).filter(namesError).at(-1);
  return error ? { lines: [...errors.slice(-LINES_MAX), `(stdout) ${error}`], last: errors.at(-1) } : lastLines(errors);
}

/** @type {(wanted: Element[]) => Map<string, Tail>} by the task's id. Each is read once, and one after another. */
function useTails(wanted) {
  const tails = useRef(new Map()).current;
  const [, draw] = useState(0);
  const hasFramework = Boolean(useStore(info)?.frameworkId);
  useEffect(() => {
    const controller = new AbortController();
    const away = new Map(); // agent -> why it does not answer
    (async () => {
      for (const one of hasFramework ? wanted.filter(({ taskId }) => !tails.has(taskId)) : []) {
        const tail = away.get(one.agentId) ?? await readTail(one, controller.signal).catch((error) => ({ error }));
        if (controller.signal.aborted) return;
        if (tail.error && tail.error.status !== 404) away.set(one.agentId, tail);
        tails.set(one.taskId, tail);
        draw((/** @type {number} */ n) => n + 1);
      }
    })();
    return () => controller.abort();
  }, [hasFramework, wanted.map((one) => one.taskId).join()]);
  return tails;
}

/** @type {(examples: Element[], tails: Map<string, Tail>) => Element[][]} the largest group first */
function groupEndings(examples, tails) {
  const groups = new Map();
  for (const one of examples) {
    const { lines, last } = tails.get(one.taskId) ?? {};
    if (!lines) continue;
    const key = `${keyOf(tellingLine(lines))}=${keyOf(last ?? '')}`;
    groups.set(key, [...groups.get(key) ?? [], one]);
  }
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/** @type {(props: {run: Run, group: Element[], tails: Map<string, Tail>, read: number, all: number}) => unknown} */
function Ending({ run, group, tails, read, all }) {
  const [first] = group;
  const lines = tails.get(first.taskId)?.lines ?? [];
  const texts = group.map((one) => tellingLine(tails.get(one.taskId)?.lines ?? []));
  const other = texts.findIndex((text) => text !== texts[0]);
  const id = idOf(run, first.index);
  let title = run.array ? t('{0} ends with:', id) : t('Its last output');
  if (group.length > 1) title = read < all ? t('{0} of the {1} that were read end like {2}:', group.length, read, id) : t('{0} end like {1}:', group.length, id);
  return html`<div class="ending"><p class="under"><span class="muted">${title}</span> <${SandboxLinks} agent=${first.agentId} task=${first.taskId} framework=${first.frameworkId} /></p>
    ${lines.length > 0 ? html`<pre class="command last-lines" tabindex="0">${lines.join('\n')}</pre>` : html`<p class="muted">${t('The program wrote nothing.')}</p>`}
    ${other > 0 && html`<p class="muted failure-message">${t('{0} different texts; {1} has: {2}', new Set(texts).size, idOf(run, group[other].index), texts[other])}</p>`}</div>`;
}

/** @type {(props: {run: Run, cause: Record<string, any>}) => unknown} */
function Advice({ run, cause }) {
  const flag = LIMIT_FLAGS[cause.state];
  if (!flag) return null;
  const hasList = run.array && !cause.hasMoreIndices;
  return html`<p class="muted">${hasList ? t('Submit it again with a larger {0}, and {1}', flag, `--array=${cause.indices}`) : t('Submit it again with a larger {0}', flag)}</p>`;
}

/** @type {(props: {run: Run, cause: Record<string, any>, examples: Element[], tails: Map<string, Tail>}) => unknown} */
function Cause({ run, cause, examples, tails }) {
  const [first] = cause.examples;
  const groups = groupEndings(examples, tails);
  const read = groups.flat().length;
  const others = groups.slice(ENDINGS_SHOWN).flat().length;
  const error = read === 0 && examples.map((one) => tails.get(one.taskId)?.error).find(Boolean);
  return html`<div class="card stack cause">
    <p class="under"><${State} of=${first} /> <a href=${runHref(run.number, { like: String(first.index) })}>${tn(cause.count, '{0} task', '{0} tasks')}</a>
      <span class="failure-message">${why(run, first)}</span> ${cause.host && html`<b>${t('all on {0}', cause.nodeName ?? cause.host)}</b>`}</p>
    ${groups.slice(0, ENDINGS_SHOWN).map((group) => html`<${Ending} key=${group[0].taskId} run=${run} group=${group} tails=${tails}
      read=${read} all=${cause.count} />`)}
    ${others > 0 && html`<p class="muted">${t('{0} more that were read end in other ways.', others)}</p>`}
    ${error && html`<p class="muted">${t('Its output cannot be read: {0}', whyUnread(error))}</p>`}
    ${writesToFile(run) && cause.state === 'FAILED' && !first.notStarted
      && html`<p class="muted">${t('Its output is in a file. This command prints it: {0}', html`<code>${`mesos job logs --stderr ${idOf(run, first.index)}`}</code>`)}</p>`}
    <${Advice} run=${run} cause=${cause} />
  </div>`;
}

/** @type {(props: {run: Run, mayRead: boolean}) => unknown} */
export function Causes({ run, mayRead }) {
  /** @type {Record<string, any>[]} */
  const causes = run.summary?.causes ?? [];
  const chosen = causes.map((cause) => (mayRead ? chooseExamples(run, cause) : []));
  const tails = useTails(chosen.flat());
  if (causes.length === 0) return null;
  return html`<${Section} id="causes" title=${t('What did not complete')}><div class="stack">
    ${causes.map((cause, i) => html`<${Cause} key=${cause.examples[0].index} run=${run} cause=${cause} examples=${chosen[i]} tails=${tails} />`)}
    ${run.summary.withOtherCauses > 0 && html`<p class="muted">${t('{0} more have other causes.', number(run.summary.withOtherCauses))}</p>`}
  </div><//>`;
}
