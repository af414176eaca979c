// SPDX-License-Identifier: Apache-2.0
//
// The site's search, by lunr. Sphinx's own search drops every page that lacks one word of the query, and does not weigh the words.
/* global lunr, SECTIONS, document, location, URLSearchParams */

/** @typedef {{page: string, title: string, anchor: string, heading: string, text: string}} Section */

/** @type {[any, Section[]]} */
// @ts-expect-error: the page's other scripts define these names.
const [engine, sections] = [lunr, SECTIONS];

const MOST_RESULTS = 20;
const SEPARATOR = /[^\p{L}\d_]+/u;
// A word also finds the other words of its group, with less weight.
const SYNONYMS = [
  'node machine worker', 'https tls ssl', 'domain hostname ingress', 'remove delete decommission', 'cancel kill', 'memory ram oom',
  'env variable', 'pending waiting queued', 'replica instance', 'app service', 'directory folder', 'mail email notification',
  'postgres postgresql database', 'persistent volume', 'quota limit', 'output log stdout', 'k8s kubernetes', 'gpu cuda nvidia',
  'rollback roll', 'expose publish', 'exec shell', 'down failure unreachable', 'utilization usage', 'walltime time',
  'password secret credential',
].map((group) => group.split(' '));
// Most pages are English. In a query, the Portuguese words of a group stand for its first word.
const PORTUGUESE = [
  'cancel cancelar cancelamento', 'memory memória', 'queue fila', 'pending pendente esperando', 'submit submeter enviar', 'task tarefa',
  'job trabalho', 'service serviço', 'app aplicação aplicativo', 'deploy implantar implantação', 'install instalar instalação',
  'upgrade atualizar atualização', 'restore restaurar recuperar', 'user usuário', 'password senha', 'secret segredo', 'permission permissão',
  'security segurança', 'certificate certificado', 'network rede', 'port porta', 'address endereço', 'domain domínio', 'disk disco',
  'space espaço', 'full cheio', 'image imagem imagens', 'container contêiner contêineres', 'node máquina', 'agent agente', 'dashboard painel',
  'maintenance manutenção', 'drain esvaziar', 'failure falha erro', 'health saúde', 'limit limite', 'quota cota', 'output saída',
  'file arquivo', 'directory diretório pasta', 'remove remover apagar excluir', 'restart reiniciar', 'stop parar', 'cron agendar agendamento',
  'scale escalar', 'alert alerta', 'usage uso', 'priority prioridade', 'project projeto', 'package pacote', 'database banco',
  'configuration configuração configurar', 'balancer balanceador', 'interactive interativo', 'variable variável', 'rollback reverter',
];

/** @param {string} word */
const stem = (word) => String(engine.stemmer(new engine.Token(word)));

/** @param {string} text It may be typed without its accents. */
const listStems = (text) => text.toLowerCase().normalize('NFD').replace(/\p{M}/gu, '').split(SEPARATOR).filter((word) => word && engine.stopWordFilter(word)).map(stem);

function buildIndex() {
  const builder = new engine.Builder();
  builder.tokenizer = (/** @type {string} */ text) => listStems(text);
  builder.b(0.5);
  for (const [name, boost] of [['title', 0.7], ['heading', 1.5], ['text', 1]]) builder.field(name, { boost });
  sections.forEach((section, id) => builder.add({ ...section, id, text: `${section.heading} ${section.text}` }));
  return builder.build();
}

/**
 * Returns the scores of the sections that have a word, or a synonym. An unknown word counts as a prefix, or else as a typo.
 * @param {any} index
 * @param {string} word
 */
function scoreWord(index, word) {
  /** @type {Map<Section, number>} */
  const scores = new Map();
  const add = (/** @type {string} */ term, /** @type {number} */ weight, options = {}) => {
    for (const { ref, score } of index.query((/** @type {any} */ query) => query.term(term, { ...options }))) {
      scores.set(sections[ref], Math.max(scores.get(sections[ref]) ?? 0, weight * score));
    }
  };
  add(word, 1);
  for (const other of PORTUGUESE.map(listStems).find((group) => group[0] === word) ?? []) add(other, 0.6);
  for (const other of SYNONYMS.map((group) => group.map(stem)).find((group) => group.includes(word)) ?? []) add(other, 0.6);
  if (!scores.size) add(`${word}*`, 0.6);
  if (!scores.size && word.length > 5) add(word, 0.4, { editDistance: 1 });
  return scores;
}

/**
 * The guides come first.
 * @param {string} page
 */
function weighPage(page) {
  if (/^(internals\/|pt\/|index\.|reference\/(fields|rest-api))/.test(page)) return 0.45;
  return /^(reference|mesos|packages)\//.test(page) ? 0.7 : 1;
}

/**
 * Returns the best section of each page, the best page first. A word that is only elsewhere on the page counts half.
 * @param {string[]} words
 */
function findSections(words) {
  const index = buildIndex();
  const byWord = words.map((word) => scoreWord(index, word));
  const ranked = sections.filter((section) => byWord.some((scores) => scores.has(section))).map((section) => {
    const others = sections.filter((other) => other.page === section.page);
    const parts = byWord.map((scores) => Math.max(scores.get(section) ?? 0, ...others.map((other) => (scores.get(other) ?? 0) / 2)));
    // The roots favour a section with all words over a section that repeats one word.
    return { section, score: parts.reduce((sum, part) => sum + Math.sqrt(part), 0) ** 2 * weighPage(section.page) };
  }).sort((a, b) => b.score - a.score).map(({ section }) => section);
  return ranked.filter((section) => section === ranked.find((other) => other.page === section.page));
}

/**
 * Returns a section's text from the sentence that has most of the words, or from its start if the heading has as many.
 * @param {Section} section
 * @param {string[]} words
 */
function quote(section, words) {
  const sentences = section.text.split(/(?<=[.?]) /);
  const counts = sentences.map((sentence, at) => listStems(at ? sentence : `${section.title} ${section.heading} ${sentence}`))
    .map((stems) => words.filter((word) => stems.includes(word)).length);
  return sentences.slice(counts.indexOf(Math.max(...counts))).join(' ').replace(/^(.{200}\S*) .*/, '$1 …');
}

/** @param {string} word */
const toEnglish = (word) => PORTUGUESE.map(listStems).find((group) => group.includes(word))?.[0] ?? word;

/** @param {string} query */
function showResults(query) {
  const words = [...new Set(listStems(query).map(toEnglish))];
  const found = findSections(words).slice(0, MOST_RESULTS);
  for (const section of found) {
    const [item, link, text] = [document.createElement('li'), document.createElement('a'), document.createElement('p')];
    link.href = `${section.page}#${section.anchor}`;
    link.textContent = section.heading === section.title ? section.title : `${section.title} > ${section.heading}`;
    text.textContent = quote(section, words);
    item.append(link, text);
    document.querySelector('ul.search')?.append(item);
  }
  for (const box of document.querySelectorAll('input[name=q]')) box.setAttribute('value', query);
  document.querySelector('.search-summary')?.append(found.length ? `The best pages for “${query}”:` : 'No page matches. Try other words.');
}

const typed = new URLSearchParams(location.search).get('q');
if (typed) showResults(typed);
