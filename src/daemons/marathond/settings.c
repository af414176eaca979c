// SPDX-License-Identifier: Apache-2.0
//
// The service's part in following the cluster's settings (settings/follow.h).

#include "marathond/internal.h"
#include "settings/follow.h"

enum { RESTART_S = 60 }; // a restart and an election are over by then

static void leave(void *ctx)
{
    replica_leave(((struct marathon_server *)ctx)->replica, false);
}

static bool leads(void *ctx)
{
    return ((struct marathon_server *)ctx)->leads;
}

static void put_obstacle(void *ctx, bool is_forced, struct buf *out)
{
    const struct marathon_server *server = ctx;
    if (server->leads && server->flags->failover_timeout < RESTART_S && !is_forced)
        buf_puts(out, "Its --failover_timeout is so short that a restart could kill all its tasks. "
                      "Repeat the command with --force to take that risk");
}

static void put_faults(void *ctx, bool is_meant, struct settings_faults *out)
{
    (void)is_meant;
    const struct marathon_server *server = ctx;
    if (name_server_failure(server) == NULL)
        return;
    // Another port is another fault.
    AUTO_FREE char *part = mem_printf("--dns_port=%u", (unsigned)server->flags->dns_port);
    AUTO_FREE char *text = mem_printf("%s: %s", part, name_server_failure(server));
    settings_add_fault(out, part, text);
}

void marathon_server_follow_settings(struct marathon_server *server)
{
    const struct settings_part part = {
        marathon_server_describe, leave, put_obstacle, put_faults, .leads = leads, .ctx = server};
    settings_follow_start(server->env, &part);
}
