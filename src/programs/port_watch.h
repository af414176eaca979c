// SPDX-License-Identifier: Apache-2.0
//
// Reports when a task listens at the ports that its label names (model/ready_ports.h). It reads the
// kernel's table of the sockets in the executor's network, which is the task's. If another label
// names a page, it then requests that page until the answer is no server error.

#pragma once

#include "net/http_client.h"
#include "one_task.h"

struct port_watch {
    struct one_task *one;
    const char *ports, *page;
    struct http_client *client; // NULL: no request is under way
    int logged_status;          // of the last error that the task's log has
    int64_t pause_ns;
    int64_t first_at; // monotonic: when the first port was seen to listen; 0: none does
    struct timer timer;
};

// Sends the task's first TASK_RUNNING, and another when the task listens.
void port_watch_report_running(struct port_watch *watch, struct one_task *one);
void port_watch_free(struct port_watch *watch);
