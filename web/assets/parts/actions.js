// SPDX-License-Identifier: Apache-2.0
//
// What an operator may do to agents, frameworks and tasks. Each asks first.
import { html, useState } from '../lib.js';
import { href, seg } from '../router.js';
import { AskButton, operatorCall } from './ask.js';
import { taskName } from '../format.js';
import { t } from '../words.js';

// ---- agents: out of service, drained, back again ----

const ACTIONS = {
  DRAIN_AGENT: {
    title: t('Drain'), submit: t('Drain this agent'),
    text: t('No more offers, and all its tasks end. Apps move elsewhere. Jobs and other work may be lost. It stays drained until it is reactivated.'),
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
  return html`<${AskButton} text=${title} title=${`${title} ${agent.host}?`} needs=${[type]} submit=${submit} send=${send}>
    <p>${text}</p>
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
  const send = async () => {
    await operatorCall('TEARDOWN', { framework_id: { value: framework.id } });
    done();
  };
  return html`<${AskButton} text=${t('Tear down')} needs=${['TEARDOWN_FRAMEWORK']} title=${t('Tear down {0}?', framework.name || framework.id)} submit=${t('End this framework')} send=${send}>
    <p>${t('All its tasks are killed. The framework is told that it was removed, and cannot come back with its id.')}</p><//>`;
}

// ---- tasks ----

/** Only its framework can end a task gracefully: as with `mesos task kill`, its container is killed at the agent. */
export function KillTask({ task, container, isShared }) {
  const send = () => operatorCall('KILL_CONTAINER', { container_id: container }, `/agent/${seg(task.agent_id.value)}/api/v1`);
  const needs = [container.parent ? 'KILL_NESTED_CONTAINER' : 'KILL_STANDALONE_CONTAINER'];
  return html`<${AskButton} text=${t('Kill')} needs=${needs} title=${t('Kill {0}?', taskName(task.task_id.value, task.name) || task.task_id.value)} submit=${t('Kill this task')} send=${send}>
    <p>${t('Its container is killed at once, without a grace period. The framework is told that the task failed, and may launch it again.')}</p>
    ${isShared && html`<p><b>${t('All tasks of its executor end with it.')}</b></p>`}<//>`;
}
