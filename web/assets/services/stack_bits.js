// SPDX-License-Identifier: Apache-2.0
//
// What the pages of a stack and of an app read from the answers of /v2/stacks and /v2/apps. A stack's services are apps.
import { seg } from '../router.js';
import { megabytes } from '../format.js';
import { t } from '../words.js';
import { seconds, stateOf } from './bits.js';

/**
 * @typedef {Record<string, any>} App as /v2/apps shows it, with its tasks
 * @typedef {{number: number, action: string, state: string, version: string, author?: string, message?: string, reason?: string,
 *   service?: string, isCurrent?: boolean, canRollBack?: boolean, restores?: number, supersededBy?: number, rolledBackBy?: number,
 *   changes?: {service: string, change: string}[], notes?: string[], warnings?: string[]}} Release
 * @typedef {{id: string, user?: string, services: string[], volumes?: string[], isStopped?: boolean,
 *   rollbackTo?: number, releases: Release[]}} Stack Another owner's has only what is not optional here, and its user.
 */

/** @type {(id: string) => string} */
export const groupPath = (id) => `/v2/groups${id.split('/').map(seg).join('/')}`;

/** @type {(id: string) => string} */
export const stackPath = (id) => `/v2/stacks${id.split('/').map(seg).join('/')}`;

/** @type {(service: string, change: string) => string} */
export function nameChange(service, change) {
  if (change === 'changed') return service;
  return change === 'added' ? t('{0} (added)', service) : t('{0} (deleted)', service);
}

/** @type {(app: App) => boolean} */
export const isService = (app) => app.labels?.MESOS_STACK !== undefined;

/** @type {(app: App) => {volume: string, containerPath: string, mode?: string}[]} its named volumes */
export const mountsOf = (app) => app.container?.volumes?.filter((/** @type {{volume?: string}} */ one) => one.volume) ?? [];

/** @type {(app: App, item?: object) => string} `item` is what the launch queue has of it */
export const stateOfApp = (app, item) => stateOf({
  once: app.runOnceState?.state, isChanging: app.deployments.length > 0, instances: app.instances,
  running: app.tasksRunning, unhealthy: app.tasksUnhealthy, isScheduled: 'scheduleState' in app,
}, item);

/** @type {(state: string) => boolean} Then its failures are history. */
export const isWell = (state) => ['running', 'scheduled', 'suspended', 'succeeded'].includes(state);

/** @type {(app: App, task: {version: string}) => boolean} whether the task has the app's present definition */
const isCurrent = (app, task) => seconds(task.version) >= seconds(app.versionInfo?.lastConfigChangeAt ?? app.version);

/**
 * A failure of another definition explains nothing. After a rollback, the versions since the present definition's include such others.
 * @type {(app: App) => Record<string, any> | undefined}
 */
export function findFailure({ lastTaskFailure: failure, version, versionInfo }) {
  return [version, versionInfo?.lastConfigChangeAt].includes(failure?.version ?? null) ? failure : undefined;
}

/** @type {(app: App) => boolean} The latest try of its definition has failed. Instances of an earlier definition may still run. */
export function keepsFailing(app) {
  const failedAt = seconds(findFailure(app)?.timestamp);
  const current = app.tasks.filter((/** @type {App & {version: string}} */ task) => task.state === 'TASK_RUNNING' && isCurrent(app, task));
  if (app.scheduleState) return app.scheduleState.lastRun?.state === 'failed';
  return failedAt > 0 && current.length < app.instances && current.every((/** @type {App} */ task) => seconds(task.startedAt) < failedAt);
}

/** @type {(app: App) => string} An instance is killed above its limit, which may be far above what it reserves. */
export function memoryOf({ mem, resourceLimits }) {
  const limit = resourceLimits?.mem;
  if (limit === undefined || limit === mem) return megabytes(mem);
  return typeof limit === 'number' ? t('{0}, up to {1}', megabytes(mem), megabytes(limit)) : t('{0}, without a limit', megabytes(mem));
}
