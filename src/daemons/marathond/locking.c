// SPDX-License-Identifier: Apache-2.0
//
// The service's part in locking a cluster in place (net/locking.h).

#include "api/locking.h"

#include "marathond/internal.h"

struct peers {
    size_t count;
    struct buf strangers; // a line for each that the roster does not have by that name
};

static void note_peer(void *ctx, const char *address)
{
    struct peers *peers = ctx;
    peers->count++;
    if (api_locking_find_machine(address, true) == NULL)
        buf_printf(&peers->strangers,
                   "The service %s has not joined. It must run on a master's machine when that "
                   "joins\n",
                   address);
}

static size_t count_services(void)
{
    const Meseta__Roster__Roster *roster = roster_message(locking_roster());
    size_t count = 0;
    for (size_t i = 0; i < roster->n_masters; i++)
        count += roster->masters[i]->service != NULL;
    return count;
}

// The group may know a machine by a name that the roster lacks. So the number decides.
static void check_peers(const struct marathon_server *server, struct buf *out)
{
    struct peers peers = {0};
    replica_walk_peers(server->replica, note_peer, &peers);
    if (peers.count > count_services())
        buf_append(out, peers.strangers.data, peers.strangers.size);
    buf_free(&peers.strangers);
}

static void put_obstacles(void *ctx, const char *agent, struct buf *out)
{
    (void)agent;
    const struct marathon_server *server = ctx;
    const struct marathon_flags *f = server->flags;
    if (f->ssl_keystore_path != NULL)
        buf_puts(out, "It has --ssl_keystore_path, and a member shows only its machine's "
                      "certificate. Restart it without that\n");
    if (f->peers != NULL)
        check_peers(server, out);
    // After the lock, the roster's services would be its peers.
    if (f->peers == NULL && f->zk == NULL && count_services() > 1)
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
    api_locking_add(server->router, &(struct locking_part){put_obstacles, leave, server});
}
