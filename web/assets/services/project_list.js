// SPDX-License-Identifier: Apache-2.0
//
// The reader's projects, with the sums of their apps. An admin has all projects.
import { html, useStore } from '../lib.js';
import { reader } from '../live.js';
import { href } from '../router.js';
import { amount, megabytes, number } from '../format.js';
import { t } from '../words.js';
import { PageHead } from '../parts/bits.js';
import { DataTable } from '../parts/table.js';
import { reload, store } from './data.js';

/**
 * @typedef {{user?: string, stack?: string, instances: number, running: number, cpus: number, mem: number}} App
 * @typedef {{id: string, stacks: number, apps: number, instances: number, running: number, cpus: number, mem: number}} Project
 */

/** @type {(name: string, all: App[]) => Project} */
function sumUp(name, all) {
  const apps = all.filter((app) => app.user === `project:${name}`);
  const sum = (/** @type {(app: App) => number} */ of) => apps.reduce((total, app) => total + of(app), 0);
  return {
    id: name, stacks: new Set(apps.map((app) => app.stack).filter(Boolean)).size, apps: apps.length,
    instances: sum((app) => app.instances), running: sum((app) => app.running),
    cpus: sum((app) => app.cpus * app.instances), mem: sum((app) => app.mem * app.instances),
  };
}

const FIGURE = /** @type {const} */ ({ width: '9rem', phone: '5rem', align: 'end', sort: true, descends: true });

/** @type {import('../parts/columns.js').Column<Project>[]} */
const COLUMNS = [
  { key: 'id', title: t('Project'), sort: true, cell: (one) => one.id },
  { ...FIGURE, key: 'stacks', title: t('Stacks'), cell: (one) => number(one.stacks) },
  { ...FIGURE, key: 'apps', title: t('Apps'), cell: (one) => number(one.apps) },
  { ...FIGURE, key: 'running', title: t('Running'), hide: 'phone',
    cell: (one) => t('{0} of {1}', number(one.running), number(one.instances)) },
  { ...FIGURE, key: 'cpus', title: t('CPUs asked'), hide: 'phone', cell: (one) => amount('cpus', one.cpus) },
  { ...FIGURE, key: 'mem', title: t('Memory asked'), hide: 'phone', cell: (one) => megabytes(one.mem) },
];

export default function Projects() {
  const { apps, error } = useStore(store);
  /** @type {string[] | undefined} */
  const names = useStore(reader)?.projects;
  const rows = apps && names?.map((name) => sumUp(name, [...apps.values()]));
  return html`<${PageHead} title=${t('Projects')}>
      <p class="muted">${t('A project’s members share its apps, jobs, volumes and secrets.')}</p><//>
    <div id="project-list"><${DataTable} label=${t('Projects')} rows=${rows} error=${error} retry=${reload} columns=${COLUMNS}
      sort="id" tall search=${rows?.length > 10} rowHref=${(/** @type {Project} */ one) => href('/', { owner: `project:${one.id}` })}
      empty=${t('No project')} emptyNote=${t('An admin adds one with {0}.', html`<code>mesos project create</code>`)} /></div>`;
}
