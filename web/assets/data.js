// SPDX-License-Identifier: Apache-2.0
//
// Asking the master, and asking again when something changed. A page names the tables ("topics") that its data depends
// on: tasks, agents, frameworks, offers, roles, maintenance. When the stream tells a new version of one, the data is
// fetched anew: never while it is fetched already, never while the page is hidden, and the less often the longer the
// master needed for it (`took_us` in its answer), so that an open page takes a bounded part of the master's time.
import { useCallback, useEffect, useRef, useState } from './lib.js';
import { link, overview, versionsOf } from './live.js';
import { saysNothingChanged } from './sentences.js';
import { said, t } from './words.js';

const GAP_MIN_MS = 1000;
const GAP_PER_TOOK = 250; // at most 1/250 of the master's time
/** How often measured use is asked for; nothing tells when it changes. */
export const MEASURE_MS = 3000;
// A large cluster is measured more slowly, so a costly table asks less often. The master stops measuring after 15 s without a request.
const POLL_PER_TOOK = 1000;
const POLL_MAX_MS = 12000;
const QUICK_RUNS = 3; // the first requests follow each other sooner, since they start the measuring
const GAP_PER_WAIT = 50; // for an answer that does not say what it took: at most 1/50 of the time is spent waiting for it

/** An answer that is none: `status` 0 when nobody answered. `message` can be shown; `text` is as the server has it. */
export class ApiError extends Error {
  constructor(status, text) {
    super(said(text));
    this.text = text;
    this.status = status;
    this.code = ''; // of the refusal; empty if the server has given none
    this.isUnsure = false; // the change that it answers may have been made
  }

  /** Takes the code from the refusal's headers. */
  withCodeOf(answer) {
    this.code = answer.headers.get('Meseta-Code') ?? '';
    return this;
  }
}

/** The error of a request that changes something. Without an answer, or after a failure on its way, the change may have been made. */
export function errorOfChange(error) {
  if (error.status === 0) return Object.assign(new ApiError(0, t('No response came. Look before you try again.')), { isUnsure: true });
  error.isUnsure = error.status >= 500 && !saysNothingChanged(error);
  return error;
}

export function withQuery(path, params = {}) {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== '' && value !== null && value !== undefined) search.set(name, value);
  }
  const text = search.toString();
  return text ? `${path}${path.includes('?') ? '&' : '?'}${text}` : path;
}

/** Some answer with JSON, {"message": …}. */
function sentence(text) {
  try {
    return JSON.parse(text).message ?? text;
  } catch {
    return text;
  }
}

/** fetch() that throws an ApiError with a sentence for people. */
export async function request(url, options = {}) {
  let answer;
  try {
    answer = await fetch(url, options);
  } catch (error) {
    if (error.name === 'AbortError') throw error;
    throw new ApiError(0, t('The server was not reached. It is asked again as soon as it responds.'));
  }
  if (!answer.ok) {
    const text = sentence(await answer.text().catch(() => '')).trim().slice(0, 500);
    throw new ApiError(answer.status, text || t('The server responded with status {0}.', answer.status)).withCodeOf(answer);
  }
  return answer;
}

export async function getJson(path, params, options) {
  const answer = await request(withQuery(path, params), options);
  return answer.json();
}

/** Runs `run` (which may be slow, and gets an AbortSignal) now and whenever one of the topics changed; with `every`, also
 * after so many ms. `isPlain`: the answers have no `took_us`, and start no measuring. */
export class Refresher {
  constructor(topics, run, every = 0, isPlain = false) {
    this.isPlain = isPlain;
    this.every = every;
    this.runs = 0;
    this.topics = topics;
    this.run = run;
    this.seen = null; // versions that the newest data has
    this.notBefore = 0;
    this.timer = 0;
    this.controller = null;
    this.look = () => this.check();
    this.ends = [overview.subscribe(this.look), link.subscribe(this.look)];
    document.addEventListener('visibilitychange', this.look);
    this.now();
  }

  stop() {
    for (const end of this.ends) end();
    document.removeEventListener('visibilitychange', this.look);
    clearTimeout(this.timer);
    clearTimeout(this.poll);
    this.controller?.abort();
    this.stopped = true;
  }

  /** Whatever is under way counts no more. */
  now() {
    this.controller?.abort();
    this.controller = null;
    clearTimeout(this.timer);
    this.timer = 0;
    this.fetch();
  }

  check() {
    if (this.stopped || this.controller || this.timer || document.hidden || link.get().kind !== 'live') return;
    if (this.isRefused) return; // each try would ask for a password again
    if (versionsOf(overview.get(), this.topics) === this.seen && !this.failed && !this.isDue) return;
    const delay = Math.max(0, this.notBefore - performance.now());
    this.timer = setTimeout(() => {
      this.timer = 0;
      this.fetch();
    }, delay);
  }

  async fetch() {
    const controller = new AbortController();
    this.controller = controller;
    const versions = overview.get() ? versionsOf(overview.get(), this.topics) : null;
    const began = performance.now();
    let took = 0;
    let failed = false;
    this.isRefused = false;
    clearTimeout(this.poll);
    try {
      took = (await this.run(controller.signal)) || 0;
    } catch (error) {
      failed = true;
      this.isRefused = error.status === 401;
      if (error.name !== 'AbortError' && !(error instanceof ApiError)) console.error(error);
    }
    if (this.controller !== controller || this.stopped) return;
    this.controller = null;
    this.failed = failed;
    this.seen = versions;
    this.isDue = false;
    if (this.every) {
      const pace = this.isPlain && !failed ? GAP_PER_WAIT * (performance.now() - began) : Math.min(POLL_MAX_MS, (POLL_PER_TOOK * took) / 1000);
      const gap = Math.max(this.every, pace);
      this.poll = setTimeout(() => {
        this.isDue = true;
        this.check();
      }, ++this.runs <= QUICK_RUNS && !this.isPlain ? GAP_MIN_MS : gap);
    }
    this.notBefore = performance.now() + Math.max(failed ? 3000 : GAP_MIN_MS, (GAP_PER_TOOK * took) / 1000);
    this.check();
  }
}

/**
 * JSON of the master, kept up to date: {data, error, isLoading, reload}. While another address is fetched the former
 * data stays when `keep` says so.
 */
export function useLive(path, params, { topics = /** @type {string[]} */ ([]), keep = false, every = 0, isPlain = false } = {}) {
  const url = path === null ? null : withQuery(path, params);
  const [state, setState] = useState({ url, data: null, error: null });
  const refresher = useRef(null);
  useEffect(() => {
    if (url === null) return undefined;
    refresher.current = new Refresher(topics, async (signal) => {
      try {
        const data = await getJson(url, {}, { signal });
        if (!signal.aborted) setState({ url, data, error: null });
        return data.took_us;
      } catch (error) {
        if (!signal.aborted) setState((old) => ({ url, data: old.url === url || keep ? old.data : null, error }));
        throw error;
      }
    }, every, isPlain);
    return () => refresher.current.stop();
  }, [url, topics.join(' ')]);
  const reload = useCallback(() => refresher.current?.now(), []);
  const isMine = state.url === url;
  return {
    data: isMine || keep ? state.data : null,
    error: isMine ? state.error : null,
    isLoading: !isMine || (state.data === null && state.error === null),
    reload,
  };
}
