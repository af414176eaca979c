// SPDX-License-Identifier: Apache-2.0
//
// What the files of the agent's operator API share.

#pragma once

#include "agentd/daemon.h"
#include "api/v1_common.h"
#include "proto/agent.pb-c.h"

// ---- v1_id.c: ContainerID messages and the ids of src/io/container ("PARENT.CHILD") ----
// Checks a client's ContainerID by Mesos' rules. -EINVAL comes with Mesos' text.
int agent_v1_check_id(const Mesos__V1__ContainerID *id, struct error *err);
Mesos__V1__ContainerID *agent_v1_id_message(const char *text, struct arena *arena);

// ---- authorize.c: the ACLs for containers ----
// The user of the executor whose container is, or contains, `id`. NULL if there is no such
// executor.
const char *agent_v1_user(const struct agent_daemon *d, const Mesos__V1__ContainerID *id);
// Whether the container's input and output are closed to a caller who may use its executor. An
// admin may have started it as root in a member's task.
bool agent_v1_hides_streams(const struct agent_daemon *d, struct http_request *r,
                            const Mesos__V1__ContainerID *id);
// Checks the ACLs for a call about that container, and answers 403 if they refuse it. A container
// without a parent is standalone.
bool agent_v1_pass(struct api_v1_request *q, const Mesos__V1__ContainerID *id, enum action nested,
                   enum action standalone);
// The same for the launch of a container. `command` may be NULL.
bool agent_v1_pass_launch(struct api_v1_request *q, const Mesos__V1__ContainerID *id,
                          const Mesos__V1__CommandInfo *command,
                          const Mesos__V1__ContainerInfo *container, bool is_session);

// ---- v1_containers.c: LAUNCH, WAIT, KILL, REMOVE ----
extern const struct api_v1_row agent_v1_container_rows[];
// Both answer the requests that wait for the container. Never call them from within a request's
// handler.
void agent_v1_container_launched(struct agent_daemon *d, const char *container_id);
void agent_v1_container_terminated(struct agent_daemon *d, const char *container_id,
                                   const struct container_termination *termination);
// Drops all waiting requests.
void agent_v1_containers_free(struct agent_daemon *d);

// ---- v1_session.c: containers' output ----
extern const struct api_v1_row agent_v1_session_rows[];
// Responds with a stream of the container's output. With `is_session` the container is destroyed
// when the client disconnects.
void agent_v1_begin_output(struct api_v1_request *q, const char *container_id, bool is_session);

// ---- v1_input.c: containers' input ----
// Whether the request's body is a stream, to be handled in parts (http_options.wants_parts).
bool agent_v1_is_input(void *ctx, const struct http_request *r);
void agent_v1_take_input(struct agent_daemon *d, struct http_request *r);

// ---- images.c ----
void agent_v1_prune_images(struct api_v1_request *q);

// ---- v1_refuse.c: calls about resource providers, which this agent does not have ----
extern const struct api_v1_row agent_v1_refuse_rows[];

// ---- v1_clusterd.c: the calls that ClusterD added ----
extern const struct api_v1_row agent_v1_clusterd_rows[];

// ---- v1_look.c: GET_... ----
extern const struct api_v1_row agent_v1_look_rows[];
