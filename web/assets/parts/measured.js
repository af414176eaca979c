// SPDX-License-Identifier: Apache-2.0
//
// The two columns of measured use, for any table.
import { html } from '../lib.js';
import { amount } from '../format.js';
import { t } from '../words.js';

/** `of(row)` gives {cpus, mem}, or nothing. `phone` names the resources that a phone has room for. */
export const measuredColumns = (of = (row) => row.measured, phone = ['mem']) => [
  ['cpus', t('CPUs used'), '5.4rem', '4.2rem'], ['mem', t('Memory used'), '6.2rem', '5.6rem'],
].map(([name, title, width, onPhone]) => ({
  key: `${name}_now`, title, width, phone: onPhone, hide: phone.includes(name) ? undefined : 'phone', align: 'end', descends: true,
  sort: (row) => of(row)?.[name] ?? -1,
  hint: (row) => (row.shares_executor ? t('Together with the other tasks of its executor') : undefined),
  cell: (row) => ((of(row)?.[name] ?? null) === null ? html`<span class="muted">–</span>`
    : html`<span data-used=${name}>${amount(name, of(row)[name])}${row.shares_executor ? '*' : ''}</span>`),
}));
