// SPDX-License-Identifier: Apache-2.0
//
// Words in the reader's language. The code has them in English; each other language has tables from these to its own in
// words/. The reader gets the language that he chose, or else the first that his browser asks for.
import { recall } from './away.js';

const KEY = 'meseta.language';
const LOCALES = { en: 'en-GB', pt: 'pt-BR' };
const NAMES = { en: 'English', pt: 'Português' };

/** The page's languages, as [code, its own name]. */
export const languages = Object.entries(NAMES);
const has = (code) => languages.some(([one]) => one === code);
export const language = has(recall(KEY)) ? recall(KEY)
  : navigator.languages.map((tag) => tag.slice(0, 2).toLowerCase()).find(has) ?? 'en';
export const LOCALE = LOCALES[language];
const [common, cluster, messages, troubles] = await Promise.all(['', '_cluster', '_messages', '_troubles']
  .map(async (name) => (language === 'en' ? {} : (await import(`./words/${language}${name}.js`)).default)));
const table = language === 'en' ? null : { ...cluster, ...common };
document.documentElement.lang = LOCALE;

export function chooseLanguage(code) {
  try {
    localStorage.setItem(KEY, code);
  } catch {
    return; // as above: the browser's language stays
  }
  location.reload();
}

/** What follows a `|` tells two meanings of an English word apart, and is not shown. */
function find(text) {
  if (!table) return text.split('|')[0];
  if (table[text] === undefined) console.error(`No words in ${language} for “${text}”`);
  return table[text] ?? text;
}

/** `text` in the reader's language; {0}, {1} … are the values. With a value that is no text: a list for a template. */
export function t(text, ...values) {
  const found = find(text);
  if (values.length === 0) return found;
  const pieces = found.split(/\{(\d)\}/).map((piece, i) => (i % 2 ? values[piece] : piece));
  return values.some((value) => typeof value === 'object') ? pieces : pieces.join('');
}

/** The one or the other for a number, which is {0}: tn(2, '{0} app', '{0} apps'). `shown` is the number as text. */
export const tn = (count, one, many, shown = new Intl.NumberFormat(LOCALE).format(count)) => t(count === 1 ? one : many, shown);

const MESSAGE_SIZE_MAX = 600;
const MESSAGE_DEPTH_MAX = 5; // of messages within messages
const fill = (text, value) => text.replace(/\{(\d)\}/g, (_, i) => value(Number(i)));
const patterns = Object.entries(messages).filter(([text]) => text.includes('{')).map(([text, words]) => [
  new RegExp(`^${text.replace(/[.*+?^$()|[\]\\]/g, '\\$&').replace(/\{\d\}/g, '(.*?)')}$`, 's'), words]);
const whole = (text) => (Object.hasOwn(messages, text) ? messages[text] : undefined);

/** What a server said, in the reader's language if it is a common message. So are the common messages within it. */
export function said(text, depth = 0) {
  if (whole(text)) return whole(text);
  if (text.length > MESSAGE_SIZE_MAX || depth > MESSAGE_DEPTH_MAX) return text;
  for (const [pattern, words] of patterns) {
    const values = pattern.exec(text)?.slice(1);
    if (values) return fill(words, (i) => said(values[i], depth + 1));
  }
  return text;
}

/**
 * [text, remedy] of a trouble. A kind that only a later release knows stays English.
 * @param {import('./parts/troubles.js').Trouble} trouble
 */
export function troubleWords({ kind, subject, values, text, remedy, service }) {
  if (!Object.hasOwn(troubles, kind)) return [text, remedy];
  // As in the server's texts, a command gets NAME for a value that would need quotes.
  const [what, help] = troubles[kind].map((words) => words.split('`').map((part, at) => fill(part, (i) => {
    const value = i === 0 ? subject : said(values[i - 1] ?? '');
    return at % 2 === 0 || /^[\w/][\w/.:#-]*$/.test(value) ? value : 'NAME';
  })).join('`'));
  return [service === undefined ? what : `${what} ${t('This is from the scheduler {0}.', service)}`, help];
}
