// SPDX-License-Identifier: Apache-2.0
//
// The master's stream, /dashboard/stream: the cluster in figures and the versions of its tables, whenever they change.
// When it breaks, the page looks for the leader: here, and at the other masters that it has heard of; when another
// master leads, it goes there, to the same place.
import { createStore } from './lib.js';
import { carry } from './away.js';
import { said, t } from './words.js';

const SILENCE_MS = 40000; // the master says something every 15 s
const WAIT_MIN_MS = 500;
const WAIT_MAX_MS = 10000;

/** The newest overview, or null. */
export const overview = createStore(null);
/** How it is with the stream: {kind: 'connecting' | 'live' | 'lost' | 'moving' | 'out', text, hint}. */
export const link = createStore({ kind: 'connecting', text: t('Connecting') });
/** What is wrong although the stream works: {short, text}, or null. */
export const warning = createStore(null);
/** Who reads: {principal, forbidden, exits}; null until that is known. `forbidden` lists actions, or '*' for all changes. */
export const reader = createStore(null);

/** Where a relay has the service's pages, for the master's, and the reverse. null: neither `mesos dashboard` nor the portal serves this page. */
export const otherSite = createStore(null);

/** The portal (src/daemons/dashboard/portal) has the master's pages at `/`, and the service's here. */
export const PORTAL_SERVICES = '/services/';
let hasMetPortal = location.pathname === PORTAL_SERVICES;
export const isPortal = () => hasMetPortal;

/** Reads from an answer whether a relay has passed it on. */
export function noteRelay(answer) {
  if (answer.headers.has('Meseta-Portal') && !otherSite.get()) {
    hasMetPortal = true;
    otherSite.set(`//${location.host}${location.pathname === PORTAL_SERVICES ? '/' : PORTAL_SERVICES}`);
  }
  const port = answer.headers.get('Meseta-Other-Port');
  if (port && !otherSite.get()) otherSite.set(`//${location.hostname}:${Number(port)}/`);
}

let source = null; // the stream's AbortController
let wait = WAIT_MIN_MS;
let watchdog = 0;
let masters = []; // "host:port" of those that were heard of

function hear(data) {
  clearTimeout(watchdog);
  watchdog = setTimeout(() => lose(t('Reconnecting: the master fell silent')), SILENCE_MS);
  wait = WAIT_MIN_MS;
  overview.set(data);
  if (overview.get().masters) masters = overview.get().masters;
  if (link.get().kind !== 'live') link.set({ kind: 'live', text: t('Live') });
}

const EXITS = ['readonly', 'readwrite'].map((realm) => `/dashboard/sign-out?realm=${realm}`);

/** Reads the stream by fetch, because an EventSource hides the status: it could not tell a refused login from a lost master. */
async function listen(signal) {
  const answer = await fetch('/dashboard/stream', { signal, cache: 'no-store' });
  noteRelay(answer);
  if (answer.status === 401) askToSignIn(await answer.text());
  if (!answer.ok) return;
  const stream = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  for (let piece = await stream.read(); !piece.done; piece = await stream.read()) {
    const events = (text + piece.value).split('\n\n');
    text = events.pop();
    for (const event of events) {
      const [, name, data] = /^event: (\w+)\ndata: (.*)$/s.exec(event);
      if (name === 'reader') reader.set({ ...JSON.parse(data), exits: EXITS });
      else hear(JSON.parse(data));
    }
  }
}

function open() {
  source?.abort();
  const mine = new AbortController();
  source = mine;
  const end = () => source === mine && lose(t('Reconnecting: the connection to the master broke'));
  listen(mine.signal).then(end, end);
}

async function ask(origin) {
  const answer = await fetch(`${origin}/dashboard/leader`, { signal: AbortSignal.timeout(3000), cache: 'no-store' });
  noteRelay(answer);
  if (!answer.ok) throw new Error(t('The server responded with status {0}.', answer.status));
  return answer.json();
}

/** A relay finds the leader by itself. `mesos dashboard` holds a request until there is one. */
export async function findRelay() {
  if (isPortal()) return { here: true };
  try {
    await fetch('/meseta/enter', { cache: 'no-store' }); // the command answers this one itself
    return { here: true };
  } catch {
    return { text: t('`mesos dashboard` has ended. Run it again, and open its link') };
  }
}

/** What to do next, by what the masters say. */
async function findLeader() {
  if (otherSite.get()) return findRelay();
  const others = masters.map((name) => `${location.protocol}//${name}`).filter((origin) => origin !== location.origin);
  let text = t('No master is reached at {0}', location.host);
  for (const origin of ['', ...others]) {
    try {
      const answer = await ask(origin);
      if (answer.leads && answer.ready && origin === '') return { here: true };
      if (answer.leads && !answer.ready) {
        text = t('A new leader was elected and reads the cluster state');
      } else if (answer.leads) {
        return { there: origin };
      } else if (answer.leader) {
        return { there: `${location.protocol}//${answer.leader.hostname}:${answer.leader.port}` };
      } else {
        text = t('No master leads at the moment');
      }
    } catch {
      // that one is away; the next may know
    }
  }
  return { text };
}

async function retry() {
  if (link.get().kind === 'out') return;
  const found = await findLeader();
  if (found.here) {
    open();
    return;
  }
  if (found.there && found.there !== location.origin) {
    try {
      // Not before it answers itself: it may be just becoming the leader, or be the one that died.
      const answer = await ask(found.there);
      if (answer.leads && answer.ready) {
        link.set({ kind: 'moving', text: t('The leader is now {0}: going there', found.there.replace(/^.*\/\//, '')) });
        setTimeout(() => location.replace(`${found.there}/${carry(location.hash)}`), 1200);
        return;
      }
    } catch {
      // again later
    }
    found.text = t('Waiting for the new leader at {0}', found.there.replace(/^.*\/\//, ''));
  }
  if (link.get().kind === 'lost') link.set({ kind: 'lost', text: found.text });
  wait = Math.min(WAIT_MAX_MS, wait * 1.6);
  setTimeout(retry, wait * (0.8 + 0.4 * Math.random()));
}

function lose(text) {
  if (!source) return;
  source.abort();
  source = null;
  clearTimeout(watchdog);
  link.set({ kind: 'lost', text });
  setTimeout(retry, wait);
}

export function start() {
  open();
}

/** Logs in as nobody, since a browser forgets a login only for another one. */
function forget(address) {
  return new Promise((resolve, reject) => {
    const call = new XMLHttpRequest();
    call.open('GET', address, true, 'signed-out', 'signed-out');
    call.onload = () => (call.status === 200 ? resolve() : reject(new Error(t('The server responded with status {0}.', call.status))));
    call.onerror = () => reject(new Error(t('The server was not reached.')));
    call.send();
  });
}

/** Ends the stream. The page shows and asks nothing more until the reader has signed in. */
function leave(text, hint = '') {
  clearTimeout(watchdog);
  source?.abort();
  source = null;
  link.set({ kind: 'out', text, hint });
  reader.set(null);
}

/** `refusal` is the text of a 401. That of a secure cluster says how to get in. */
export function askToSignIn(refusal) {
  if (isPortal() && link.get().kind === 'out') return;
  leave(t('Sign in to see this page'), refusal.startsWith('401') || isPortal() ? '' : said(refusal));
}

export async function signOut() {
  if (isPortal()) {
    const answer = await fetch('/session', { method: 'DELETE' });
    if (!answer.ok) throw new Error(t('The server responded with status {0}.', answer.status));
    leave(t('You are signed out'));
    return;
  }
  for (const address of reader.get().exits) await forget(address);
  leave(t('You are signed out'), otherSite.get() ? t('`mesos dashboard` has printed a new link') : '');
}

/** The versions of some tables as one text: when it changes, so did one of them. */
export function versionsOf(state, topics) {
  return state ? topics.map((topic) => state.versions[topic] ?? '').join(' ') : '';
}
