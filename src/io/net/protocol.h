// SPDX-License-Identifier: Apache-2.0
//
// The protocol number, which grows by one with each release. Meseta's daemons and commands work
// together if their numbers differ by at most one, as in a rolling upgrade. Links and commands send
// theirs in PROTOCOL_HEADER, and a daemon answers such a request with its own.
//
// Whoever sends no number is served: Mesos, Marathon, their clients, and the executors of tasks.
// Release 0.6.0 sends none either, so a daemon without a number is asked for its release.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "env/env.h"

#define PROTOCOL_HEADER "Meseta-Protocol"
#define PROTOCOL_TEXT "7"
#define PROTOCOL_PREVIOUS_RELEASE "0.6.0"
enum { PROTOCOL_NONE = 0, PROTOCOL_TOO_OLD = 5, PROTOCOL_PREVIOUS = 6, PROTOCOL_OWN = 7 };

// Masters and agents name their release at the first path. A mesos-marathon names its leader's at
// the second, and its own at the third, also while no member of its group leads.
#define PROTOCOL_DAEMON_PATH "/version"
#define PROTOCOL_SERVICE_PATH "/v2/info"
#define PROTOCOL_MEMBER_PATH "/v1/openapi.json"

// Returns the number in a PROTOCOL_HEADER, or PROTOCOL_NONE for NULL and for any other text.
unsigned protocol_of_header(const char *value);
// Returns the number of the release that an answer of those paths names: PROTOCOL_TOO_OLD or
// PROTOCOL_PREVIOUS. Mesos and Marathon name none, and get PROTOCOL_NONE.
unsigned protocol_of_answer(const char *json, size_t size);
// Returns -EPROTONOSUPPORT unless this program works with that number. `peer` and `self` name both
// sides in the error, such as "the agent". PROTOCOL_NONE passes.
int protocol_check(unsigned number, const char *peer, const char *self, struct error *err);

// Asks a daemon for its release. `on_end` gets what protocol_of_answer returns, and PROTOCOL_NONE
// if the daemon does not tell. The query is freed by then.
struct protocol_query;
struct protocol_query *protocol_query_new(struct env *env, const char *host, uint16_t port,
                                          bool is_plain, void (*on_end)(void *ctx, unsigned number),
                                          void *ctx);
struct protocol_query *protocol_query_free(struct protocol_query *query); // takes and returns NULL
