// SPDX-License-Identifier: Apache-2.0
//
// Decides which alerts a leading master sends, and keeps them until they are delivered.
//
//   pending ──(has lasted for the delay)──> announced ──(has been gone for the delay)──> cleared
//
// A pending trouble may come and go: it is forgotten only when it has been gone for the delay.
// Changes that are due together make one message, and messages are at least the delay apart. The
// state goes into the registry, so the next leader goes on with it.
//
// The cluster's troubles and those of each owner's work make separate messages, under separate
// limits. An owner's message has her as its `user`, and waits for those of the cluster.

#pragma once

#include "base/map.h"
#include "model/trouble.h"

// The exit status of mesos-alert if the webhook refuses the message itself, and would do so again.
enum { ALERT_EXIT_REFUSED = 2 };

struct trouble_alerts;

// `stored` is from trouble_alerts_put(), or NULL. What cannot be read of it is ignored. With
// `has_recipients`, owners do not read the cluster's messages, so they are told of effects too.
struct trouble_alerts *trouble_alerts_new(const char *stored, int64_t delay_ns, bool has_recipients,
                                          struct instant now);
struct trouble_alerts *trouble_alerts_free(struct trouble_alerts *a); // NULL is fine; returns NULL

// Compares the set with what was announced, and may queue a message. Call it after
// troubles_find_causes(). The keys of `drained` are the drained nodes. `knows_backups`: each
// schedule of backups has had time to report to this leader. Returns whether the state has changed,
// and must be stored before a message is sent.
bool trouble_alerts_review(struct trouble_alerts *a, struct troubles *set, const char *cluster,
                           const struct map *drained, bool knows_backups, struct instant now);

// Returns the message to send now, as JSON, or NULL: the cluster's oldest, or else that of the
// owner whose turn it is. It is valid until the next call.
const char *trouble_alerts_next(struct trouble_alerts *a);
void trouble_alerts_drop(struct trouble_alerts *a); // the last result of trouble_alerts_next()
void trouble_alerts_put(const struct trouble_alerts *a, struct buf *out); // the state, as JSON

// Appends a stand-in for a message that was refused: its subject alone, without a `user`.
void trouble_alerts_put_short(const char *message, struct buf *out);
// Appends a message that announces nothing.
void trouble_alerts_put_test(const char *cluster, struct instant now, struct buf *out);
