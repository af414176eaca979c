// SPDX-License-Identifier: Apache-2.0
//
// The route by which `mesos cluster lock` asks a waiting daemon whether it is ready. The roster's
// version in the answer shows that the lock would reach this daemon through its door.

#include "api/locking.h"

#include "base/text.h"

static void serve_readiness(void *ctx, struct http_request *r)
{
    (void)ctx;
    AUTO_BUF struct buf obstacles = BUF_INIT;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    locking_put_obstacles(http_query(r, "agent"), &obstacles);
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_u64(&w, "version", roster_message(locking_roster())->version);
    json_key_string(&w, "obstacles", obstacles.size > 0 ? obstacles.data : "");
    json_object_close(&w);
    api_respond_json(r, &out);
}

void api_locking_add(struct api_router *router, const struct locking_part *part)
{
    static const struct api_route routes[] = {
        {LOCKING_READY_PATH, ACTION_ANYBODY, "GET", serve_readiness,
         "Whether this daemon is ready for `mesos cluster lock`."},
        {0},
    };
    if (locking_roster() == NULL)
        return;
    locking_take_part(part);
    api_router_add(router, routes, NULL);
}

static bool has_host(const Meseta__Roster__Roster__Master *master, const char *host)
{
    for (size_t i = 0; i < master->n_hosts; i++)
        if (text_is_equal_nocase(master->hosts[i], host))
            return true;
    return false;
}

const Meseta__Roster__Roster__Master *api_locking_find_machine(const char *address, bool of_service)
{
    const Meseta__Roster__Roster *roster = roster_message(locking_roster());
    struct address wanted, own;
    if (address_parse(address, 0, &wanted, NULL) < 0)
        return NULL;
    for (size_t i = 0; i < roster->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = roster->masters[i];
        const char *listed = of_service ? master->service : master->address;
        if (listed == NULL || address_parse(listed, 0, &own, NULL) < 0 || own.port != wanted.port)
            continue;
        if (text_is_equal_nocase(own.host, wanted.host) || has_host(master, wanted.host))
            return master;
    }
    return NULL;
}
