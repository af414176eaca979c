// SPDX-License-Identifier: Apache-2.0
//
// The DNS names of apps, pods and their tasks, as mesos-dns forms them
// (docs/services/discovery.md). An index finds the apps of a name, so a query visits only their
// instances.

#pragma once

#include "base/error.h"
#include "marathon/names/dns.h"

struct app;
struct arena;
struct marathon;

// The hosts that only the shell knows.
struct names_hosts {
    const char *service_ip, *master_ip; // the latter is NULL if no master is known
    uint16_t service_port, master_port;
};
// Answers a query whose code is DNS_NOERROR.
void names_answer(struct marathon *m, const struct names_hosts *hosts,
                  const struct dns_query *query, struct buf *out);

// Apps with the same key answer to the same name.
char *names_key(struct arena *arena, const char *app_id);

// For the core. The last three do nothing while the names are off. See marathon_begin_names.
int names_begin(struct marathon *m, const char *domain, const char *framework, uint32_t ttl,
                struct error *err);
void names_add(struct app *app);
void names_remove(struct app *app);
void names_free(struct marathon *m); // after the apps have gone
