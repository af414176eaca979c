// SPDX-License-Identifier: Apache-2.0
//
// *Node access* is the use of a node's paths or network. A member has it by ssh. An owner without a
// Unix account has it only if an admin allows that (roster_allows_node_access).
//
// The functions named node_access_in_… return NULL, or one of these phrases.

#pragma once

#include <stdbool.h>

#include "proto/mesos.pb-c.h"

#define NODE_ACCESS_PATH "a path of the node"
#define NODE_ACCESS_IPC "the node's /dev/shm"
#define NODE_ACCESS_NETWORK "the node's network"
#define NODE_ACCESS_LOCALHOST "a download from the node's localhost"

const char *node_access_in_path(const char *host_path, bool is_read_only); // the path may be NULL
// Judges only the text. The fetcher keeps all other URLs from localhost.
const char *node_access_in_uri(const char *uri);
const char *node_access_in_command(const Mesos__V1__CommandInfo *command); // which may be NULL
// `executor` is that of the task or of its group, or NULL.
const char *node_access_in_task(const Mesos__V1__TaskInfo *task,
                                const Mesos__V1__ExecutorInfo *executor);
