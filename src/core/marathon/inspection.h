// SPDX-License-Identifier: Apache-2.0
//
// The service's troubles (docs/troubleshooting/status.md). An inspection looks at all work, raises
// what is wrong now, and clears the rest. It decides nothing about tasks, and writes nothing.

#pragma once

#include "marathon/state/findings.h"

struct inspection;

struct inspection *inspection_new(struct marathon *m);             // free it before `m`
struct inspection *inspection_free(struct inspection *inspection); // NULL is fine; returns NULL
struct troubles *inspection_troubles(const struct inspection *inspection);
const struct work_figures *inspection_figures(
    const struct inspection *inspection); // of the last complete inspection

// The shell raises its own troubles after this call. Without a state, there is no work to look at.
void inspection_begin(struct inspection *inspection);
// Inspects a slice: some thousand objects, or one large app. Returns true after the last slice.
bool inspection_go_on(struct inspection *inspection, struct instant now);
// Appends the list for that asker. A member gets the cluster's troubles, and those of her work.
// `listed_max` is that of struct trouble_view.
void inspection_put_json(const struct inspection *inspection, const struct marathon_request *asker,
                         size_t listed_max, struct buf *out);
