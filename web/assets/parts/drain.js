// SPDX-License-Identifier: Apache-2.0
//
// Draining an agent, as `mesos node drain` does: mesos-marathon moves its apps, and then the master kills the other tasks.
// No page reads from the other port. So the browser goes to ../services/drain.js for the move, and returns with `?moved=TOKEN`.
// The confirmed drain waits under that token in the tab's storage, so no link can drain an agent.
import { html, useEffect, useState, useStore } from '../lib.js';
import { getJson } from '../data.js';
import { overview } from '../live.js';
import { go, place, seg, setQuery } from '../router.js';
import { t } from '../words.js';
import { Ask, agentIs, operatorCall, unlessDone, useMay } from './ask.js';
import { JOBS_FAIL, workIn } from './victims.js';

/** @typedef {{agent: string, grace: string, facts: any}} Confirmed */

/** @type {(drain: Confirmed) => string} its token */
function keep(drain) {
  const token = crypto.getRandomValues(new Uint32Array(4)).join('-');
  try {
    sessionStorage.setItem(`meseta.drain.${token}`, JSON.stringify(drain));
  } catch {
    // storage is forbidden: the reader is asked again after the move
  }
  return token;
}

/** @type {(token: string) => Confirmed | null} Each is taken only once. */
function take(token) {
  try {
    const text = sessionStorage.getItem(`meseta.drain.${token}`);
    sessionStorage.removeItem(`meseta.drain.${token}`);
    return JSON.parse(text ?? 'null');
  } catch {
    return null;
  }
}

/** @type {(agent: string, grace: string) => Promise<unknown>} */
function killTasks(agent, grace) {
  const body = { agent_id: { value: agent }, max_grace_period: grace === '' ? undefined : { seconds: Math.round(Number(grace)) } };
  return operatorCall('DRAIN_AGENT', body).catch(unlessDone(() => agentIs(agent, ['draining', 'drained'])));
}

/** @type {(id: string) => Promise<void>} The master would refuse such an agent only after its apps have moved. */
async function refuseWindow(id) {
  if ((await getJson('/dashboard/agent', { id })).info?.unavailability) {
    throw new Error(t('A node with a maintenance window cannot be drained. Use `mesos maintenance start`, or cancel the window.'));
  }
}

/** @type {(agent: string, drain: Confirmed | null) => Promise<boolean>} false: the reader has not confirmed what would end now */
async function finish(agent, drain) {
  const work = workIn({ agent });
  if (drain?.agent !== agent || !work.covers?.(drain.facts, await work.read())) return false;
  await killTasks(agent, drain.grace);
  return true;
}

/** @param {{agent: {id: string, host: string}, done: () => void}} props */
export function Drain({ agent, done }) {
  const [isOpen, setOpen] = useState(false);
  const [grace, setGrace] = useState('');
  const [isNow, setNow] = useState(false);
  const [failure, setFailure] = useState(null);
  const { moved } = useStore(place).query;
  const mayDrain = useMay('DRAIN_AGENT');
  const open = (/** @type {Error | null} */ error = null) => {
    setFailure(error);
    setNow(false);
    setOpen(true);
  };
  useEffect(() => {
    if (!moved) return;
    const drain = take(moved);
    setQuery({ moved: null });
    setGrace(drain?.grace ?? '');
    finish(agent.id, drain).then((isDone) => (isDone ? done() : open()), open);
  }, [moved]);
  const send = async (/** @type {{schedulers: string[]}} */ facts) => {
    await refuseWindow(agent.id);
    const [service, another] = facts.schedulers;
    if (isNow || !service) return killTasks(agent.id, grace).then(done);
    if (another || !overview.get().services.some((/** @type {{id: string}} */ one) => one.id === service)) {
      throw new Error(t('This page moves only the apps of a single mesos-marathon. Use `mesos node drain`, or tick the box.'));
    }
    return go(`/drain/${seg(agent.id)}`, { service, grace, token: keep({ agent: agent.id, grace, facts }) });
  };
  return mayDrain && html`<button type="button" onClick=${() => open()}>${t('Drain')}…</button>
    ${isOpen && html`<${Ask} title=${`${t('Drain')} ${agent.host}?`} submit=${t('Drain this agent')} send=${send} subject=${workIn({ agent: agent.id })}
        failure=${failure} close=${() => setOpen(false)}>
      <p>${isNow ? t('No more offers, and all its tasks end now, before any is replaced. It stays drained until it is reactivated.')
    : t('Its apps and pods move to other agents first, and then its other tasks end. It stays drained until it is reactivated.')}</p>
      ${isNow && html`<p>${t('Apps and pods start again elsewhere, if there is room. An instance with persistent volumes stays down until the agent is reactivated, and keeps its data.')}</p>`}
      <p>${JOBS_FAIL}</p>
      <label class="field">${t('Longest grace period of a task, in seconds')}
        <input type="number" min="0" step="1" inputmode="numeric" value=${grace} placeholder=${t('as the tasks say')} onInput=${(/** @type {{target: HTMLInputElement}} */ event) => setGrace(event.target.value)} /></label>
      <label class="check"><input type="checkbox" name="now" checked=${isNow} onChange=${(/** @type {{target: HTMLInputElement}} */ event) => setNow(event.target.checked)} />${' '}
        ${t('End all tasks at once, without moving apps')}</label><//>`}`;
}
