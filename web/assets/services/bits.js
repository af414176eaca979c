// SPDX-License-Identifier: Apache-2.0
//
// What several pages of services show or ask.
import { html, useEffect, useRef, useState, useStore } from '../lib.js';
import { getJson } from '../data.js';
import { reader, warning } from '../live.js';
import { go, href, seg } from '../router.js';
import { amount, date, number } from '../format.js';
import { t, tn } from '../words.js';
import { AskButton, listOf, useMay } from '../parts/ask.js';
import { Pill } from '../parts/bits.js';
import { Newer, compare } from './compare.js';
import { call, info, pathOf, store } from './data.js';

export const seconds = (time) => (time ? Date.parse(time) / 1000 : 0);

// ---- where things are ----

const encoded = (id) => id.split('/').map(seg).join('/');
export const appHref = (id) => href(`/apps${encoded(id)}`);
export const groupHref = (id) => (id === '/' ? href('/') : href(`/group${encoded(id)}`));
export const podHref = (id) => href(`/pods${encoded(id)}`);
export const instanceHref = (task) => href(`/instances/${seg(task)}`);

/** The id that an address names, with or without its first slash. */
export const idOf = (param) => `/${(param ?? '').replace(/^\/+|\/+$/g, '')}`;
export const parentOf = (id) => id.replace(/\/[^/]*$/, '') || '/';
export const nameOf = (id) => id.replace(/^.*\//, '');

/** The groups that an id lies in, as the trail of a page. */
export function trailOf(id) {
  const steps = [[t('Apps'), href('/')]];
  for (let at = id.indexOf('/', 1); at > 0; at = id.indexOf('/', at + 1)) steps.push([nameOf(id.slice(0, at)), groupHref(id.slice(0, at))]);
  return steps;
}

/** Whether an executor runs the containers of a pod. */
export const isPods = (executor) => /\.instance-[^.]+\.\d+$/.test(executor);

/** Whose instance a task is: ids have no “_”, so “_” is the slash. */
export const appOfTask = (task) => `/${task.replace(/\.instance-.*$/, '').replaceAll('_', '/')}`;
/** What tells instances of one app apart: the begin of its id, and which launch of it this is, if not the first. */
export function shortTask(task) {
  const [, id, launch] = /\.instance-([0-9a-f]{8})[^.]*(?:\..*?(\d+))?$/.exec(task) ?? [null, task];
  return launch > 1 ? `${id}.${launch}` : id;
}

/** The executor of a task, and where in its sandbox that of the task is. A pod's containers share an executor. */
function placeOf(task) {
  const [, instance, container, launch] = /^(.*\.instance-[^.]+)\.([^.]+)\.(\d+)$/.exec(task) ?? [];
  return !container || container === '_app' ? [task, ''] : [`${instance}.${launch}`, `/tasks/${task}`];
}

/** @type {(task: string, framework?: string) => string} `framework` is the former id that the task has run under */
export function sandboxPath(task, framework) {
  const [executor, folder] = placeOf(task);
  return `/frameworks/${framework ?? info.get().frameworkId}/executors/${executor}/runs/latest${folder}`;
}

/** The sandbox of a task, or a file in it; null where that is not known. */
export function sandboxHref(agent, task, file, framework) {
  if (!agent || !info.get()?.frameworkId) return null;
  const path = `${sandboxPath(task, framework)}${file ? `/${file}` : ''}`;
  return href(`/agents/${seg(agent)}/${file ? 'file' : 'browse'}`, { path });
}

export function SandboxLinks({ agent, task, framework }) {
  useStore(info);
  if (!sandboxHref(agent, task)) return null;
  return html`<span class="links"><a href=${sandboxHref(agent, task, 'stdout', framework)} aria-label=${t('Output of {0}', task)}>${t('Output')}</a>
    <a href=${sandboxHref(agent, task, 'stderr', framework)} aria-label=${t('Errors of {0}', task)}>${t('Errors')}</a>
    <a href=${sandboxHref(agent, task, '', framework)} aria-label=${t('Files of {0}', task)}>${t('Files')}</a></span>`;
}

/** Output of a task. If its agent is not known here, the master is asked when somebody wants it. */
export function FindOutput({ task, agent, framework }) {
  const [trouble, setTrouble] = useState('');
  const find = async () => {
    try {
      const { tasks } = agent ? { tasks: [{ slave_id: agent }] } : await getJson('/agent', { task });
      if (tasks.length === 0) throw new Error(t('The master does not know this task any more'));
      location.hash = sandboxHref(tasks[0].slave_id, task, '', framework);
    } catch (error) {
      setTrouble(error.message);
    }
  };
  return html`<button type="button" class="link" aria-label=${t('Files of {0}', task)} onClick=${find}>${t('Files')}</button>${trouble && html` <span class="problem" role="alert">${trouble}</span>`}`;
}

// ---- states ----

// The words are those of `mesos app list`. The keys stand in addresses.
const STATES = {
  delayed: ['bad', t('Failing')], deploying: ['busy', t('Changing')], suspended: ['quiet', t('Stopped')],
  unhealthy: ['bad', t('Unhealthy')], running: ['good', t('Running')], starting: ['warn', t('Starting')], succeeded: ['good', t('Succeeded')],
  scheduled: ['good', t('Scheduled')],
};
/** From the state that asks most for a look. */
export const WORST = ['delayed', 'unhealthy', 'starting', 'deploying', 'running', 'scheduled', 'suspended', 'succeeded'];
export const stateText = (state) => STATES[state][1];

/** Of a row of the list; `item` is what the queue has of it. */
export function stateOf(app, item) {
  if (item?.delay.timeLeftSeconds > 0 || app.once === 'failed') return 'delayed';
  if (app.isChanging) return 'deploying';
  if (app.unhealthy > 0) return 'unhealthy';
  if (app.once === 'succeeded') return 'succeeded';
  if (app.once === 'pending') return app.running > 0 ? 'running' : 'starting';
  if (app.instances === 0) return 'suspended';
  if (app.isScheduled) return app.running > 0 ? 'running' : 'scheduled';
  return app.running >= app.instances ? 'running' : 'starting';
}

export const AppState = ({ state }) => html`<${Pill} kind=${STATES[state][0]}>${STATES[state][1]}<//>`;
AppState.isSearched = true;

export function useQueueItem(id) {
  return useStore(store, ({ queue }) => queue.find((item) => (item.app ?? item.pod).id === id));
}

// ---- changes ----

/**
 * Calls that a deployment may refuse: {box, call, reset}. The box overrides the deployment. It is drawn while one is known
 * to be under way, and after a refusal.
 */
export function useForce(isChanging) {
  const field = useRef(null);
  const [isLocked, setLocked] = useState(false);
  return {
    box: (isChanging || isLocked) && html`<label class="check"><input type="checkbox" name="force" ref=${field} /> ${t('Also if it is being changed: this change takes precedence')}</label>`,
    call: (method, path, body, version) => call(method, field.current?.checked ? `${path}${path.includes('?') ? '&' : '?'}force=true` : path, body, version).catch((error) => {
      if (error.isLocked) setLocked(true);
      throw error;
    }),
    reset: () => setLocked(false),
  };
}

/** Whether the reader may change the work of that user. A member changes only her own, and her projects'. */
export function useMayChange(user) {
  const owners = useStore(reader)?.owners;
  return useMay() && (owners === undefined || owners.includes(user));
}

/** Its children, for a reader who may change the work of that user. Without a user, that is an admin. */
export const ForOwner = ({ user, children }) => (useMayChange(user) ? children : null);

/**
 * A change that asks first. `path` and `body` are of the call; `body()` may wait, or refuse. Children say what will happen.
 * The call needs the version that the subject has shown, or else the one that `version()` gives after `body()`.
 */
export function ChangeButton({ id, isChanging, method = 'PUT', path, body, version, done, children, onOpen, ...rest }) {
  const force = useForce(isChanging);
  const open = () => {
    force.reset();
    onOpen?.();
  };
  const send = async (facts) => {
    const sent = await body?.();
    const answer = await force.call(method, path ?? pathOf(id), sent, facts?.version ?? version?.()).catch(async (error) => {
      if (error.status === 412 && version) await body(); // it shows what has changed
      throw error;
    });
    return done?.(answer);
  };
  return html`<${AskButton} ...${rest} onOpen=${open} send=${send}>${children}${force.box}<//>`;
}

/** Refuses an edited definition with another id: the service would overwrite the one that was opened. */
export function checkSameId(text, id) {
  let given;
  try {
    given = JSON.parse(text).id;
  } catch {
    return; // the service says what is wrong with it
  }
  if (typeof given === 'string' && idOf(given) !== idOf(id)) throw new Error(t('The id must stay {0}. For a copy, make a new one with this definition.', id));
}

/** A change with a definition as JSON in it. `read()` fetches the present one, which is overwritten only after it was shown.
 * A pod's also has its `version`. */
export function DefinitionButton({ value, read, children, ...rest }) {
  const field = useRef(null);
  const version = useRef(undefined);
  const [{ first, seen }, setKnown] = useState({ first: value, seen: value });
  const body = async () => {
    const text = field.current.value;
    if (read) checkSameId(text, first.id);
    const { version: readVersion, ...present } = read ? await read() : seen;
    version.current = readVersion;
    if (compare(seen, present).length === 0) return text;
    setKnown({ first, seen: present });
    throw new Error(t('It has been changed meanwhile.'));
  };
  return html`<${ChangeButton} ...${rest} onOpen=${() => setKnown({ first: value, seen: value })} body=${body} version=${() => version.current}>
    <label class="field">${t('Definition, as JSON')}
      <textarea ref=${field} rows="20" spellcheck=${false} defaultValue=${JSON.stringify(first, null, 2)}></textarea></label>
    <${Newer} key=${JSON.stringify(seen)} first=${first} present=${seen} />${children}<//>`;
}

const LEAP = 10; // more than so many times the instances is likely a typing error

/** The box that confirms such a number; nothing for any other. */
export const Leap = ({ from, to }) => (to > LEAP * Math.max(from, 1) ? html`<label class="check" id="leap" key=${to}><input type="checkbox" required />${' '}
  ${t('Yes, really {0} instances instead of {1}', number(to), number(from))}</label>` : null);

/** @type {(definition: Record<string, any>) => string[]} the persistent volumes of an app or a pod */
export const volumesOf = (definition) => (definition.container?.volumes ?? definition.volumes ?? [])
  .filter((one) => one.persistent).map((one) => `${definition.id} (${one.name ?? one.containerPath})`);

/** @type {(props: {of: string[]}) => unknown} */
export const LostVolumes = ({ of }) => of.length > 0
  && html`<p id="lost-volumes" class="problem"><b>${t('These volumes are destroyed, with their data: {0}', of.join(', '))}</b>${' '}
    ${t('That holds for those of every instance, also of one that has ended.')}</p>`;

/** @type {(one: Record<string, any>) => {version: string, instances: number, volumes: string[]}} of an app or a pod */
const factsOf = (one) => ({ version: one.version, instances: one.instances ?? one.scaling?.instances ?? 1, volumes: volumesOf(one) });

/** @type {(shown: object, read: () => Promise<object>) => import('../parts/ask.js').Subject} an app or a pod, in the version that the page shows */
export const versionOf = (shown, read) => ({
  known: factsOf(shown), read: () => read().then(factsOf),
  say: ({ version, instances }) => html`<p id="asked-version">${t('Its number of instances is set to {0} now. It was last changed at {1}.', number(instances), date(seconds(version)))}</p>`,
});

/** @type {(subject: import('../parts/ask.js').Subject) => import('../parts/ask.js').Subject} for deleting that version */
export const deletionOf = (subject) => ({
  ...subject,
  say: (facts) => html`${subject.say(facts)}<p>${t('All its instances end, and its definition goes.')}</p><${LostVolumes} of=${facts.volumes} />`,
});

/** `body(count)` is what the call sends. */
export function ScaleButton({ count, body, ...rest }) {
  const [wanted, setWanted] = useState('');
  return html`<${ChangeButton} ...${rest} text=${t('Scale')} title=${t('Instances of {0}', rest.id)} submit=${t('Scale')}
      onOpen=${() => setWanted(String(count))} body=${() => body(Number(wanted))}>
    <label class="field">${t('Instances')} <input type="number" min="0" step="1" required value=${wanted} onInput=${(event) => setWanted(event.target.value)} /></label>
    ${Number(wanted) < count && html`<p>${t('The surplus instances end. Their persistent volumes stay.')}</p>`}
    <${Leap} from=${count} to=${Number(wanted)} /><//>`;
}

/** @param {{id: string}} props */
function Dependents({ id }) {
  const ids = [...useStore(store, (state) => state.apps)?.values() ?? []].filter((app) => app.dependencies.includes(id)).map((app) => app.id);
  return ids.length > 0 && html`<p id="dependents" class="problem"><b>${t('These depend on it, and keep running without it: {0}', listOf(ids.sort()))}</b></p>`;
}

/** A stack's service gets another image only by a release. Any other app may take a newer push, if the reader asks for that. */
function RestartButton({ app, ...rest }) {
  const [pulls, setPulls] = useState(false);
  const mayPull = app.versionInfo?.imageDigest && app.labels?.MESOS_STACK === undefined;
  return html`<${ChangeButton} ...${rest} text=${t('Restart')} title=${t('Restart {0}?', app.id)} submit=${t('Restart')} method="POST"
      path=${`${pathOf(app.id)}/restart?keepImage=${!pulls}`} onOpen=${() => setPulls(false)}>
    <p>${app.runOnce ? t('Its one-time task runs again.') : t('Each instance is replaced by a new one, as its upgrade strategy allows.')}${' '}
      ${app.versionInfo?.imageDigest && !pulls && t('It keeps its image.')}</p>
    ${mayPull && html`<label class="check"><input type="checkbox" name="pull" checked=${pulls} onChange=${(event) => setPulls(event.target.checked)} />${' '}
      ${t('Run the newest push of {0}', app.container.docker.image)}</label>`}<//>`;
}

export function AppActions({ app }) {
  if (!useMayChange(app.user)) return null;
  const isChanging = app.deployments.length > 0;
  const { id } = app;
  const subject = versionOf(app, async () => (await getJson(pathOf(id))).app);
  const isDaemon = app.scheduler === 'daemon'; // once on every agent: there is no number to set
  return html`<div class="agent-actions">
    <a class="button" href=${href(`/edit${encoded(id)}`)}>${t('Edit')}</a>
    ${!isDaemon && !app.runOnce && !app.schedule && html`<${ScaleButton} id=${id} isChanging=${isChanging} count=${app.instances} subject=${subject}
      body=${(instances) => ({ instances })} />`}
    <${RestartButton} app=${app} id=${id} isChanging=${isChanging} subject=${subject} />
    ${app.instances > 0 && !isDaemon && html`<${ChangeButton} id=${id} isChanging=${isChanging} text=${t('Stop')} title=${t('Stop {0}?', id)}
      submit=${t('Stop')} subject=${subject} method="PATCH" path=${`${pathOf(id)}?stop=true`} body=${() => ({ instances: 0 })}>
      <p>${t('All its instances end. Its definition stays, and a start brings the same number back.')}</p><${Dependents} id=${id} /><//>`}
    ${app.instances === 0 && app.instancesBeforeStop > 0 && html`<${ChangeButton} id=${id} isChanging=${isChanging} text=${t('Start|an app')}
      title=${t('Start {0}?', id)} submit=${t('Start|an app')} subject=${subject} method="PATCH" body=${() => ({ instances: app.instancesBeforeStop })}>
      <p>${tn(app.instancesBeforeStop, '{0} instance starts.', '{0} instances start.')}</p><//>`}
    <${ChangeButton} id=${id} text=${t('Delete')} title=${t('Delete {0}?', id)} submit=${t('Delete this app')} method="DELETE" subject=${deletionOf(subject)}
      done=${() => go(parentOf(id) === '/' ? '/' : `/group${encoded(parentOf(id))}`)}><${Dependents} id=${id} /><//>
  </div>`;
}

// ---- why something waits ----

const LACKS = {
  UnfulfilledRole: t('belonged to another role'), UnfulfilledConstraint: t('were excluded by its constraints'),
  NoCorrespondingReservationFound: t('had no reservation for it'), AgentMaintenance: t('are about to be maintained'),
  InsufficientCpus: t('had too few CPUs free'), InsufficientMemory: t('had too little memory free'),
  InsufficientDisk: t('had too little disk free'), InsufficientGpus: t('had too few GPUs free'),
  InsufficientPorts: t('lacked a port that it needs'), DeclinedScarceResources: t('are kept for what needs GPUs'),
};

const SHORT_OF = { InsufficientCpus: 'cpus', InsufficientMemory: 'mem', InsufficientDisk: 'disk', InsufficientGpus: 'gpus' };

/** What one instance asks for; a pod's executor has its own part. */
const askedBy = ({ app, pod }, name) => (app ? app[name]
  : [pod.executorResources, ...pod.containers.map((one) => one.resources)].reduce((sum, one) => sum + (one?.[name] ?? 0), 0));

const LARGEST_MS = 30000;
const largest = new Map(); // resource -> {at, most}: one question serves all apps that wait

function askLargest(name) {
  if (!(performance.now() - largest.get(name)?.at < LARGEST_MS)) {
    largest.set(name, { at: performance.now(), most: getJson('/page/largest', { resource: name }).then(({ rows }) => rows[0]?.total?.[name], () => undefined) });
  }
  return largest.get(name).most;
}

/** What it asks for, against the largest agent. */
function Against({ item, name }) {
  const isAway = useStore(warning);
  const [most, setMost] = useState();
  useEffect(() => {
    if (!isAway) askLargest(name).then(setMost);
  }, [item, name, isAway]);
  const asked = askedBy(item, name);
  if (most === undefined) return `. ${t('It asks for {0}.', amount(name, asked))}`;
  return html`. ${t('It asks for {0}, and the largest agent has {1}.', amount(name, asked), amount(name, most))}${' '}
    ${asked > most ? html`<b class="problem">${t('No agent is large enough: ask for less, or add a larger one.')}</b>` : t('It fits once enough is free there.')}`;
}

/** Warns of each resource of which an app asks for more than any agent has. */
export function TooLarge({ app }) {
  const [lacks, setLacks] = useState([]);
  useEffect(() => {
    const names = app.instances === 0 ? [] : Object.values(SHORT_OF).filter((name) => app[name] > 0);
    Promise.all(names.map(async (name) => [name, await askLargest(name)])).then((all) => setLacks(all.filter(([name, most]) => app[name] > most)));
  }, [app]);
  return lacks.map(([name, most]) => html`<p key=${name} class="problem" role="status"><code>${name}</code>${' '}
    ${t('It asks for {0}, and the largest agent has {1}.', amount(name, app[name]), amount(name, most))}</p>`);
}

/** Why an app waits: what its queue says of the offers that came. */
export function Waiting({ item }) {
  const { id } = item.app ?? item.pod;
  const { processedOffersSummary: offers, delay } = item;
  const last = offers.rejectSummaryLastOffers.filter((one) => one.declined > 0);
  const all = offers.rejectSummaryLaunchAttempt.filter((one) => one.declined > 0);
  const reasons = last.length > 0 ? last : all;
  const total = reasons.reduce((sum, one) => sum + one.declined, 0);
  const isDelayed = delay.timeLeftSeconds > 0;
  const isAway = useStore(warning);
  const mayChange = useMayChange(item.app?.user);
  return html`<div class="card waiting" data-id=${id}>
    <p><b>${tn(item.count, '{0} instance waits.', '{0} instances wait.')}</b>${' '}
      ${isDelayed ? t('The last one has ended; the next is started in {0} s.', delay.timeLeftSeconds)
    : isAway ? t('Without a master, no agent is offered.') : reasons.length === 0 ? t('No agent has been offered yet.') : ''}</p>
    ${!isDelayed && reasons.length > 0 && html`<p>${last.length > 0 ? tn(total, '{0} node does not fit:', '{0} nodes do not fit:')
    : tn(total, '{0} offer has not fitted so far:', '{0} offers have not fitted so far:')}</p>
      <ul>${reasons.map((one) => html`<li key=${one.reason} title=${one.reason}><b>${number(one.declined)}</b> ${LACKS[one.reason] ?? one.reason}${SHORT_OF[one.reason] && html`<${Against} item=${item} name=${SHORT_OF[one.reason]} />`}</li>`)}</ul>`}
    ${isDelayed && mayChange && html`<p><button type="button" onClick=${() => call('DELETE', `/v2/queue${encoded(id)}/delay`).catch(() => {})}>${t('Start it now')}</button></p>`}
  </div>`;
}
