// SPDX-License-Identifier: Apache-2.0
//
// Changes a role's quota and weight. A quota is replaced as a whole: what was left empty is neither guaranteed nor limited.
import { html, useState } from '../lib.js';
import { getJson } from '../data.js';
import { RESOURCES } from '../format.js';
import { AskButton, operatorCall } from './ask.js';
import { t } from '../words.js';

const UNITS = { mem: ' (MB)', disk: ' (MB)' };

const texts = (of = {}) => Object.fromEntries(Object.entries(of).map(([name, value]) => [name, String(value)]));
const scalars = (of) => Object.fromEntries(Object.entries(of).filter(([, text]) => text !== '').map(([name, text]) => [name, { value: Number(text) }]));

const formOf = (role) => ({
  name: role?.name ?? '', weight: String(role?.weight ?? 1), force: false,
  guarantees: texts(role?.quota?.guarantees), limits: texts(role?.quota?.limits),
});
const quotaOf = (form) => ({ guarantees: scalars(form.guarantees), limits: scalars(form.limits) });
const isSameQuota = (a, b) => JSON.stringify(quotaOf(a)) === JSON.stringify(quotaOf(b));

/** `role`: {name, weight, quota}, or null for one that is named in the dialog. */
export function EditRole({ role, text, done }) {
  const [form, setForm] = useState(() => formOf(role));
  const [before, setBefore] = useState(form);
  const set = (change) => setForm((old) => ({ ...old, ...change }));
  const names = [...new Set([...Object.keys(RESOURCES), ...Object.keys(before.guarantees), ...Object.keys(before.limits)])];
  const begin = (now) => {
    setForm(now);
    setBefore(now);
  };
  const send = async () => {
    const name = form.name.trim();
    const present = formOf((await getJson('/dashboard/roles')).roles.find((one) => one.name === name) ?? { name });
    const base = before.name === name ? before : formOf({ name }); // the name may have been corrected
    const setsQuota = !isSameQuota(form, base) && !isSameQuota(form, present);
    const setsWeight = form.weight !== base.weight && form.weight !== present.weight;
    if ((setsQuota && !isSameQuota(base, present)) || (setsWeight && base.weight !== present.weight)) {
      begin(present);
      throw new Error(t('The role {0} has other values than this form began with. It shows them now, so make your change again.', name));
    }
    if (setsQuota) await operatorCall('UPDATE_QUOTA', { force: form.force, quota_configs: [{ role: name, ...quotaOf(form) }] });
    if (setsWeight) await operatorCall('UPDATE_WEIGHTS', { weight_infos: [{ role: name, weight: Number(form.weight) }] });
    done();
  };
  const field = (list, title, name) => html`<td><input type="number" min="0" step="any" inputmode="decimal" value=${form[list][name] ?? ''}
    aria-label=${`${title}: ${RESOURCES[name]?.title ?? name}`} placeholder=${t('none')}
    onInput=${(event) => set({ [list]: { ...form[list], [name]: event.target.value } })} /></td>`;
  return html`<${AskButton} text=${text} label=${role ? t('Edit the quota of {0}', role.name) : undefined} onOpen=${() => begin(formOf(role))} needs=${['UPDATE_QUOTA', 'UPDATE_WEIGHT']}
      title=${role ? t('Quota of {0}', role.name) : t('Quota of a role')} submit=${t('Save')} send=${send}>
    ${!role && html`<label class="field">${t('Role')} <input required value=${form.name} spellcheck=${false} autocomplete="off" onInput=${(event) => set({ name: event.target.value })} /></label>`}
    <table class="quota"><thead><tr><th scope="col">${t('Resource')}</th><th scope="col">${t('Guaranteed')}</th><th scope="col">${t('At most')}</th></tr></thead>
      <tbody>${names.map((name) => html`<tr key=${name}><th scope="row">${RESOURCES[name]?.title ?? name}${UNITS[name] ?? ''}</th>
        ${field('guarantees', t('Guaranteed'), name)}${field('limits', t('At most'), name)}</tr>`)}</tbody></table>
    <label class="field">${t('Weight: its part where roles compete')}
      <input type="number" required min="0" step="any" inputmode="decimal" value=${form.weight} onInput=${(event) => set({ weight: event.target.value })} /></label>
    <label class="check"><input type="checkbox" checked=${form.force} onChange=${(event) => set({ force: event.target.checked })} /> ${t('Also if the cluster has less than is guaranteed')}</label>
  <//>`;
}
