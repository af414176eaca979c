// SPDX-License-Identifier: Apache-2.0
//
// The frame around every page: navigation, search, the sum of the troubles, how it is with the link, language, theme, help.
import { html, useEffect, useRef, useState, useStore } from '../lib.js';
import { go, href, place, routes, shortest } from '../router.js';
import { SECTIONS, findTab, isOffered } from '../sections.js';
import { link, overview, reader, signOut, warning } from '../live.js';
import { helpIsOpen } from '../keys.js';
import { chooseLanguage, language, languages, t } from '../words.js';
import { SignedOut } from './signed_out.js';
import { TroubleBadge } from './troubles.js';

const KEYS = [
  ['Esc', t('Leave the search')],
  ['↓ ↑ or j k', t('Into a table; to the next and the previous row')],
  ['Enter', t('Open the row')],
  ['Home End', t('To the first and the last row')],
  ['?', t('This help')],
];

function ThemeButton() {
  const [choice, setChoice] = useState(window.mesetaTheme.get());
  const next = { auto: 'light', light: 'dark', dark: 'auto' };
  const names = { auto: t('as the system has it'), light: t('light'), dark: t('dark') };
  const icons = { auto: '◐', light: '☀', dark: '☾' };
  const change = () => {
    window.mesetaTheme.set(next[choice]);
    setChoice(next[choice]);
  };
  return html`<button type="button" class="ghost icon" id="theme" onClick=${change} title=${t('Theme: {0}', names[choice])}
    aria-label=${t('Theme: {0}. Change to {1}', names[choice], names[next[choice]])}><span aria-hidden="true">${icons[choice]}</span></button>`;
}

/** The page in another language, where it has one. */
function LanguageButton() {
  const others = languages.filter(([code]) => code !== language);
  return others.map(([code, name]) => html`<button type="button" class="ghost language" key=${code} lang=${code} title=${name}
    onClick=${() => chooseLanguage(code)}>${code.toUpperCase()}</button>`);
}

function HelpDialog({ search }) {
  const isOpen = useStore(helpIsOpen);
  const dialog = useRef(null);
  useEffect(() => {
    if (isOpen && !dialog.current.open) dialog.current.showModal();
    if (!isOpen && dialog.current.open) dialog.current.close();
  }, [isOpen]);
  const pages = routes.filter((route) => route.key).map((route) => [`g ${route.key}`, route.title]);
  return html`<dialog ref=${dialog} id="help" aria-labelledby="help-title" onClose=${() => helpIsOpen.set(false)}
      onClick=${(event) => event.target === dialog.current && dialog.current.close()}>
    <div class="dialog-body">
      <h2 id="help-title">${t('Keyboard')}</h2>
      <dl class="keys">
        ${[['/', search.help], ...KEYS, ...pages].map(([keys, what]) => html`<div key=${keys}>
          <dt>${keys.split(' ').map((key) => (key === 'or' ? ` ${t('or')} ` : html`<kbd>${key}</kbd>`))}</dt><dd>${what}</dd></div>`)}
      </dl>
      <p class="muted">${t('The address of this page holds what it shows: copy it to share it.')}
        <span> </span><a href="/assets/vendor/licences.txt">${t('The libraries of this page and their licences')}</a></p>
      <button type="button" onClick=${() => dialog.current.close()}>${t('Close')}</button>
    </div>
  </dialog>`;
}

/** Who reads, and the way out; nothing where nobody is asked who he is. */
function Reader() {
  const principal = useStore(reader, (state) => state?.principal);
  const onlyReads = useStore(reader, (state) => state?.forbidden.includes('*'));
  const [trouble, setTrouble] = useState('');
  if (!principal) return null;
  const leave = () => signOut().catch((error) => setTrouble(t('Not signed out: {0}', error.message)));
  return html`<span class="signed-in" id="reader"><span class="muted" title=${trouble}>${trouble || principal}</span>
    ${onlyReads && html`<span class="muted">${t('(read only)')}</span>`}
    <button type="button" class="ghost small" id="sign-out" onClick=${leave}>${t('Sign out')}</button></span>`;
}

function Status() {
  const { kind, text } = useStore(link);
  const short = { live: t('Live'), connecting: t('Connecting'), lost: t('Reconnecting'), moving: t('Moving'), out: t('Signed out') };
  const wrong = useStore(warning);
  if (kind === 'live' && wrong) return html`<p id="live" class="status lost" role="status" title=${wrong.text}><i aria-hidden="true"></i>${wrong.short}</p>`;
  return html`<p id="live" class=${`status ${kind}`} role="status" title=${text}><i aria-hidden="true"></i>${short[kind]}</p>`;
}

function Notice() {
  const { kind, text } = useStore(link);
  const wrong = useStore(warning);
  const hasData = useStore(overview, Boolean);
  if (kind === 'live' && wrong) return html`<div class="notice" role="alert" id="notice">${wrong.text}</div>`;
  if (kind === 'live' || kind === 'connecting' || kind === 'out') return null;
  return html`<div class="notice" role="alert" id="notice">${text}${kind === 'lost' && hasData && `. ${t('What you see is from before.')}`}</div>`;
}

function Search({ path, text, label }) {
  const submit = (event) => {
    event.preventDefault();
    const field = event.target.elements.search;
    go(path, { search: field.value.trim() });
    field.value = '';
    field.blur();
  };
  return html`<form class="search" role="search" onSubmit=${submit}>
    <input type="search" name="search" data-search placeholder=${text} aria-label=${label}
      autocomplete="off" spellcheck=${false} />
    <kbd aria-hidden="true">/</kbd>
  </form>`;
}

export function Layout({ site, children }) {
  const { path, route } = useStore(place);
  const cluster = useStore(overview, (state) => state?.cluster);
  const isOut = useStore(link, (state) => state.kind === 'out');
  const at = findTab(route?.tab ?? path);
  const who = useStore(reader);
  const tabs = at?.section.tabs.filter((tab) => tab === at.tab || isOffered(tab, who));
  const main = useRef(null);
  const skip = (event) => {
    event.preventDefault();
    main.current.focus();
  };
  return html`
    <a class="skip" href="#content" onClick=${skip}>${t('Skip to the content')}</a>
    <header class="frame"><div class="top">
      <a class="brand" href=${href('/')}><img src="/assets/icon.svg" alt="" width="26" height="26" /><span>Meseta</span>
        ${cluster && html`<span class="cluster" id="cluster">${cluster}</span>`}</a>
      <nav aria-label=${t('Sections')} class="pages sections">
        ${SECTIONS.map((section) => html`<a key=${section.id} id=${`to-${section.id}`} href=${href(shortest(section.tabs[0].path))}
          aria-current=${section === at?.section ? 'true' : undefined}>${section.title}</a>`)}
      </nav>
      <span class="gap"></span>
      ${!isOut && html`<${TroubleBadge} />`}
      ${site.Notes && html`<${site.Notes} />`}
      <${Status} />
      <${Reader} />
      <${LanguageButton} />
      <${ThemeButton} />
      <button type="button" class="ghost icon" id="help-button" title=${`${t('Keyboard help')} (?)`} aria-label=${t('Keyboard help')}
        onClick=${() => helpIsOpen.set(true)}><span aria-hidden="true">?</span></button>
    </div><div class="second">
      <nav aria-label=${t('Pages')} class="pages tabs">
        ${tabs?.map((tab) => html`<a key=${tab.path} href=${href(shortest(tab.path))} aria-current=${tab === at.tab ? 'page' : undefined}>${tab.title}</a>`)}
      </nav>
      ${site.Aside && html`<${site.Aside} />`}
      <${Search} ...${route?.search ?? site.search} />
      <a id="to-manual" href=${href('/manual')}>${t('Manual')}</a>
    </div></header>
    <${Notice} />
    <main id="content" tabindex="-1" ref=${main}>${isOut && !route?.isPublic ? html`<${SignedOut} />` : children}</main>
    <${HelpDialog} search=${route?.search ?? site.search} />`;
}
