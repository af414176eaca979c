// SPDX-License-Identifier: Apache-2.0
//
// The variables with which a task asks its agent for log rotation, or for the cluster's DNS names.
// mesos-marathon sets them for apps and pods. Apache's agents ignore them.

#pragma once

// A size such as 10MB. The files stdout and stderr are rotated before they pass it. 0: never.
#define TASK_LOG_SIZE_VARIABLE "MESOS_TASK_LOG_SIZE"
// How many rotated files are kept of each: stdout.1 is the newest.
#define TASK_LOG_FILES_VARIABLE "MESOS_TASK_LOG_FILES"
enum { TASK_LOG_SIZE_MIN = 64 * 1024, TASK_LOG_FILES_DEFAULT = 4, TASK_LOG_FILES_MAX = 100 };

// With 0, standard output and error are the files themselves, and not pipes that lead to them.
// Rotated files still get pipes.
#define TASK_PIPES_VARIABLE "MESOS_OUTPUT_PIPES"

// With 1, the task gets the resolver of the agent's feature 'dns'. With 0 it gets the node's own,
// even in an image.
#define TASK_DNS_VARIABLE "MESOS_CLUSTER_DNS"

// With 0, a job keeps the node's /dev/shm.
#define TASK_SHM_VARIABLE "MESOS_PRIVATE_SHM"
