// SPDX-License-Identifier: Apache-2.0
//
// Starts the site at a service: its events, the troubles, and the pages.
import { html, useStore } from '../lib.js';
import { overview } from '../live.js';
import { href } from '../router.js';
import { routes as others } from '../routes.js';
import { openSite } from '../site.js';
import { t } from '../words.js';
import { PageHead, Skeleton } from '../parts/bits.js';
import { OtherService } from '../parts/other_service.js';
import { watchTroubles } from '../parts/troubles.js';
import { askTroubles, info, start } from './data.js';
import { routes } from './routes.js';
import * as toMaster from './to_master.js'; // at once: it is needed most when the service is gone

/** Which service this is, unless it is known to be the only one. */
function Aside() {
  const name = useStore(info)?.marathon_config.framework_name;
  const isAlone = useStore(overview, (state) => state?.serviceCount <= 1);
  return name && !isAlone && html`<a id="which-service" href=${href('/services')} title=${t('All schedulers of the cluster')}>${t('Scheduler: {0}', name)}</a>`;
}

/** A link to another service's run must not open this service's run of the same number. */
function Guard({ route, query, children }) {
  const known = useStore(info);
  if (!query.service) return children;
  if (!known) return html`<${Skeleton} lines=${6} />`;
  return known.frameworkId === query.service ? children : html`<${PageHead} title=${route.title} /><${OtherService} />`;
}

start();
watchTroubles(askTroubles);
openSite({
  routes, others, away: { page: async () => toMaster }, Aside, Guard,
  search: { path: '/', text: t('Search apps'), label: t('Search all apps'), help: t('Search on this page, or all apps') },
});
