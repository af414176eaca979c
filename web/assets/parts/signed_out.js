// SPDX-License-Identifier: Apache-2.0
//
// What stands in for each page while nobody is signed in.
import { html, useState, useStore } from '../lib.js';
import { isPortal, link } from '../live.js';
import { t } from '../words.js';

const SIGN_IN_LINK = /^https?:\/\/[^/\s]+\/(#\/invitation\?code|meseta\/enter\?ticket)=\w+$/;

/** The people of a secure cluster have no passwords, so they sign in with a link. */
function LinkForm() {
  const [isWrong, setWrong] = useState(false);
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  const submit = (event) => {
    event.preventDefault();
    const address = String(new FormData(event.target).get('link')).trim();
    if (SIGN_IN_LINK.test(address)) location.assign(address);
    else setWrong(true);
  };
  return html`<p>${t('With only a browser, you need an invitation link. An admin makes it with {0}.', html`<code>mesos user invite NAME</code>`)}</p>
    <form class="under" onSubmit=${submit}>
      <input name="link" required autocomplete="off" aria-label=${t('Paste your link')} placeholder=${t('Paste your link')} />
      <button type="submit" class="primary">${t('Sign in')}</button>
    </form>
    ${isWrong && html`<p role="alert">${t('This is not a whole invitation link.')}</p>`}
    <button type="button" class="ghost" onClick=${() => location.reload()}>${t('Try again')}</button>`;
}

export function SignedOut() {
  const { text, hint } = useStore(link);
  return html`<div class="empty" id="signed-out"><h1 class="empty-title">${text}</h1>
    ${hint && html`<p>${hint}</p>`}
    ${hint || isPortal() ? html`<${LinkForm} />` : html`<button type="button" class="primary" onClick=${() => location.reload()}>${t('Sign in')}</button>`}
  </div>`;
}
