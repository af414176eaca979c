// SPDX-License-Identifier: Apache-2.0
//
// The changes of volumes, each with its question.
import { html, useState, useStore } from '../lib.js';
import { getJson, useLive } from '../data.js';
import { reader } from '../live.js';
import { go, seg } from '../router.js';
import { megabytes } from '../format.js';
import { t } from '../words.js';
import { AskButton, hasAll, listOf } from '../parts/ask.js';
import { Failure } from '../parts/bits.js';
import { call } from './data.js';
import { useMayChange } from './bits.js';
import { ProjectField } from './projects.js';
import { findVolume, isCopyOf, isNamed, namesOfMounters } from './volume_bits.js';

/**
 * @typedef {import('./volume_bits.js').Volume} Volume
 * @typedef {{volume: Volume, volumes: Volume[], done: () => void, held?: number}} Props `volumes` are all that the reader sees
 * @typedef {{id: string, host: string, name?: string, state: string}} Node
 */

/** @type {(name: string, verb?: string) => string} */
const pathOf = (name, verb = '') => `/v2/volumes/${seg(name)}${verb}`;

/** @type {(set: (value: string) => void) => (event: {target: HTMLInputElement}) => void} */
const typed = (set) => (event) => set(event.target.value);

/**
 * A question's facts about a volume. Another volume may have taken its name by the time of the answer, so they should hold ids.
 * @template Facts
 * @param {Props} props
 * @param {(volume: Volume, volumes: Volume[]) => Facts} factsOf
 */
const about = ({ volume, volumes }, factsOf) => ({
  known: factsOf(volume, volumes),
  read: async () => {
    const { volumes: present } = await getJson('/v2/volumes');
    const found = findVolume(present, volume.name);
    if (!found) throw new Error(t('There is no such volume'));
    return factsOf(found, present);
  },
});

// ---- fields ----

/** @param {{value: string, set: (value: string) => void}} props */
const SizeField = ({ value, set }) => html`<label class="field"><span>${t('Size')} <span class="muted">MB</span></span>
  <input name="size" type="number" min="1" max="1000000000" step="1" required value=${value} onInput=${typed(set)} /></label>`;

/** @param {{value: string, set: (value: string) => void, except?: string}} props With `except`, an agent's id, another node must be chosen. */
function NodeField({ value, set, except }) {
  const { data, error, reload } = useLive('/v1/queue/nodes');
  if (error) return html`<${Failure} error=${error} retry=${reload} />`;
  /** @type {Node[]} */
  const all = data?.nodes ?? [];
  const nodes = all.filter((node) => node.state === 'active' && node.id !== except).map((node) => ({ id: node.id, name: node.name ?? node.host }))
    .sort((a, b) => a.name.localeCompare(b.name, undefined, { numeric: true }));
  return html`<label class="field">${t('Node')}<select name="node" required=${Boolean(except)} value=${value} onInput=${typed(set)}>
      <option value="">${except ? t('Choose a node') : t('The node with the most free disk')}</option>
      ${nodes.map((node) => html`<option key=${node.id} value=${node.id}>${node.name}</option>`)}</select></label>
    ${data && except && nodes.length === 0 && html`<p class="problem">${t('No other node is active.')}</p>`}`;
}

// ---- changes ----

const FRESH = { name: '', size: '1024', node: '', user: '' };

export function CreateButton() {
  const [{ name, size, node, user }, setFields] = useState(FRESH);
  const isMember = useStore(reader)?.member !== undefined;
  const setter = (/** @type {string} */ key) => (/** @type {string} */ value) => setFields((/** @type {object} */ old) => ({ ...old, [key]: value }));
  const send = async () => {
    const { volume } = await call('POST', '/v2/volumes', { name: name.trim(), size: Number(size), node: node || undefined, user: user.trim() || undefined });
    go(`/volumes/${seg(volume.name)}`);
  };
  return html`<${AskButton} text=${t('New volume')} title=${t('New volume')} submit=${t('Create it')} onOpen=${() => setFields(FRESH)} send=${send}>
    <label class="field"><span>${t('Name')} <span class="muted">${t('letters, digits, _ . and -')}</span></span>
      <input name="name" required autocomplete="off" spellcheck=${false} value=${name} onInput=${typed(setter('name'))} /></label>
    <${SizeField} value=${size} set=${setter('size')} /><${NodeField} value=${node} set=${setter('node')} />
    <${ProjectField} user=${user} set=${(owner = '') => setter('user')(owner)} />
    ${!isMember && html`<label class="field"><span>${t('Owner')} <span class="muted">${t('optional: the user whose apps mount it')}</span></span>
      <input name="user" autocomplete="off" spellcheck=${false} value=${user} onInput=${typed(setter('user'))} /></label>`}<//>`;
}

/** @param {Props} props */
function Resize({ volume, done, held }) {
  const [size, setSize] = useState('');
  return html`<${AskButton} text=${t('Resize')} title=${t('Size of {0}', volume.name)} submit=${t('Resize it')} onOpen=${() => setSize(String(volume.size))}
      send=${() => call('POST', pathOf(volume.name, '/resize'), { size: Number(size) }).then(done)}>
    <${SizeField} value=${size} set=${setSize} />
    ${volume.app && volume.usedBy.length > 0 && html`<p>${t('The instance that has this volume stops meanwhile, and starts again.')}</p>`}
    ${held !== undefined && html`<p>${t('It holds {0}.', megabytes(held))}</p>`}<//>`;
}

/** @typedef {{id: string, node: string, usedBy: string[]}} MoveFacts */

/** @param {Props} props */
function Move(props) {
  const { volume, done } = props;
  const [node, setNode] = useState('');
  const subject = {
    ...about(props, (one) => ({ id: one.id, node: one.node, usedBy: one.usedBy })),
    covers: (/** @type {MoveFacts} */ shown, /** @type {MoveFacts} */ present) => shown.id === present.id && hasAll(shown.usedBy, present.usedBy),
    say: (/** @type {MoveFacts} */ facts) => html`<p>${volume.app ? t('All volumes of the same instance move, and the instance stops until they are copied.')
      : t('The apps that mount it stop until it is copied, and then start on the new node.')}${' '}
      ${t('The original stays on {0} as a further copy, until you remove it.', facts.node)}</p>
      ${!volume.app && facts.usedBy.length > 0 && html`<p id="stopped" class="problem"><b>${t('These stop meanwhile: {0}', listOf(namesOfMounters(facts.usedBy)))}</b></p>`}`,
  };
  return html`<${AskButton} text=${t('Move')} title=${t('Move {0} to another node?', volume.name)} submit=${t('Move it')} subject=${subject} onOpen=${() => setNode('')}
      send=${() => call('POST', pathOf(volume.name, '/move'), { node }).then(done)}>
    <${NodeField} value=${node} set=${setNode} except=${volume.agentId} /><//>`;
}

/** @param {Props} props */
const CancelMove = ({ volume, done }) => html`<${AskButton} text=${t('Cancel the move')} title=${t('Cancel the move of {0}?', volume.name)} submit=${t('Cancel the move')}
    dismiss=${t('Keep moving')} send=${() => call('DELETE', pathOf(volume.name, '/move')).then(done)}>
  <p>${t('The unfinished copy on {0} is deleted. The apps start again with the original on {1}.', volume.move?.node, volume.node)}</p><//>`;

/** @param {Props} props */
function UseCopy({ volume, done }) {
  const name = volume.copyOf ?? volume.name;
  const send = async () => {
    await call('POST', pathOf(volume.id, '/use'));
    done();
    go(`/volumes/${seg(name)}`);
  };
  return html`<${AskButton} text=${t('Use this copy')} title=${t('Go on with the copy of {0} on {1}?', name, volume.node)} submit=${t('Use it')} send=${send}>
    <p>${t('From now on, tasks get the data of this copy. It lacks what was written to the other copies, which are kept.')}</p><//>`;
}

/** @typedef {Pick<Volume, 'name' | 'id' | 'node' | 'size' | 'copyOf'>} Doomed */

/** @type {(volume: Volume, volumes: Volume[]) => Doomed[]} A named volume goes with its copies, and an instance's volumes go together. */
const destroyedWith = (volume, volumes) => volumes
  .filter((one) => one === volume || isCopyOf(one, volume) || (volume.reservation && one.reservation === volume.reservation))
  .map(({ name, id, node, size, copyOf }) => ({ name, id, node, size, copyOf }));

/** @param {Props} props */
function Remove(props) {
  const { volume } = props;
  const say = (/** @type {Doomed[]} */ doomed) => html`<div id="destroyed" class="problem"><b>${t('This is destroyed, with its data:')}</b>
      <ul class="problems">${doomed.map((one) => html`<li key=${one.id}>${one.copyOf ? t('the copy {0} on {1} ({2})', one.name, one.node, megabytes(one.size))
    : t('the volume {0} on {1} ({2})', one.name, one.node, megabytes(one.size))}</li>`)}</ul></div>
    <p>${t('This cannot be undone.')} ${volume.copyOf && t('The other copies stay.')}</p>`;
  return html`<${AskButton} text=${t('Remove')} title=${t('Remove {0}?', volume.name)} submit=${volume.copyOf ? t('Destroy this copy') : t('Destroy this volume')}
    subject=${{ ...about(props, destroyedWith), say }} send=${() => call('DELETE', pathOf(volume.name)).then(() => go('/volumes'))} />`;
}

/** @param {Props} props The service has the last word: a button is left out only in a state in which it is always refused. */
export function VolumeActions(props) {
  const { volume, volumes } = props;
  const { state } = volume;
  if (!useMayChange(volume.user) || state === 'removing') return null;
  const isIdle = !volume.copyOf && ['ready', 'spare'].includes(state);
  const isChoice = isNamed(volume) ? state === 'undecided' : state !== 'missing' && volumes.some((one) => isCopyOf(volume, one));
  return html`<div class="agent-actions">
    ${(isIdle || state === 'resizing') && html`<${Resize} ...${props} />`}
    ${isIdle && html`<${Move} ...${props} />`}
    ${volume.move && html`<${CancelMove} ...${props} />`}
    ${isChoice && html`<${UseCopy} ...${props} />`}
    ${!volume.move && state !== 'undecided' && html`<${Remove} ...${props} />`}
  </div>`;
}
