// SPDX-License-Identifier: Apache-2.0
//
// The output of a batch job, or of one array task. It is in the sandbox, or in files that the job names.
// No daemon reads users' files outside sandboxes. So a shell in the job's container reads such a file, with the
// job's own rights, and only while the job runs.
import { html, useEffect, useState } from '../lib.js';
import { request, useLive } from '../data.js';
import { seg } from '../router.js';
import { t } from '../words.js';
import { Code, Facts, Failure, Section } from '../parts/bits.js';
import { lines } from '../parts/text.js';
import { SandboxLinks, useMayChange } from './bits.js';
import { LogBox, Logs, styled } from './logs.js';
import { fileOf, isInteractive } from './run_program.js';
import { idOf } from './run_words.js';

/** @typedef {import('./run_words.js').Run} Run */
/** @typedef {import('./run_words.js').Element} Element */

const EVERY_MS = 3000;
const TAIL_BYTES = 32 * 1024;
const PATIENCE_MS = 20000;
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

/** @param {{task: string, path: string, isRunning: boolean}} props What was read stays when the job ends. */
function FileTail({ task, path, isRunning }) {
  const [{ text, error, isReading }, setState] = useState({});
  const show = () => {
    setState({ text, isReading: true });
    readInContainer(task, path).then((found) => setState({ text: found }), (reason) => setState({ text, error: reason }));
  };
  return html`${isRunning && html`<p><button type="button" disabled=${isReading} onClick=${show}>
      ${t('Show the end of {0}', path.replace(/^.*\//, ''))}</button></p>`}
    ${error && html`<${Failure} error=${error} />`}
    ${text === '' && html`<p class="muted">${t('The program wrote nothing.')}</p>`}
    ${text && html`<${LogBox}>${lines({ start: 0, text })
    .map((line) => html`<div class="line" key=${line.at}>${styled(line.parts)}</div>`)}<//>`}`;
}

/** @param {{run: Run, element: Element}} props */
function Files({ run, element }) {
  const [out, errors] = [fileOf(run, 'stdout', element), fileOf(run, 'stderr', element)];
  const paths = [...new Set([out, errors])].filter((path) => path !== undefined && path !== '/dev/null');
  const mayOpenShell = useMayChange(run.user);
  const code = (/** @type {string | undefined} */ text) => text && html`<${Code}>${text}<//>`;
  return html`<div class="card stack">
    <${Facts} of=${[
    [t('Output'), code(out)], [t('Errors'), errors === out ? null : code(errors)], [t('Node'), (element.nodeNames ?? element.hosts)?.[0]],
  ]} />
    ${mayOpenShell && paths.map((path) => html`<${FileTail} key=${`${element.taskId} ${path}`} task=${element.taskId} path=${path}
      isRunning=${element.state === 'RUNNING'} />`)}
    <p class="muted">${t('This page can read a job’s own files only while it runs. In a terminal: {0}',
    html`<code>${`mesos job logs ${idOf(run, element.index)}`}</code>`)}</p></div>`;
}

/** @param {{run: Run, element: Element}} props */
function Sandbox({ run, element: { agentId: agent, taskId: task, frameworkId: framework, index, started, ended, notStarted } }) {
  if (!task || !started || notStarted) return html`<p class="muted">${t('It has not started, so it has no output.')}</p>`;
  const source = { name: idOf(run, index), agent, task, framework, hasEnded: Boolean(ended) };
  return html`<${Logs} key=${task} hasNames=${false} sources=${[source]} />
    <p><${SandboxLinks} agent=${agent} task=${task} framework=${framework} /></p>`;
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
      ${fileOf(run, 'stdout') === undefined && html`<${Sandbox} run=${run} element=${element} />`}`}</div><//>`;
}
