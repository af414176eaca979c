// SPDX-License-Identifier: Apache-2.0
//
// A stack's deploys, from the versions of its group. src/tools/cli/app/stack/stack_rollback.c has the same rules.
import { useEffect, useState } from '../lib.js';
import { Refresher, getJson } from '../data.js';
import { compare, definitionOf } from './compare.js';
import { groupPath } from './stack_bits.js';

/**
 * @typedef {import('./stack_bits.js').App} App
 * @typedef {{version: string, apps: App[], givenUp?: boolean, rolledBackTo?: string}} Deploy
 * @typedef {{id: string, before?: object, after?: object}} Difference a service that is added, changed or deleted
 */

/** @type {(group: Deploy) => Map<string, object>} without what scaling and restarts change */
const definitionsOf = ({ apps }) => new Map(apps.map((app) => [app.id, { ...definitionOf(app), instances: undefined }]));

/** @type {(from: Deploy, to: Deploy) => Difference[]} */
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

/** @type {(id: string, version: string) => Promise<Deploy | null>} */
export const readVersion = (id, version) => getJson(`${groupPath(id)}/versions/${version}`).catch(ignoreMissing);

/** @type {(id: string) => Promise<Deploy[]>} the newest version from each deploy, the current deploy first */
async function readDeploys(id) {
  /** @type {Deploy[]} */
  const deploys = [];
  const versions = await getJson(`${groupPath(id)}/versions`);
  for (const deploy of await Promise.all(versions.map((/** @type {string} */ version) => readVersion(id, version)))) {
    if (!deploy?.apps.length) break; // The history ends, or the stack was deleted then.
    const newer = deploys.at(-1);
    if (!newer || findDifferences(deploy, newer).length > 0) deploys.push(deploy);
  }
  return deploys;
}

/** @type {(deploys: Deploy[]) => Deploy | undefined} where a plain rollback returns to */
export function findFormer(deploys) {
  const [current] = deploys;
  if (current?.givenUp && current.rolledBackTo) return { ...current, version: current.rolledBackTo };
  return deploys.find((one) => !one.givenUp && findDifferences(current, one).length > 0);
}

/** @type {(id: string, apps: App[]) => {deploys?: Deploy[], error?: Error}} They are read again when a deployment starts or ends. */
export function useDeploys(id, apps) {
  const [state, setState] = useState({});
  useEffect(() => {
    const refresher = new Refresher(['link'], async (/** @type {AbortSignal} */ signal) => {
      const next = await readDeploys(id).then((deploys) => ({ deploys, error: undefined }), (error) => ({ error }));
      if (!signal.aborted) setState(next);
      if (next.error) throw next.error; // The refresher then tries again.
    });
    return () => refresher.stop();
  }, [id, apps.map((app) => [app.version, app.deployments.length]).join()]);
  return state;
}
