// SPDX-License-Identifier: Apache-2.0
//
// An app's definition in two parts: what its owner set, and the defaults, which are folded away. mesos-marathon
// stores both alike, so a value counts as a default if it equals the default in the app's schema.
import { html, useEffect, useState, useStore } from '../lib.js';
import { getJson } from '../data.js';
import { tn } from '../words.js';
import { Skeleton } from '../parts/bits.js';
import { Values, flatten } from './compare.js';
import { info } from './data.js';
import { isService, mountsOf } from './stack_bits.js';

/** @typedef {Record<string, any>} Schema */
/** @typedef {[string, unknown]} Pair a path and its value */

/** @type {Promise<Schema> | undefined} */
let asked;

/** @type {() => Schema | null} Without the schema, nothing is known to be a default. */
function useSchema() {
  const [schema, setSchema] = useState(null);
  useEffect(() => {
    asked ??= getJson('/v1/schemas/app.json').catch(() => {
      asked = undefined;
      return {};
    });
    asked.then(setSchema);
  }, []);
  return schema;
}

/** @type {(root: Schema, node?: Schema) => Schema[]} the node, and all that it refers to or is made of */
function expand(root, node) {
  if (!node) return [];
  const referred = node.$ref && root.definitions[node.$ref.replace(/^.*\//, '')];
  const parts = [referred, node.then, node.allOf, node.anyOf, node.oneOf].flat();
  return [node, ...parts.flatMap((one) => expand(root, one))];
}

/** @type {(root: Schema, path: string) => unknown} `path` is as `flatten` makes it */
function defaultAt(root, path) {
  let nodes = expand(root, root);
  for (const step of path.split(/\.|(?=\[)/)) {
    nodes = nodes.flatMap((node) => expand(root, step.startsWith('[') ? node.items : node.properties?.[step]));
  }
  return nodes.find((node) => 'default' in node)?.default;
}

/** What each service of a Compose file has, unless the file says otherwise (src/tools/compose). */
const OF_COMPOSE = new Map(Object.entries({
  'container.runtime': 'oci', 'networks[0].mode': 'container/bridge', 'resourceLimits.cpus': 'unlimited', taskKillGracePeriodSeconds: 10,
  'upgradeStrategy.awaitHealth': false, 'healthChecks[0].protocol': 'COMMAND', 'healthChecks[0].timeoutSeconds': 30,
}));

/** What a volume brings, unless the app says otherwise (src/core/marathon/definition/volume.c). */
const OF_VOLUMES = new Map(Object.entries({
  'upgradeStrategy.minimumHealthCapacity': 0.5, 'upgradeStrategy.maximumOverCapacity': 0, unreachableStrategy: 'disabled',
}));

/** @type {(app: Record<string, any>) => boolean} It is only in its stack's default network, under its own name. */
function hasDefaultNetwork({ id, container }) {
  const [stack, service] = id.split('/').slice(-2);
  const [first, ...others] = container.privateNetworks;
  return others.length === 0 && first.name === `${stack}_default` && first.aliases?.join() === service;
}

/** @type {(app: Record<string, any>, pair: Pair, role?: string) => boolean} a default that the schema cannot know */
function isFilledIn(app, [path, value], role) {
  if (/^(id|user|autoMem|labels\.MESOS_(MEMBER|STACK))$|\.beside\[/.test(path)) return true;
  if (/^portDefinitions\[0\]\.(name|port)$/.test(path)) {
    return app.portDefinitions.length === 1 && app.portDefinitions[0].name === 'default';
  }
  if (path === 'resourceLimits.mem') return Boolean(app.autoMem);
  if (path.startsWith('container.privateNetworks[')) return isService(app) && hasDefaultNetwork(app);
  if (mountsOf(app).length > 0 && OF_VOLUMES.get(path) === value) return true;
  if (path === 'role') return value === role;
  return (path === 'networks[0].mode' && value === 'host') || (isService(app) && OF_COMPOSE.get(path) === value);
}

/** @type {(pairs: Pair[]) => Pair[]} A list of words gets one line, and so does each object in a list. */
function compact(pairs) {
  /** @type {Map<string, any>} */
  const rows = new Map();
  for (const [path, value] of pairs) {
    const [, item, member] = /^(.*?\[\d+\])\.(.*)$/.exec(path) ?? [];
    const list = /^(?!env\.|labels\.)(.*)\[\d+\]$/.exec(path)?.[1]; // Users choose the names in those two.
    if (item) rows.set(item, [rows.get(item), `${member}: ${value}`].filter(Boolean).join(', '));
    else if (list) rows.set(list, [...rows.get(list) ?? [], value]);
    else rows.set(path, value);
  }
  return [...rows];
}

/** @param {{of: Record<string, any>}} props */
export function OwnDefinition({ of: app }) {
  const schema = useSchema();
  const role = useStore(info)?.marathon_config.mesos_role;
  if (!schema) return html`<${Skeleton} />`;
  /** @type {(pair: Pair) => boolean} An object without parts is empty. Only `runOnce: {}` then says something. */
  const isDefault = ([path, value]) => (typeof value === 'object' ? path !== 'runOnce'
    : isFilledIn(app, [path, value], role) || value === defaultAt(schema, path));
  /** @type {Pair[]} */
  const all = flatten(app);
  const defaults = all.filter(isDefault);
  return html`<div id="own-settings"><${Values} of=${compact(all.filter((pair) => !defaults.includes(pair)))} /></div>
    <details id="defaults"><summary>${tn(defaults.length, '{0} default', '{0} defaults')}</summary><${Values} of=${defaults} /></details>`;
}
