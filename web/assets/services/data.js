// SPDX-License-Identifier: Apache-2.0
//
// What the services' page knows. /v2/events tells what changed; only that is asked for anew. The versions that pages
// depend on (useLive, ../data.js) are an app's id, "apps", "deployments", "queue" and "stacks".
import { createStore } from '../lib.js';
import { carry } from '../away.js';
import { ApiError, errorOfChange, getJson, request } from '../data.js';
import { askToSignIn, findRelay, link, noteRelay, otherSite, overview, reader, warning } from '../live.js';
import { said, t } from '../words.js';

const GAP_MS = 400; // between events and the question that they cause
const ONE_BY_ONE_MAX = 8; // apps that are asked for singly; of more all are
const QUEUE_MS = 5000;
const STATUS_MS = 4000; // between two looks at the master
const CLUSTER_MS = 60000;
const MASTER_PATIENCE_MS = 5000;
const PART_OF_TIME = 20; // at most 1/20 of the time goes into lists

const EVENTS = ['api_post_event', 'app_terminated_event', 'deployment_failed', 'deployment_info', 'deployment_step_failure',
  'deployment_step_success', 'deployment_success', 'health_status_changed_event', 'instance_changed_event',
  'instance_health_changed_event', 'scheduler_disconnected_event', 'scheduler_registered_event', 'scheduler_reregistered_event',
  'status_update_event', 'pod_created_event', 'pod_updated_event', 'pod_deleted_event'];

/** {apps: Map of rows by id, deployments, queue, error}; `apps` is null until the first answer. */
export const store = createStore({ apps: null, deployments: [], queue: [], error: null });
/** /v2/info: the framework's id, and more. */
export const info = createStore(null);
/** Whether the service is subscribed at a master. */
export const hasMaster = createStore(false);
/** /page/status: where the masters are, and more. */
export const status = createStore(null);

// ---- changes ----

/** An answer of the service that refuses something; `details` are [{path, errors}], where it names places. */
class Refusal extends ApiError {
  constructor(status, json, text) {
    const details = Array.isArray(json?.details) ? json.details : [];
    const rest = typeof json?.details === 'string' ? `\n${json.details}` : '';
    super(status, json?.message ? `${said(json.message)}${rest}` : text.trim() || t('The server responded with status {0}.', status));
    this.text = json?.message ?? text;
    this.details = details;
    this.isLocked = status === 409 && json?.deployments?.length > 0;
    if (status === 412) this.message = t('It has been changed meanwhile.');
    if (this.isLocked) this.message = t('Another change of it is under way. Wait for that one, or tick the box.');
  }
}

/** A browser sends a request again if its connection closes before the answer. The service knows the repeat by this key. */
const makeKey = () => crypto.getRandomValues(new Uint32Array(4)).join('-');

/** A call of Marathon's API; what it answers, or null. `body` is text or becomes JSON.
 * With `version`, the service refuses it with 412 unless the app, pod or group of the path still has that version. */
export async function call(method, path, body, version) {
  const text = body === undefined || typeof body === 'string' ? body : JSON.stringify(body);
  const headers = { 'Content-Type': 'application/json', Accept: 'application/json', 'Idempotency-Key': makeKey() };
  if (version) headers['If-Match'] = `"${version}"`;
  const judged = (error) => (path.includes('plan=true') ? error : errorOfChange(error)); // a preview changes nothing
  let answer;
  let said;
  try {
    answer = await fetch(path, { method, headers, body: text });
    said = await answer.text();
  } catch {
    throw judged(new ApiError(0, t('mesos-marathon was not reached.')));
  }
  let json = null;
  try {
    json = JSON.parse(said);
  } catch {
    // an answer without a body
  }
  if (!answer.ok) throw judged(new Refusal(answer.status, json, said).withCodeOf(answer));
  return json;
}

export const pathOf = (id) => `/v2/apps${id.split('/').map(encodeURIComponent).join('/')}`;

// ---- rows of the list ----

const OWN_LABELS = ['MESOS_STACK', 'MESOS_MEMBER']; // no user's; the list shows the stack and the owner instead

/** What lists need of an app; the rest goes, so that thousands are light. */
const rowOf = (app) => ({
  id: app.id, user: app.user, instances: app.instances, running: app.tasksRunning, staged: app.tasksStaged, healthy: app.tasksHealthy,
  unhealthy: app.tasksUnhealthy, cpus: app.cpus, mem: app.mem, once: app.runOnceState?.state, isChanging: app.deployments.length > 0,
  hasAddress: app.ingress?.length > 0 || app.container?.portMappings?.some((one) => one.publishedPort !== undefined),
  stack: app.labels?.MESOS_STACK === undefined ? undefined : app.id.replace(/\/[^/]*$/, ''), hosts: app.ingress?.map((one) => one.host) ?? [],
  dependencies: app.dependencies ?? [], isScheduled: 'scheduleState' in app,
  labels: Object.entries(app.labels ?? {}).filter(([key]) => !OWN_LABELS.includes(key)).map(([key, value]) => (value === '' ? key : `${key}=${value}`)),
});

const changed = new Set(); // ids since the last question
let isAllChanged = true;
let timer = 0;
let notBefore = 0;
let lookAgain = 0;

async function readApps(known) {
  if (isAllChanged || !known || changed.size > ONE_BY_ONE_MAX) {
    const before = performance.now();
    isAllChanged = false;
    changed.clear();
    const { apps } = await getJson('/v2/apps');
    notBefore = performance.now() + PART_OF_TIME * (performance.now() - before);
    return new Map(apps.map((app) => [app.id, rowOf(app)]));
  }
  const ids = [...changed];
  changed.clear();
  const answers = await Promise.all(ids.map((id) => getJson('/v2/apps', { id })));
  const apps = new Map(known);
  ids.forEach((id, i) => {
    const found = answers[i].apps.find((app) => app.id === id);
    if (found) apps.set(id, rowOf(found));
    else apps.delete(id);
  });
  return apps;
}

async function read() {
  const { apps } = store.get();
  try {
    const [next, deployments, { queue }] = await Promise.all([readApps(apps), getJson('/v2/deployments?embed=created'), getJson('/v2/queue')]);
    store.set({ apps: next, deployments, queue, error: null });
    clearTimeout(lookAgain);
    if (queue.length > 0) lookAgain = setTimeout(() => later(), QUEUE_MS); // nothing tells of offers that were of no use
  } catch (error) {
    isAllChanged = true;
    store.set({ ...store.get(), error });
  }
}

function later(gap = GAP_MS) {
  if (timer || document.hidden || link.get().kind === 'out') return;
  const isLong = isAllChanged || changed.size > ONE_BY_ONE_MAX;
  timer = setTimeout(async () => {
    await read();
    timer = 0;
    if (changed.size > 0 || isAllChanged) later();
  }, Math.max(gap, isLong ? notBefore - performance.now() : 0));
}

export function reload() {
  notBefore = 0;
  isAllChanged = true;
  later(0);
}

// ---- events ----

/** The apps that an event is about; none: it may be any. */
function idsOf(event) {
  const plan = event.plan?.steps?.flatMap((step) => step.actions.map((action) => action.app ?? action.pod)) ?? [];
  return [event.appId, event.runSpecId, event.appDefinition?.id, ...plan].filter(Boolean);
}

let versions = {};
let count = 0;
let isTold = true;

/** Tells the pages, once for all that comes in a moment. */
function touch(topics) {
  count++;
  for (const topic of topics) versions[topic] = count;
  if (!isTold) return;
  isTold = false;
  setTimeout(() => {
    isTold = true;
    overview.set({ ...overview.get(), versions: { ...versions } });
  }, GAP_MS / 2);
}

function hear({ data }) {
  const ids = idsOf(JSON.parse(data));
  if (ids[0]?.startsWith('/Run/')) return; // an array has thousands of events, and its page needs none
  if (ids.length === 0) isAllChanged = true;
  for (const id of ids) changed.add(id);
  touch([...ids, 'apps', 'deployments', 'queue']);
  later();
}

async function readInfo() {
  try {
    info.set(await getJson('/v2/info'));
  } catch {
    // the list tells what is wrong
  }
}

// ---- the reader and the master ----

let statusTimer = 0;
let clusterReadAt = -Infinity;

/** The cluster's name, and how many services it has. */
async function readCluster() {
  if (performance.now() - clusterReadAt < CLUSTER_MS) return;
  clusterReadAt = performance.now();
  try {
    const { cluster, serviceCount } = await getJson('/page/cluster');
    overview.set({ ...overview.get(), cluster, serviceCount });
  } catch {
    // the frame does without
  }
}

/** The whole list if the master gives it, and else the service's own. */
export async function askTroubles(signal) {
  const known = status.get() ?? await getJson('/page/status', {}, { signal });
  const own = async () => ({ ...await getJson('/v1/troubles', {}, { signal }), isPartial: true });
  if (!known.showsCluster) return own();
  let cause = warning.get()?.text ?? t('mesos-marathon is not connected to a master.');
  if (known.hasMaster && !warning.get()) {
    try {
      return await getJson('/page/troubles', {}, { signal });
    } catch (error) {
      cause = error.message;
    }
  }
  const list = await own();
  const gap = { kind: 'no_whole_list', id: 'no_whole_list', severity: 'unknown', part: 'master', subject: '', since: Date.now(), values: [], command: 'mesos status',
    text: t('The master’s list is missing, so these are only the problems of mesos-marathon.'), remedy: cause };
  return { ...list, unknown: [...list.unknown, gap] };
}

/** The service notices a frozen master only after missed heartbeats, so the page asks the master itself. */
async function findTrouble(isConnected) {
  if (!isConnected) return t('mesos-marathon is not connected to a master.');
  try {
    await request('/page/master', { signal: AbortSignal.timeout(MASTER_PATIENCE_MS) });
    return null;
  } catch {
    return t('The master does not respond.');
  }
}

async function readStatus() {
  clearTimeout(statusTimer);
  try {
    if (['live', 'connecting'].includes(link.get().kind) && (!document.hidden || !reader.get())) {
      const answer = await request('/page/status');
      noteRelay(answer);
      const known = await answer.json();
      const { principal, mayChange, member, owners = member && [member], projects = [], hasMaster: isConnected } = known;
      if (link.get().kind === 'out') return;
      status.set(known);
      if (isConnected && known.showsCluster) readCluster();
      const rank = { is_secure: known.projects !== undefined, is_admin: mayChange && !member }; // as the master's stream names them
      reader.set({ ...rank, principal, member, owners, projects: projects.sort(), forbidden: mayChange ? [] : ['*'], exits: ['/page/sign-out'] });
      hasMaster.set(isConnected);
      if (isConnected && !info.get()?.frameworkId) readInfo();
      const trouble = await findTrouble(isConnected);
      warning.set(trouble && { short: t('No master'), text: `${trouble} ${t('Nothing starts or stops until it is back, and the instances may have changed.')}` });
    }
  } catch (error) {
    if (error.status === 401) askToSignIn(error.text);
  }
  clearTimeout(statusTimer);
  statusTimer = setTimeout(readStatus, STATUS_MS);
}

/** Events are where the leader is: a service that stands by sends there, and so goes the page. */
async function goToLeader() {
  const controller = new AbortController();
  try {
    const answer = await fetch('/v2/events', { headers: { Accept: 'text/event-stream' }, redirect: 'manual', signal: controller.signal });
    if (answer.status === 401) askToSignIn(await answer.text());
    controller.abort();
    if (answer.type !== 'opaqueredirect') return answer.status === 401;
    const { leader } = await getJson('/v2/leader');
    link.set({ kind: 'moving', text: t('Another mesos-marathon leads now: going to {0}', leader) });
    setTimeout(() => location.replace(`${location.protocol}//${leader}/${carry(location.hash)}`), 1200);
    return true;
  } catch {
    return false;
  }
}

let source = null;

function open() {
  if (link.get().kind === 'out') return;
  source = new EventSource('/v2/events');
  source.onopen = () => {
    link.set({ kind: 'live', text: t('Live') });
    touch(['link']); // what was said meanwhile was missed
    reload();
    readInfo();
    readStatus();
  };
  source.onerror = async () => {
    if (store.get().apps === null) reload(); // it tells what is wrong
    if (link.get().kind === 'out') return;
    link.set({ kind: 'lost', text: t('Reconnecting: the connection to mesos-marathon broke') });
    const ended = otherSite.get() && (await findRelay()).text;
    if (ended && link.get().kind === 'lost') link.set({ kind: 'lost', text: ended });
    if (source.readyState === EventSource.CLOSED && !await goToLeader()) setTimeout(open, 3000);
  };
  for (const name of EVENTS) source.addEventListener(name, hear);
  source.addEventListener('release_changed_event', () => touch(['stacks']));
  for (const name of EVENTS.filter((one) => one.startsWith('scheduler_'))) source.addEventListener(name, readStatus);
}

export function start() {
  overview.set({ versions });
  open();
  link.subscribe(({ kind }) => kind === 'out' && source.close());
  document.addEventListener('visibilitychange', () => !document.hidden && (changed.size > 0 || isAllChanged) && later());
  // A proxy may hold the events back.
  statusTimer = setTimeout(readStatus, STATUS_MS);
  setTimeout(() => store.get().apps === null && !timer && reload(), 10000);
}
