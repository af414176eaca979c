// SPDX-License-Identifier: Apache-2.0
//
// What an operator may do to agents, frameworks and tasks. Each asks first.
import { html, useStore } from '../lib.js';
import { getJson } from '../data.js';
import { overview } from '../live.js';
import { href, seg } from '../router.js';
import { AskButton, agentIs, operatorCall, unlessDone } from './ask.js';
import { Drain } from './drain.js';
import { JOBS_FAIL, othersIn, ownerOf, workIn } from './victims.js';
import { taskName } from '../format.js';
import { t } from '../words.js';

const IN_SERVICE = ['active', 'disk_full', 'blocked'];

// ---- agents: out of service, drained, back again ----

const ACTIONS = {
  DEACTIVATE_AGENT: { title: t('Deactivate'), submit: t('Deactivate this agent'), text: t('No more offers; its tasks run on.'), states: ['deactivated'] },
  REACTIVATE_AGENT: { title: t('Reactivate'), submit: t('Reactivate this agent'), text: t('It is offered to frameworks again.'), states: IN_SERVICE },
};

const possible = (state) => ({
  active: ['DRAIN_AGENT', 'DEACTIVATE_AGENT'], disk_full: ['DRAIN_AGENT', 'DEACTIVATE_AGENT'], blocked: ['DRAIN_AGENT', 'DEACTIVATE_AGENT'],
  disconnected: ['DRAIN_AGENT', 'DEACTIVATE_AGENT'], deactivated: ['REACTIVATE_AGENT', 'DRAIN_AGENT'],
  drained: ['REACTIVATE_AGENT'], // the master refuses it while the agent is draining
}[state] ?? []);

function AgentAction({ agent, type, done }) {
  const { title, submit, text, states } = ACTIONS[type];
  const send = async () => {
    await operatorCall(type, { agent_id: { value: agent.id } }).catch(unlessDone(() => agentIs(agent.id, states)));
    done();
  };
  return html`<${AskButton} text=${title} title=${`${title} ${agent.host}?`} needs=${[type]} submit=${submit} send=${send}><p>${text}</p><//>`;
}

export const AgentActions = ({ agent, done }) => html`<div class="agent-actions">
  ${agent.info && html`<a class="button" href=${href(`/agents/${seg(agent.id)}/file`, { path: '/slave/log' })}>${t('Agent’s log')}</a>`}
  ${possible(agent.state).map((type) => html`<${type === 'DRAIN_AGENT' ? Drain : AgentAction} key=${type} agent=${agent} type=${type} done=${done} />`)}
</div>`;

// ---- frameworks ----

export function Teardown({ framework, done }) {
  const isService = useStore(overview, (state) => state?.services?.some((one) => one.id === framework.id));
  const send = async () => {
    const isGone = async () => (await getJson('/dashboard/framework', { id: framework.id })).state === 'completed';
    await operatorCall('TEARDOWN', { framework_id: { value: framework.id } }).catch(unlessDone(isGone));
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
  // If the master knows the agent, a 404 is the agent's: it has no such container any more.
  const isGone = async (error) => error.status === 404 && agentIs(task.agent_id.value, [...IN_SERVICE, 'deactivated', 'draining', 'drained']);
  const send = () => operatorCall('KILL_CONTAINER', { container_id: container }, `/agent/${seg(task.agent_id.value)}/api/v1`).catch(unlessDone(isGone));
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
