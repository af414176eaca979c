// SPDX-License-Identifier: Apache-2.0
//
// A shell in an instance's container: a line is typed and sent, and what the terminal shows follows. The service hands both
// on (src/daemons/marathond/shell.c). It ends with the page. Programs that draw on the whole screen need `mesos task exec -it`.
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib.js';
import { ApiError } from '../data.js';
import { t } from '../words.js';
import { Failure } from '../parts/bits.js';
import { lines } from '../parts/text.js';
import { seg } from '../router.js';

const HELD_MAX = 200_000; // letters
const COLUMNS = 120;

async function refusal(answer) {
  const text = await answer.text();
  try {
    return new ApiError(answer.status, JSON.parse(text).message);
  } catch {
    return new ApiError(answer.status, text);
  }
}

function Terminal({ task, close }) {
  const [shell, setShell] = useState({ id: null, text: '', error: null, hasEnded: false });
  const box = useRef(null);
  const field = useRef(null);
  const past = useRef({ lines: [], at: 0 });
  useEffect(() => {
    const controller = new AbortController();
    const run = async () => {
      const answer = await fetch(`/shell?task=${seg(task)}&columns=${COLUMNS}`, { method: 'POST', signal: controller.signal });
      if (!answer.ok) throw await refusal(answer);
      setShell((old) => ({ ...old, id: answer.headers.get('Shell-Id') }));
      const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
      for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
        const { value } = piece;
        setShell((old) => ({ ...old, text: (old.text + value).slice(-HELD_MAX) }));
      }
      setShell((old) => ({ ...old, hasEnded: true }));
    };
    run().catch((error) => error.name !== 'AbortError' && setShell((old) => ({ ...old, error: error.status ? error : new ApiError(0, t('The connection broke.')), hasEnded: true })));
    return () => controller.abort();
  }, [task]);
  useEffect(() => {
    if (shell.id) field.current?.focus();
  }, [shell.id]);
  useLayoutEffect(() => {
    box.current.scrollTop = box.current.scrollHeight;
  }, [shell.text]);
  const type = (text) => fetch(`/shell/${shell.id}`, { method: 'POST', body: text }).catch(() => {}); // the shell's own end tells
  const submit = (event) => {
    event.preventDefault();
    const { value } = field.current;
    type(`${value}\n`);
    if (value) past.current.lines.push(value);
    past.current.at = past.current.lines.length;
    field.current.value = '';
  };
  const onKey = (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (event.ctrlKey && event.key === 'c' && field.current.selectionStart === field.current.selectionEnd) {
      event.preventDefault();
      type('\x03');
    } else if (event.ctrlKey && event.key === 'd' && field.current.value === '') {
      event.preventDefault();
      type('\x04');
    } else if (step) {
      event.preventDefault();
      past.current.at = Math.max(0, Math.min(past.current.lines.length, past.current.at + step));
      field.current.value = past.current.lines[past.current.at] ?? '';
    }
  };
  const isOpen = shell.id && !shell.hasEnded;
  return html`<div class="terminal">
    ${shell.error && html`<${Failure} error=${shell.error} title=${t('No shell')} />`}
    <div class="reader wraps" ref=${box} tabindex="0" role="log" aria-label=${t('What the shell shows')}>
      ${lines({ start: 0, text: shell.text }).map((line) => html`<div class="line" key=${line.at}>${line.parts.map((part) => (part.style ? html`<span class=${part.style}>${part.text}</span>` : part.text))}</div>`)}
      ${shell.hasEnded && html`<p class="edge">${t('The shell has ended')}</p>`}</div>
    <form class="buttons" onSubmit=${submit}><input ref=${field} aria-label=${t('A line for the shell')} disabled=${!isOpen} onKeyDown=${onKey} autocomplete="off" autocapitalize="off" spellcheck=${false} />
      <button type="submit" disabled=${!isOpen}>${t('Send')}</button>
      <button type="button" disabled=${!isOpen} title="Ctrl+C" onClick=${() => type('\x03')}>${t('Interrupt')}</button>
      <button type="button" onClick=${close}>${t('Close')}</button></form></div>`;
}

export function Shell({ task }) {
  const [isOpen, setOpen] = useState(false);
  if (!isOpen) return html`<p><button type="button" id="open-shell" onClick=${() => setOpen(true)}>${t('Open a shell')}</button></p>`;
  return html`<${Terminal} task=${task} close=${() => setOpen(false)} />`;
}
