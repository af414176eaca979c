// SPDX-License-Identifier: Apache-2.0
//
// Stands for each page of the master at a service's port, and leads there.
import { html, useLayoutEffect, useStore } from '../lib.js';
import { carry, locate } from '../away.js';
import { link, otherSite, warning } from '../live.js';
import { place } from '../router.js';
import { t } from '../words.js';
import { Empty, PageHead, Skeleton } from '../parts/bits.js';
import { Troubles } from '../parts/troubles.js';
import { info, status } from './data.js';

/** The masters' pages as the browser reaches them, the leader's first. */
function useMasters() {
  const known = useStore(status);
  const relay = useStore(otherSite);
  if (relay) return [`${location.protocol}${relay}`];
  if (!known) return [];
  const given = known.mastersUrl && locate(known.mastersUrl, null);
  if (given) return [given];
  const names = [known.master, ...(known.masters ?? '').split(',')].filter(Boolean);
  const urls = names.map((name) => locate(`${known.mastersUseTls ? 'https' : 'http'}://${name}/`, known.hostname) ?? '');
  return [...new Set(urls.filter(Boolean))];
}

export default function ToMaster() {
  const { route } = useStore(place);
  const known = useStore(status);
  const isAway = Boolean(useStore(warning)) || known?.hasMaster === false;
  const isLost = useStore(link, (state) => state.kind === 'lost');
  const service = useStore(info)?.frameworkId;
  const masters = useMasters();
  const hash = carry(location.hash.replace(/^#\/cluster\/?(?=\?|$)/, '#/'), service);
  const isReady = (known && service) || isLost;
  const target = isReady && !isAway && masters.length > 0 && `${masters[0]}${hash}`;
  useLayoutEffect(() => {
    if (target) location.replace(target);
  }, [target]);
  if (target || (!isReady && !isAway)) return html`<${Skeleton} lines=${6} />`;
  return html`<${PageHead} title=${route.title} /><${Troubles} isQuiet />
    <div class="card" id="no-master"><${Empty} title=${t('This page is at the leading master, and none responds')}>
      ${masters.length > 0 ? t('A master that runs says what it knows:') : t('{0} asks each master.', html`<code>mesos status</code>`)}
      ${masters.map((url) => html`${' '}<a key=${url} href=${`${url}${hash}`}>${new URL(url).host}</a>`)}<//></div>`;
}
