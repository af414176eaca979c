// SPDX-License-Identifier: Apache-2.0
//
// The service's part in locking a cluster in place (membership/locking.h).

#include "api/locking.h"

#include "base/text.h"
#include "marathond/internal.h"

enum { FAILOVER_MIN_S = 600 }; // the time that an operator has to mend a partial lock

static char known_address[ADDRESS_TEXT_SIZE]; // see api_locking_check_name

struct peers {
    size_t count;
    struct buf strangers; // a line for each that the roster does not have by that name
};

static void note_peer(void *ctx, const char *address)
{
    struct peers *peers = ctx;
    peers->count++;
    if (api_locking_find_machine(address, true) == NULL)
        buf_printf(
            &peers->strangers,
            "mesos-marathon %s has not joined. It must run on a master's machine when that joins\n",
            address);
}

// Refuses peers that the roster lacks. It compares counts, since the group may use other names.
static void check_peers(const struct marathon_server *server, struct buf *out)
{
    struct peers peers = {0};
    replica_walk_peers(server->replica, note_peer, &peers);
    if (peers.count > api_locking_count_services())
        buf_append(out, peers.strangers.data, peers.strangers.size);
    buf_free(&peers.strangers);
}

static bool becomes_group(const struct marathon_flags *f)
{
    return f->peers == NULL && f->zk == NULL && !f->leave_group;
}

static void put_obstacles(void *ctx, struct buf *out)
{
    const struct marathon_server *server = ctx;
    const struct marathon_flags *f = server->flags;
    if (f->ssl_keystore_path != NULL)
        buf_puts(out, "It has --ssl_keystore_path, and a member shows only its machine's "
                      "certificate. Restart it without that\n");
    if (f->failover_timeout < FAILOVER_MIN_S)
        buf_printf(out,
                   "A master that hears of the lock late would end all its tasks. Restart it with "
                   "a --failover_timeout of %d or more. If the present one is too short for a "
                   "restart, stop the masters meanwhile\n",
                   FAILOVER_MIN_S);
    if (becomes_group(f))
        api_locking_check_name(known_address, true, out);
    if (f->peers != NULL)
        check_peers(server, out);
    // After the lock, the roster's services would be its peers.
    if (f->peers == NULL && f->zk == NULL && api_locking_count_services() > 1)
        buf_puts(out, "It runs alone, but other masters have a service too. Make them one group "
                      "by --peers, or stop the others before their machines join\n");
}

static bool leave(void *ctx)
{
    const struct marathon_server *server = ctx;
    replica_leave(server->replica, false);
    return true;
}

void server_add_locking(struct marathon_server *server)
{
    static const struct api_route of_secure[] = {
        {LOCKING_PATH, ACTION_ADMINISTER, "GET", api_locking_serve_logins,
         "The logins of this service's own settings that still count."},
        {0},
    };
    if (membership_roster() != NULL)
        api_router_add(server->router, of_secure, server->router);
    if (locking_roster() == NULL)
        return;
    const char *address = becomes_group(server->flags) ? api_locking_own_address(true) : NULL;
    if (address != NULL && replica_would_be(server->replica, address))
        text_format(known_address, sizeof(known_address), "%s", address);
    api_locking_add(
        server->router,
        &(struct locking_part){.put_obstacles = put_obstacles, .leave = leave, .ctx = server});
}
