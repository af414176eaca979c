// SPDX-License-Identifier: Apache-2.0
//
// The cluster's services, and the way from a master to their pages. `ToService` stands for each such page at the master's port.
import { html, useLayoutEffect, useStore } from '../lib.js';
import { carry, locate, noteOpened, recall, wasOpened } from '../away.js';
import { link, otherSite, overview } from '../live.js';
import { href, place, seg } from '../router.js';
import { t, tn } from '../words.js';
import { Empty, FrameworkState, PageHead, Skeleton } from '../parts/bits.js';
import { OtherService } from '../parts/other_service.js';

/**
 * @typedef {{id: string, name: string, state: string, url: string, is_url_given?: boolean, principal?: string, is_vouched: boolean}} Service
 */

/** @returns {Service[] | null} with `url` as the browser reaches it; null until the master has told them */
function useServices() {
  const state = useStore(overview);
  const relay = useStore(otherSite);
  if (!state) return null;
  /** @type {Service[]} */
  const all = state.services;
  // `mesos dashboard` has one port for the cluster's own service, and the browser can reach no other.
  if (relay) {
    const unseen = state.services_hidden ? { id: '', name: 'mesos-marathon', state: 'active' } : undefined;
    const own = all.find((one) => one.name === 'marathon') ?? unseen ?? all[0];
    return own ? [{ ...own, url: `${location.protocol}${relay}`, is_vouched: true }] : [];
  }
  return all.map((one) => ({ ...one, url: locate(one.url, one.is_url_given ? null : state.hostname) ?? '' })).filter((one) => one.url)
    .sort((a, b) => a.name.localeCompare(b.name));
}

/**
 * Where the browser may go unasked: to the service that the address names, or else to the one that the reader came from, or to the
 * only one that is connected. A service's page may ask for a password, so the master or the reader must have accepted its address.
 * @param {Service[]} services
 * @param {string} [named]
 */
function choose(services, named) {
  const trusted = services.filter((one) => one.is_vouched || wasOpened(one.url));
  if (named) return trusted.find((one) => one.id === named);
  const connected = trusted.filter((one) => one.state === 'active');
  return trusted.find((one) => one.id === recall('meseta.service')) ?? (connected.length === 1 ? connected[0] : undefined);
}

/** @param {{service: Service, hash: string}} props */
function Card({ service: one, hash }) {
  return html`<li class=${`card member ${one.state !== 'active' ? 'bad' : one.is_vouched ? 'good' : 'warn'}`}>
    <p class="muted small">${new URL(one.url).host}</p>
    <h2>${one.name}</h2>
    <p><${FrameworkState} state=${one.state} /></p>
    ${one.state !== 'active' && html`<p class="small">${t('It is not connected to the master, so its pages may not respond. Its tasks go on.')}</p>`}
    ${!one.is_vouched && html`<p class="small">${t('The principal {0} has registered this address, and may not run tasks as everybody. Give a password there only if you know the address.',
    html`<b>${one.principal || '–'}</b>`)}</p>`}
    <p class="under"><a class="button" href=${`${one.url}${carry(hash)}`} onClick=${() => noteOpened(one.url)} aria-label=${t('Open {0}', one.name)}>${t('Open')}</a>
      ${one.id && html`<a href=${href(`/frameworks/${seg(one.id)}`)}>${t('Its framework')}</a>`}</p>
  </li>`;
}

/** @param {{services: Service[], hash: string}} props */
function List({ services, hash }) {
  const relay = useStore(otherSite);
  const { services_hidden: isHidden, services_omitted: omitted } = useStore(overview);
  if (services.length === 0 && isHidden) {
    return html`<div class="card" id="hidden-service"><${Empty} title=${t('The access rules hide mesos-marathon from you')}>
      ${t('Ask an admin for the address of mesos-marathon.')}<//></div>`;
  }
  if (services.length === 0) {
    return html`<div class="card" id="no-service"><${Empty} title=${t('mesos-marathon is not connected')}>
      ${t('Apps, jobs and the queue need mesos-marathon.')}${' '}
      ${relay ? t('An admin starts it on a master: {0}', html`<code>systemctl enable --now mesos-marathon</code>`)
    : t('Start one: {0}', html`<code>mesos-marathon --master=${location.host} --work_dir=/var/lib/mesos-marathon</code>`)}<//></div>`;
  }
  return html`<ul id="services" class="plain members">${services.map((one) => html`<${Card} key=${one.id} service=${one} hash=${hash} />`)}</ul>
    ${omitted > 0 && html`<p class="muted" id="more-services">${tn(omitted, '{0} more scheduler is not listed.', '{0} more schedulers are not listed.')}</p>`}`;
}

function Waiting() {
  const isLost = useStore(link, (state) => state.kind === 'lost');
  return isLost ? html`<div class="card"><${Empty} title=${t('Only the leading master knows where mesos-marathon is')} /></div>` : html`<${Skeleton} lines=${4} />`;
}

export function Services() {
  const services = useServices();
  return html`<${PageHead} title=${t('Schedulers')} />${services ? html`<${List} services=${services} hash="#/apps" />` : html`<${Waiting} />`}`;
}

export function ToService() {
  const { route, path, query } = useStore(place);
  // The address keeps its `service`, since the service itself checks that too.
  const hash = href(path, query);
  const relay = useStore(otherSite);
  const all = useServices();
  const named = relay ? undefined : query.service;
  const services = named ? all && all.filter((one) => one.id === named) : all;
  const chosen = services && choose(services, named);
  const target = chosen?.state === 'active' && `${chosen.url}${carry(hash)}`;
  useLayoutEffect(() => {
    if (target) location.replace(target);
  }, [target]);
  if (target) return html`<${Skeleton} lines=${6} />`;
  if (named && services?.length === 0) return html`<${PageHead} title=${route.title} /><${OtherService} />`;
  return html`<${PageHead} title=${route.title}>
      ${services && services.length > 1 && html`<p class="muted">${t('Each scheduler has its own apps, jobs and queue. Choose one.')}</p>`}<//>
    ${services ? html`<${List} services=${services} hash=${hash} />` : html`<${Waiting} />`}`;
}
