// SPDX-License-Identifier: Apache-2.0
//
// Turns the sentences of servers that give no code into codes, as src/core/model/sentences.c does. No other script may
// match English (tests/lint/sentences.py).

/** The code of an element's message. */
export function codeOfElement({ message = '', messageCode = '' }) {
  if (messageCode) return messageCode;
  if (message.startsWith('The service lost its framework')) return 'framework_lost';
  return message.startsWith('Not started') ? 'not_started' : 'other';
}

/** Whether a refusal promises that the request had no effect.
 * @param {{ code?: string | null, text: string }} refusal */
export const saysNothingChanged = ({ code, text }) => (code ? code === 'nothing_changed' : /Nothing was changed/.test(text));

/** Whether the ACLs have refused a request. Such a refusal does not say why.
 * @param {{ code?: string | null, text: string }} refusal */
export const isRefusedByAcls = ({ code, text }) => (code ? code === 'forbidden' : text === '403 Forbidden.');
