// SPDX-License-Identifier: Apache-2.0
//
// An app's definition, as a form and as JSON at once. Before anything is changed, what will be different is shown, and the
// steps that this takes. `version` in the address: begin with that former definition.
import { html, useEffect, useLayoutEffect, useRef, useState, useStore } from '../lib.js';
import { getJson, useLive } from '../data.js';
import { reader } from '../live.js';
import { go, href, useDraft } from '../router.js';
import { t } from '../words.js';
import { useMay } from '../parts/ask.js';
import { Empty, Failure, PageHead, Section, Skeleton } from '../parts/bits.js';
import { pathOf } from './data.js';
import { Leap, TooLarge, appHref, checkSameId, idOf, nameOf, trailOf, useForce } from './bits.js';
import { Changes, Newer, Warnings, compare, definitionOf } from './compare.js';
import { Form, checkNames, pretty, put, wrong } from './form.js';
import { ProjectField, projectOf } from './projects.js';
import { Steps } from './steps.js';

const EXAMPLE_COMMAND = 'exec python3 -m http.server $PORT0';

const EXAMPLE_CONTAINER = { type: 'MESOS', runtime: 'oci', docker: { image: 'nginx:1.27' }, portMappings: [{ containerPort: 80, hostPort: 0 }] };

/** The work of a project or a guest needs an image, which then replaces the example's command. A guest reaches it only by a host name. */
function withOwner(app, user) {
  const next = put(app, ['user'], user);
  const member = reader.get()?.member;
  if (!(user ?? member)?.startsWith('project:') || app.container || app.cmd !== EXAMPLE_COMMAND) return next;
  const site = { ...put(next, ['cmd'], undefined), container: EXAMPLE_CONTAINER, mem: Math.max(app.mem ?? 0, 128) };
  return member?.startsWith('project:') ? { ...site, ingress: app.ingress ?? [{ host: '', port: 80 }] } : site;
}

/** The id moves from the former project's group to that of the new project. */
function moveToProject(app, user) {
  const parts = String(app.id ?? '').split('/').filter(Boolean);
  if (parts.length > 1 && [projectOf(app.user), projectOf(user)].includes(parts[0])) parts.shift();
  return withOwner({ ...app, id: `/${[projectOf(user), ...parts].filter(Boolean).join('/')}` }, user);
}

function example(group) {
  const top = group.split('/')[1];
  const app = { id: `${group === '/' ? '' : group}/web`, cmd: EXAMPLE_COMMAND, cpus: 0.1, mem: 32, instances: 1 };
  return withOwner(app, reader.get()?.projects?.includes(top) ? `project:${top}` : undefined);
}

/** What the service found wrong, where no field shows it. Drawn behind the fields, which note what they show. */
function Rest({ error, shown }) {
  if (!error) return null;
  const rest = (error.details ?? []).filter((one) => !shown.has(one.path));
  return html`<${Failure} error=${error} title=${t('mesos-marathon refuses this')} />
    ${rest.length > 0 && html`<ul class="problems">${rest.map((one) => html`<li key=${one.path}><code>${one.path}</code> ${wrong(one.errors)}</li>`)}</ul>`}`;
}

/** `restored`: the version that `first` is from, if it has the digest of an image. */
function Editor({ id, opened, first, isChanging, restored }) {
  const isNew = id === null;
  const [original] = useState(opened);
  const [before, setBefore] = useState(opened); // the definition that the preview compares with
  const [value, setValue] = useState(first);
  const [text, setText] = useState(pretty(first));
  const [trouble, setTrouble] = useState(''); // of the JSON
  const [error, setError] = useState(null);
  const [lastPlan, setPlan] = useState(null);
  const plan = lastPlan?.text === text ? lastPlan : null; // an answer may come after the text has changed
  const [isSent, setSent] = useState(false);
  const force = useForce(isChanging);
  const draft = useDraft();
  const review = useRef(null);
  const replace = (next) => {
    draft.current = true;
    setValue(next);
    setText(pretty(next));
    setTrouble('');
    setPlan(null);
  };
  const type = (event) => {
    draft.current = true;
    setText(event.target.value);
    setPlan(null);
    try {
      const next = JSON.parse(event.target.value);
      if (typeof next !== 'object' || next === null || Array.isArray(next)) throw new Error(t('A definition is an object: {…}'));
      setValue(next);
      setTrouble('');
    } catch (reason) {
      setTrouble(reason.message);
    }
  };
  const send = async (wantsPlan) => {
    if (!wantsPlan && ![...review.current.querySelectorAll('input[required]')].every((box) => box.reportValidity())) return;
    setSent(true);
    setError(null);
    try {
      if (!isNew) checkSameId(text, id);
      checkNames(value, first);
      const app = isNew ? undefined : (await getJson(pathOf(id))).app;
      const present = app ? definitionOf(app) : before;
      const isPlan = wantsPlan || compare(before, present).length > 0; // an outdated preview is made again
      const query = new URLSearchParams({ ...(isNew ? {} : { partialUpdate: 'false' }), ...(isPlan ? { plan: 'true' } : {}) });
      const body = restored && text === pretty(first) ? JSON.stringify({ version: restored }) : text; // the version returns to its image
      const answer = await force.call(isNew ? 'POST' : 'PUT', `${isNew ? '/v2/apps' : pathOf(id)}?${query}`, body, isPlan ? undefined : app?.version);
      draft.current &&= isPlan;
      setBefore(present);
      if (isPlan) setPlan({ ...answer, text });
      else go(appHref(isNew ? answer.id : id).slice(1));
    } catch (reason) {
      if (reason.status === 412) await send(true); // the new preview shows what has changed
      setError(reason);
      if (reason.details?.length) setPlan(null);
    }
    setSent(false);
  };
  useEffect(() => {
    if (plan) review.current?.scrollIntoView({ block: 'nearest' });
  }, [plan]);
  useLayoutEffect(() => {
    if (error?.details?.length) document.querySelector('.edit [aria-invalid="true"]')?.focus();
  }, [error]);
  const form = { value, set: (path, next) => replace(put(value, path, next)), replace, details: error?.details ?? [], shown: new Set() };
  const submit = (event) => {
    event.preventDefault();
    send(true);
  };
  return html`<form class="edit" onSubmit=${submit} novalidate>
    <div class="both"><fieldset class="card" disabled=${trouble !== ''}><legend class="sr">${t('As a form')}</legend><${Form} form=${form} isNew=${isNew}>
      ${isNew && html`<${ProjectField} user=${value.user} set=${(user) => replace(moveToProject(value, user))} />`}<//></fieldset>
    <label class="card field json"><span>${t('The same as JSON')}</span>
      <textarea data-json value=${text} onInput=${type} spellcheck=${false} aria-invalid=${trouble ? 'true' : undefined} aria-describedby="json-trouble"></textarea>
      <span class="problem" id="json-trouble" role="status">${trouble}</span></label></div>
    <div class="edit-foot"><${Rest} error=${!plan && error} shown=${form.shown} />
      <p class="buttons"><button type="submit" class=${plan ? '' : 'primary'} disabled=${isSent || trouble !== ''}>${t('See what will change')}</button>
        <a class="button" href=${isNew ? href('/') : appHref(id)}>${t('Cancel')}</a></p></div>
    ${plan && html`<div class="edit-foot" ref=${review}><${Section} id="review" title=${isNew ? t('This will be started') : t('This will change')}><div class="card">
      <${Warnings} of=${plan.warnings} /><${TooLarge} app=${value} />
      <${Changes} before=${before} after=${value} />
      <h3>${t('Steps')}</h3>
      ${plan.steps.length > 0 ? html`<${Steps} steps=${plan.steps} />` : html`<p class="muted">${t('None: nothing has to be started or ended.')}</p>`}
      ${error && html`<${Failure} error=${error} title=${t('mesos-marathon refuses this')} />`}${force.box}
      <${Newer} key=${JSON.stringify(before)} first=${original} present=${before} />
      ${!isNew && html`<${Leap} from=${before.instances} to=${value.instances} />`}
      <p class="buttons"><button type="button" id="apply" class="primary" disabled=${isSent} onClick=${() => send(false)}>${isNew ? t('Start it') : t('Change it')}</button></p>
    </div><//></div>`}
  </form>`;
}

function Change({ id, version }) {
  const now = useLive(pathOf(id), {}, { topics: [] });
  const former = useLive(version ? `${pathOf(id)}/versions/${version}` : null, {}, { topics: [] });
  const error = now.error ?? former.error;
  const head = html`<${PageHead} title=${t('Change {0}', id)} trail=${[...trailOf(id), [nameOf(id), appHref(id)]]} />`;
  if (error) return html`${head}<${error.status === 404 ? Empty : Failure} error=${error} title=${t('There is no such app')} />`;
  if (!now.data || (version && !former.data)) return html`${head}<${Skeleton} lines=${8} />`;
  const before = definitionOf(now.data.app);
  return html`${head}<${Editor} id=${id} isChanging=${now.data.app.deployments.length > 0} restored=${former.data?.versionInfo?.imageDigest && version}
    opened=${before} first=${version ? { ...definitionOf(former.data), instances: before.instances } : before} />`;
}

export default function Edit({ params, query }) {
  const isKnown = useStore(reader);
  const mayChange = useMay();
  if (!mayChange) return isKnown ? html`<${PageHead} title=${t('Edit')} /><${Empty} title=${t('You may only read')} />` : html`<${Skeleton} lines=${8} />`;
  if (params.app) return html`<${Change} key=${query.version} id=${idOf(params.app)} version=${query.version} />`;
  return html`<${PageHead} title=${t('New app')} trail=${[[t('Apps'), href('/')]]}>
      <p class="muted" id="compose">${t('A Compose file becomes a stack by a command, which also uploads the files beside it: {0}',
    html`<code>mesos app deploy compose.yaml</code>`)}</p><//>
    <${Editor} id=${null} opened=${{}} first=${example(idOf(query.group))} />`;
}
