// SPDX-License-Identifier: Apache-2.0
//
// The containers' real usage, as their agents measure it. The master collects these figures only
// while somebody looks at them.

#pragma once

#include "masterd/internal.h"

// Negative: not known.
struct measured {
    int64_t millicpus, mem_kib;
};
#define NOT_MEASURED ((struct measured){-1, -1})

struct dashboard_measured *dashboard_measured_new(struct master_server *server);
void dashboard_measured_free(struct dashboard_measured *u);

// Returns whether the request asks for the figures (?measure=true) and its client may see them. If
// so, the agents are asked for a while. With `agent_id`, only that agent is asked, once.
bool dashboard_measured_want(struct dashboard_measured *u, struct http_request *r,
                             const char *agent_id);
// Takes an agent's report. NULL forgets the agent.
void dashboard_measured_take(struct dashboard_measured *u, const struct agent *a,
                             const Meseta__Link__ToMaster__Usage *usage);

// The figures of the task's executor, which it may share with other tasks.
struct measured dashboard_measured_of_task(const struct dashboard_measured *u,
                                           const struct principal *who, const struct task *t);
struct measured dashboard_measured_of_framework(const struct dashboard_measured *u,
                                                const struct principal *who,
                                                const struct framework *f);
struct measured dashboard_measured_of_agent(const struct dashboard_measured *u, const char *id);
struct measured dashboard_measured_of_cluster(const struct dashboard_measured *u);

void measured_add(struct measured *sum, struct measured more);
// Writes "measured":{"cpus":0.25,"mem":64}, with memory in MB. Leaves out what is not known.
void measured_put(struct json_writer *w, struct measured m);
