// SPDX-License-Identifier: Apache-2.0

#include "container/overlay/callers.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

struct search {
    struct env_work work;
    struct callers_query query;
    bool listens[UINT16_MAX + 1]; // by port
    bool has_callers;
};

// A table lists the listening sockets first. It has an address as words of 32 bits in the
// processor's byte order, and the last word of a mapped IPv6 address is the IPv4 address.
static bool read_table(struct search *s, const char *name)
{
    AUTO_FREE char *path = mem_printf("/proc/%d/net/%s", (int)s->query.pid, name);
    char line[256], port[5], remote[33], state_text[3];
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    while (!s->has_callers && fgets(line, sizeof(line), file) != NULL) {
        if (sscanf(line, "%*s %*[0-9A-F]:%4s %32[0-9A-F]:%*s %2s", port, remote, state_text) != 3)
            continue;
        unsigned long state = strtoul(state_text, NULL, 16);
        uint32_t peer = ntohl((uint32_t)strtoul(remote + strlen(remote) - 8, NULL, 16));
        bool *listens = &s->listens[(uint16_t)strtoul(port, NULL, 16)];
        *listens |= state == TCP_LISTEN;
        s->has_callers = *listens && state != TCP_TIME_WAIT && state != TCP_FIN_WAIT2 &&
                         peer != s->query.address &&
                         (peer ^ s->query.subnet) >> (32 - s->query.prefix) == 0;
    }
    fclose(file);
    return true;
}

static void run(struct env_work *work)
{
    struct search *s = CONTAINER_OF(work, struct search, work);
    if (!read_table(s, "tcp"))
        s->has_callers = true;
    (void)read_table(s, "tcp6"); // a kernel without IPv6 lacks it
}

static void drop(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct search, work));
}

static void done(struct env_work *work)
{
    const struct search *s = CONTAINER_OF(work, struct search, work);
    s->query.on_done(s->query.ctx, s->has_callers);
    drop(work);
}

struct env_work *callers_find(struct env *env, const struct callers_query *query)
{
    struct search *s = mem_zalloc(sizeof(*s));
    s->work = (struct env_work){.run = run, .done = done, .drop = drop};
    s->query = *query;
    env_work_start(env, ENV_POOL_PORTS, &s->work);
    return &s->work;
}
