// SPDX-License-Identifier: Apache-2.0
//
// What an operator may do to agents, frameworks and tasks. Each asks first.
import { html, useState, useStore } from '../lib.js';
import { overview } from '../live.js';
import { href, seg } from '../router.js';
import { AskButton, operatorCall } from './ask.js';
import { othersIn, ownerOf, workIn } from './victims.js';
import { taskName } from '../format.js';
import { t } from '../words.js';

const JOBS_FAIL = t('A job that loses a task fails, also on its other nodes. Unless it is retried, the jobs that wait for it are cancelled or start.');

// ---- agents: out of service, drained, back again ----

const ACTIONS = {
  DRAIN_AGENT: {
    title: t('Drain'), submit: t('Drain this agent'),
    text: t('No more offers, and all its tasks end now, before any is replaced. It stays drained until it is reactivated.'),
  },
  DEACTIVATE_AGENT: { title: t('Deactivate'), submit: t('Deactivate this agent'), text: t('No more offers; its tasks run on.') },
  REACTIVATE_AGENT: { title: t('Reactivate'), submit: t('Reactivate this agent'), text: t('It is offered to frameworks again.') },
};

const possible = (state) => ({
  active: ['DRAIN_AGENT', 'DEACTIVATE_AGENT'], disk_full: ['DRAIN_AGENT', 'DEACTIVATE_AGENT'], blocked: ['DRAIN_AGENT', 'DEACTIVATE_AGENT'],
  disconnected: ['DRAIN_AGENT', 'DEACTIVATE_AGENT'], deactivated: ['REACTIVATE_AGENT', 'DRAIN_AGENT'],
  draining: ['REACTIVATE_AGENT'], drained: ['REACTIVATE_AGENT'],
}[state] ?? []);

function AgentAction({ agent, type, done }) {
  const [grace, setGrace] = useState('');
  const { title, submit, text } = ACTIONS[type];
  const send = async () => {
    const body = { agent_id: { value: agent.id } };
    if (type === 'DRAIN_AGENT' && grace !== '') body.max_grace_period = { seconds: Math.round(Number(grace)) };
    await operatorCall(type, body);
    done();
  };
  return html`<${AskButton} text=${title} title=${`${title} ${agent.host}?`} needs=${[type]} submit=${submit} send=${send}
      subject=${type === 'DRAIN_AGENT' ? workIn({ agent: agent.id }) : undefined}>
    <p>${text}</p>
    ${type === 'DRAIN_AGENT' && html`<p>${t('Apps and pods start again elsewhere, if there is room. An instance with persistent volumes stays down until the agent is reactivated, and keeps its data.')}</p>
      <p>${JOBS_FAIL}</p><p>${t('To move the apps first, use {0}.', html`<code>mesos agent drain</code>`)}</p>`}
    ${type === 'DRAIN_AGENT' && html`<label class="field">${t('Longest grace period of a task, in seconds')}
      <input type="number" min="0" step="1" inputmode="numeric" value=${grace} placeholder=${t('as the tasks say')} onInput=${(event) => setGrace(event.target.value)} /></label>`}
  <//>`;
}

export const AgentActions = ({ agent, done }) => html`<div class="agent-actions">
  ${agent.info && html`<a class="button" href=${href(`/agents/${seg(agent.id)}/file`, { path: '/slave/log' })}>${t('Agent’s log')}</a>`}
  ${possible(agent.state).map((type) => html`<${AgentAction} key=${type} agent=${agent} type=${type} done=${done} />`)}
</div>`;

// ---- frameworks ----

export function Teardown({ framework, done }) {
  const isService = useStore(overview, (state) => state?.services?.some((one) => one.id === framework.id));
  const send = async () => {
    await operatorCall('TEARDOWN', { framework_id: { value: framework.id } });
    done();
  };
  return html`<${AskButton} text=${t('Tear down')} needs=${['TEARDOWN_FRAMEWORK']} title=${t('Tear down {0}?', framework.name || framework.id)} submit=${t('End this framework')} send=${send}
      subject=${workIn({ framework: framework.id })}>
    <p>${t('All its tasks are killed. The framework is told that it was removed, and cannot come back with its id.')}</p>
    ${isService && html`<p id="of-service"><b>${t('This does not stop mesos-marathon. It takes a new id, and starts all apps and pods again, with their volumes.')}</b></p><p>${JOBS_FAIL}</p>`}<//>`;
}

// ---- tasks ----

/** Only its framework can end a task gracefully: as with `mesos task kill`, its container is killed at the agent. */
export function KillTask({ task, container, isShared }) {
  const send = () => operatorCall('KILL_CONTAINER', { container_id: container }, `/agent/${seg(task.agent_id.value)}/api/v1`);
  const needs = [container.parent ? 'KILL_NESTED_CONTAINER' : 'KILL_STANDALONE_CONTAINER'];
  const id = task.task_id.value;
  const name = taskName(id, task.name) || id;
  const pod = container.parent && ownerOf(id);
  const executor = { agent: task.agent_id.value, framework: task.framework_id.value, executor: task.executor_id?.value || id };
  return html`<${AskButton} text=${t('Kill')} needs=${needs} title=${pod ? t('Kill {0} of the pod {1}?', name, pod) : t('Kill {0}?', name)} submit=${t('Kill this task')} send=${send}
      subject=${isShared || pod ? othersIn(executor, id) : undefined}>
    <p>${t('Its container is killed at once, without a grace period. The framework is told that the task failed, and may launch it again.')}</p>
    ${pod && html`<p><b>${t('All containers of this instance end with it. The instance starts again, perhaps on another agent.')}</b></p>`}
    ${!pod && container.parent && html`<p><b>${t('All tasks of its task group end with it.')}</b></p>`}
    ${!pod && html`<p>${JOBS_FAIL}</p>`}
    ${isShared && html`<p><b>${t('All tasks of its executor end with it.')}</b></p>`}<//>`;
}
