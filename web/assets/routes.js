// SPDX-License-Identifier: Apache-2.0
//
// The master's pages: where each is, what it is called, and the file that draws it. That exports a component which gets
// {params, query}: its default, or the one that `part` names. `key`: with `g` before it goes there; `css`: style sheets of its
// own below assets/; `tab`: its place in sections.js, if its path does not tell. More specific paths need no order: a part
// never matches a slash. A page that `isPublic` needs no login.
import { t } from './words.js';

export const routes = [
  { path: '/', tab: '/cluster', title: t('Cluster'), page: () => import('./pages/home.js') },
  { path: '/cluster', title: t('Cluster'), key: 'h', page: () => import('./pages/home.js') },
  { path: '/frameworks', title: t('Frameworks'), key: 'f', page: () => import('./pages/frameworks.js') },
  { path: '/frameworks/:framework', title: t('Framework'), page: () => import('./pages/framework.js') },
  { path: '/agents', title: t('Agents'), key: 'a', page: () => import('./pages/agents.js') },
  { path: '/agents/:agent', title: t('Agent'), page: () => import('./pages/agent.js') },
  { path: '/agents/:agent/frameworks/:framework', title: t('Framework on an agent'), page: () => import('./pages/agent_framework.js') },
  { path: '/agents/:agent/frameworks/:framework/executors/:executor', title: t('Executor'), page: () => import('./pages/executor.js') },
  { path: '/roles', title: t('Roles'), key: 'r', page: () => import('./pages/roles.js') },
  { path: '/tasks', title: t('Tasks'), key: 't', css: 'pages/tasks.css', page: () => import('./pages/tasks.js') },
  { path: '/frameworks/:framework/tasks/:task', title: t('Task'), css: 'pages/tasks.css', page: () => import('./pages/task.js') },
  { path: '/offers', title: t('Offers'), key: 'o', page: () => import('./pages/offers.js') },
  { path: '/usage', title: t('Usage'), key: 'u', css: 'pages/usage.css', page: () => import('./pages/usage.js') },
  { path: '/maintenance', title: t('Maintenance'), key: 'm', page: () => import('./pages/maintenance.js') },
  { path: '/members', title: t('Masters'), key: 'e', page: () => import('./pages/masters.js') },
  { path: '/members/machines', title: t('Nodes'), part: 'Machines', page: () => import('./pages/access.js') },
  { path: '/members/people', title: t('Users'), part: 'People', page: () => import('./pages/access.js') },
  { path: '/services', title: t('Schedulers'), part: 'Services', page: () => import('./pages/services.js') },
  { path: '/agents/:agent/browse', title: t('Files'), css: 'pages/files.css', page: () => import('./pages/browse.js') },
  { path: '/agents/:agent/frameworks/:framework/executors/:executor/browse', title: t('Sandbox'), css: 'pages/files.css', page: () => import('./pages/browse.js') },
  { path: '/agents/:agent/frameworks/:framework/executors/:executor/tasks/:task/browse', title: t('Sandbox'), css: 'pages/files.css', page: () => import('./pages/browse.js') },
  { path: '/agents/:agent/file', title: t('File'), css: 'pages/files.css', page: () => import('./pages/file.js') },
  { path: '/invitation', title: t('Invitation'), isPublic: true, page: () => import('./pages/invitation.js') },
  { path: '/manual', title: t('Manual'), isPublic: true, page: () => import('./pages/manual.js') },
  { path: '/log', title: t('Master’s log'), key: 'l', css: 'pages/files.css', page: () => import('./pages/log.js') },
  { path: '/file', title: t('File'), css: 'pages/files.css', page: () => import('./pages/file.js') },
];
