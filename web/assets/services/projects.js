// SPDX-License-Identifier: Apache-2.0
//
// The reader's projects; an admin has all. The apps of the project `shop` have the user `project:shop`,
// and its stacks are in the group /shop.
import { html, useStore } from '../lib.js';
import { reader } from '../live.js';
import { t } from '../words.js';
import { groupHref } from './bits.js';

/** @type {(user?: string) => string | undefined} A guest's own `project:@NAME` is no project. */
export const projectOf = (user) => /^project:([^@].*)$/.exec(user ?? '')?.[1];

/** @param {{user?: string, set: (user?: string) => void}} props Without a `user`, the work is the reader's own. */
export function ProjectField({ user, set }) {
  /** @type {string[]} */
  const names = useStore(reader)?.projects ?? [];
  const choose = (/** @type {{target: HTMLSelectElement}} */ event) => set(event.target.value || undefined);
  return names.length > 0 && html`<label class="field"><span>${t('Project')}</span>
    <select id="field-project" value=${projectOf(user) ? user : ''} onInput=${choose}><option value="">${t('No project')}</option>
      ${names.map((name) => html`<option key=${name} value=${`project:${name}`}>${name}</option>`)}</select></label>`;
}

export function OwnProjects() {
  /** @type {{member?: string, projects?: string[]}} */
  const { member, projects: names = [] } = useStore(reader) ?? {};
  return member && names.length > 0 && html`<p class="under" id="projects"><span class="muted">${t('Your projects:')}</span>
    ${names.map((name) => html`<a key=${name} href=${groupHref(`/${name}`)}>${name}</a>`)}</p>`;
}
