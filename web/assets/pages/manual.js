// SPDX-License-Identifier: Apache-2.0
//
// Leads to the manual, which masters serve. It is a page so that links on mesos-marathon's port reach it too.
import { html, useLayoutEffect } from '../lib.js';
import { Skeleton } from '../parts/bits.js';

/** @param {{query: {problem?: string}}} props `problem`: a kind of problem, whose section is opened */
export default function Manual({ query: { problem } }) {
  useLayoutEffect(() => {
    location.replace(problem ? `/docs/reference/problems.html#${encodeURIComponent(problem.replaceAll('_', '-'))}` : '/docs/');
  }, [problem]);
  return html`<${Skeleton} lines=${6} />`;
}
