// SPDX-License-Identifier: Apache-2.0
//
// Pods: several containers that run together and share their network and files.
import { html, useMemo, useStore } from '../lib.js';
import { getJson, useLive } from '../data.js';
import { go, href, seg } from '../router.js';
import { amount, number } from '../format.js';
import { said, t } from '../words.js';
import { AskButton } from '../parts/ask.js';
import { DataTable } from '../parts/table.js';
import { measuredColumns } from '../parts/measured.js';
import { Empty, Facts, Failure, PageHead, Pill, Section, Skeleton, TaskState, Time } from '../parts/bits.js';
import { call, store } from './data.js';
import { AppState, ChangeButton, DefinitionButton, ForOwner, SandboxLinks, ScaleButton, Waiting, deletionOf, idOf, podHref, seconds, shortTask, stateOf, stateText, useQueueItem, versionOf } from './bits.js';
import { Definition, Warnings, isPodOutline } from './compare.js';
import { Failures } from './failures.js';
import { instanceOf, keyOf, useInstances, useSums } from './use.js';

const EXAMPLE = {
  id: '/pair', scaling: { kind: 'fixed', instances: 1 }, networks: [{ mode: 'host' }],
  containers: [
    { name: 'web', exec: { command: { shell: 'exec python3 -m http.server $ENDPOINT_HTTP' } }, resources: { cpus: 0.1, mem: 32 }, endpoints: [{ name: 'http', hostPort: 0, protocol: ['tcp'] }] },
    { name: 'clock', exec: { command: { shell: 'while true; do date; sleep 10; done' } }, resources: { cpus: 0.1, mem: 16 } },
  ],
};
const KINDS = { STABLE: ['good', t('Running')], DEGRADED: ['bad', t('Unhealthy')], TERMINAL: ['quiet', t('Ending')], PENDING: ['warn', t('Waiting')], STAGING: ['busy', t('Staging')] };
const PodState = ({ state }) => html`<${Pill} kind=${(KINDS[state] ?? ['quiet'])[0]}>${(KINDS[state] ?? ['', state])[1]}<//>`;

const encoded = (id) => id.split('/').map(seg).join('/');
const countIn = (pod, status) => pod.instances.filter((one) => one.status === status).length;
const stable = (pod) => countIn(pod, 'STABLE');

/** As `mesos app list` judges it. An update that is stuck has all its old instances, and a new one beside them. */
function stateOfPod(pod, item) {
  const instances = pod.spec.scaling?.instances ?? 1;
  const unhealthy = countIn(pod, 'DEGRADED');
  const isChanging = countIn(pod, 'TERMINAL') > 0 || (pod.instances.length > instances && unhealthy === 0);
  return stateOf({ isChanging, instances, unhealthy, running: stable(pod) }, item);
}

const columns = [
  { key: 'id', title: t('Pod'), width: '34%', sort: true, cell: (pod) => pod.id },
  { key: 'status', title: t('State'), width: '9rem', phone: '6.6rem', sort: (pod) => stateText(pod.state), cell: (pod) => html`<${AppState} state=${pod.state} />` },
  { key: 'instances', title: t('Running'), width: '8rem', hide: 'phone', align: 'end', sort: stable, cell: (pod) => t('{0} of {1}', number(stable(pod)), number(pod.spec.scaling?.instances ?? 1)) },
  ...measuredColumns(),
  { key: 'containers', title: t('Containers'), width: '30%', hide: 'phone', cell: (pod) => pod.spec.containers.map((one) => one.name).join(', ') },
];

function AllPods() {
  const { data, error, reload } = useLive('/v2/pods/::status', {}, { topics: ['apps', 'link'], keep: true });
  const sums = useSums(data?.length > 0);
  const queue = useStore(store, (state) => state.queue);
  const rows = useMemo(() => {
    const items = new Map(queue.map((item) => [item.pod?.id, item]));
    return data?.map((pod) => ({ ...pod, state: stateOfPod(pod, items.get(pod.id)), measured: sums.get(keyOf(pod.id)) })) ?? null;
  }, [data, sums, queue]);
  return html`<${PageHead} title=${t('Pods')}><div class="agent-actions beside"><${ForOwner}><${DefinitionButton} text=${t('New pod')} title=${t('New pod')} submit=${t('Start it')} value=${EXAMPLE}
      method="POST" path="/v2/pods" done=${reload} /><//></div><//>
    <div id="pods"><${DataTable} label=${t('Pods')} rows=${rows} error=${error} retry=${reload} columns=${columns} sort="id" tall search=${(data?.length ?? 0) > 10}
      rowHref=${(pod) => podHref(pod.id)} empty=${t('No pod yet')} emptyNote=${t('A pod keeps several containers running together, which share their network and files.')} /></div>`;
}

function Container({ of, agent, host }) {
  return html`<li class="under"><b>${of.name}</b> <${TaskState} state=${of.status} /> <${SandboxLinks} agent=${agent} task=${of.containerId} />
    ${of.endpoints.filter((one) => one.allocatedHostPort).map((one) => html` <a key=${one.name} rel="noreferrer" target="_blank" href=${`http://${host}:${one.allocatedHostPort}/`}>${host}:${one.allocatedHostPort}</a>`)}
    ${of.message && html`<p class="failure-message">${said(of.message)}</p>`}</li>`;
}

function Instance({ of, pod, path, reload, use, isOutline }) {
  return html`<div class="card stack" data-instance=${of.id}><p class="under"><b>${shortTask(of.id)}</b> <${PodState} state=${of.status} /> <span class="muted">${of.nodeName ?? of.agentHostname}</span>
      <${Time} at=${seconds(of.lastChanged)} />
      ${use && html`<span>${t('Uses {0} CPUs and {1}', amount('cpus', use.cpus), amount('mem', use.mem))}</span>`}
      <${ForOwner}><${AskButton} text=${t('End')} label=${t('End {0}', of.id)} title=${t('End the instance {0} of {1}?', shortTask(of.id), pod)} submit=${t('End it')} send=${() => call('DELETE', `${path}::instances/${seg(of.id)}`).then(reload)}>
        <p>${t('All its containers end.')} ${t('Another one takes its place.')}</p><//><//></p>
    <ul class="plain stack">${of.containers.map((one) => html`<${Container} key=${one.name} of=${one} agent=${isOutline ? null : of.agentId} host=${of.agentHostname} />`)}</ul></div>`;
}

/** The end of an instance, in the form of an app's failure: that of the container which caused it. */
function failureOf(end) {
  const { containerId, lastKnownState } = end.containers.find((one) => one.lastKnownState === 'TASK_FAILED') ?? end.containers[0];
  return { taskId: containerId, state: lastKnownState, message: end.message, timestamp: end.terminatedAt };
}

function OnePod({ id }) {
  const path = `/v2/pods${encoded(id)}`;
  const item = useQueueItem(id);
  const isChanging = useStore(store, ({ deployments }) => deployments.some((one) => one.affectedPods?.includes(id)));
  const { data, error, reload } = useLive(`${path}::status`, {}, { topics: [id, 'link'], keep: true });
  const use = useInstances(id, data?.instances.length > 0);
  const trail = [[t('Pods'), href('/pods')]];
  if (error?.status === 404) return html`<${PageHead} title=${id} trail=${trail} /><${Empty} title=${t('There is no such pod')} />`;
  if (!data) return html`<${PageHead} title=${id} trail=${trail} />${error ? html`<${Failure} error=${error} retry=${reload} />` : html`<${Skeleton} lines=${8} />`}`;
  const { version, ...spec } = data.spec;
  const count = spec.scaling?.instances ?? 1;
  const isOutline = isPodOutline(spec);
  const read = () => getJson(`${path}::status`).then((status) => status.spec);
  const subject = versionOf(data.spec, read);
  return html`<${PageHead} title=${id} trail=${trail}><p class="under" id="state"><${AppState} state=${stateOfPod(data, item)} /> <span>${t('{0} of {1} running', number(stable(data)), number(count))}</span></p>
      <div class="agent-actions"><${ForOwner}>
        <${DefinitionButton} text=${t('Edit')} title=${t('Change {0}', id)} submit=${t('Change it')} value=${spec} read=${read} isChanging=${isChanging} path=${path} done=${reload}>
          <p>${t('Unless only their number changes, all instances are replaced.')}</p><//>
        <${ScaleButton} id=${id} count=${count} subject=${subject} isChanging=${isChanging} path=${path} done=${reload}
          body=${async (instances) => ({ ...await read(), version: undefined, scaling: { kind: 'fixed', instances } })} />
        <${ChangeButton} text=${t('Delete')} title=${t('Delete {0}?', id)} submit=${t('Delete this pod')} method="DELETE" path=${path} done=${() => go('/pods')}
          subject=${deletionOf(subject)} /><//></div><//>
    <${Warnings} of=${data.warnings} />
    <${Facts} of=${[[t('Changed'), html`<${Time} at=${seconds(version)} />`]]} />
    ${item && html`<${Section} id="waiting" title=${t('Waiting')} count=${item.count}><${Waiting} item=${item} /><//>`}
    <${Failures} isOutline=${isOutline} failures=${data.terminationHistory.filter((end) => end.containers.length > 0).map(failureOf)} />
    <${Section} id="instances" title=${t('Instances')} count=${data.instances.length}>
      ${data.instances.length === 0 ? html`<${Empty} title=${t('No instance runs')} />` : html`<div class="stack">${data.instances.map((one) => html`<${Instance} key=${one.id} of=${one} pod=${id} isOutline=${isOutline} path=${path} reload=${reload} use=${use.get(instanceOf(one.id))} />`)}</div>`}<//>
    <${Section} id="configuration" title=${t('Configuration')}><div class="card"><${Definition} of=${spec} isOutline=${isOutline} /></div><//>`;
}

export default ({ params }) => (params.pod ? html`<${OnePod} key=${params.pod} id=${idOf(params.pod)} />` : html`<${AllPods} />`);
