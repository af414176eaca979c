// SPDX-License-Identifier: Apache-2.0
//
// Adds a link to the dashboard, if a master serves the site. A copy on a disk or on another server has no dashboard.
/* global document, location */

if (location.protocol !== 'file:' && location.pathname.startsWith('/docs/')) {
  const link = Object.assign(document.createElement('a'), { id: 'to-dashboard', href: '/', textContent: '← Dashboard' });
  document.querySelector('.sidebar-brand')?.after(link);
}
