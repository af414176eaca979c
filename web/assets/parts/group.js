// SPDX-License-Identifier: Apache-2.0
//
// The members of the group that this page's daemon is in, as `mesos group status` shows them.
import { html } from '../lib.js';
import { usePoll } from '../poll.js';
import { duration, number } from '../format.js';
import { said, t, tn } from '../words.js';
import { Facts, Failure, Pill, Skeleton } from './bits.js';

/**
 * @typedef {{name: string, role: string, reachable: boolean, problem?: string, last_contact_secs?: number, round_trip_secs?: number,
 *   match_index?: number}} Member
 * @typedef {{name: string, leader: string | null, has_quorum: boolean, obstacle?: string, conflict?: string, members: Member[]}} Status
 */

/** @type {Record<string, string>} */
const ROLES = { leader: t('Leader'), voter: t('Voter'), joining: t('Joining'), standby: t('Standby') };

/** @param {{member: Member}} props */
export function MemberCard({ member }) {
  const [kind, state] = !member.reachable ? ['bad', t('Unreachable')] : member.problem ? ['warn', t('Has a problem')] : ['good', t('Reachable')];
  return html`<li class=${`card member ${kind}`} data-member=${member.name}>
    <p class="muted small">${ROLES[member.role] ?? member.role}</p>
    <h2>${member.name}</h2>
    <p><${Pill} kind=${kind}>${state}<//></p>
    ${member.problem && html`<p class="small">${said(member.problem)}</p>`}
    <${Facts} of=${[
      [t('Silent for'), member.reachable || member.last_contact_secs === undefined ? null : duration(member.last_contact_secs)],
      [t('Round trip'), member.reachable && member.round_trip_secs ? duration(member.round_trip_secs) : null],
      [t('Index'), member.match_index ? number(member.match_index) : null],
    ]} />
  </li>`;
}

/** @param {Status} status */
function judge(status) {
  if (status.conflict) return ['bad', said(status.conflict)];
  if (!status.has_quorum) return ['bad', `${t('There is no leader.')} ${said(status.obstacle ?? '')}`];
  // Only the leader hears from all.
  if (status.leader !== status.name) return ['quiet', t('This is the view of {0}, which does not lead.', status.name)];
  const voters = status.members.filter((one) => one.role !== 'joining');
  const spare = voters.filter((one) => one.reachable && !one.problem).length - (Math.floor(voters.length / 2) + 1);
  if (spare <= 0) return ['warn', t('One more failure loses the quorum.')];
  return ['good', tn(spare, 'The quorum survives the loss of {0} replica.', 'The quorum survives the loss of {0} replicas.')];
}

/** @param {{children: unknown}} props `children` stand for a daemon that is in no group */
export function Group({ children }) {
  const { data, error } = usePoll('members'); // relative, since the portal has both groups at one origin
  if (error?.status === 404) return children;
  if (error) return html`<${Failure} error=${error} />`;
  if (!data) return html`<${Skeleton} lines=${4} />`;
  const [kind, text] = judge(data);
  return html`<p id="verdict" class=${`verdict ${kind}`} role="status">${text}</p>
    <ul id="group" class="plain members">${data.members.map((/** @type {Member} */ one) => html`<${MemberCard} key=${one.name} member=${one} />`)}</ul>`;
}
