// SPDX-License-Identifier: Apache-2.0
//
// Where an app's users reach it: its host names at the ingress, and its published ports.
import { html, useEffect } from '../lib.js';
import { useLive } from '../data.js';
import { said, t } from '../words.js';
import { Pill, webLink } from '../parts/bits.js';
import { nameOf } from './bits.js';

/**
 * @typedef {{host: string, state: string, url?: string, message?: string}} Route
 * @typedef {{containerPort: number, protocol: string, port: number, publishedPort?: number, hostIp?: string}} Port
 * @typedef {{id: string, host: string, nodeName?: string, state: string, published?: Port[]}} Task
 */

const PORTS_MAX = 6;
const PENDING_EVERY_MS = 3000;

/** @type {Record<string, [string, string]>} */
export const NOT_READY = { pending: ['busy', t('Pending')], failed: ['bad', t('Failed')], no_ingress: ['warn', t('No ingress')] };

/** @param {{route: Route, name?: string}} props `name` is that of its app */
function IngressRoute({ route, name }) {
  const url = webLink(route.url);
  const problem = NOT_READY[route.state];
  return html`<li class="under">${url ? html`<a href=${url} target="_blank" rel="noreferrer">${url}</a>` : html`<span>${route.host}</span>`}
    ${name && html`<span class="muted">→ ${name}</span>`}
    ${problem && html`<${Pill} kind=${problem[0]}>${problem[1]}<//>`}
    ${route.message && html`<span class="muted">${said(route.message)}</span>`}</li>`;
}

/** @param {{task: Task, port: Port, name?: string}} props */
function PublishedPort({ task, port, name }) {
  const address = `${port.hostIp ?? task.host}:${port.port}`;
  const isLink = !port.hostIp && port.protocol !== 'udp';
  return html`<li class="under">${isLink ? html`<a href=${`http://${address}/`} target="_blank" rel="noreferrer">${address}</a>` : html`<span>${address}</span>`}
    <span class="muted">→ ${name && `${name}:`}${port.containerPort}/${port.protocol}</span>
    ${port.hostIp && html`<span class="muted">${t('on {0}', task.nodeName ?? task.host)}</span>`}
    ${(port.publishedPort ?? port.port) !== port.port && html`<span class="muted">${t('Port {0} was not available.', String(port.publishedPort))}</span>`}</li>`;
}

/** @param {{apps: {id: string, ingressState?: Route[], tasks: Task[]}[], reload: () => void, hasNames?: boolean}} props */
export function AppAddresses({ apps, reload, hasNames = false }) {
  const named = apps.map((app) => ({ ...app, name: hasNames ? nameOf(app.id) : undefined }));
  const routes = named.flatMap(({ ingressState = [], name }) => ingressState.map((route) => ({ route, name })));
  const ports = named.flatMap(({ tasks, name }) => tasks.filter((task) => task.state === 'TASK_RUNNING')
    .flatMap((task) => (task.published ?? []).map((port) => ({ task, port, name }))));
  const isPending = routes.some(({ route }) => route.state in NOT_READY);
  useEffect(() => { // No event tells of a certificate.
    const timer = isPending ? setInterval(reload, PENDING_EVERY_MS) : 0;
    return () => clearInterval(timer);
  }, [isPending]);
  if (routes.length + ports.length === 0) return null;
  return html`<ul class="plain" id="addresses" aria-label=${t('Address')}>
    ${routes.map((one) => html`<${IngressRoute} ...${one} />`)}
    ${ports.slice(0, PORTS_MAX).map((one) => html`<${PublishedPort} ...${one} />`)}
    ${ports.length > PORTS_MAX && html`<li class="muted">${t('and {0} more', ports.length - PORTS_MAX)}</li>`}
  </ul>`;
}

/** @param {{group: string, ids: string[]}} props `ids` are those of its apps with an address */
export function GroupAddresses({ group, ids }) {
  const { data, reload } = useLive('/v2/apps', { id: group, embed: 'apps.tasks' }, { topics: [...ids, 'link'] });
  return data && html`<${AppAddresses} apps=${data.apps.filter((/** @type {{id: string}} */ app) => ids.includes(app.id))} reload=${reload} />`;
}
