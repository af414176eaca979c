// SPDX-License-Identifier: Apache-2.0
//
// What containers use at the moment. Nothing tells when that changes, so the agent is asked again and again, through the
// master, while the page is looked at. Used processor time comes as a sum: two answers make a rate.
import { html, useEffect, useState } from '../lib.js';
import { getJson } from '../data.js';
import { seg } from '../router.js';
import { Use } from './bits.js';

const FIRST_MS = 1000;
const LOOK_MS = 3000;
const FAILED_MS = 15000;

const keyOf = (framework, executor) => `${framework} ${executor}`;

function measure(row, before) {
  const s = row.statistics ?? {};
  const time = s.cpus_user_time_secs === undefined ? null : s.cpus_user_time_secs + (s.cpus_system_time_secs ?? 0);
  const lasted = before ? s.timestamp - before.at : 0;
  const isMeasured = time !== null && before && before.id === row.container_id && lasted > 0;
  const mem = s.mem_rss_bytes ?? s.mem_total_bytes;
  return {
    id: row.container_id, at: s.timestamp, time,
    cpus: isMeasured ? Math.max(0, time - before.time) / lasted : null,
    mem: mem === undefined ? null : mem / 2 ** 20,
    total: { cpus: s.cpus_limit ?? s.cpus_soft_limit, mem: (s.mem_soft_limit_bytes ?? s.mem_limit_bytes) / 2 ** 20 },
  };
}

/** {of(framework, executor), error}: `of` gives {cpus, mem, total}, what is not known as null; or undefined. */
export function useUsage(agent, { framework, executor, isOn = true } = {}) {
  const [state, setState] = useState({ rows: new Map(), error: null });
  useEffect(() => {
    if (!isOn) return undefined;
    const controller = new AbortController();
    let rows = new Map();
    let timer = 0;
    const look = async () => {
      let wait = rows.size > 0 ? LOOK_MS : FIRST_MS;
      try {
        if (!document.hidden) {
          const list = await getJson(`/agent/${seg(agent)}/containers`, { framework_id: framework, executor_id: executor }, { signal: controller.signal });
          rows = new Map(list.map((row) => [keyOf(row.framework_id, row.executor_id), measure(row, rows.get(keyOf(row.framework_id, row.executor_id)))]));
          setState({ rows, error: null });
        }
      } catch (error) {
        if (controller.signal.aborted) return;
        wait = FAILED_MS;
        setState({ rows: new Map(), error });
        if (error.status === 401) return; // each try would ask for a password again
      }
      timer = setTimeout(look, wait);
    };
    look();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [agent, framework, executor, isOn]);
  return { of: (f, e) => state.rows.get(keyOf(f, e)), error: state.error };
}

/** One resource of what useUsage gives: a bar with its figures. */
export const UseNow = ({ of, name }) => (of && of[name] !== null && of.total[name]
  ? html`<${Use} name=${name} used=${of[name]} total=${of.total[name]} isMeasured />` : html`<span class="muted">–</span>`);
