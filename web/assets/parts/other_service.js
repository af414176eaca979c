// SPDX-License-Identifier: Apache-2.0
//
// Stands for a page whose address names a service that is out of reach. Another service may have a run or an app of the same name.
import { html } from '../lib.js';
import { href } from '../router.js';
import { t } from '../words.js';
import { Empty } from './bits.js';

export const OtherService = () => html`<div class="card" id="other-service">
  <${Empty} title=${t('This belongs to a scheduler that cannot be opened from here')}><a href=${href('/services')}>${t('All schedulers of the cluster')}</a><//></div>`;
