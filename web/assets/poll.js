// SPDX-License-Identifier: Apache-2.0
//
// Asks again and again for what is needed most when no stream works: the troubles, and a group's members.
import { useEffect, useState } from './lib.js';
import { getJson } from './data.js';
import { link, reader } from './live.js';

const EVERY_MS = 4000;
const PATIENCE_MS = 10000;
const FINAL = [401, 403, 404]; // asking again would not help, or would ask for a password again

/** @typedef {{data: any, error: {status?: number, message: string} | null}} Answer */

/**
 * Tells each answer while the page is visible. A failure drops the data, since that could be out of date. Returns what ends it.
 * @param {(signal: AbortSignal) => Promise<unknown>} ask
 * @param {(answer: Answer) => void} tell
 */
export function poll(ask, tell) {
  let timer = 0;
  let round = 0;
  const look = async () => {
    clearTimeout(timer);
    const mine = ++round;
    // The stream is the first to ask, so that a browser wants only one password. A proxy may hold it back, though.
    if (document.hidden || link.get().kind === 'out' || (link.get().kind === 'connecting' && !reader.get())) return;
    const answer = await ask(AbortSignal.timeout(PATIENCE_MS)).then((data) => ({ data, error: null }), (error) => ({ data: null, error }));
    if (mine !== round) return;
    tell(answer);
    if (!FINAL.includes(answer.error?.status)) timer = setTimeout(look, EVERY_MS);
  };
  let kind = link.get().kind;
  const end = link.subscribe((/** @type {{kind: string}} */ now) => {
    if (now.kind !== kind) look();
    kind = now.kind;
  });
  let hasReader = Boolean(reader.get());
  const endReader = reader.subscribe(() => {
    if (!hasReader && link.get().kind === 'connecting') look();
    hasReader = Boolean(reader.get());
  });
  document.addEventListener('visibilitychange', look);
  look();
  return () => {
    round++;
    clearTimeout(timer);
    end();
    endReader();
    document.removeEventListener('visibilitychange', look);
  };
}

/**
 * @param {string} path
 * @returns {Answer}
 */
export function usePoll(path) {
  const [answer, setAnswer] = useState({ data: null, error: null });
  useEffect(() => poll((signal) => getJson(path, {}, { signal }), setAnswer), [path]);
  return answer;
}
