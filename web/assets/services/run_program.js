// SPDX-License-Identifier: Apache-2.0
//
// What a batch job runs, where, and which files it writes. The task of a job of Slurm's commands is only
// mesos-slurm-node. Its labels name the files, and its variables hold the script (src/tools/slurm/README.md).
import { html } from '../lib.js';
import { t } from '../words.js';
import { Section } from '../parts/bits.js';

/** @typedef {import('./run_words.js').Run} Run */
/** @typedef {import('./run_words.js').Element} Element */

const SPEC_VARIABLE = 'MESOS_SLURM_ORDER_';
const SBATCH_PADDING_MAX = 10;
const PADDING_MAX = 20;
const NO_INDEX = 4294967294; // Slurm's %a outside an array

/** @type {(run: Run, name: string) => string | undefined} */
const labelOf = (run, name) => run.labels?.[`slurm.${name}`];

/** @type {(run: Run) => boolean} */
const isOfSbatch = (run) => labelOf(run, 'stdout') !== undefined;

/** @type {(run: Run) => boolean} Its output goes to the terminal of srun or salloc. */
export const isInteractive = (run) => labelOf(run, 'tasks') !== undefined && !isOfSbatch(run);

/** @type {(run: Run) => string | undefined} */
export const directoryOf = (run) => labelOf(run, 'chdir') ?? run.workDir;

/** @type {(run: Run) => string | undefined} from its definition, which has three forms for an image */
export function imageOf(run) {
  const { container, docker, ucr } = run.definition?.run ?? {};
  return container?.docker?.image ?? docker?.image ?? ucr?.image?.id;
}

// ---- its files ----

/** @type {(run: Run, element: Element) => Record<string, string | number | undefined>} for the task of rank 0 */
function lettersOf(run, { number, index, hosts }) {
  const common = { '%': '%', A: run.number, j: number, a: index, t: 0, x: run.name, u: run.user, N: hosts?.[0] };
  if (!isOfSbatch(run)) return common;
  return { ...common, J: number, n: 0, s: 'batch', x: labelOf(run, 'first-name') ?? run.name, a: run.array ? index : NO_INDEX };
}

/**
 * The file of a stream, or undefined if that is in the sandbox. Without an element, it is the file's pattern.
 * src/tools/cli/job/cli_run_logs.c has the same rules.
 * @type {(run: Run, stream: 'stdout' | 'stderr', element?: Element) => string | undefined}
 */
export function fileOf(run, stream, element) {
  /** @type {string | undefined} */
  let path = isOfSbatch(run) ? labelOf(run, stream) : run[stream] ?? run.stdout;
  if (path === undefined) return undefined;
  if (isOfSbatch(run) && path.includes('\\')) {
    path = path.replaceAll('\\', ''); // A backslash makes all letters literal.
  } else if (element) {
    const letters = lettersOf(run, element);
    path = path.replace(/%(\d*)([%A-Za-z])/g, (whole, width, letter) => {
      const value = letters[letter] ?? whole;
      const padding = Math.min(Number(width), isOfSbatch(run) ? SBATCH_PADDING_MAX : PADDING_MAX);
      return typeof value === 'number' ? String(value).padStart(padding, '0') : value;
    });
  }
  return path.startsWith('/') || !directoryOf(run) ? path : `${directoryOf(run)}/${path}`;
}

// ---- its program ----

/** @type {(word: string) => string} as a shell takes it */
export const quoted = (word) => (/^[\w@%+=:,./{}-]+$/.test(word) && !/\{.*(,|\.\.)/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** @type {(env?: Record<string, string>) => string[]} the spec's `name=value` strings. They include the job's key. */
function readSpec(env = {}) {
  let encoded = '';
  for (let i = 0; env[SPEC_VARIABLE + i]; i++) encoded += env[SPEC_VARIABLE + i];
  try {
    return new TextDecoder().decode(Uint8Array.from(atob(encoded), (letter) => letter.charCodeAt(0))).split('\0');
  } catch {
    return []; // Anybody can submit a job with such labels and variables.
  }
}

/** @type {(run: Run) => {script?: string, line: string}} */
function programOf(run) {
  const { run: task, script } = run.definition;
  if (labelOf(run, 'chdir') === undefined) return { script, line: task.cmd ?? (task.args ?? []).map(quoted).join(' ') };
  if (isInteractive(run)) return { line: labelOf(run, 'command') ?? 'salloc' };
  const spec = readSpec(task.env);
  /** @type {(name: string) => string[]} */
  const valuesOf = (name) => spec.filter((one) => one.startsWith(`${name}=`)).map((one) => one.slice(name.length + 1));
  const path = labelOf(run, 'command');
  return { script: valuesOf('script')[0], line: [...path ? [path] : [], ...valuesOf('arg')].map(quoted).join(' ') };
}

/** @param {{run: Run}} props with its definition */
export function Program({ run }) {
  const { script, line } = programOf(run);
  return html`<${Section} id="command" title=${script === undefined ? t('Command') : t('Script')}><div class="card stack">
    ${line && html`<pre class="command last-lines" tabindex="0">${line}</pre>`}
    ${script !== undefined && html`<pre class="command last-lines" tabindex="0">${script}</pre>`}
  </div><//>`;
}
