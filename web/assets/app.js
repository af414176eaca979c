// SPDX-License-Identifier: Apache-2.0
//
// Starts the dashboard: the master's stream, and the pages.
import { html, useStore } from './lib.js';
import { reader, start } from './live.js';
import { routes } from './routes.js';
import { openSite } from './site.js';

/** Says what needs no password. */
function Unguarded() {
  const who = useStore(reader);
  if (!who || (who.changes_ask && who.frameworks_ask)) return null;
  const [text, title] = who.changes_ask ? ['Frameworks need no login', 'Whoever reaches this master can run programs as a framework. See --authenticate_http_frameworks']
    : who.principal || who.frameworks_ask ? ['Changes need no login', 'Whoever reaches this master can use the operator API. See --authenticate_http_readwrite']
      : ['Open to all', 'Nobody is asked for a password: whoever reaches this master can run programs in the cluster'];
  return html`<a class="pill warn" id="unguarded" href="/assets/docs/security.md" target="_blank" rel="noreferrer" title=${title}>${text}</a>`;
}

start();
openSite({
  routes, title: 'Meseta', other: 'Services', Notes: Unguarded,
  search: { path: '/tasks', text: 'Search tasks', label: 'Search all tasks', help: 'Search on this page, or all tasks' },
});
