// SPDX-License-Identifier: Apache-2.0
//
// The fields of an app's definition. Each says where its value stands; what the service says is wrong there is shown at
// it. Whatever has no field here is edited as JSON, and stays as it is.
import { html, useRef, useState } from '../lib.js';
import { said, t } from '../words.js';

// ---- values in a tree ----

export const get = (tree, path) => path.reduce((at, key) => at?.[key], tree);

/** A copy with another value there; undefined takes it out, and what is empty then. */
export function put(tree, [key, ...rest], value) {
  const copy = Array.isArray(tree) ? [...tree] : { ...tree };
  const next = rest.length > 0 ? put(copy[key] ?? (typeof rest[0] === 'number' ? [] : {}), rest, value) : value;
  const isGone = next === undefined || (rest.length > 0 && value === undefined && typeof next === 'object' && Object.keys(next).length === 0);
  if (!isGone) copy[key] = next;
  else if (Array.isArray(copy)) copy.splice(key, 1);
  else delete copy[key];
  return copy;
}

/** ["healthChecks", 0, "path"] as the service writes it: "/healthChecks(0)/path". */
export const placeOf = (path) => path.map((key) => (typeof key === 'number' ? `(${key})` : `/${key}`)).join('');

const WRONG = {
  'error.path.missing': t('is missing'), 'error.expected.jsstring': t('must be a text'), 'error.expected.jsnumber': t('must be a number'),
  'error.expected.int': t('must be a whole number'),
  'error.expected.jsboolean': t('must be true or false'), 'error.expected.jsarray': t('must be a list'), 'error.expected.jsobject': t('must be an object'),
};
export const wrong = (errors) => errors.map((error) => WRONG[error] ?? said(error)).join('; ');

/** What is wrong at that place; `isWhole`: or below it. */
function problemAt(form, path, isWhole) {
  const place = placeOf(path);
  const found = form.details.filter((one) => one.path === place || (isWhole && one.path.startsWith(place)));
  for (const one of found) form.shown.add(one.path);
  return found.map((one) => (one.path === place ? wrong(one.errors) : `${one.path.slice(place.length)} ${wrong(one.errors)}`)).join('; ');
}

function Problem({ id, children: text }) {
  return text ? html`<span class="problem" id=${id}>${text}</span>` : null;
}

// ---- fields ----

/** `form`: {value, set(path, value), details, shown}; `path`: where it stands. */
function Field({ form, path, label, hint, type = 'text', options, isLong, fallback, isWhole, ...rest }) {
  const problem = problemAt(form, path, isWhole);
  const id = `field-${path.join('-')}`;
  const typed = useRef('');
  const found = get(form.value, path) ?? fallback ?? '';
  const value = typed.current !== '' && Number(typed.current) === found ? typed.current : found; // “0.10” on the way to “0.105”
  const set = (event) => {
    const { value: text } = event.target;
    typed.current = text;
    form.set(path, text === '' ? undefined : type === 'number' ? Number(text) : text);
  };
  const common = { id, value, onInput: set, 'aria-invalid': problem ? 'true' : undefined, 'aria-describedby': problem ? `${id}-problem` : undefined };
  return html`<label class="field" for=${id}><span>${label}${hint && html` <span class="muted">${hint}</span>`}</span>
    ${options ? html`<select ...${common}>${options.map(([one, text]) => html`<option key=${one} value=${one}>${text}</option>`)}</select>`
    : isLong ? html`<textarea ...${common} rows="3" spellcheck=${false}></textarea>`
      : html`<input type=${type} step=${type === 'number' ? 'any' : undefined} min=${type === 'number' ? 0 : undefined} spellcheck=${false} ...${common} ...${rest} />`}
    <${Problem} id=${`${id}-problem`}>${problem}<//></label>`;
}

/** @typedef {{name: string, text: string, isSecret: boolean}} Pair With `isSecret`, the text is a secret's name. */

// An object has each key once. So a name that is typed again gets this mark, which `pretty` leaves out.
const AGAIN = '\0';

/** @type {(definition: object) => string} as JSON. A name that was typed twice stands in it twice. */
export const pretty = (definition) => JSON.stringify(definition, null, 2).replace(/(\\u0000)+":/g, '":');

/** @type {(field: string, name: string) => string | undefined} */
function findMistake(field, name) {
  if (name.includes(AGAIN)) return t('is given twice');
  return field === 'env' && !/^[^\s=]+$/.test(name) ? t('needs a name without spaces and \'=\'') : undefined;
}

/**
 * Throws if a name that `before` lacks is probably mistyped. The service takes any, as Marathon does.
 * @type {(definition: Record<string, any>, before?: Record<string, any>) => void}
 */
export function checkNames(definition, before) {
  const details = ['env', 'labels'].flatMap((field) => Object.keys(definition[field] ?? {})
    .filter((name) => before?.[field]?.[name] === undefined && findMistake(field, name))
    .map((name) => ({ path: placeOf([field, name.replaceAll(AGAIN, '')]), errors: [findMistake(field, name)] })));
  if (details.length > 0) throw Object.assign(new Error(details.map((one) => `${one.path} ${one.errors[0]}`).join('; ')), { details });
}

/** @type {(object?: Record<string, any>) => Pair[]} */
const pairsOf = (object) => Object.entries(object ?? {}).map(([name, value]) => {
  const text = value?.secret ?? value;
  return { name: name.replaceAll(AGAIN, ''), text: typeof text === 'string' ? text : JSON.stringify(text), isSecret: text !== value };
});

/** @type {(pairs: Pair[]) => Record<string, any> | undefined} */
function objectOf(pairs) {
  const values = new Map();
  for (const { name, text, isSecret } of pairs.filter((one) => one.name + one.text !== '')) {
    let key = name;
    while (values.has(key)) key += AGAIN;
    values.set(key, isSecret ? { secret: text } : text);
  }
  return values.size > 0 ? Object.fromEntries(values) : undefined;
}

const PAIR_LINES_MAX = 8;

/** Names with values, as rows. An object keeps neither an empty row nor their order, so the rows are held here. */
function Pairs({ form, path, title, add, hasSecrets }) {
  const given = pairsOf(get(form.value, path));
  const [rows, setRows] = useState(given);
  const isSame = JSON.stringify(objectOf(rows)) === JSON.stringify(objectOf(given)); // or somebody has changed the JSON
  const shown = isSame ? rows : given;
  const change = (next) => {
    setRows(next);
    form.set(path, objectOf(next));
  };
  const edit = (i, part) => change(shown.map((row, at) => (at === i ? { ...row, ...part } : row)));
  const problem = problemAt(form, path, true);
  return html`<fieldset><legend>${title}</legend>
    ${shown.map(({ name, text, isSecret }, i) => html`<div class="pair named" key=${i}>
      <input value=${name} aria-label=${`${title}: ${t('Name')} ${i + 1}`} placeholder=${t('Name')} spellcheck=${false} onInput=${(event) => edit(i, { name: event.target.value })} />
      <textarea value=${text} rows=${Math.min(text.split('\n').length, PAIR_LINES_MAX)} aria-label=${`${title}: ${t('Value')} ${i + 1}`}
        placeholder=${isSecret ? t('Name of the secret') : t('Value')} spellcheck=${false} onInput=${(event) => edit(i, { text: event.target.value })}></textarea>
      ${hasSecrets && html`<label class="check"><input type="checkbox" checked=${isSecret} aria-label=${`${title}: ${t('Secret')} ${i + 1}`}
        onChange=${(event) => edit(i, { isSecret: event.target.checked })} /> ${t('Secret')}</label>`}
      <button type="button" class="ghost icon" aria-label=${t('Remove {0}', name || String(i + 1))} onClick=${() => change(shown.filter((_, at) => at !== i))}>×</button></div>`)}
    <button type="button" onClick=${() => setRows([...shown, { name: '', text: '', isSecret: false }])}>${add}</button>
    <${Problem} id=${`field-${path.join('-')}-problem`}>${problem}<//></fieldset>`;
}

/** A list of things, each with fields of its own. */
function Items({ form, path, title, add, fresh, children }) {
  const items = get(form.value, path) ?? [];
  const own = problemAt(form, path);
  return html`<fieldset><legend>${title}</legend>
    ${items.map((_, i) => html`<div class="pair" key=${i}>${children([...path, i])}
      <button type="button" class="ghost icon" aria-label=${t('Remove {0}', `${title} ${i + 1}`)} onClick=${() => form.set([...path, i], undefined)}>×</button></div>`)}
    <button type="button" onClick=${() => form.set([...path, items.length], fresh)}>${add}</button>
    <${Problem} id=${`field-${path.join('-')}-problem`}>${own}<//></fieldset>`;
}

// ---- parts of the definition ----

const PROTOCOLS = [['tcp', 'TCP'], ['udp', 'UDP'], ['udp,tcp', 'UDP, TCP']];
// The service chooses the network of an image with the runtime oci, unless the definition implies a network.
const isUnchosen = (definition) => definition.container?.runtime === 'oci' && !definition.portDefinitions?.length;
const modeOf = (definition) => definition.networks?.[0]?.mode ?? (definition.container?.portMappings ? 'container/bridge' : isUnchosen(definition) ? '' : 'host');

/** Ports stand elsewhere for an app that has a network of its own. */
function moveToNetwork(definition, mode) {
  let next = put(definition, ['networks'], [{ mode }]);
  const ports = definition.container?.portMappings ?? definition.portDefinitions ?? [];
  next = put(put(next, ['portDefinitions'], undefined), ['container', 'portMappings'], undefined);
  if (mode === 'host') return ports.length ? put(next, ['portDefinitions'], ports.map(({ name, protocol }) => ({ port: 0, protocol, ...(name ? { name } : {}) }))) : next;
  if (!next.container) next = { ...next, container: { type: 'MESOS' } };
  return ports.length ? put(next, ['container', 'portMappings'], ports.map(({ name, protocol, containerPort = 0 }) => ({ containerPort, hostPort: 0, protocol, ...(name ? { name } : {}) }))) : next;
}

function Network({ form }) {
  const mode = modeOf(form.value);
  const isHost = mode === 'host';
  const path = isHost ? ['portDefinitions'] : ['container', 'portMappings'];
  return html`<label class="field" for="field-network"><span>${t('Network')}</span><select id="field-network" value=${mode} onInput=${(event) => form.replace(moveToNetwork(form.value, event.target.value))}>
      ${mode === '' && html`<option value="">${t('The cluster’s default')}</option>`}
      <option value="host">${t('That of the host')}</option><option value="container/bridge">${t('A bridge on the host')}</option>
      <option value="container">${t('A network of containers')}</option></select></label>
    ${mode === 'container' && html`<${Field} form=${form} path=${['networks', 0, 'name']} label=${t('Name of the network')} />`}
    <${Items} form=${form} path=${path} title=${t('Ports')} add=${t('Add a port')} fresh=${isHost ? { port: 0, protocol: 'tcp' } : { containerPort: 0, hostPort: 0, protocol: 'tcp' }}>
      ${(at) => html`<${Field} form=${form} path=${[...at, 'name']} label=${t('Name')} />
        <${Field} form=${form} path=${[...at, isHost ? 'port' : 'containerPort']} label=${isHost ? t('Service port') : t('Port in the container')} type="number" />
        <${Field} form=${form} path=${[...at, 'protocol']} label=${t('Protocol')} options=${PROTOCOLS} fallback="tcp" />`}<//>`;
}

/** On the host's network, a host name leads to the app's first port. */
function HostNames({ form }) {
  const isHost = modeOf(form.value) === 'host';
  const port = form.value.container?.portMappings?.[0]?.containerPort || 80;
  return html`<${Items} form=${form} path=${['ingress']} title=${t('Host names')} add=${t('Add a host name')} fresh=${isHost ? { host: '' } : { host: '', port }}>
    ${(at) => html`<${Field} form=${form} path=${[...at, 'host']} label=${t('Host name')} hint=${t('it must lead to the cluster')} placeholder="shop.example.org" />
      ${(!isHost || get(form.value, [...at, 'port']) !== undefined)
        && html`<${Field} form=${form} path=${[...at, 'port']} label=${t('Port in the container')} type="number" />`}`}<//>`;
}

const CHECKS = [['', t('None')], ['MESOS_HTTP', 'HTTP'], ['MESOS_HTTPS', 'HTTPS'], ['MESOS_TCP', 'TCP'], ['COMMAND', t('A command')]];
const OLD_CHECKS = { HTTP: 'HTTP', HTTPS: 'HTTPS', TCP: 'TCP' }; // kept as they are

function setCheck(form, protocol) {
  const path = ['healthChecks', 0];
  if (protocol === '') {
    form.set(path, undefined);
    return;
  }
  const { path: page, command, portIndex, port, ...rest } = get(form.value, path) ?? {};
  const more = protocol === 'COMMAND' ? { command: command ?? { value: '' } } : { ...(port === undefined ? { portIndex: portIndex ?? 0 } : { port }) };
  form.set(path, { ...rest, protocol, ...more, ...(protocol.includes('HTTP') ? { path: page ?? '/' } : {}) });
}

function HealthCheck({ form }) {
  const path = ['healthChecks', 0];
  const protocol = get(form.value, [...path, 'protocol']) ?? '';
  const options = OLD_CHECKS[protocol] ? [...CHECKS, [protocol, `${protocol} (${t('by mesos-marathon')})`]] : CHECKS;
  const problem = problemAt(form, ['healthChecks']) || problemAt(form, path);
  return html`<fieldset><legend>${t('Health check')}</legend>
    <label class="field" for="field-check"><span>${t('Kind')}</span><select id="field-check" value=${protocol} onInput=${(event) => setCheck(form, event.target.value)}>
      ${options.map(([one, text]) => html`<option key=${one} value=${one}>${text}</option>`)}</select></label>
    ${protocol !== '' && html`<div class="columns">
      ${protocol.includes('HTTP') && html`<${Field} form=${form} path=${[...path, 'path']} label=${t('Path')} />`}
      ${protocol === 'COMMAND' ? html`<${Field} form=${form} path=${[...path, 'command', 'value']} label=${t('Command')} />`
    : html`<${Field} form=${form} path=${[...path, 'portIndex']} label=${t('Port, counted from 0')} type="number" />`}
      <${Field} form=${form} path=${[...path, 'intervalSeconds']} label=${t('Every')} hint=${t('seconds')} type="number" placeholder="60" />
      <${Field} form=${form} path=${[...path, 'gracePeriodSeconds']} label=${t('Time to start')} hint=${t('seconds')} type="number" placeholder="300" />
      <${Field} form=${form} path=${[...path, 'maxConsecutiveFailures']} label=${t('Failures until it is replaced')} type="number" placeholder="3" /></div>`}
    <${Problem} id="field-check-problem">${problem}<//></fieldset>`;
}

const OPERATORS = ['UNIQUE', 'CLUSTER', 'GROUP_BY', 'LIKE', 'UNLIKE', 'MAX_PER', 'IS'].map((one) => [one, one]);

const OCI_FIELDS = ['user', 'workingDir', 'entrypoint'];
const without = (object, keys) => Object.fromEntries(Object.entries(object).filter(([key]) => !keys.includes(key)));

/** `runner` is a runtime of the agent, or 'engine' for the Docker engine. */
function withRunner(container, runner) {
  const rest = without(container, ['runtime', ...(runner === 'oci' ? [] : OCI_FIELDS)]);
  return runner === 'engine' ? { ...rest, type: 'DOCKER' } : { ...rest, type: 'MESOS', runtime: runner };
}

function Image({ form }) {
  const image = ['container', 'docker', 'image'];
  const { container } = form.value;
  const hasImage = get(form.value, image) !== undefined;
  const runner = container?.runtime ?? (container?.type === 'MESOS' ? 'mesos' : 'engine');
  const lastRunner = useRef('oci'); // it survives while the name is typed anew
  if (hasImage) lastRunner.current = runner;
  const setImage = (path, value) => {
    const next = put(form.value, path, value);
    if (value === undefined) next.container = without(next.container ?? {}, ['docker', 'runtime', ...OCI_FIELDS]);
    else if (!hasImage) next.container = withRunner(next.container, lastRunner.current);
    if (Object.keys(next.container).every((key) => key === 'type')) delete next.container;
    form.replace(next);
  };
  const setRunner = (path, value) => form.replace({ ...form.value, container: withRunner(container, value) });
  return html`<${Field} form=${{ ...form, set: setImage }} path=${image} label=${t('Image')} hint=${t('none: the agent’s own files')} placeholder="nginx:1.27" />
    ${hasImage && html`<div class="columns"><${Field} form=${{ ...form, set: setRunner }} path=${['container', 'runtime']} fallback=${runner} label=${t('Run by')}
      options=${[['oci', t('The agent, by Docker’s rules')], ['mesos', t('The agent, by Mesos’ rules')], ['engine', t('Docker')]]} />
      ${runner === 'oci' && html`<${Field} form=${form} path=${['container', 'user']} label=${t('User in the image')} />
        <${Field} form=${form} path=${['container', 'workingDir']} label=${t('Working directory')} />`}</div>`}`;
}

export const Form = ({ form, isNew, children }) => html`<div class="form">
  ${children}
  ${isNew && html`<${Field} form=${form} path=${['id']} label=${t('Name')} hint=${t('small letters, digits, hyphens; / makes groups')} required />`}
  <${Field} form=${form} path=${['cmd']} label=${t('Command')} hint=${t('for the shell')} isLong />
  <${Image} form=${form} />
  <div class="columns">
    <${Field} form=${form} path=${['instances']} label=${t('Instances')} type="number" placeholder="1" />
    <${Field} form=${form} path=${['cpus']} label=${t('CPUs')} type="number" placeholder="1" />
    <${Field} form=${form} path=${['mem']} label=${t('Memory')} hint="MB" type="number" placeholder="128" />
    <${Field} form=${form} path=${['disk']} label=${t('Disk')} hint="MB" type="number" placeholder="0" />
  </div>
  <${Network} form=${form} />
  <${HostNames} form=${form} />
  <${HealthCheck} form=${form} />
  <${Pairs} form=${form} path=${['env']} title=${t('Environment')} add=${t('Add a variable')} hasSecrets />
  <${Pairs} form=${form} path=${['labels']} title=${t('Labels')} add=${t('Add a label')} />
  <${Items} form=${form} path=${['constraints']} title=${t('Where it may run')} add=${t('Add a rule')} fresh=${['hostname', 'UNIQUE']}>
    ${(at) => html`<${Field} form=${form} path=${[...at, 0]} label=${t('Attribute')} /><${Field} form=${form} path=${[...at, 1]} label=${t('Rule')} options=${OPERATORS} isWhole />
      <${Field} form=${form} path=${[...at, 2]} label=${t('Value')} />`}<//>
</div>`;
