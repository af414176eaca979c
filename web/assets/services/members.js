// SPDX-License-Identifier: Apache-2.0
//
// The processes of this service: a group's members, those that ZooKeeper lists, or the only one.
import { html, useStore } from '../lib.js';
import { href } from '../router.js';
import { t } from '../words.js';
import { PageHead, Skeleton } from '../parts/bits.js';
import { Group, MemberCard } from '../parts/group.js';
import { info, status } from './data.js';

function WithoutGroup() {
  const leader = useStore(info)?.leader;
  /** @type {string[] | undefined} */
  const peers = useStore(status)?.peers;
  if (!leader || !peers) return html`<${Skeleton} />`;
  const members = [{ name: leader, role: 'leader', reachable: true }, ...peers.filter((name) => name !== leader).map((name) => ({ name, role: 'standby', reachable: true }))];
  return html`<p id="verdict" class="verdict quiet">${members.length > 1 ? t('ZooKeeper elects the leader, and lists these replicas.')
    : t('mesos-marathon has no standby. Its tasks go on while it is down, but none starts.')}</p>
    <ul id="group" class="plain members">${members.map((one) => html`<${MemberCard} key=${one.name} member=${one} />`)}</ul>`;
}

export default function Members() {
  const name = useStore(info)?.marathon_config.framework_name;
  return html`<${PageHead} title=${t('Schedulers')}>
      <p class="muted">${name && t('These are the replicas of the scheduler {0}.', name)} <a href=${href('/services')}>${t('All schedulers of the cluster')}</a></p><//>
    <${Group}><${WithoutGroup} /><//>`;
}
