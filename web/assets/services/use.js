// SPDX-License-Identifier: Apache-2.0
//
// What instances really use. The service asks the master, which asks the agents while somebody looks.
import { useMemo, useStore } from '../lib.js';
import { MEASURE_MS, useLive } from '../data.js';
import { warning } from '../live.js';
import { hasMaster } from './data.js';

/** How the ids of an app's or a pod's tasks begin. */
export const keyOf = (id) => id.slice(1).replaceAll('/', '_');
/** The same for a job, before the run's id (src/core/marathon/cron/job_run.c). */
export const keyOfJob = (id) => id.replaceAll('.', '_').replace(/[^\w-]/gu, '-');

export const instanceOf = (task) => /^.*\.instance-[^.]+/.exec(task)?.[0] ?? task;

function useRows(params, key, isOn) {
  const isAway = useStore(warning);
  const canAsk = useStore(hasMaster) && !isAway && isOn;
  const { data, error } = useLive(canAsk ? '/page/usage' : null, params, { every: MEASURE_MS });
  return useMemo(() => new Map((error ? [] : data?.rows ?? []).map((row) => [key(row.id), row.measured])), [data, error]);
}

/** A map from keyOf to {cpus, mem}, for all apps, pods and runs of jobs. */
export const useSums = (isOn = true) => useRows({ until: '.instance-' }, (id) => id, isOn);

/** The same for the apps of one group. */
export const useGroupSums = (group, isOn) => useRows({ prefix: `${keyOf(group)}_`, until: '.instance-' }, (id) => id, isOn);

/** A map from instanceOf to {cpus, mem}, for one app or pod. */
export const useInstances = (id, isOn) => useRows({ prefix: `${keyOf(id)}.instance-` }, instanceOf, isOn);

/** The sum of several {cpus, mem}; any of them may be missing. */
export function sumOf(list) {
  const sum = {};
  for (const one of list) for (const [name, value] of Object.entries(one ?? {})) sum[name] = (sum[name] ?? 0) + value;
  return sum;
}
