// SPDX-License-Identifier: Apache-2.0
//
// Sandboxes of instances, by the dashboard's own pages: the service hands on what it is asked (src/daemons/marathond/sandbox.c).
import { html, useStore } from '../lib.js';
import { useLive } from '../data.js';
import { href } from '../router.js';
import { t } from '../words.js';
import Browse from '../pages/browse.js';
import File from '../pages/file.js';
import { appHref, appOfTask, instanceHref, isPods, podHref, shortTask } from './bits.js';
import { store } from './data.js';
import { jobHref } from './jobs.js';
import { runHref } from './run_words.js';
import { keyOf, keyOfJob } from './use.js';

export default function Files({ params, query }) {
  const task = /\/executors\/([^/]+)\//.exec(query.path ?? '')?.[1] ?? '';
  const owner = appOfTask(task);
  const { apps } = useStore(store);
  const isApp = apps?.has(owner);
  // A job's task is named like an app's: by the job's id, and then the run's.
  const { data: jobs } = useLive(apps && task && !isApp && !isPods(task) ? '/v1/jobs' : null);
  const job = jobs?.find((one) => keyOfJob(one.id) === keyOf(owner).replace(/_[^_]*$/, ''));
  const run = /^Run\.(\d+)\./.exec(task)?.[1];
  const head = run ? [[t('Batch jobs'), href('/runs')], [run, runHref(run)]] : isPods(task) ? [[t('Pods'), href('/pods')], [owner, podHref(owner)]]
    : job ? [[t('Cron jobs'), href('/jobs')], [job.id, jobHref(job.id)]]
      : [[t('Apps'), href('/')], ...(isApp ? [[owner, appHref(owner)], [shortTask(task), instanceHref(task)]] : [])];
  const isFile = location.hash.split('?')[0].endsWith('/file');
  return html`<${isFile ? File : Browse} params=${params} query=${query} head=${head} />`;
}
