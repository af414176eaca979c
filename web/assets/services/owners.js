// SPDX-License-Identifier: Apache-2.0
//
// Whose a piece of work is. Its `user` is a Unix account, `project:NAME`, or a guest's `project:@NAME`.
// A member's own work is hers and her projects'. Admins and viewers have none.
import { html, useStore } from '../lib.js';
import { reader } from '../live.js';
import { setQuery } from '../router.js';
import { t } from '../words.js';

/** @type {(user?: string) => string} */
export function ownerName(user = '') {
  const [, guest, name] = /^project:(@?)(.*)$/.exec(user) ?? [];
  if (name === undefined) return user;
  return guest ? name : t('project {0}', name);
}

/** @type {(user?: string) => boolean} */
export const isMine = (user) => reader.get()?.owners?.includes(user) ?? false;

/** @type {() => string} A text that changes whenever `isMine` does. It is empty unless a member reads. */
export const useOwnersKey = () => useStore(reader, (state) => state?.owners?.join(' ') ?? '');

/** @type {(user: string | undefined, key: string) => string} a sort key that puts the reader's own work first */
export const mineFirst = (user, key) => `${isMine(user) ? 'a' : 'b'} ${key}`;

/** @param {{isOn: boolean}} props The address has it as `mine`. */
export function MineChip({ isOn }) {
  return useOwnersKey() && html`<button type="button" class="chip" id="mine" aria-pressed=${isOn}
    onClick=${() => setQuery({ mine: isOn ? '' : 'true' })}>${t('Only mine')}</button>`;
}
