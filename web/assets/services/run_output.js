// SPDX-License-Identifier: Apache-2.0
//
// The output of a batch job, or of one array task. It is in the sandbox, or in files that the job names.
// No daemon reads users' files outside sandboxes. So a shell in the job's container reads such a file, with the
// job's own rights. After the job's end, a short job of the same user on the same node reads it.
import { html, useEffect, useState } from '../lib.js';
import { request, useLive } from '../data.js';
import { href, seg } from '../router.js';
import { t } from '../words.js';
import { Code, Facts, Failure, Section } from '../parts/bits.js';
import { lines } from '../parts/text.js';
import { SandboxLinks, useMayChange } from './bits.js';
import { call } from './data.js';
import { LogBox, Logs, styled } from './logs.js';
import { fileOf, imageOf, isInteractive, quoted } from './run_program.js';
import { idOf } from './run_words.js';

/** @typedef {import('./run_words.js').Run} Run */
/** @typedef {import('./run_words.js').Element} Element */

const EVERY_MS = 3000;
const TAIL_BYTES = 32 * 1024;
const PATIENCE_MS = 20000;
const CLOCKS_APART_S = 300; // as in `mesos job logs`
const LAUNCH_FAILURE = 53; // A job of sbatch that could not start reports this signal, and its sandbox has the reason.
const MARK = 'meseta-output'; // What the shell shows before this line is its prompt, and the echo of the command.

/** @type {(path: string) => string} for printf. The path is typed into a terminal, so only plain letters may remain. */
const escaped = (path) => [...new TextEncoder().encode(path)]
  .map((byte) => /[\w/.]/.exec(String.fromCharCode(byte))?.[0] ?? `\\${byte.toString(8).padStart(3, '0')}`).join('');

/** @type {(task: string, path: string) => Promise<string>} the end of the file, or the error of `tail` */
async function readInContainer(task, path) {
  const signal = AbortSignal.timeout(PATIENCE_MS);
  const shell = await request(`/shell?task=${seg(task)}`, { method: 'POST', signal });
  const body = `unset HISTFILE; echo; echo ${MARK}; exec tail -c${TAIL_BYTES} -- "$(printf '${escaped(path)}')"\n`;
  await request(`/shell/${shell.headers.get('Shell-Id')}`, { method: 'POST', body, signal });
  const shown = await shell.text().catch(() => '');
  const start = shown.indexOf(`\n${MARK}\r\n`);
  if (start < 0) throw new Error(t('The connection broke.'));
  return shown.slice(start + MARK.length + '\n\r\n'.length);
}

/** @type {(run: Run, element: Element, path: string) => Promise<number>} the number of the job that prints the end of the file */
async function submitReader(run, element, path) {
  const placement = { constraints: [{ attribute: 'hostname', operator: 'IS', value: element.hosts?.[0] }] };
  const [file, since] = [quoted(path), Math.floor(Number(element.started) / 1000) - CLOCKS_APART_S];
  const refusal = quoted(t('The file is missing, belongs to another user, or is older than the job.'));
  const cmd = `test -f ${file} -a -O ${file} && test $(stat -Lc %Y ${file}) -ge ${since} && exec tail -c${TAIL_BYTES} ${file}
    echo ${refusal}; exit 3`;
  const task = { cmd, cpus: 0.01, mem: 32, user: run.user, maxCompletionTime: 60, placement };
  const { partition, account } = run; // These are known to admit the user on that node.
  return (await call('POST', '/v1/runs', { name: `output-of-${idOf(run, element.index)}`, run: task, partition, account })).number;
}

/** @param {{number: number}} props */
function Reader({ number }) {
  const { data: run, error, reload } = useLive(`/v1/runs/${number}`, { embed: 'elements', limit: 1 }, { topics: ['link'], every: 1000, isPlain: true });
  const element = run?.elements[0];
  const link = html`<a href=${href(`/runs/${number}`)}>${t('Job')} ${number}</a>`;
  if (error) return html`<${Failure} error=${error} retry=${reload} />`;
  if (!element?.ended) return html`<p class="muted" role="status">${t('{0} reads the file as soon as its node has room.', link)}</p>`;
  return html`${element.state !== 'COMPLETED' && html`<p class="problem">${t('{0} could not read the file.', link)}</p>`}
    <${Sandbox} run=${run} element=${element} hasLinks=${false} />`;
}

/** @param {{run: Run, element: Element, path: string, canRead: boolean}} props What was read stays when the job ends. */
function FileTail({ run, element, path, canRead }) {
  const [{ text, reader, error, isReading }, setState] = useState({});
  const show = () => {
    setState({ text, isReading: true });
    const reading = element.state === 'RUNNING' ? readInContainer(element.taskId, path).then((found) => ({ text: found }))
      : submitReader(run, element, path).then((number) => ({ reader: number }));
    reading.then(setState, (reason) => setState({ text, error: reason }));
  };
  return html`${canRead && html`<p><button type="button" disabled=${isReading} onClick=${show}>
      ${t('Show the end of {0}', path.replace(/^.*\//, ''))}</button></p>`}
    ${error && html`<${Failure} error=${error} />`}
    ${reader && html`<${Reader} key=${reader} number=${reader} />`}
    ${text === '' && html`<p class="muted">${t('The program wrote nothing.')}</p>`}
    ${text && html`<${LogBox}>${lines({ start: 0, text })
    .map((line) => html`<div class="line" key=${line.at}>${styled(line.parts)}</div>`)}<//>`}`;
}

/** @type {(element: Element) => boolean} */
const hasFailedToStart = (element) => Boolean(element.notStarted) || element.signal === LAUNCH_FAILURE;

/** @param {{run: Run, element: Element}} props */
function Files({ run, element }) {
  const [out, errors] = [fileOf(run, 'stdout', element), fileOf(run, 'stderr', element)];
  const paths = [...new Set([out, errors])].flatMap((path) => (path === undefined || path === '/dev/null' ? [] : [path]));
  const mayRead = useMayChange(run.user);
  const node = (element.nodeNames ?? element.hosts)?.[0];
  // Another job reaches only the node's own paths, and not those of an image.
  const isLeft = (/** @type {string} */ path) => Boolean(element.ended && node) && !hasFailedToStart(element) && path.startsWith('/') && !imageOf(run);
  const partition = run.partition ? ` --partition=${quoted(run.partition)}` : '';
  const commands = paths.filter(isLeft).map((path) => `srun --nodelist=${quoted(node)}${partition} cat ${quoted(path)}`);
  const code = (/** @type {string | undefined} */ text) => text && html`<${Code}>${text}<//>`;
  return html`<div class="card stack">
    <${Facts} of=${[[t('Output'), code(out)], [t('Errors'), errors === out ? null : code(errors)], [t('Node'), node]]} />
    ${element.state === 'PENDING' && html`<p class="muted">${t('It has not started, so it has no output.')}</p>`}
    ${mayRead && paths.map((path) => html`<${FileTail} key=${`${element.taskId} ${path}`} run=${run} element=${element} path=${path}
      canRead=${element.state === 'RUNNING' || isLeft(path)} />`)}
    <p class="muted">${commands.length > 0 ? t('The job has ended, so this page submits a short job that reads the file on its node. In a terminal:')
    : t('In a terminal: {0}', html`<code>${`mesos job logs ${idOf(run, element.index)}`}</code>`)}</p>
    ${commands.map((command) => html`<p key=${command} class="file-command">${code(command)}</p>`)}</div>`;
}

/** @param {{run: Run, element: Element, hasLinks?: boolean}} props */
function Sandbox({ run, hasLinks = true, element: { agentId: agent, taskId: task, frameworkId: framework, index, started, ended, notStarted } }) {
  if (!task || !started || notStarted) return html`<p class="muted">${t('It has not started, so it has no output.')}</p>`;
  const source = { name: idOf(run, index), agent, task, framework, hasEnded: Boolean(ended) };
  return html`<${Logs} key=${task} hasNames=${false} sources=${[source]} />
    ${hasLinks && html`<p><${SandboxLinks} agent=${agent} task=${task} framework=${framework} /></p>`}`;
}

/** @param {{run: Run, index: number | string}} props */
export function Output({ run, index }) {
  const id = idOf(run, index);
  const { data, error, reload } = useLive(`/v1/runs/${seg(id)}`, { embed: 'elements', limit: 1 }, { topics: ['link'], every: EVERY_MS });
  /** @type {Element | undefined} */
  const element = data?.elements[0];
  useEffect(() => { // The link that chooses an array task is further down.
    if (run.count > 1 && element) document.querySelector('#output')?.scrollIntoView({ block: 'nearest' });
  }, [Boolean(element)]);
  return html`<${Section} id="output" title=${run.count > 1 ? t('Output of {0}', id) : t('Output')}><div class="stack">
    ${error && html`<${Failure} error=${error} retry=${reload} />`}
    ${isInteractive(run) ? html`<p class="muted">${t('Its output goes to the terminal of srun or salloc.')}</p>` : element && html`
      ${fileOf(run, 'stderr') !== undefined && html`<${Files} run=${run} element=${element} />`}
      ${(fileOf(run, 'stdout') === undefined || hasFailedToStart(element)) && html`<${Sandbox} run=${run} element=${element} />`}`}</div><//>`;
}
