// SPDX-License-Identifier: Apache-2.0
//
// A member's projects. The apps of the project `shop` have the user `project:shop`, and its stacks are in the group /shop.
import { html, useStore } from '../lib.js';
import { reader } from '../live.js';
import { t } from '../words.js';
import { groupHref } from './bits.js';

/** @type {(user?: string) => string | undefined} A guest's own `project:@NAME` is no project. */
export const projectOf = (user) => /^project:([^@].*)$/.exec(user ?? '')?.[1];

/**
 * The owner of a new app in that group, unless that is a Unix account.
 * @param {string} group
 * @returns {string | undefined}
 */
export function findProjectOwner(group) {
  const { member, owners } = reader.get() ?? {};
  return [`project:${group.split('/')[1]}`, member].find((user) => user?.startsWith('project:') && owners?.includes(user));
}

export function OwnProjects() {
  /** @type {string[]} */
  const owners = useStore(reader)?.owners ?? [];
  const names = owners.map(projectOf).filter(Boolean).sort();
  return names.length > 0 && html`<p class="under" id="projects"><span class="muted">${t('Your projects:')}</span>
    ${names.map((name) => html`<a key=${name} href=${groupHref(`/${name}`)}>${name}</a>`)}</p>`;
}
