// SPDX-License-Identifier: Apache-2.0
//
// The first half of a drain: the apps move off an agent, by the rules of src/tools/cli/node/cli_drain.c.
// ../parts/drain.js sends the browser here, and has the master kill the other tasks when it returns.
import { html, useLayoutEffect, useRef, useState } from '../lib.js';
import { useLive } from '../data.js';
import { href, seg } from '../router.js';
import { said, t } from '../words.js';
import { useMay } from '../parts/ask.js';
import { Failure, PageHead, Pill, Skeleton } from '../parts/bits.js';
import { call } from './data.js';

/** @typedef {{id: string, state: 'moving' | 'ending' | 'spare' | 'blocked' | 'bound', reason: string}} Move */

const EVERY_MS = 1000;
const BLOCKED_MS = 300000; // An app may be blocked for this long.

const STATES = {
  moving: ['busy', t('Moving|app')], ending: ['busy', t('Replaced')], spare: ['quiet', t('Ends without a replacement')],
  blocked: ['warn', t('Cannot move')], bound: ['bad', t('Cannot move')],
};

/**
 * Returns true once the master may kill what is left, and false if `signal` has stopped it. Each request extends the drain by a minute.
 * @param {string} path
 * @param {{graceMs: number, allowsDowntime: () => boolean, show: (moves: Move[]) => void, signal: AbortSignal}} options
 */
async function moveApps(path, { graceMs, allowsDowntime, show, signal }) {
  let unblockedAt = performance.now(); // when no app was blocked last
  let movingAt = unblockedAt; // when an app lacked its replacements last
  while (!signal.aborted) {
    /** @type {{apps: Move[]}} */
    const { apps } = await call('PUT', path, undefined);
    const has = (/** @type {string} */ state) => apps.some((app) => app.state === state);
    const isBlocked = !allowsDowntime() && has('blocked');
    const now = performance.now();
    show(apps);
    if (!isBlocked) unblockedAt = now;
    if ((!allowsDowntime() && has('bound')) || now - unblockedAt >= BLOCKED_MS) {
      throw new Error(t('The agent is not drained, since an app would have too few instances. Add room, or tick the box.'));
    }
    if (isBlocked || has('moving')) movingAt = now;
    else if (!has('ending') || now - movingAt >= graceMs) return !signal.aborted;
    await new Promise((resolve) => setTimeout(resolve, EVERY_MS));
  }
  return false;
}

/** @param {{agent: string, ingress: {hosts: {host: string, state: string}[], balancers?: string[]}}} props */
function Sites({ agent, ingress }) {
  const sites = ingress.hosts.filter((one) => ['ready', 'pending'].includes(one.state)).map((one) => one.host);
  return sites.length > 0 && ingress.balancers?.includes(agent) && html`<p id="sites" class="problem">
    ${t('A balancer of the ingress ends. If DNS, NAT or a floating IP leads only to its node, these sites will be down: {0}', sites.join(', '))}</p>`;
}

/** @param {{params: {agent: string}, query: {token?: string, grace?: string}}} props */
export default function Drain({ params: { agent }, query: { token, grace } }) {
  const ingress = useLive('/v2/ingress', {});
  const node = useLive('/v1/queue/nodes', {}).data?.nodes.find((/** @type {{id: string}} */ one) => one.id === agent);
  const mayChange = useMay();
  const [moves, setMoves] = useState([]);
  const [{ isMoving, error }, setState] = useState({});
  const box = useRef(null);
  const [controller] = useState(() => new AbortController());
  useLayoutEffect(() => () => controller.abort(), []);
  const path = `/v2/drains/${seg(agent)}`;
  const start = async () => {
    setState({ isMoving: true });
    const options = { graceMs: grace ? 1000 * Number(grace) : Infinity, allowsDowntime: () => box.current?.checked, show: setMoves, signal: controller.signal };
    try {
      if (await moveApps(path, options)) return location.replace(href(`/agents/${seg(agent)}`, { moved: token ?? 'unconfirmed' }));
    } catch (reason) {
      setState({ error: reason });
    }
    return call('DELETE', path, undefined).catch(() => {}); // The service forgets a drain after a minute anyway.
  };
  const head = html`<${PageHead} title=${t('Move the apps off {0}', node?.name ?? node?.host ?? agent)} trail=${[[t('Agents'), href('/agents')]]} />`;
  if (ingress.isLoading) return html`${head}<${Skeleton} lines=${4} />`;
  return html`${head}<div class="card stack">
    <p>${t('Each instance ends once its replacement is ready. Keep this page open: it then drains the agent.')}</p>
    ${ingress.error ? html`<${Failure} error=${ingress.error} retry=${ingress.reload} />` : html`<${Sites} agent=${agent} ingress=${ingress.data} />`}
    <ul id="moves" class="plain stack" aria-live="polite">${moves.map((/** @type {Move} */ one) => html`<li key=${one.id}>
      <${Pill} kind=${STATES[one.state][0]}>${STATES[one.state][1]}<//> <b>${one.id}</b>: ${said(one.reason)}</li>`)}</ul>
    ${error && html`<${Failure} error=${error} title=${t('This was not done')} />`}
    <label class="check"><input type="checkbox" name="downtime" ref=${box} /> ${t('Also end the instances that cannot move, although their app then has too few')}</label>
    <p class="buttons"><button type="button" class="primary" disabled=${isMoving || !mayChange} onClick=${start}>
      ${isMoving ? t('Waiting for the apps…') : t('Move the apps')}</button>
      <a class="button" href=${href(`/agents/${seg(agent)}`)}>${t('Cancel')}</a></p></div>`;
}
