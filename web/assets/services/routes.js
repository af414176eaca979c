// SPDX-License-Identifier: Apache-2.0
//
// The pages of mesos-marathon, as ../routes.js has those of the dashboard. Marathon's own addresses lead to the same
// things: #/apps, #/apps/%2Fshop%2Fweb, #/group/%2Fshop, #/deployments.
import { t } from '../words.js';

const list = () => import('./list.js');
const files = () => import('./files.js');

export const routes = [
  { path: '/', under: ['/apps', '/group', '/instances', '/new', '/edit'], title: t('Apps'), nav: t('Apps'), key: 'a', css: 'pages/tasks.css', page: list },
  { path: '/apps', title: t('Apps'), css: 'pages/tasks.css', page: list },
  { path: '/group/:group*', title: t('Group'), css: 'pages/tasks.css', page: list },
  { path: '/apps/:app*', title: t('App'), page: () => import('./one_app.js') },
  { path: '/instances/:task', title: t('Instance'), css: 'pages/files.css', page: () => import('./instance.js') },
  { path: '/pods', title: t('Pods'), nav: t('Pods'), key: 'p', page: () => import('./pods.js') },
  { path: '/pods/:pod*', title: t('Pod'), page: () => import('./pods.js') },
  { path: '/jobs', title: t('Jobs'), nav: t('Jobs'), key: 'j', page: () => import('./jobs.js') },
  { path: '/jobs/:job', title: t('Job'), page: () => import('./one_job.js') },
  { path: '/runs', title: t('Runs'), nav: t('Runs'), key: 'u', page: () => import('./runs.js') },
  { path: '/runs/:run', title: t('Run'), page: () => import('./runs.js') },
  { path: '/deployments', title: t('Deployments'), nav: t('Deployments'), key: 'd', page: () => import('./deployments.js') },
  { path: '/new', title: t('New app'), page: () => import('./edit.js') },
  { path: '/edit/:app*', title: t('Edit'), page: () => import('./edit.js') },
  { path: '/agents/:agent/browse', title: t('Files'), css: 'pages/files.css', page: files },
  { path: '/agents/:agent/file', title: t('File'), css: 'pages/files.css', page: files },
];
