// SPDX-License-Identifier: Apache-2.0
//
// A stack's deploys, from the versions of its group. src/tools/cli/stack/stack_rollback.c has the same rules.
import { useEffect, useState } from '../lib.js';
import { Refresher, getJson } from '../data.js';
import { compare, definitionOf } from './compare.js';
import { pathOf } from './data.js';
import { groupPath } from './stack_bits.js';

/**
 * @typedef {import('./stack_bits.js').App} App
 * @typedef {{version: string, apps: App[]}} Group
 * @typedef {Group & {isGivenUp: boolean}} Deploy
 * @typedef {{id: string, before?: object, after?: object}} Difference a service that is added, changed or deleted
 */

/** @type {(group: Group) => Map<string, object>} without what scaling and restarts change */
const definitionsOf = ({ apps }) => new Map(apps.map((app) => [app.id, { ...definitionOf(app), instances: undefined }]));

/** @type {(from: Group, to: Group) => Difference[]} */
export function findDifferences(from, to) {
  const [before, after] = [from, to].map(definitionsOf);
  return [...new Set([...after.keys(), ...before.keys()])].map((id) => ({ id, before: before.get(id), after: after.get(id) }))
    .filter((one) => compare(one.before, one.after).length > 0);
}

/** @type {(error: {status?: number}) => null} */
function ignoreMissing(error) {
  if (error.status === 404) return null;
  throw error;
}

/** @type {(id: string, version: string) => Promise<Group | null>} */
export const readVersion = (id, version) => getJson(`${groupPath(id)}/versions/${version}`).catch(ignoreMissing);

/** @type {(id: string, known: Map<string, Group | null>) => Promise<Group[]>} the newest version from each deploy */
async function readGroups(id, known) {
  /** @type {Group[]} */
  const groups = [];
  for (const version of await getJson(`${groupPath(id)}/versions`)) {
    if (!known.has(version)) known.set(version, await readVersion(id, version));
    const group = known.get(version);
    if (!group?.apps.length) break; // The history ends, or the stack was deleted then.
    const newer = groups.at(-1);
    if (!newer || findDifferences(group, newer).length > 0) groups.push(group);
  }
  return groups;
}

/** @type {(id: string, known: Map<string, Group | null>) => Promise<Deploy[]>} the current deploy first */
async function readDeploys(id, known) {
  const groups = await readGroups(id, known);
  /** @type {Map<string, string[] | undefined>} the versions of each present service that were not given up */
  const kept = new Map();
  for (const app of groups.length > 1 ? groups[0].apps : []) {
    kept.set(app.id, (await getJson(`${pathOf(app.id)}/versions`, { skipUnfinished: true }).catch(ignoreMissing))?.versions);
  }
  // A version that only scaled may have expired before the version of its definition.
  const isGivenUp = (/** @type {App} */ app) => kept.get(app.id)
    ?.every((version) => version !== app.version && version !== app.versionInfo?.lastConfigChangeAt) ?? false;
  return groups.map((group, i) => ({ ...group, isGivenUp: i > 0 && group.apps.some(isGivenUp) }));
}

/** @type {(deploys: Deploy[]) => Deploy | undefined} where a plain rollback returns to */
export const findFormer = (deploys) => deploys.find((one) => !one.isGivenUp && findDifferences(deploys[0], one).length > 0);

/** @type {(id: string, apps: App[]) => {deploys?: Deploy[], error?: Error}} They are read again when a service's version changes. */
export function useDeploys(id, apps) {
  const [known] = useState(() => new Map());
  const [state, setState] = useState({});
  useEffect(() => {
    const refresher = new Refresher(['link'], async (/** @type {AbortSignal} */ signal) => {
      const next = await readDeploys(id, known).then((deploys) => ({ deploys, error: undefined }), (error) => ({ error }));
      if (!signal.aborted) setState(next);
      if (next.error) throw next.error; // The refresher then tries again.
    });
    return () => refresher.stop();
  }, [id, apps.map((app) => app.version).join()]);
  return state;
}
