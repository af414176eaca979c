// SPDX-License-Identifier: Apache-2.0
//
// What the files of the master's operator API share.

#pragma once

#include "api/v1_common.h"
#include "masterd/internal.h"
#include "proto/master.pb-c.h"

// What a call of the core gave: nothing (0: the answer comes later), or a status with its text.
// Steps the core at the turn's end.
void master_v1_finish(struct master_server *server, struct http_request *r, int status,
                      const struct error *err);

// ---- v1_state.c: messages in the arena; they may point into the core's records ----
Mesos__V1__Master__Response__GetAgents__Agent *master_v1_agent(struct arena *arena,
                                                               const struct agent *a);
void master_v1_get_agents(struct api_v1_request *q);
Mesos__V1__Master__Response__GetFrameworks__Framework *master_v1_framework(
    struct arena *arena, const struct framework *f);
// A Response of that type with the fields in `body`, which is emptied, as its member `field`.
struct rope;
struct http_blob *master_v1_put_response(struct rope *body, enum content_type content,
                                         const char *field, Mesos__V1__Master__Response__Type type);
// The first event of SUBSCRIBE.
#define MASTER_V1_HEARTBEAT_S 15.0
struct answer_reader;
void master_v1_ask_subscribed(struct api_v1_request *q, struct answer_reader *reader);
void master_v1_get_frameworks(struct api_v1_request *q);
void master_v1_get_executors(struct api_v1_request *q);
void master_v1_get_tasks(struct api_v1_request *q);
void master_v1_get_roles(struct api_v1_request *q);
void master_v1_get_state(struct api_v1_request *q);

// ---- v1_events.c ----
void master_v1_subscribe(struct api_v1_request *q);

// ---- operations.c ----
void master_v1_operate(struct api_v1_request *q);
int master_v1_check_agent_id(const struct api_v1_request *q, struct error *err);
void master_v1_get_operations(struct api_v1_request *q);

// ---- quota.c ----
void master_v1_get_weights(struct api_v1_request *q);
void master_v1_update_weights(struct api_v1_request *q);
void master_v1_get_quota(struct api_v1_request *q);
void master_v1_update_quota(struct api_v1_request *q);
void master_v1_set_quota(struct api_v1_request *q);
void master_v1_remove_quota(struct api_v1_request *q);

// ---- allocator.c ----
void master_v1_explain_offers(struct api_v1_request *q);

// ---- maintenance.c ----
void master_v1_get_maintenance_status(struct api_v1_request *q);
void master_v1_get_maintenance_schedule(struct api_v1_request *q);
void master_v1_update_maintenance_schedule(struct api_v1_request *q);
void master_v1_start_maintenance(struct api_v1_request *q);
void master_v1_stop_maintenance(struct api_v1_request *q);
