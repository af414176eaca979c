// SPDX-License-Identifier: Apache-2.0
//
// A task that gets requests from the ingress is ready only once it listens at its routed ports.
// Without a check of its own, it must also answer one request without a server error.
// The executor watches for that, since only the nodes of the ingress reach a private network.
// An executor that does not know these labels reports nothing, and its task is ready at once.

#pragma once

#define READY_PORTS_LABEL "meseta_ready_ports" // of the task: TCP ports, between spaces
#define READY_PAGE_LABEL "meseta_ready_page"   // of the task: "PORT SCHEME HOST PATH"
#define LISTENS_LABEL "meseta_listens" // of TASK_RUNNING: "false" in the first update, later "true"
