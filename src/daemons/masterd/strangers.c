// SPDX-License-Identifier: Apache-2.0
//
// Agents of Apache Mesos that try to register with this master. They send libprocess messages,
// ignore the response and retry for ever, so the log names them and says what helps. Frameworks on
// Mesos' drivers are accepted: see drivers.c.

#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "base/text.h"
#include "masterd/internal.h"

enum { KNOWN_COUNT_MAX = 1024, SENDER_SIZE = 200 };

// "Libprocess-From: slave(1)@10.0.0.7:5051", or "User-Agent: libprocess/slave(1)@10.0.0.7:5051".
static void read_sender(struct http_request *r, char ret_sender[SENDER_SIZE])
{
    char peer[TRANSPORT_NAME_SIZE];
    const char *from = http_get_header(r, "Libprocess-From");
    const char *agent = http_get_header(r, "User-Agent");
    if (from == NULL && agent != NULL && text_starts_with(agent, "libprocess/"))
        from = agent + strlen("libprocess/");
    if (from == NULL)
        http_peer(r, peer);
    snprintf(ret_sender, SENDER_SIZE, "%s", from != NULL ? from : peer);
}

// True for a sender's first, second, fourth, eighth ... attempt.
static bool is_worth_a_line(struct map *known, const char *sender)
{
    if (known->count >= KNOWN_COUNT_MAX)
        map_free(known);
    uintptr_t tries = (uintptr_t)map_get(known, sender) + 1;
    map_put(known, sender, (void *)tries);
    return (tries & (tries - 1)) == 0;
}

static void refuse_agent(void *ctx, struct http_request *r)
{
    static const char advice[] =
        "this master takes only agents of Meseta, so install that there, too";
    struct master_server *server = ctx;
    char sender[SENDER_SIZE];
    read_sender(r, sender);
    if (is_worth_a_line(&server->strangers, sender))
        log_warning("An agent of Apache Mesos at %s tries to register, and cannot: %s", sender,
                    advice);
    http_respond_text(r, 501, "An agent of Apache Mesos cannot register: %s", advice);
    master_server_yield_to_mesos(server);
}

#define AGENTS "Tells agents of Apache Mesos that they cannot register."
const struct api_route master_strangers_routes[] = {
    {"/mesos.internal.RegisterSlaveMessage", ACTION_ANYBODY, NULL, refuse_agent, AGENTS},
    {"/mesos.internal.ReregisterSlaveMessage", ACTION_ANYBODY, NULL, refuse_agent, AGENTS},
    {0},
};
