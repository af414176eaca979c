// SPDX-License-Identifier: Apache-2.0
//
// What the files of the agent's operator API share.

#pragma once

#include "agentd/daemon.h"
#include "api/v1_common.h"
#include "proto/agent.pb-c.h"

// ---- v1_id.c: ContainerID messages and the ids of src/io/container ("PARENT.CHILD") ----
// Mesos' rules for a client's ContainerID; -EINVAL with its text.
int agent_v1_check_id(const Mesos__V1__ContainerID *id, struct error *err);
Mesos__V1__ContainerID *agent_v1_id_message(const char *text, struct arena *arena);

// ---- authorize.c: whose containers and sandboxes they are, for ACLs ----
// As whom the executor runs in whose container that is; NULL: it is in none.
const char *agent_v1_user(const struct agent_daemon *d, const Mesos__V1__ContainerID *id);
// Lets a call about that container pass, or answers 403. One without a parent stands alone.
bool agent_v1_pass(struct api_v1_request *q, const Mesos__V1__ContainerID *id, enum action nested,
                   enum action standalone);
// The same for a new container in another one. `command` may be NULL.
bool agent_v1_pass_launch(struct api_v1_request *q, const Mesos__V1__ContainerID *id,
                          const Mesos__V1__CommandInfo *command, bool is_session);

// ---- v1_containers.c: LAUNCH, WAIT, KILL, REMOVE ----
extern const struct api_v1_row agent_v1_container_rows[];
// Answers those who wait for it. On a turn of the loop, not from within a call.
void agent_v1_container_launched(struct agent_daemon *d, const char *container_id);
void agent_v1_container_terminated(struct agent_daemon *d, const char *container_id,
                                   const struct container_termination *termination);
// Forgets who waits.
void agent_v1_containers_free(struct agent_daemon *d);

// ---- v1_session.c: what comes out of sessions ----
extern const struct api_v1_row agent_v1_session_rows[];
// Answers with the container's output as a stream. `is_session`: it ends with the client.
void agent_v1_begin_output(struct api_v1_request *q, const char *container_id, bool is_session);

// ---- v1_input.c: what goes into sessions ----
// A request that comes in parts (http_options.wants_parts).
bool agent_v1_is_input(void *ctx, const struct http_request *r);
void agent_v1_take_input(struct agent_daemon *d, struct http_request *r);

// ---- images.c ----
void agent_v1_prune_images(struct api_v1_request *q);

// ---- v1_refuse.c: calls about resource providers, which this agent does not have ----
extern const struct api_v1_row agent_v1_refuse_rows[];

// ---- v1_look.c: GET_... ----
extern const struct api_v1_row agent_v1_look_rows[];
