// SPDX-License-Identifier: Apache-2.0
//
// The address is the state: `#/path?name=value`. Whatever a page can be asked to show is in it, so that a copied link
// shows the same. The paths are those that Mesos' own page had.
import { createStore, useLayoutEffect, useRef } from './lib.js';
import { t } from './words.js';

/** `:name` is one part of a path, `:name*` one or more. */
function compile(path) {
  const names = [];
  const pattern = path.replace(/:(\w+)(\*?)/g, (_, name, many) => {
    names.push(name);
    return many ? '(.+?)' : '([^/]+)';
  });
  return { names, pattern: new RegExp(`^${pattern}/?$`) };
}

/** The site's pages, as openRoutes got them. */
export let routes = [];
let compiled = [];

function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function read() {
  let text = location.hash.replace(/^#!?/, '');
  if (!text.startsWith('/')) text = `/${text}`;
  // What agents were called before.
  text = text.replace(/^\/slaves(?=[/?]|$)/, '/agents');
  const at = text.indexOf('?');
  const path = at < 0 ? text : text.slice(0, at);
  const query = Object.fromEntries(new URLSearchParams(at < 0 ? '' : text.slice(at + 1)));
  for (const route of compiled) {
    const found = route.pattern.exec(path);
    if (!found) continue;
    const params = Object.fromEntries(route.names.map((name, i) => [name, decode(found[i + 1])]));
    return { route, path, params, query };
  }
  return { route: null, path, params: {}, query };
}

/** Where the page is: {route, path, params, query}. */
export const place = createStore(read());

const drafts = new Set(); // refs that are true while their form has unsent input
const hasDraft = () => [...drafts].some((draft) => draft.current);

/** Asks before unsent input is lost. */
export const mayLeave = () => !hasDraft() || confirm(t('Leave this form? What you wrote is lost.'));

/** A ref for a form. While it is true, leaving the page needs an answer. */
export function useDraft() {
  const draft = useRef(false);
  useLayoutEffect(() => {
    drafts.add(draft);
    return () => drafts.delete(draft);
  }, []);
  return draft;
}

addEventListener('beforeunload', (event) => hasDraft() && event.preventDefault());
addEventListener('hashchange', (event) => {
  if (mayLeave()) place.set(read());
  else history.pushState(null, '', event.oldURL);
});

/** Which pages there are (routes.js says what stands in a row). */
export function openRoutes(list) {
  routes = list;
  compiled = list.map((route) => ({ ...route, ...compile(route.path) }));
  place.set(read());
}

/** The link to a path; parts of it must be encoded by `seg`. Values that are '', null or undefined are left out. */
export function href(path, query = {}) {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== '' && value !== null && value !== undefined) search.set(name, value);
  }
  const text = search.toString();
  return `#${path}${text ? `?${text}` : ''}`;
}

/** The first page of a port has two paths: `/`, and one that leads to it from any port. */
export const shortest = (path) => (routes[0].tab === path ? '/' : path);

/** One part of a path. */
export const seg = encodeURIComponent;

export function go(path, query) {
  location.hash = href(path, query);
}

/** Changes some of the address' values in place: no new entry in the history. */
export function setQuery(changes) {
  const { path, query } = read(); // `place` lags behind an address that has just changed
  history.replaceState(history.state, '', href(path, { ...query, ...changes }));
  place.set(read());
}
