// SPDX-License-Identifier: Apache-2.0
//
// Starts the page of mesos-marathon: its events, and the pages.
import { openSite } from '../site.js';
import { t } from '../words.js';
import { start } from './data.js';
import { routes } from './routes.js';

start();
openSite({
  routes, title: t('Services'), other: t('Cluster'),
  search: { path: '/', text: t('Search apps'), label: t('Search all apps'), help: t('Search on this page, or all apps') },
});
