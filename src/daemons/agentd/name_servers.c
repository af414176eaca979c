// SPDX-License-Identifier: Apache-2.0

#include "agentd/name_servers.h"

#include <netdb.h>

#include "auth/roster_address.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/features/features.h"
#include "container/features/resolver.h"
#include "env/env.h"
#include "membership/membership.h"
#include "net/address.h"

#define RENEW_NS (30 * NS_PER_S) // a master's name may get another address

enum { SERVERS_MAX = 16 };

struct name_server {
    struct name_servers *all;
    char host[ADDRESS_HOST_SIZE];
    char ip[NI_MAXHOST]; // the last address that was found; empty: none yet
    struct env_lookup *lookup;
};

struct name_servers {
    struct env *env;
    struct containerizer *containerizer;
    struct membership_follower follower;
    struct timer timer;
    struct name_server list[SERVERS_MAX];
    size_t count;
};

// Passes the addresses on once all lookups are done, so that dnsmasq is not restarted needlessly.
static void tell_resolver(const struct name_servers *all)
{
    AUTO_BUF struct buf addresses = BUF_INIT;
    for (size_t i = 0; i < all->count; i++) {
        if (all->list[i].lookup != NULL)
            return;
        buf_printf(&addresses, "%s,", all->list[i].ip);
    }
    resolver_set_servers(all->containerizer, addresses.size > 0 ? addresses.data : "");
}

static void on_found(void *ctx, struct addrinfo *found, const struct error *)
{
    struct name_server *one = ctx;
    const struct addrinfo *best = found;
    one->lookup = NULL;
    for (const struct addrinfo *at = found; at != NULL && best->ai_family != AF_INET;
         at = at->ai_next)
        best = at->ai_family == AF_INET ? at : best;
    if (best != NULL) {
        (void)getnameinfo(best->ai_addr, best->ai_addrlen, one->ip, sizeof(one->ip), NULL, 0,
                          NI_NUMERICHOST);
        freeaddrinfo(found);
    }
    tell_resolver(one->all);
}

static void forget_lookups(struct name_servers *all)
{
    for (size_t i = 0; i < all->count; i++)
        env_lookup_forget(TAKE_PTR(all->list[i].lookup));
}

static void on_due(struct timer *timer, struct instant)
{
    struct name_servers *all = CONTAINER_OF(timer, struct name_servers, timer);
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    forget_lookups(all);
    all->count = 0;
    for (size_t i = 0; i < roster->n_masters && all->count < SERVERS_MAX; i++) {
        struct address address;
        if (address_parse(roster_service_address(roster->masters[i]).text, 1, &address, NULL) < 0)
            continue;
        struct name_server *one = &all->list[all->count++];
        if (!text_is_equal(one->host, address.host)) {
            *one = (struct name_server){.all = all};
            text_format(one->host, sizeof(one->host), "%s", address.host);
        }
        one->lookup = env_find_addresses(all->env, one->host, address.port, on_found, one);
    }
    tell_resolver(all);
    env_timer_set(all->env, timer, RENEW_NS);
}

static void on_roster(struct membership_follower *follower)
{
    struct name_servers *all = CONTAINER_OF(follower, struct name_servers, follower);
    env_timer_set(all->env, &all->timer, 0);
}

struct name_servers *name_servers_new(struct env *env, struct containerizer *containerizer)
{
    resolver_take_charge(containerizer);
    if (features_find(containerizer, FEATURE_DNS)->state != FEATURE_ON)
        return NULL;
    struct name_servers *all = mem_zalloc(sizeof(*all));
    all->env = env;
    all->containerizer = containerizer;
    all->timer.run = on_due;
    all->follower.run = on_roster;
    membership_follow(&all->follower);
    on_roster(&all->follower);
    return all;
}

struct name_servers *name_servers_free(struct name_servers *all)
{
    if (all == NULL)
        return NULL;
    membership_unfollow(&all->follower);
    env_timer_cancel(all->env, &all->timer);
    forget_lookups(all);
    mem_free(all);
    return NULL;
}
