// SPDX-License-Identifier: Apache-2.0
//
// Merges what several tasks write to `stdout` and `stderr` in their sandboxes. The files have no times.
// So each file's last lines come as a block, and later lines follow in the order in which they are read.
import { PIECE, read, sizeOf } from '../files.js';
import { EXECUTOR_NOTE, lines } from '../parts/text.js';
import { sandboxPath } from './bits.js';

/**
 * @typedef {{name: string, service?: string, agent: string, task: string, framework?: string, hasEnded?: boolean}} Source
 * @typedef {{text: string, style: string}} Part
 * @typedef {{key: string, source: Source, parts: Part[] | null}} Line Without `parts`, it marks lines that were skipped.
 * @typedef {{offset: number, rest: string}} Cursor `rest` is an unfinished line before `offset`
 * @typedef {{source: Source, files: Record<string, Cursor>, isDone: boolean, error?: Error, retryAt: number}} Followed
 */

const FIRST_BYTES = 16 * 1024; // of each file
const FIRST_LINES = 100;
const LINES_MAX = 2000;
const PATIENCE_MS = 5000; // for a task, so that a dead node does not stop the others' lines
const RETRY_MS = 30000;

/** @type {(text: string) => Part[][]} without the executor's notes */
function parse(text) {
  const kept = text.replace(/\n$/, '').split('\n').flatMap((line) => {
    const own = line.replace(EXECUTOR_NOTE, '');
    return own === '' && line !== '' ? [] : [`${own}\n`];
  }).join('');
  return text === '' || kept === '' ? [] : lines({ start: 0, text: kept }).map((line) => line.parts);
}

export class MergedLog {
  /** @type {Map<string, Followed>} by the task's id */
  tasks = new Map();
  /** @type {Line[]} */
  finished = [];
  count = 0;

  /** @type {(source: Source, all: (Part[] | null)[]) => void} */
  add(source, all) {
    const more = all.map((parts) => ({ key: String(this.count++), source, parts }));
    if (more.length > 0) this.finished = [...this.finished, ...more].slice(-LINES_MAX);
  }

  /** @type {(one: Followed, file: string, signal: AbortSignal) => Promise<void>} */
  async readFile({ source, files }, file, signal) {
    const path = `${sandboxPath(source.task, source.framework)}/${file}`;
    const size = await sizeOf(source.agent, path, signal);
    const isFirst = !files[file];
    const before = isFirst || size < files[file].offset ? { offset: 0, rest: '' } : files[file]; // a rotated file is shorter
    const start = Math.max(before.offset, size - (isFirst ? FIRST_BYTES : PIECE));
    const piece = start < size ? await read(source.agent, path, start, size - start, signal) : { text: '', end: start };
    const hasSkipped = start > before.offset;
    const text = hasSkipped ? piece.text.replace(/^.*\n(?=.)/, '') : before.rest + piece.text;
    const cut = text.length - text.lastIndexOf('\n') > PIECE ? text.length : text.lastIndexOf('\n') + 1;
    const all = parse(text.slice(0, cut));
    files[file] = { offset: piece.end, rest: text.slice(cut) };
    this.add(source, isFirst ? all.slice(-FIRST_LINES) : [...hasSkipped ? [null] : [], ...all]);
  }

  /** @type {(one: Followed, isLast: boolean, signal: AbortSignal) => Promise<void>} */
  async readTask(one, isLast, signal) {
    const limited = AbortSignal.any([signal, AbortSignal.timeout(PATIENCE_MS)]);
    try {
      for (const file of ['stdout', 'stderr']) await this.readFile(one, file, limited);
      one.error = undefined;
    } catch (error) {
      if (signal.aborted) throw error;
      one.error = /** @type {Error} */ (error);
      one.retryAt = performance.now() + RETRY_MS;
    }
    one.isDone = isLast;
    for (const cursor of isLast ? Object.values(one.files) : []) {
      this.add(one.source, parse(cursor.rest));
      cursor.rest = '';
    }
  }

  /**
   * Reads what is new. A task that has ended, or has left `sources`, is read once more, since its last lines matter most.
   * @type {(sources: Source[], signal: AbortSignal, onRead: () => void) => Promise<void>}
   */
  async poll(sources, signal, onRead) {
    for (const source of sources) {
      const one = this.tasks.get(source.task) ?? { source, files: {}, isDone: false, retryAt: 0 };
      one.isDone &&= Boolean(source.hasEnded);
      this.tasks.set(source.task, one);
    }
    for (const [task, one] of this.tasks) {
      if (one.isDone || performance.now() < one.retryAt) continue;
      await this.readTask(one, !sources.some((source) => source.task === task && !source.hasEnded), signal);
      onRead();
    }
  }

  /** @type {() => Line[]} Unfinished lines, such as progress bars, come last. */
  lines() {
    const open = [...this.tasks.values()].flatMap(({ source, files }) => Object.entries(files)
      .flatMap(([file, { rest }]) => parse(rest).map((parts) => ({ key: `${source.task} ${file}`, source, parts }))));
    return [...this.finished, ...open];
  }
}
