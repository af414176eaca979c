// SPDX-License-Identifier: Apache-2.0

#include "container/network/port_aliases.h"

#include <stdlib.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/container.h"
#include "container/network/networks.h"
#include "container/network/port_hold.h"
#include "model/bridge.h"
#include "model/published_port.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define LINE_START "alias "
#define RELEASE_NS (3 * NS_PER_S) // the unit mesos-ports releases a port a moment after the agent

struct port_aliases {
    struct containerizer *containerizer;
    size_t count, released_count;
    struct port_alias *list, *released;
    int64_t released_at; // monotonic
};

static void append(struct port_alias **list, size_t *count, struct port_alias one)
{
    *list = mem_realloc_array(*list, *count + 1, sizeof(one));
    (*list)[(*count)++] = one;
}

static bool has_alias(const struct port_alias *list, size_t count, struct port_alias one)
{
    for (size_t i = 0; i < count; i++)
        if (list[i].host_port == one.host_port && list[i].port == one.port)
            return true;
    return false;
}

static bool gives_port(const struct port_alias *list, size_t count, uint16_t port)
{
    for (size_t i = 0; i < count; i++)
        if (list[i].port == port && list[i].is_given)
            return true;
    return false;
}

// ---- deciding ----

// Whether the port can be bound, even though the unit mesos-ports may have bound it too.
static bool can_hold(uint16_t port)
{
    for (int is_udp = 0; is_udp <= 1; is_udp++) {
        int fds[PORT_HOLD_SOCKETS];
        if (port_hold_now(port, is_udp, fds) < 0)
            return false;
        for (size_t i = 0; i < PORT_HOLD_SOCKETS; i++)
            fd_close_at(&fds[i]);
    }
    return true;
}

static bool is_never_allowed(void *, const char *container_id, uint32_t port)
{
    (void)container_id;
    (void)port;
    return false;
}

static void release(struct port_aliases *all, struct port_alias one)
{
    Mesos__V1__Value__Range range = MESOS__V1__VALUE__RANGE__INIT;
    Mesos__V1__Value__Ranges ranges = MESOS__V1__VALUE__RANGES__INIT;
    range.begin = range.end = one.port;
    ranges.range = (Mesos__V1__Value__Range *[]){&range};
    ranges.n_range = 1;
    containerizer_end_mappings(all->containerizer, &ranges, is_never_allowed, NULL);
    append(&all->released, &all->released_count, one);
    all->released_at = env_now(all->containerizer->env).mono;
}

static bool is_available(const struct port_aliases *all, uint16_t port)
{
    if (gives_port(all->list, all->count, port))
        return false;
    return gives_port(all->released, all->released_count, port) ? can_hold(port)
                                                                : port_is_unused(port);
}

void port_aliases_set(struct port_aliases *all, const struct port_alias *wanted, size_t count)
{
    size_t kept = 0;
    if (env_now(all->containerizer->env).mono - all->released_at > RELEASE_NS)
        all->released_count = 0;
    for (size_t i = 0; i < all->count; i++)
        if (has_alias(wanted, count, all->list[i]))
            all->list[kept++] = all->list[i];
        else if (all->list[i].is_given)
            release(all, all->list[i]);
    all->count = kept;
    for (size_t i = 0; i < count; i++) {
        struct port_alias one = wanted[i];
        if (has_alias(all->list, all->count, one))
            continue;
        one.is_given = is_available(all, one.port);
        if (!one.is_given)
            log_info("Port %u is in use, so its app is only at port %u", one.port, one.host_port);
        append(&all->list, &all->count, one);
    }
}

// ---- saving ----

void port_aliases_put(const struct port_aliases *all, struct buf *out)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->list[i].is_given)
            buf_printf(out, "%u\n", all->list[i].port);
    for (size_t i = 0; i < all->count; i++)
        buf_printf(out, LINE_START "%u %u %d\n", all->list[i].host_port, all->list[i].port,
                   all->list[i].is_given);
}

bool port_alias_read(const char **text, struct port_alias *ret_alias)
{
    for (char *at; (at = strstr(*text, LINE_START)) != NULL;) {
        long host_port = strtol(at + strlen(LINE_START), &at, 10);
        long port = strtol(at, &at, 10);
        bool is_given = strtol(at, &at, 10) == 1;
        *text = at;
        if (host_port > 0 && host_port <= UINT16_MAX && port > 0 && port <= UINT16_MAX) {
            *ret_alias = (struct port_alias){
                .host_port = (uint16_t)host_port, .port = (uint16_t)port, .is_given = is_given};
            return true;
        }
    }
    return false;
}

struct port_aliases *port_aliases_new(struct containerizer *c, const char *saved)
{
    struct port_aliases *all = mem_zalloc(sizeof(*all));
    all->containerizer = c;
    c->networks->aliases = all;
    for (struct port_alias one; saved != NULL && port_alias_read(&saved, &one);) {
        bool was_given = one.is_given;
        one.is_given = was_given && can_hold(one.port); // at a boot, a program may have been first
        if (was_given && !one.is_given)
            release(all, one);
        append(&all->list, &all->count, one);
    }
    return all;
}

void port_aliases_free(struct port_aliases *all)
{
    if (all == NULL)
        return;
    all->containerizer->networks->aliases = NULL;
    mem_free(all->list);
    mem_free(all->released);
    mem_free(all);
}

// ---- a container ----

Mesos__V1__NetworkInfo *port_aliases_apply(const struct port_aliases *all,
                                           Mesos__V1__NetworkInfo *network, struct arena *arena)
{
    if (all == NULL || all->count == 0 || !bridge_is_named(network))
        return network;
    Mesos__V1__NetworkInfo *copy = WIRE_COPY(arena, Mesos__V1__NetworkInfo, network);
    WIRE_FOREACH (network, port_mappings, mapping) {
        for (size_t i = 0; i < all->count; i++) {
            if (!all->list[i].is_given || all->list[i].host_port != mapping->host_port)
                continue;
            Mesos__V1__NetworkInfo__PortMapping *more = arena_dup(arena, mapping, sizeof(*more));
            more->host_port = all->list[i].port;
            WIRE_RESERVE(arena, copy, port_mappings, 1);
            WIRE_PUSH(copy, port_mappings, more);
            if (published_is_local(network, mapping->host_port))
                published_mark_local(copy, more->host_port, arena);
        }
    }
    return copy;
}
