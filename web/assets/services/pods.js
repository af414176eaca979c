// SPDX-License-Identifier: Apache-2.0
//
// Pods: several containers that run together and share their network and files.
import { html, useRef } from '../lib.js';
import { useLive } from '../data.js';
import { go, href, seg } from '../router.js';
import { number } from '../format.js';
import { t } from '../words.js';
import { AskButton } from '../parts/ask.js';
import { DataTable } from '../parts/table.js';
import { Empty, Facts, Failure, PageHead, Pill, Section, Skeleton, TaskState, Time } from '../parts/bits.js';
import { call } from './data.js';
import { DefinitionButton, SandboxLinks, Waiting, idOf, podHref, seconds, shortTask, useQueueItem } from './bits.js';
import { Definition, Warnings } from './compare.js';

const EXAMPLE = {
  id: '/pair', scaling: { kind: 'fixed', instances: 1 }, networks: [{ mode: 'host' }],
  containers: [
    { name: 'web', exec: { command: { shell: 'exec python3 -m http.server $ENDPOINT_HTTP' } }, resources: { cpus: 0.1, mem: 32 }, endpoints: [{ name: 'http', hostPort: 0, protocol: ['tcp'] }] },
    { name: 'clock', exec: { command: { shell: 'while true; do date; sleep 10; done' } }, resources: { cpus: 0.1, mem: 16 } },
  ],
};
const KINDS = { STABLE: ['good', t('Stable')], DEGRADED: ['warn', t('Degraded')], TERMINAL: ['quiet', t('Ending')], PENDING: ['warn', t('Waiting')], STAGING: ['busy', t('Staging')] };
const PodState = ({ state }) => html`<${Pill} kind=${(KINDS[state] ?? ['quiet'])[0]}>${(KINDS[state] ?? ['', state])[1]}<//>`;

const encoded = (id) => id.split('/').map(seg).join('/');
const stable = (pod) => pod.instances.filter((one) => one.status === 'STABLE').length;

const columns = [
  { key: 'id', title: t('Pod'), width: '34%', sort: true, cell: (pod) => pod.id },
  { key: 'status', title: t('State'), width: '9rem', phone: '7.5rem', sort: true, cell: (pod) => html`<${PodState} state=${pod.status} />` },
  { key: 'instances', title: t('Stable'), width: '8rem', phone: '6rem', align: 'end', sort: stable, cell: (pod) => t('{0} of {1}', number(stable(pod)), number(pod.spec.scaling?.instances ?? 1)) },
  { key: 'containers', title: t('Containers'), width: '30%', hide: 'phone', cell: (pod) => pod.spec.containers.map((one) => one.name).join(', ') },
];

function AllPods() {
  const { data, error, reload } = useLive('/v2/pods/::status', {}, { topics: ['apps', 'link'], keep: true });
  return html`<${PageHead} title=${t('Pods')}><div class="agent-actions beside"><${DefinitionButton} text=${t('New pod')} title=${t('New pod')} submit=${t('Start it')} value=${EXAMPLE}
      send=${(text) => call('POST', '/v2/pods', text).then(reload)} /></div><//>
    <div id="pods"><${DataTable} label=${t('Pods')} rows=${data ?? null} error=${error} retry=${reload} columns=${columns} sort="id" tall search=${(data?.length ?? 0) > 10}
      rowHref=${(pod) => podHref(pod.id)} empty=${t('No pod yet')} emptyNote=${t('A pod keeps several containers running together, which share their network and files.')} /></div>`;
}

function Container({ of, agent, host }) {
  return html`<li class="under"><b>${of.name}</b> <${TaskState} state=${of.status} /> <${SandboxLinks} agent=${agent} task=${of.containerId} />
    ${of.endpoints.filter((one) => one.allocatedHostPort).map((one) => html` <a key=${one.name} rel="noreferrer" target="_blank" href=${`http://${host}:${one.allocatedHostPort}/`}>${host}:${one.allocatedHostPort}</a>`)}
    ${of.message && html`<p class="failure-message">${of.message}</p>`}</li>`;
}

function Instance({ of, path, reload }) {
  return html`<div class="card stack" data-instance=${of.id}><p class="under"><b>${shortTask(of.id)}</b> <${PodState} state=${of.status} /> <span class="muted">${of.agentHostname}</span>
      <${Time} at=${seconds(of.lastChanged)} />
      <${AskButton} text=${t('End')} label=${t('End {0}', of.id)} title=${t('End this instance?')} submit=${t('End it')} send=${() => call('DELETE', `${path}::instances/${seg(of.id)}`).then(reload)}>
        <p>${t('Another one takes its place.')}</p><//></p>
    <ul class="plain stack">${of.containers.map((one) => html`<${Container} key=${one.name} of=${one} agent=${of.agentId} host=${of.agentHostname} />`)}</ul></div>`;
}

function OnePod({ id }) {
  const path = `/v2/pods${encoded(id)}`;
  const item = useQueueItem(id);
  const field = useRef(null);
  const { data, error, reload } = useLive(`${path}::status`, {}, { topics: [id, 'link'], keep: true });
  const trail = [[t('Pods'), href('/pods')]];
  if (error?.status === 404) return html`<${PageHead} title=${id} trail=${trail} /><${Empty} title=${t('There is no such pod')} />`;
  if (!data) return html`<${PageHead} title=${id} trail=${trail} />${error ? html`<${Failure} error=${error} retry=${reload} />` : html`<${Skeleton} lines=${8} />`}`;
  const { version, ...spec } = data.spec;
  const count = spec.scaling?.instances ?? 1;
  return html`<${PageHead} title=${id} trail=${trail}><p class="under" id="state"><${PodState} state=${data.status} /> <span>${t('{0} of {1} run', number(stable(data)), number(count))}</span></p>
      <div class="agent-actions">
        <${DefinitionButton} text=${t('Edit')} title=${t('Change {0}', id)} submit=${t('Change it')} value=${spec} send=${(text) => call('PUT', path, text).then(reload)} />
        <${AskButton} text=${t('Scale')} title=${t('Instances of {0}', id)} submit=${t('Scale')} send=${() => call('PUT', path, { ...spec, scaling: { kind: 'fixed', instances: Number(field.current.value) } }).then(reload)}>
          <label class="field">${t('Instances')} <input ref=${field} type="number" min="0" step="1" required defaultValue=${count} /></label><//>
        <${AskButton} text=${t('Delete')} title=${t('Delete {0}?', id)} submit=${t('Delete this pod')} send=${() => call('DELETE', path).then(() => go('/pods'))}>
          <p>${t('All its instances end, and its definition goes.')}</p><//></div><//>
    <${Warnings} of=${data.warnings} />
    <${Facts} of=${[[t('Changed'), html`<${Time} at=${seconds(version)} />`]]} />
    ${item && html`<${Section} id="waiting" title=${t('Waiting')} count=${item.count}><${Waiting} item=${item} /><//>`}
    <${Section} id="instances" title=${t('Instances')} count=${data.instances.length}>
      ${data.instances.length === 0 ? html`<${Empty} title=${t('No instance runs')} />` : html`<div class="stack">${data.instances.map((one) => html`<${Instance} key=${one.id} of=${one} path=${path} reload=${reload} />`)}</div>`}<//>
    <${Section} id="configuration" title=${t('Configuration')}><div class="card"><${Definition} of=${spec} /></div><//>`;
}

export default ({ params }) => (params.pod ? html`<${OnePod} key=${params.pod} id=${idOf(params.pod)} />` : html`<${AllPods} />`);
