// SPDX-License-Identifier: Apache-2.0
//
// The masters: a group's members, those that ZooKeeper lists, or the only one.
import { html, useStore } from '../lib.js';
import { overview } from '../live.js';
import { t } from '../words.js';
import { PageHead } from '../parts/bits.js';
import { Group, MemberCard } from '../parts/group.js';

function WithoutGroup() {
  const state = useStore(overview);
  if (!state) return html`<p class="verdict bad" role="status">${t('No master leads at the moment')}</p>`;
  const own = `${state.hostname}:${state.port}`;
  /** @type {string[]} */
  const others = state.masters.filter((/** @type {string} */ name) => name !== own);
  const members = [{ name: own, role: 'leader', reachable: true }, ...others.map((name) => ({ name, role: 'standby', reachable: true }))];
  return html`<p id="verdict" class="verdict quiet">${others.length > 0 ? t('ZooKeeper elects the leader, and lists these masters.')
    : t('This is the only master. Tasks go on while it is down, but none starts.')}</p>
    <ul id="group" class="plain members">${members.map((one) => html`<${MemberCard} key=${one.name} member=${one} />`)}</ul>`;
}

export default () => html`<${PageHead} title=${t('Masters')} /><${Group}><${WithoutGroup} /><//>`;
