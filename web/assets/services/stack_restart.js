// SPDX-License-Identifier: Apache-2.0
//
// Restarting a whole stack.
import { html } from '../lib.js';
import { getJson } from '../data.js';
import { t } from '../words.js';
import { AskButton } from '../parts/ask.js';
import { nameOf } from './bits.js';
import { call, pathOf } from './data.js';
import { groupPath, isService } from './stack_bits.js';

/** @typedef {{id: string, version: string}} Service */

/**
 * The API restarts only single apps, so this makes a deployment for each service.
 * @type {(id: string, services: Service[]) => Promise<void>}
 */
async function restartStack(id, services) {
  /** @type {string[]} */
  const done = [];
  for (const service of services) {
    await call('POST', `${pathOf(service.id)}/restart?keepImage=true`, undefined, service.version).catch((error) => {
      if (done.length > 0) error.message += ` ${t('Of {0}, these restart already: {1}', id, done.join(', '))}`;
      throw error;
    });
    done.push(nameOf(service.id));
  }
}

/**
 * In an unfinished deploy, a restart would start new definitions before their one-time steps. So it is refused.
 * @type {(id: string) => import('../parts/ask.js').Subject}
 */
const servicesOf = (id) => ({
  read: async () => {
    /** @type {import('./stack_bits.js').App[]} */
    const apps = (await getJson(`${groupPath(id)}/apps`, { embed: 'apps.tasks' })).filter(isService);
    if (apps.some((app) => app.deployments.length > 0 || app.runOnceState?.state === 'failed')) {
      throw new Error(t('Its last deploy has not finished. Wait for it, deploy again, or roll back.'));
    }
    const running = apps.filter((app) => !app.runOnce && app.instances > 0);
    if (running.length === 0) throw new Error(t('No instance runs'));
    return running.map((app) => ({ id: app.id, version: app.version }));
  },
  say: (/** @type {Service[]} */ services) => html`
    <p id="restarted">${t('These services restart: {0}', services.map((one) => nameOf(one.id)).join(', '))}</p>
    <p>${t('Each keeps its image. One-time steps do not run again.')}</p>`,
});

/** @param {{id: string}} props */
export const RestartButton = ({ id }) => html`<${AskButton} text=${t('Restart')} title=${t('Restart {0}?', id)} submit=${t('Restart')}
  subject=${servicesOf(id)} send=${(/** @type {Service[]} */ services) => restartStack(id, services)} />`;
