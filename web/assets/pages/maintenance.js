// SPDX-License-Identifier: Apache-2.0
//
// Maintenance: the windows of the schedule, the machines in them, and what frameworks answered to the inverse offers.
import { html } from '../lib.js';
import { href } from '../router.js';
import { useLive } from '../data.js';
import { DataTable } from '../parts/table.js';
import { Empty, Failure, PageHead, Pill, Section, Skeleton } from '../parts/bits.js';
import { date, duration } from '../format.js';
import { t, tn } from '../words.js';

const keyOf = (machine) => `${(machine.hostname ?? '').toLowerCase()}|${machine.ip ?? ''}`;
const nameOf = (machine, node) => [...new Set([node, machine.hostname, machine.ip])].filter(Boolean).join(', ');
const secondsOf = (time) => (time ? Number(time.nanoseconds) / 1e9 : null);

/** "from 3 Dec, for 2 h", and how far it is. */
function windowText({ start, duration: lasts }, now = Date.now() / 1000) {
  const from = secondsOf(start);
  const length = secondsOf(lasts);
  const until = length === null ? null : from + length;
  const text = `${date(from)}, ${length === null ? t('open end') : t('for {0}', duration(length))}`;
  if (now < from) return [text, t('begins in {0}', duration(from - now))];
  if (until !== null && now > until) return [text, t('was to end {0} ago', duration(now - until))];
  return [text, until === null ? t('began {0} ago', duration(now - from)) : t('ends in {0}', duration(until - now))];
}

/** What frameworks said: {accepted, declined, silent}. */
function answers(statuses = []) {
  const count = (status) => statuses.filter((one) => (one.status ?? 'UNKNOWN') === status).length;
  return { accepted: count('ACCEPT'), declined: count('DECLINE'), silent: count('UNKNOWN') };
}

function Answers({ of }) {
  const { accepted, declined, silent } = of;
  if (accepted + declined + silent === 0) return html`<span class="muted">${t('nobody is asked')}</span>`;
  return html`<span class="ends">${[[accepted, t('agreed'), 'good'], [declined, t('declined'), 'bad'], [silent, t('no response'), 'quiet']]
    .filter(([count]) => count > 0).map(([count, text, kind]) => html`<${Pill} key=${text} kind=${kind}>${count} ${text}<//>`)}</span>`;
}

const STATES = { up: ['good', t('Up')], draining: ['warn', t('Draining')], down: ['quiet', t('Down')] };

const columns = [
  {
    key: 'name', title: t('Node'), sort: true, width: '34%',
    cell: (m) => html`<a href=${href('/agents', { search: m.machine.hostname || m.machine.ip })}>${m.name}</a>`, hint: (m) => m.name,
  },
  { key: 'state', title: t('State'), sort: true, width: '9rem', cell: (m) => html`<${Pill} kind=${STATES[m.state][0]}>${STATES[m.state][1]}<//>` },
  { key: 'answers', title: t('Frameworks'), width: '26%', hide: 'phone', cell: (m) => (m.state === 'draining' ? html`<${Answers} of=${m.answers} />` : '') },
];

function MaintenanceWindow({ of, index, states, nodes }) {
  const machines = of.machine_ids.map((machine) => ({
    machine, name: nameOf(machine, nodes.get(keyOf(machine))), ...(states.get(keyOf(machine)) ?? { state: 'up', answers: answers() }),
  }));
  const [text, relative] = windowText(of.unavailability);
  return html`<${Section} id=${`window-${index}`} title=${text} count=${tn(machines.length, '{0} node', '{0} nodes')} note=${relative}>
    <${DataTable} label=${t('Nodes of window {0}', index + 1)} prefix=${`w${index}`} rows=${machines} columns=${columns} sort="name" search=${machines.length > 12} /><//>`;
}

export default function Maintenance() {
  const schedule = useLive('/maintenance/schedule', {}, { topics: ['maintenance'] });
  const status = useLive('/maintenance/status', {}, { topics: ['maintenance'] });
  const named = useLive('/maintenance/status', { nodes: true }, { topics: ['maintenance'] });
  const error = schedule.error ?? status.error;
  const head = html`<${PageHead} title=${t('Maintenance')}><p class="muted">
    ${t('Agents on nodes in the schedule are offered with their window; frameworks are asked to leave by inverse offers. Down nodes have no agent.')}</p><//>`;
  if (error) return html`${head}<${Failure} error=${error} retry=${() => { schedule.reload(); status.reload(); }} />`;
  if (!schedule.data || !status.data) return html`${head}<${Skeleton} lines=${6} />`;
  const states = new Map();
  for (const one of status.data.draining_machines ?? []) states.set(keyOf(one.id), { state: 'draining', answers: answers(one.statuses) });
  for (const one of status.data.down_machines ?? []) states.set(keyOf(one), { state: 'down', answers: answers() });
  const nodes = new Map((named.data?.nodes ?? []).map((one) => [keyOf(one), one.name]));
  const windows = schedule.data.windows ?? [];
  return html`${head}
    ${windows.length === 0 && html`<div class="card"><${Empty} title=${t('No maintenance is scheduled')}>
      ${t('An operator schedules it with {0} or {1}.', html`<code>mesos maintenance schedule</code>`, html`<code>POST /maintenance/schedule</code>`)}<//></div>`}
    ${windows.map((one, i) => html`<${MaintenanceWindow} key=${i} of=${one} index=${i} states=${states} nodes=${nodes} />`)}`;
}
