// SPDX-License-Identifier: Apache-2.0
//
// The site: the frame, and in it the page that the address names. A master starts it by app.js, and a service by
// services/app.js. Each knows the addresses of the other's pages, and leads the browser there.
import { html, render, useEffect, useState, useStore } from './lib.js';
import { href, openRoutes, place } from './router.js';
import { overview } from './live.js';
import { Layout } from './parts/layout.js';
import { Empty, Failure, Skeleton } from './parts/bits.js';
import { t } from './words.js';

const loaded = new Map(); // route -> its component

function addStyle(path) {
  const address = `/assets/${path}`;
  if (document.querySelector(`link[href="${address}"]`)) return;
  const node = document.createElement('link');
  node.rel = 'stylesheet';
  node.href = address;
  document.head.append(node);
}

function Page({ route, params, query }) {
  const [, draw] = useState(0);
  const [error, setError] = useState(null);
  useEffect(() => {
    if (loaded.has(route.path)) return;
    [route.css ?? []].flat().forEach(addStyle);
    setError(null);
    route.page().then((module) => {
      loaded.set(route.path, module[route.part ?? 'default']);
      draw((n) => n + 1);
    }, (reason) => setError(reason instanceof TypeError ? new Error(t('The server does not respond, so this page cannot be loaded.')) : reason));
  }, [route.path]);
  if (error) return html`<${Failure} error=${error} retry=${() => location.reload()} />`;
  const Component = loaded.get(route.path);
  if (!Component) return html`<${Skeleton} lines=${6} />`;
  // Another thing of the same kind begins afresh.
  return html`<${Component} key=${JSON.stringify(params)} params=${params} query=${query} />`;
}

const Unguarded = ({ children }) => children;

function Site({ site }) {
  const { route, path, params, query } = useStore(place);
  const cluster = useStore(overview, (state) => state?.cluster);
  useEffect(() => {
    scrollTo(0, 0);
  }, [path]);
  useEffect(() => {
    const subject = route ? Object.values(params).at(-1) ?? '' : '';
    const parts = [route ? `${route.title}${subject ? ` ${subject}` : ''}` : t('Not found'), cluster, 'Meseta'];
    document.title = (path === '/' ? parts.slice(1) : parts).filter(Boolean).join(' · ');
  }, [path, cluster]);
  const Guard = site.Guard ?? Unguarded;
  return html`<${Layout} site=${site}>
    ${route ? html`<${Guard} route=${route} query=${query}><${Page} key=${route.path} route=${route} params=${params} query=${query} /><//>` : html`<h1>${t('Not found')}</h1><${Empty}
      title=${t('There is no such page')}>${t('Nothing is at “{0}”.', path)} <a href=${href('/')}>${t('To the first page')}</a><//>`}
  <//>`;
}

/**
 * Draws the site: {routes, others, away, search: {path, text, label}, Notes, Aside, Guard}. `others` are the routes of the other port,
 * and `away` is the {page, part} that stands for each. What is typed into the frame's search is looked for on the page `path`,
 * unless the route has a `search` of its own.
 * The component Notes stands beside the state of the link, and Aside beside the search. Guard may stand in for a page.
 */
export function openSite(site) {
  const isOwn = (name, value) => site.routes.some((route) => route[name] === value);
  const others = site.others.filter(({ path }) => !isOwn('path', path))
    .map(({ path, title, key }) => ({ path, title, key: isOwn('key', key) ? undefined : key, ...site.away }));
  openRoutes([...site.routes, ...others]);
  render(html`<${Site} site=${site} />`, document.getElementById('app'));
}
