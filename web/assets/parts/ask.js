// SPDX-License-Identifier: Apache-2.0
//
// Changes that people make: a question first, then a call of the operator API. What was refused is told in the question.
import { html, useEffect, useLayoutEffect, useRef, useState, useStore } from '../lib.js';
import { ApiError, errorOfChange, getJson, request } from '../data.js';
import { number } from '../format.js';
import { reader } from '../live.js';
import { mayLeave, useDraft } from '../router.js';
import { isRefusedByAcls } from '../sentences.js';
import { said, t } from '../words.js';
import { Failure, Skeleton } from './bits.js';

/** A call that changes something; `path` is the master's API, or that of an agent through the master. */
export function operatorCall(type, body, path = '/api/v1') {
  return request(path, {
    method: 'POST', headers: { 'Content-Type': 'application/json', Accept: 'application/json' },
    body: JSON.stringify({ type, [type.toLowerCase()]: body }),
  }).catch((error) => {
    if (error.status === 401) throw new ApiError(401, t('This needs a login.'));
    if (!isRefusedByAcls(error)) throw errorOfChange(error);
    throw new ApiError(403, t('The access rules (--acls) do not allow you to do this.'));
  });
}

/**
 * A browser sends a request again if its connection closes before the response, and the master then refuses what it has just done.
 * So this handler of an error drops it, if `isDone` finds the state that the call has asked for.
 * @type {(isDone: (error: ApiError) => Promise<boolean>) => (error: ApiError) => Promise<void>}
 */
export const unlessDone = (isDone) => async (error) => {
  if ([401, 403].includes(error.status) || !await isDone(error).catch(() => false)) throw error;
};

/** @type {(id: string, states: string[]) => Promise<boolean>} */
export const agentIs = async (id, states) => states.includes((await getJson('/dashboard/agent', { id })).state);

/** Whether the reader may do one of these actions; without any, whether he may change something. */
export function useMay(...actions) {
  const forbidden = useStore(reader)?.forbidden ?? ['*'];
  return !forbidden.includes('*') && (actions.length === 0 || actions.some((action) => !forbidden.includes(action)));
}

/**
 * What a question says of things that may change. `read` fetches these facts, and `say` draws them.
 * They hold the ids and versions of what is acted on. `covers` tells whether those shown name all that would be hit now; without it, they must be equal.
 * `tellChange` may add a sentence when the reader is asked anew.
 * `known` has them as the page shows them; without it they are read when the question opens.
 * @typedef {{read: () => Promise<any>, say: (facts: any) => unknown, covers?: (shown: any, present: any) => boolean,
 *   tellChange?: (shown: any, present: any) => string | false, known?: unknown}} Subject
 */

/** @type {(shown: unknown, present: unknown) => boolean} */
export const isSame = (shown, present) => JSON.stringify(shown) === JSON.stringify(present);

/** @type {(shown: object, present: object) => boolean} A group's version also changes with what a question does not show. */
export const isSameButVersion = (shown, present) => isSame({ ...shown, version: null }, { ...present, version: null });

/** @type {(shown: string[], present: string[]) => boolean} */
export function hasAll(shown, present) {
  const names = new Set(shown);
  return present.every((name) => names.has(name));
}

const NAMED_MAX = 10;

/** @type {(names: string[], count?: number) => string} the first of `count` */
export const listOf = (names, count = names.length) => (count > NAMED_MAX
  ? t('{0} and {1} more', names.slice(0, NAMED_MAX).join(', '), number(count - NAMED_MAX)) : names.join(', '));

/**
 * The facts that a question shows. They change only by `check`, which then throws, so that the reader is asked anew. Otherwise it returns the present facts.
 * @type {(subject: Subject | undefined, fail: (error: Error) => void) => {facts: unknown, check: () => Promise<unknown>}}
 */
function useFacts(subject, fail) {
  const [facts, setFacts] = useState(subject?.known);
  useEffect(() => {
    if (subject && facts === undefined) subject.read().then(setFacts, fail);
  }, []);
  const check = async () => {
    if (!subject) return undefined;
    const present = await subject.read();
    if (facts !== undefined && (subject.covers ?? isSame)(facts, present)) return present;
    setFacts(present);
    const change = facts !== undefined && subject.tellChange?.(facts, present);
    throw new Error([t('Things have changed. The question is up to date now, so read it again.'), change].filter(Boolean).join(' '));
  };
  return { facts, check };
}

/**
 * A dialog that is open as long as it is drawn. `send` does what it asks for, and gets the facts that were shown, and the present facts; it stays open while that fails.
 * It opens with the error `failure`, if that is given.
 * Its `subject` is read again before that. `title` may be a function of the subject's facts, which are undefined until they are read.
 */
export function Ask({ title, subject, submit, dismiss = t('Cancel'), send, close, failure = null, children }) {
  const node = useRef(null);
  const [error, setError] = useState(failure);
  const { facts, check } = useFacts(subject, setError);
  const isReading = Boolean(subject) && facts === undefined && (!error || error === failure);
  const [isSent, setSent] = useState(false);
  const draft = useDraft();
  useLayoutEffect(() => {
    node.current.showModal();
    // Enter, held down a little long, answers nothing.
    const first = node.current.querySelector('input') ?? node.current.querySelector('button[type=button]');
    first.focus();
    first.select?.(); // a typed number replaces the old one
  }, []);
  const onSubmit = async (event) => {
    event.preventDefault();
    setSent(true);
    setError(null);
    const wasDraft = draft.current;
    draft.current = false; // `send` may go to another page
    try {
      const present = await check();
      if (!node.current?.open) return; // it was cancelled meanwhile
      await Promise.resolve(send(facts, present)).catch(async (reason) => {
        if (reason.status === 412) await check(); // the subject has changed since the first check
        throw reason;
      });
      node.current?.close();
    } catch (reason) {
      draft.current = wasDraft;
      setError(reason);
      setSent(false);
    }
  };
  const onInput = (event) => {
    draft.current ||= event.target.matches('textarea, table input');
  };
  return html`<dialog ref=${node} aria-labelledby="ask-title" onClose=${close} onCancel=${(event) => mayLeave() || event.preventDefault()}>
    <form class="dialog-body" onSubmit=${onSubmit} onInput=${onInput}>
      <h2 id="ask-title">${typeof title === 'function' ? title(facts) : title}</h2>
      ${isReading && html`<${Skeleton} lines=${2} />`}${facts !== undefined && subject.say(facts)}
      ${children}
      ${error && html`<${Failure} error=${error} title=${t('This was not done')} />`}
      ${error?.details?.map((one) => html`<p key=${one.path} class="problem"><code>${one.path}</code> ${one.errors.map((text) => said(text)).join('; ')}</p>`)}
      <p class="buttons"><button type="submit" class="primary" disabled=${isSent || isReading}>${submit}</button>
        <button type="button" onClick=${() => node.current.close()}>${dismiss}</button></p>
    </form>
  </dialog>`;
}

/** A button that opens such a dialog, for a reader who may do one of `needs`. The other properties are the dialog's. */
export function AskButton({ text, children, label, onOpen, needs = [], ...rest }) {
  const [isOpen, setOpen] = useState(false);
  if (!useMay(...needs)) return null;
  const open = () => {
    onOpen?.();
    setOpen(true);
  };
  return html`<button type="button" aria-label=${label} onClick=${open}>${text}…</button>
    ${isOpen && html`<${Ask} ...${rest} close=${() => setOpen(false)}>${children}<//>`}`;
}
