// SPDX-License-Identifier: Apache-2.0
//
// How a job uses the queue from a node that does not vouch for its users.
//
// A command in the job sends its request to the node's door.sock, with its task's id in JOB_HEADER.
// The door adds the caller's Unix account, which the kernel has told it, and sends the request on
// with the node's certificate. The service admits it while that task of that user runs on that
// node. So the job holds no secret that could be copied, and its access ends with its task.

#pragma once

#define JOB_HEADER "Meseta-Job" // to the door: "TASK_ID"; to the service: "TASK_ID USER"

// The values of --job_access.
#define JOB_ACCESS_SELF "self"
#define JOB_ACCESS_QUEUE "queue"
