// SPDX-License-Identifier: Apache-2.0
//
// The navigation, which is the same at every port. It names only paths: the lists of routes say who serves each.
import { t } from './words.js';

/**
 * `under`: other paths that belong to it. `needs`: a secure cluster; or, in a secure cluster, an admin.
 * @typedef {{path: string, title: string, under?: string[], needs?: 'secure' | 'admin'}} Tab
 */
/** @typedef {{id: string, title: string, tabs: Tab[]}} Section */

/** @type {Section[]} */
export const SECTIONS = [
  { id: 'cluster', title: t('Cluster'), tabs: [
    { path: '/cluster', title: t('Overview') },
    { path: '/agents', title: t('Agents') },
    { path: '/frameworks', title: t('Frameworks') },
    { path: '/tasks', title: t('Tasks') },
    { path: '/roles', title: t('Roles') },
    { path: '/offers', title: t('Offers') },
    { path: '/maintenance', title: t('Maintenance') },
    { path: '/log', title: t('Log'), under: ['/file'], needs: 'admin' },
  ] },
  { id: 'apps', title: t('Apps'), tabs: [
    { path: '/apps', title: t('Apps'), under: ['/group', '/instances', '/new', '/edit'] },
    { path: '/pods', title: t('Pods') },
    { path: '/volumes', title: t('Volumes') },
    { path: '/secrets', title: t('Secrets'), needs: 'secure' },
    { path: '/hosts', title: t('Host names') },
    { path: '/projects', title: t('Projects'), needs: 'secure' },
    { path: '/deployments', title: t('Deployments') },
  ] },
  { id: 'jobs', title: t('Jobs'), tabs: [
    { path: '/runs', title: t('Batch jobs') },
    { path: '/jobs', title: t('Cron jobs') },
  ] },
  { id: 'queue', title: t('Queue'), tabs: [
    { path: '/queue', title: t('Pending jobs') },
    { path: '/queue/shares', title: t('Shares') },
    { path: '/queue/nodes', title: t('Nodes') },
    { path: '/queue/reservations', title: t('Reservations') },
  ] },
  { id: 'usage', title: t('Usage'), tabs: [
    { path: '/usage', title: t('Report') },
  ] },
  { id: 'members', title: t('Members'), tabs: [
    { path: '/members', title: t('Masters') },
    { path: '/members/services', title: t('Schedulers'), under: ['/services'] },
    { path: '/members/machines', title: t('Nodes'), needs: 'admin' },
    { path: '/members/people', title: t('Users'), needs: 'admin' },
  ] },
];

/** @type {(tab: Tab, who: {is_secure?: boolean, is_admin?: boolean} | null) => boolean} The others' pages would only refuse. */
export function isOffered({ needs }, who) {
  if (needs === 'admin') return !who?.is_secure || Boolean(who.is_admin);
  return needs === undefined || Boolean(who?.is_secure);
}

/**
 * The tab that a path belongs to: the one with the longest match.
 * @param {string} path
 */
export function findTab(path) {
  const matches = SECTIONS.flatMap((section) => section.tabs.flatMap((tab) => [tab.path, ...tab.under ?? []]
    .filter((start) => `${path}/`.startsWith(`${start}/`)).map((start) => ({ section, tab, size: start.length }))));
  return matches.sort((a, b) => b.size - a.size).at(0);
}
