// SPDX-License-Identifier: Apache-2.0
//
// Resolves host names and addresses on threads, because the resolver may hang.

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "env/env.h"

#define NAME_PATIENCE_NS (5 * NS_PER_S)

struct env_lookup {
    struct env_work work;
    char *host; // a name to resolve, or an address to find the name of
    uint16_t port;
    int code; // from getaddrinfo
    struct addrinfo *found;
    char name[NI_MAXHOST]; // "": none
    env_addresses_fn *on_addresses;
    env_name_fn *on_name;
    void *ctx;
    struct timer patience; // the timeout of a reverse lookup
};

static void drop(struct env_work *work)
{
    struct env_lookup *lookup = CONTAINER_OF(work, struct env_lookup, work);
    if (lookup->found != NULL)
        freeaddrinfo(lookup->found);
    mem_free(lookup->host);
    mem_free(lookup);
}

static struct env_lookup *lookup_new(const char *host, void (*run)(struct env_work *work),
                                     void (*done)(struct env_work *work))
{
    struct env_lookup *lookup = mem_zalloc(sizeof(*lookup));
    lookup->work.run = run;
    lookup->work.done = done;
    lookup->work.drop = drop;
    lookup->host = mem_strdup(host);
    return lookup;
}

void env_lookup_forget(struct env_lookup *lookup)
{
    if (lookup != NULL) {
        env_timer_cancel(lookup->work.env, &lookup->patience);
        env_work_forget(&lookup->work);
    }
}

// ---- addresses of a name ----

static void find_addresses(struct env_work *work)
{
    struct env_lookup *lookup = CONTAINER_OF(work, struct env_lookup, work);
    char service[8];
    snprintf(service, sizeof(service), "%u", lookup->port);
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    lookup->code = getaddrinfo(lookup->host, service, &hints, &lookup->found);
}

static void on_addresses(struct env_work *work)
{
    struct env_lookup *lookup = CONTAINER_OF(work, struct env_lookup, work);
    struct addrinfo *found = TAKE_PTR(lookup->found);
    struct error err;
    if (lookup->code != 0) {
        error_set(&err, lookup->code == EAI_AGAIN ? -EAGAIN : -ENOENT, "%s",
                  gai_strerror(lookup->code));
    }
    lookup->on_addresses(lookup->ctx, found, found != NULL ? NULL : &err);
    drop(work);
}

struct env_lookup *env_find_addresses(struct env *env, const char *host, uint16_t port,
                                      env_addresses_fn *on_found, void *ctx)
{
    struct env_lookup *lookup = lookup_new(host, find_addresses, on_addresses);
    lookup->port = port;
    lookup->on_addresses = on_found;
    lookup->ctx = ctx;
    env_work_start(env, ENV_POOL_NAMES, &lookup->work);
    return lookup;
}

// ---- the name of an address ----

static void find_name(struct env_work *work)
{
    struct env_lookup *lookup = CONTAINER_OF(work, struct env_lookup, work);
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST};
    if (getaddrinfo(lookup->host, NULL, &hints, &lookup->found) != 0 ||
        getnameinfo(lookup->found->ai_addr, lookup->found->ai_addrlen, lookup->name,
                    sizeof(lookup->name), NULL, 0, NI_NAMEREQD) != 0) {
        lookup->name[0] = '\0';
    }
}

static void on_name(struct env_work *work)
{
    struct env_lookup *lookup = CONTAINER_OF(work, struct env_lookup, work);
    env_timer_cancel(work->env, &lookup->patience);
    lookup->on_name(lookup->ctx, lookup->name[0] != '\0' ? lookup->name : NULL);
    drop(work);
}

static void on_patience_over(struct timer *timer, struct instant)
{
    struct env_lookup *lookup = CONTAINER_OF(timer, struct env_lookup, patience);
    env_name_fn *tell = lookup->on_name;
    void *ctx = lookup->ctx;
    env_work_forget(&lookup->work);
    tell(ctx, NULL);
}

struct env_lookup *env_find_name(struct env *env, const char *ip, env_name_fn *on_found, void *ctx)
{
    struct env_lookup *lookup = lookup_new(ip, find_name, on_name);
    lookup->on_name = on_found;
    lookup->ctx = ctx;
    lookup->patience.run = on_patience_over;
    env_work_start(env, ENV_POOL_NAMES, &lookup->work);
    env_timer_set(env, &lookup->patience, NAME_PATIENCE_NS);
    return lookup;
}

// ---- before the loop runs ----

bool env_wait_for_name(struct env *env, const char *ip, char ret_name[NI_MAXHOST])
{
    struct env_lookup *lookup = lookup_new(ip, find_name, drop);
    if (!env_work_wait(env, ENV_POOL_NAMES, &lookup->work, NAME_PATIENCE_NS))
        return false;
    bool is_found = lookup->name[0] != '\0';
    if (is_found)
        memcpy(ret_name, lookup->name, sizeof(lookup->name));
    drop(&lookup->work);
    return is_found;
}

bool env_wait_for_ip(struct env *env, const char *host, char ret_ip[INET_ADDRSTRLEN])
{
    struct env_lookup *lookup = lookup_new(host, find_addresses, drop);
    if (!env_work_wait(env, ENV_POOL_NAMES, &lookup->work, NAME_PATIENCE_NS))
        return false;
    const struct addrinfo *at = lookup->found;
    while (at != NULL && at->ai_family != AF_INET)
        at = at->ai_next;
    if (at != NULL) {
        const struct sockaddr_in *address = (const struct sockaddr_in *)(const void *)at->ai_addr;
        inet_ntop(AF_INET, &address->sin_addr, ret_ip, INET_ADDRSTRLEN);
    }
    drop(&lookup->work);
    return at != NULL;
}
