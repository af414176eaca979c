// SPDX-License-Identifier: Apache-2.0
//
// The processes of this service: a group's members, or the one that leads.
import { html, useStore } from '../lib.js';
import { href } from '../router.js';
import { t } from '../words.js';
import { PageHead, Skeleton } from '../parts/bits.js';
import { Group, MemberCard } from '../parts/group.js';
import { info } from './data.js';

function WithoutGroup() {
  const leader = useStore(info)?.leader;
  if (!leader) return html`<${Skeleton} />`;
  return html`<p id="verdict" class="verdict quiet">${t('This service is in no group. Its tasks go on while it is down, but none starts.')}</p>
    <ul id="group" class="plain members"><${MemberCard} member=${{ name: leader, role: 'leader', reachable: true }} /></ul>`;
}

export default function Members() {
  const name = useStore(info)?.marathon_config.framework_name;
  return html`<${PageHead} title=${t('Services')}>
      <p class="muted">${name && t('These are the members of the service {0}.', name)} <a href=${href('/services')}>${t('All services of the cluster')}</a></p><//>
    <${Group}><${WithoutGroup} /><//>`;
}
