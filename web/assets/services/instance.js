// SPDX-License-Identifier: Apache-2.0
//
// One instance of an app: where it runs, how it does, its output and files, a shell in it, and its end.
import { html, useState } from '../lib.js';
import { useLive } from '../data.js';
import { go, seg } from '../router.js';
import { amount, date } from '../format.js';
import { t } from '../words.js';
import { Code, Empty, Facts, Failure, PageHead, Section, Skeleton, TaskState, Time } from '../parts/bits.js';
import { pathOf } from './data.js';
import { ChangeButton, SandboxLinks, appHref, appOfTask, nameOf, seconds, shortTask, trailOf, useMayChange } from './bits.js';
import { isAppOutline } from './compare.js';
import { Addresses, Health } from './one_app.js';
import { Shell } from './shell.js';
import { memoryOf } from './stack_bits.js';
import { instanceOf, useInstances } from './use.js';

function EndButton({ id, task }) {
  const [scales, setScales] = useState(false);
  return html`<${ChangeButton} text=${t('End')} title=${t('End the instance {0} of {1}?', shortTask(task.id), id)} submit=${t('End it')} method="DELETE" onOpen=${() => setScales(false)}
      path=${`${pathOf(id)}/tasks/${seg(task.id)}${scales ? '?scale=true' : ''}`} done=${() => go(appHref(id).slice(1))}>
    <p>${t('Another one takes its place.')}</p>
    <label class="check"><input type="checkbox" checked=${scales} onChange=${(event) => setScales(event.target.checked)} /> ${t('Not this time: there shall be one less from now on')}</label><//>`;
}

function Checks({ results }) {
  if (results.length === 0) return null;
  return html`<${Section} id="health" title=${t('Health')}>${results.map((one, i) => html`<div class="card" key=${i}><${Facts} of=${[
    [t('Now'), one.alive ? t('Healthy') : t('Unhealthy')], [t('First success'), one.firstSuccess && date(seconds(one.firstSuccess))],
    [t('Last success'), one.lastSuccess && date(seconds(one.lastSuccess))], [t('Last failure'), one.lastFailure && date(seconds(one.lastFailure))],
    [t('Failures in a row'), one.consecutiveFailures || null],
  ]} />${one.lastFailureCause && html`<p class="failure-message">${one.lastFailureCause}</p>`}</div>`)}<//>`;
}

export default function Instance({ params }) {
  const id = appOfTask(params.task);
  const { data, error, isLoading, reload } = useLive(pathOf(id), {}, { topics: [id, 'link'], keep: true });
  const task = data?.app.tasks.find((one) => one.id === params.task);
  const use = useInstances(id, Boolean(task)).get(instanceOf(params.task));
  const usedOf = (name) => use?.[name] !== undefined ? t('{0} of {1}', amount(name, use[name]), name === 'mem' ? memoryOf(data.app) : amount(name, data.app[name])) : null;
  const mayChange = useMayChange(data?.app.user);
  const trail = [...trailOf(id), [nameOf(id), appHref(id)]];
  const head = html`<${PageHead} title=${shortTask(params.task)} trail=${trail}>
    ${task && html`<p class="under"><${TaskState} state=${task.state} /> <${Health} task=${task} /> ${!isAppOutline(data.app) && html`<${SandboxLinks} agent=${task.slaveId} task=${task.id} />`}</p>
      <div class="agent-actions">${mayChange && html`<${EndButton} id=${id} task=${task} />`}</div>`}<//>`;
  if (isLoading && !data) return html`${head}<${Skeleton} lines=${6} />`;
  if (error && error.status !== 404) return html`${head}<${Failure} error=${error} retry=${reload} />`;
  if (!task) return html`${head}<${Empty} title=${t('This instance has ended')}><a href=${appHref(id)}>${t('To its app')}</a><//>`;
  return html`${head}
    <${Facts} of=${[
      [t('Address'), html`<${Addresses} app=${data.app} task=${task} />`], [t('Host'), task.nodeName ?? task.host],
      [t('Zone'), [task.region, task.zone].filter(Boolean).join(', ')], [t('Started'), html`<${Time} at=${seconds(task.startedAt)} />`],
      [t('CPUs used'), usedOf('cpus')], [t('Memory used'), usedOf('mem')],
      [t('Version'), date(seconds(task.version))], [t('Task'), html`<${Code}>${task.id}<//>`], [t('Agent'), html`<${Code}>${task.slaveId}<//>`],
    ]} />
    <${Checks} results=${task.healthCheckResults ?? []} />
    ${mayChange && html`<${Section} id="shell" title=${t('A shell in it')}><div class="card stack"><${Shell} task=${task.id} />
      <p class="muted">${t('The same in a terminal:')} <${Code}>${`mesos task exec -it ${task.id} sh`}<//></p></div><//>`}`;
}
