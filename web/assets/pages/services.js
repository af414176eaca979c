// SPDX-License-Identifier: Apache-2.0
//
// The cluster's services, and the way from a master to their pages. `ToService` stands for each such page at the master's port.
import { html, useLayoutEffect, useStore } from '../lib.js';
import { carry, locate, recall } from '../away.js';
import { link, otherSite, overview } from '../live.js';
import { href, place, seg } from '../router.js';
import { t } from '../words.js';
import { Empty, FrameworkState, PageHead, Skeleton } from '../parts/bits.js';

/** @typedef {{id: string, name: string, state: string, url: string}} Service */

/** @returns {Service[] | null} with `url` as the browser reaches it; null until the master has told them */
function useServices() {
  const state = useStore(overview);
  const relay = useStore(otherSite);
  if (!state) return null;
  /** @type {Service[]} */
  const all = state.services;
  // `mesos dashboard` has one port for the cluster's own service, and the browser can reach no other.
  if (relay) {
    const own = all.find((one) => one.name === 'marathon' && one.state === 'active') ?? all.find((one) => one.name === 'marathon') ?? all[0];
    return own ? [{ ...own, url: `${location.protocol}${relay}` }] : [];
  }
  return all.map((one) => ({ ...one, url: locate(one.url, state.hostname) ?? '' })).filter((one) => one.url)
    .sort((a, b) => a.name.localeCompare(b.name));
}

/**
 * The one that the address names, or that the reader came from, or the only one that is connected.
 * @param {Service[]} services
 * @param {string} [named]
 */
function choose(services, named) {
  const connected = services.filter((one) => one.state === 'active');
  return services.find((one) => one.id === (named ?? recall('meseta.service'))) ?? (connected.length === 1 ? connected[0] : undefined);
}

/** @param {{services: Service[], hash: string}} props */
function List({ services, hash }) {
  const relay = useStore(otherSite);
  if (services.length === 0) {
    return html`<div class="card" id="no-service"><${Empty} title=${t('No service is connected')}>
      ${t('Apps, jobs and the queue need the service mesos-marathon.')}${' '}
      ${relay ? t('An admin starts it on a master: {0}', html`<code>systemctl enable --now mesos-marathon</code>`)
    : t('Start one: {0}', html`<code>mesos-marathon --master=${location.host} --work_dir=/var/lib/mesos-marathon</code>`)}<//></div>`;
  }
  return html`<ul id="services" class="plain members">${services.map((one) => html`<li key=${one.id} class=${`card member ${one.state === 'active' ? 'good' : 'bad'}`}>
    <p class="muted small">${new URL(one.url).host}</p>
    <h2>${one.name}</h2>
    <p><${FrameworkState} state=${one.state} /></p>
    ${one.state !== 'active' && html`<p class="small">${t('It is not connected to the master, so its pages may not answer. Its tasks go on.')}</p>`}
    <p class="under"><a class="button" href=${`${one.url}${carry(hash)}`} aria-label=${t('Open {0}', one.name)}>${t('Open')}</a>
      <a href=${href(`/frameworks/${seg(one.id)}`)}>${t('Its framework')}</a></p>
  </li>`)}</ul>`;
}

function Waiting() {
  const isLost = useStore(link, (state) => state.kind === 'lost');
  return isLost ? html`<div class="card"><${Empty} title=${t('Only the leading master knows where the services are')} /></div>` : html`<${Skeleton} lines=${4} />`;
}

export function Services() {
  const services = useServices();
  return html`<${PageHead} title=${t('Services')} />${services ? html`<${List} services=${services} hash="#/apps" />` : html`<${Waiting} />`}`;
}

export function ToService() {
  const { route, path, query } = useStore(place);
  const hash = href(path, { ...query, service: '' });
  const services = useServices();
  const chosen = services && choose(services, query.service);
  const target = chosen?.state === 'active' && `${chosen.url}${carry(hash)}`;
  useLayoutEffect(() => {
    if (target) location.replace(target);
  }, [target]);
  if (target) return html`<${Skeleton} lines=${6} />`;
  return html`<${PageHead} title=${route.title}>
      ${services && services.length > 1 && html`<p class="muted">${t('Each service has its own apps, jobs and queue. Choose one.')}</p>`}<//>
    ${services ? html`<${List} services=${services} hash=${hash} />` : html`<${Waiting} />`}`;
}
