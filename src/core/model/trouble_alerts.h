// SPDX-License-Identifier: Apache-2.0
//
// Decides which alerts a leading master sends, and keeps them until they are delivered.
//
//   pending ──(has lasted for the delay)──> announced ──(has been gone for the delay)──> cleared
//
// A pending trouble may come and go: it is forgotten only when it has been gone for the delay.
// Changes that are due together make one message, and messages are at least the delay apart. The
// state goes into the registry, so the next leader goes on with it.

#pragma once

#include "base/map.h"
#include "model/trouble.h"

struct trouble_alerts;

// `stored` is from trouble_alerts_put(), or NULL. What cannot be read of it is ignored.
struct trouble_alerts *trouble_alerts_new(const char *stored, int64_t delay_ns, struct instant now);
struct trouble_alerts *trouble_alerts_free(struct trouble_alerts *a); // NULL is fine; returns NULL

// Compares the set with what was announced, and may queue a message. Call it after
// troubles_find_causes(). The keys of `drained` are the drained nodes. `knows_backups`: each
// schedule of backups has had time to report to this leader. Returns whether the state has changed,
// and must be stored before a message is sent.
bool trouble_alerts_review(struct trouble_alerts *a, struct troubles *set, const char *cluster,
                           const struct map *drained, bool knows_backups, struct instant now);

// The oldest message that is not delivered, as JSON, or NULL. It is valid until the next call.
const char *trouble_alerts_first(const struct trouble_alerts *a);
void trouble_alerts_drop_first(struct trouble_alerts *a);
void trouble_alerts_put(const struct trouble_alerts *a, struct buf *out); // the state, as JSON

// Appends a message that announces nothing.
void trouble_alerts_put_test(const char *cluster, struct instant now, struct buf *out);
