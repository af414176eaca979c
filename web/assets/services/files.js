// SPDX-License-Identifier: Apache-2.0
//
// Sandboxes of instances, by the dashboard's own pages: the service hands on what it is asked (src/daemons/marathond/sandbox.c).
import { html } from '../lib.js';
import { href } from '../router.js';
import { t } from '../words.js';
import Browse from '../pages/browse.js';
import File from '../pages/file.js';
import { appHref, appOfTask, instanceHref, isPods, podHref, shortTask } from './bits.js';

export default function Files({ params, query }) {
  const task = /\/executors\/([^/]+)\//.exec(query.path ?? '')?.[1] ?? '';
  const owner = appOfTask(task);
  const head = isPods(task) ? [[t('Pods'), href('/pods')], [owner, podHref(owner)]]
    : [[t('Apps'), href('/')], ...(task ? [[owner, appHref(owner)], [shortTask(task), instanceHref(task)]] : [])];
  const isFile = location.hash.split('?')[0].endsWith('/file');
  return html`<${isFile ? File : Browse} params=${params} query=${query} head=${head} />`;
}
