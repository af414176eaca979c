// SPDX-License-Identifier: Apache-2.0
//
// The addresses of the nodes' names are the machine's *neighbours*. A thread looks them up, and
// only when a client with a public address asks. A client that the last lookup has not found waits
// for the next one, unless the last one is recent.

#include "api/strangers.h"

#include <netdb.h>
#include <string.h>

#include "api/api.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/subnets.h"
#include "base/text.h"
#include "net/address.h"
#include "net/http_origin.h"

#define RECENT_NS (2 * NS_PER_S)
#define STALE_NS (60 * NS_PER_S)     // after that, a neighbour waits too
#define LOG_PAUSE_NS (10 * NS_PER_S) // between two refusals in the log

struct strangers {
    struct env *env;
    struct api_trust trust;
    http_handler_fn *go_on;
    void *ctx;
    struct subnets trusted; // by the flag
    struct map nodes;       // a set of hosts
    struct subnets neighbours;
    int64_t recent_until;  // monotonic
    int64_t stale_at;      // monotonic
    int64_t quiet_until;   // monotonic
    struct lookup *lookup; // under way, or NULL
    struct list waiting;   // waiter.link
};

struct lookup {
    struct env_work work;
    struct strangers *strangers;
    struct map hosts; // a set
    struct subnets found;
};

// It lives in its request's arena.
struct waiter {
    struct list link;
    struct http_request *request;
};

// ---- neighbours ----

static void add_host(void *hosts, const char *text)
{
    struct address address;
    if (address_parse_master(text, &address, NULL) == 0)
        map_put(hosts, address.host, hosts);
}

void strangers_add_node(struct strangers *s, const char *host)
{
    map_put(&s->nodes, host, s);
    s->recent_until = 0;
}

static void look_up(struct env_work *work)
{
    struct lookup *l = CONTAINER_OF(work, struct lookup, work);
    char ip[NI_MAXHOST];
    MAP_FOREACH (&l->hosts, host) {
        struct addrinfo *all;
        if (getaddrinfo(host->key, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0)
            continue;
        for (const struct addrinfo *a = all; a != NULL; a = a->ai_next)
            if (getnameinfo(a->ai_addr, a->ai_addrlen, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST) ==
                0)
                (void)subnets_parse(&l->found, ip, NULL);
        freeaddrinfo(all);
    }
}

static void drop(struct env_work *work)
{
    struct lookup *l = CONTAINER_OF(work, struct lookup, work);
    map_free(&l->hosts);
    subnets_free(&l->found);
    mem_free(l);
}

static void stop_waiting(void *waiter, struct http_request *r)
{
    list_remove(&((struct waiter *)waiter)->link);
    http_on_abort(r, NULL, NULL);
}

static void on_looked_up(struct env_work *work)
{
    struct lookup *l = CONTAINER_OF(work, struct lookup, work);
    struct strangers *s = l->strangers;
    subnets_free(&s->neighbours);
    s->neighbours = l->found;
    l->found = (struct subnets){0};
    s->recent_until = env_now(s->env).mono + RECENT_NS;
    s->stale_at = env_now(s->env).mono + STALE_NS;
    s->lookup = NULL;
    drop(work);
    while (s->lookup == NULL && !list_is_empty(&s->waiting)) {
        struct waiter *w = LIST_ENTRY(s->waiting.next, struct waiter, link);
        stop_waiting(w, w->request);
        if (http_is_in_parts(w->request))
            http_pause_parts(w->request, false);
        s->go_on(s->ctx, w->request);
    }
}

static void start_lookup(struct strangers *s)
{
    struct lookup *l = s->lookup = mem_zalloc(sizeof(*l));
    l->work = (struct env_work){.run = look_up, .done = on_looked_up, .drop = drop};
    l->strangers = s;
    MAP_FOREACH (&s->nodes, node)
        map_put(&l->hosts, node->key, l);
    if (s->trust.walk_peers != NULL)
        s->trust.walk_peers(s->trust.ctx, add_host, &l->hosts);
    env_work_start(s->env, ENV_POOL_NAMES, &l->work);
}

// ---- requests ----

enum strangers_verdict strangers_judge(struct strangers *s, struct http_request *r)
{
    char ip[TRANSPORT_NAME_SIZE];
    if (http_get_header(r, API_STRANGER_HEADER) != NULL)
        return STRANGERS_YES;
    http_origin_ip(r, ip);
    if (ip_is_private(ip) || http_origin_is_local(r) || subnets_have(&s->trusted, ip) ||
        (s->trust.requires_certificates && http_origin_tls(r) != NULL) ||
        (s->trust.is_node != NULL && s->trust.is_node(s->trust.ctx, ip)) ||
        (http_origin_is_behind_nat(r) && http_origin_is_hairpin(r)))
        return STRANGERS_NO;
    bool is_recent = env_now(s->env).mono < s->recent_until;
    if (!is_recent && s->lookup == NULL)
        start_lookup(s);
    if (env_now(s->env).mono < s->stale_at && subnets_have(&s->neighbours, ip))
        return STRANGERS_NO;
    if (is_recent)
        return STRANGERS_YES;
    struct waiter *w = arena_zalloc(http_arena(r), sizeof(*w));
    w->request = r;
    list_append(&s->waiting, &w->link);
    http_on_abort(r, stop_waiting, w);
    if (http_is_in_parts(r))
        http_pause_parts(r, true);
    return STRANGERS_LATER;
}

bool strangers_admit(struct strangers *s, struct http_request *r)
{
    const struct api_route *route = api_route_of(r);
    enum api_admission admission =
        s->trust.admit != NULL ? s->trust.admit(s->trust.ctx, r) : API_ADMIT_READS;
    if (admission != API_ADMIT_READS)
        return admission == API_ADMIT_ANY;
    // Each call of the operator API is a POST, and api_v1_handle refuses those that do not look.
    bool reads = api_is_get(r) || strcmp(http_method(r), "HEAD") == 0 ||
                 strcmp(http_method(r), "OPTIONS") == 0 || strcmp(route->path, "/api/v1") == 0;
    if (reads && route->action != ACTION_REGISTER_AGENT)
        return true;
    api_refuse_stranger(r);
    return false;
}

void strangers_refuse(struct strangers *s, struct http_request *r)
{
    char peer[TRANSPORT_NAME_SIZE];
    http_origin_ip(r, peer);
    const char *ip = http_get_header(r, API_STRANGER_HEADER) != NULL ? "The client" : peer;
    // Drivers and agents of Apache Mesos read no response.
    if (env_now(s->env).mono >= s->quiet_until) {
        s->quiet_until = env_now(s->env).mono + LOG_PAUSE_NS;
        log_warning("Refused %s from %s: it has no login, and is not in --trusted_networks",
                    api_route_of(r)->path, peer);
    }
    http_respond_text(r, 403,
                      "%s is outside the cluster's networks and has no login, so it changes "
                      "nothing here, and reads no files or secrets. Use an SSH tunnel, or add its "
                      "address to this daemon's --trusted_networks",
                      ip);
}

// ---- life ----

int strangers_new(struct env *env, const struct api_trust *trust, http_handler_fn *go_on, void *ctx,
                  struct strangers **ret_strangers, struct error *err)
{
    struct strangers *s = mem_alloc(sizeof(*s));
    *s = (struct strangers){.env = env, .trust = *trust, .go_on = go_on, .ctx = ctx};
    list_init(&s->waiting);
    int r = subnets_parse(&s->trusted, trust->networks, err);
    if (r < 0) {
        strangers_free(s);
        return error_wrap(err, r, "Flag 'trusted_networks'");
    }
    for (size_t i = 0; i < ARRAY_COUNT(trust->nodes); i++) {
        AUTO_FREE char *list = mem_strdup(trust->nodes[i]);
        if (list == NULL || text_starts_with(list, "zk://"))
            continue;
        for (char *rest = list, *one; (one = strsep(&rest, ", \n")) != NULL;)
            add_host(&s->nodes, one);
    }
    *ret_strangers = s;
    return 0;
}

struct strangers *strangers_free(struct strangers *s)
{
    if (s == NULL)
        return NULL;
    LIST_FOREACH (&s->waiting, struct waiter, link, w)
        stop_waiting(w, w->request);
    if (s->lookup != NULL)
        env_work_forget(&s->lookup->work);
    subnets_free(&s->trusted);
    subnets_free(&s->neighbours);
    map_free(&s->nodes);
    mem_free(s);
    return NULL;
}
