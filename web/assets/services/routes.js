// SPDX-License-Identifier: Apache-2.0
//
// The pages of mesos-marathon, as ../routes.js has those of the master. Marathon's own addresses lead to the same
// things: #/apps, #/apps/%2Fshop%2Fweb, #/group/%2Fshop, #/deployments.
import { t } from '../words.js';

const list = () => import('./list.js');
const queue = () => import('./queue.js');
const volumes = () => import('./volumes.js');
const files = () => import('./files.js');

// Where the frame's search looks from these pages.
const JOBS = { path: '/jobs', text: t('Search cron jobs'), label: t('Search cron jobs'), help: t('Search on this page, or the cron jobs') };
const RUNS = { path: '/runs', text: t('Search batch jobs'), label: t('Search batch jobs'), help: t('Search on this page, or the batch jobs') };

export const routes = [
  { path: '/', tab: '/apps', title: t('Apps'), key: 'a', css: 'pages/tasks.css', page: list },
  { path: '/apps', title: t('Apps'), key: 's', css: 'pages/tasks.css', page: list },
  { path: '/group/:group*', title: t('Group'), css: ['pages/tasks.css', 'pages/files.css'], page: () => import('./stack.js') },
  { path: '/apps/:app*', title: t('App'), css: 'pages/files.css', page: () => import('./one_app.js') },
  { path: '/instances/:task', title: t('Instance'), css: 'pages/files.css', page: () => import('./instance.js') },
  { path: '/pods', title: t('Pods'), key: 'p', page: () => import('./pods.js') },
  { path: '/pods/:pod*', title: t('Pod'), page: () => import('./pods.js') },
  { path: '/volumes', title: t('Volumes'), key: 'v', part: 'AllVolumes', page: volumes },
  { path: '/volumes/:volume', title: t('Volume'), part: 'OneVolume', page: volumes },
  { path: '/secrets', title: t('Secrets'), page: () => import('./secrets.js') },
  { path: '/hosts', title: t('Host names'), page: () => import('./hosts.js') },
  { path: '/projects', title: t('Projects'), page: () => import('./project_list.js') },
  { path: '/jobs', title: t('Cron jobs'), key: 'j', search: JOBS, page: () => import('./jobs.js') },
  { path: '/jobs/:job', title: t('Cron job'), search: JOBS, page: () => import('./one_job.js') },
  { path: '/runs', title: t('Batch jobs'), key: 'u', search: RUNS, css: 'pages/tasks.css', page: () => import('./runs.js') },
  { path: '/runs/:run', title: t('Job'), search: RUNS, css: 'pages/files.css', page: () => import('./runs.js') },
  { path: '/deployments', title: t('Deployments'), key: 'd', page: () => import('./deployments.js') },
  { path: '/drain/:agent', tab: '/agents', title: t('Drain'), page: () => import('./drain.js') },
  { path: '/queue', title: t('Queue'), key: 'q', part: 'Pending', search: RUNS, page: queue },
  { path: '/queue/shares', title: t('Shares'), part: 'Shares', search: RUNS, page: queue },
  { path: '/queue/nodes', title: t('Nodes'), part: 'Nodes', search: RUNS, page: queue },
  { path: '/queue/reservations', title: t('Reservations'), part: 'Reservations', search: RUNS, page: queue },
  { path: '/members/services', title: t('Schedulers'), page: () => import('./members.js') },
  { path: '/new', title: t('New app'), page: () => import('./edit.js') },
  { path: '/edit/:app*', title: t('Edit'), page: () => import('./edit.js') },
  { path: '/agents/:agent/browse', tab: '/apps', title: t('Files'), css: 'pages/files.css', page: files },
  { path: '/agents/:agent/file', tab: '/apps', title: t('File'), css: 'pages/files.css', page: files },
];
