// SPDX-License-Identifier: Apache-2.0
//
// Where an invitation link leads. Only the button uses the invitation up, since mail scanners open links and run their scripts.
import { html, useState } from '../lib.js';
import { request } from '../data.js';
import { PORTAL_SERVICES } from '../live.js';
import { t } from '../words.js';

/** @param {{code: string}} props */
function Offer({ code }) {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState(/** @type {Error & {status?: number} | null} */ (null));
  const accept = () => {
    setBusy(true);
    request('/session', { method: 'POST', body: code }).then(() => location.replace(PORTAL_SERVICES), (reason) => {
      setError(reason);
      setBusy(false);
    });
  };
  if (error?.status === 403) {
    return html`<h1 class="empty-title" role="alert">${t('This invitation is wrong, was used, or has expired')}</h1>
      <p>${t('Ask an admin for a new link, and say so if somebody else may have used this link.')}</p>
      <p><a href=${PORTAL_SERVICES}>${t('I have signed in with this browser before')}</a></p>`;
  }
  return html`<h1 class="empty-title">${t('You are invited to this cluster')}</h1>
    <p>${t('The link works once, and signs in only this browser.')}</p>
    ${error && html`<p role="alert">${error.message}</p>`}
    <button type="button" class="primary" disabled=${isBusy} onClick=${accept}>${t('Sign in')}</button>`;
}

/** @param {{query: Record<string, string>}} props */
export default function Invitation({ query }) {
  return html`<div class="empty" id="invitation"><${Offer} key=${query.code} code=${query.code ?? ''} /></div>`;
}
