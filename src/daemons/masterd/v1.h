// SPDX-License-Identifier: Apache-2.0
//
// What the files of the master's operator API share.

#pragma once

#include "api/v1_common.h"
#include "masterd/internal.h"
#include "proto/master.pb-c.h"

// Responds with the status that the core returned; with 0, the core responds later. Schedules a
// step of the core.
void master_v1_finish(struct master_server *server, struct http_request *r, int status,
                      const struct error *err);

// ---- v1_state.c: messages in the arena; they may point into the core's records ----
Mesos__V1__Master__Response__GetAgents__Agent *master_v1_agent(struct arena *arena,
                                                               const struct agent *a);
Mesos__V1__Master__Response__GetFrameworks__Framework *master_v1_framework(
    const struct principal *who, struct arena *arena, const struct framework *f);
// Builds a Response of that type, whose member `field` has the encoded fields in `body`. Empties
// `body`.
struct rope;
struct http_blob *master_v1_put_response(struct rope *body, enum content_type content,
                                         const char *field, Mesos__V1__Master__Response__Type type);
// The first event of SUBSCRIBE.
#define MASTER_V1_HEARTBEAT_S 15.0
struct answer_reader;
void master_v1_ask_subscribed(struct api_v1_request *q, struct answer_reader *reader);

// The calls of each file.
extern const struct api_v1_row master_allocator_calls[], master_events_calls[],
    master_maintenance_calls[], master_operations_calls[], master_quota_calls[],
    master_roles_calls[], master_state_calls[];
