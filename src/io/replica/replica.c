// SPDX-License-Identifier: Apache-2.0
//
// Chooses a place, and passes the daemon's calls on to it.

#include "replica/replica.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "replica/member/member.h"
#include "replica/places/place.h"
#include "replica/transfer.h"
#include "replica/zookeeper/zk.h"

#define PLACE_ROW(name) &place_##name,
static const struct place *const places[] = {REPLICA_PLACES(PLACE_ROW)};

const struct place *place_of(const struct replica_options *options)
{
    size_t i = 0;
    while (i < ARRAY_COUNT(places) && !places[i]->is_chosen(options))
        i++;
    CHECK(i < ARRAY_COUNT(places));
    return places[i];
}

// ---- life ----

int replica_check(const struct replica_options *o, struct error *err)
{
    if (o->members == NULL && o->credential != NULL)
        return error_set(err, -EINVAL, "--group_credential needs --%s", o->members_flag);
    const struct place *place = place_of(o);
    return place->check != NULL ? place->check(o, err) : 0;
}

bool replica_needs_work_dir(const struct replica_options *options)
{
    return place_of(options)->needs_work_dir;
}

int replica_open(struct env *env, const struct replica_options *options,
                 struct replica **ret_replica, struct error *err)
{
    struct replica *replica = mem_zalloc(sizeof(*replica));
    replica->env = env;
    replica->options = *options;
    replica->place = place_of(options);
    struct transfer_items items;
    int r = transfer_prepare(options, &items, err);
    if (items.arena != NULL)
        replica->options.must_exist = false;
    if (r == 0)
        r = replica->place->open(replica, err);
    replica->transfer = transfer_new(env, &replica->options, replica->store, &items);
    if (r < 0)
        replica_free(replica);
    else
        *ret_replica = replica;
    return r;
}

int replica_start(struct replica *replica, const struct election_options *election,
                  const struct election_callbacks *callbacks, void *ctx, struct error *err)
{
    replica->callbacks = *callbacks;
    replica->ctx = ctx;
    return replica->place->lead->start(replica, election, err);
}

void replica_stop(struct replica *replica)
{
    env_work_forget(TAKE_PTR(replica->upgrade));
    replica->place->lead->stop(replica);
}

struct replica *replica_free(struct replica *replica)
{
    if (replica == NULL)
        return NULL;
    replica_stop(replica);
    transfer_end(replica->transfer);
    store_free(replica->store);
    if (replica->place->free != NULL)
        replica->place->free(replica);
    mem_free(replica);
    return NULL;
}

void replica_leave(struct replica *replica, bool comes_back)
{
    const struct lead *lead = replica->place->lead;
    if (lead->leave != NULL)
        lead->leave(replica, comes_back);
    else
        env_stop(replica->env, comes_back ? EXIT_FAILURE : EXIT_SUCCESS);
}

int replica_exit_status(const struct replica *replica, int status)
{
    const struct lead *lead = replica->place->lead;
    return lead->exit_status != NULL ? lead->exit_status(replica, status) : status;
}

// ---- the leader ----

// A store in ZooKeeper is fenced by the znode of its leader.
void replica_load(struct replica *replica, store_loaded_fn *loaded, void *ctx)
{
    AUTO_BUF struct buf znode = BUF_INIT;
    if (replica->election != NULL && election_put_znode(replica->election, &znode))
        store_set_leader(replica->store, znode.data);
    transfer_load(replica->transfer, loaded, ctx);
}

void replica_note_cluster(struct replica *replica, const char *claim)
{
    // Each member of a group writes the note by itself.
    if (replica->place->needs_work_dir && replica->member == NULL && claim[0] != '\0')
        transfer_note_cluster_later(replica->env, &replica->options, claim);
}

struct store *replica_store(struct replica *replica)
{
    return replica->store;
}

bool replica_must_wait(struct replica *replica)
{
    const struct lead *lead = replica->place->lead;
    return lead->must_wait != NULL && lead->must_wait(replica);
}

// ---- questions ----

bool replica_would_be(const struct replica *replica, const char *address)
{
    const struct member_self *self = &replica->options.self;
    struct member_names list;
    struct error err;
    size_t index;
    return member_names_parse(address, self->port, &list, &err) == 0 &&
           member_names_find_self(replica->env, &list, self, &index, &err) == 0;
}

bool replica_is_shared(const struct replica *replica)
{
    return replica->place->is_shared || replica->options.zk != NULL;
}

bool replica_needs_small_writes(const struct replica *replica)
{
    return replica->place->needs_small_writes;
}

const char *replica_place_name(const struct replica *replica)
{
    return replica->place->name;
}

const char *replica_loss(const struct replica *replica)
{
    return replica->place->lead->loss(replica);
}

const char *replica_own_host(const struct replica *replica)
{
    return replica->member != NULL ? member_own_address(replica->member)->host : NULL;
}

struct own_address replica_find_address(const struct replica *replica, const char *name)
{
    const struct replica_options *o = &replica->options;
    struct zk_url url;
    if (replica->member != NULL)
        return own_address_wait(replica->env, name, member_first_list(replica->member));
    if (o->zk == NULL || zk_url_parse(o->zk, &url, NULL) < 0)
        return own_address_wait(replica->env, name, NULL);
    const struct own_address address = own_address_wait(replica->env, name, url.servers);
    zk_url_free(&url);
    return address;
}

void replica_put_obstacle(const struct replica *replica, struct buf *out)
{
    replica->place->lead->put_obstacle(replica, out);
}

bool replica_put_zookeeper_lack(const struct replica *replica, struct buf *out)
{
    return replica->place->lead->put_zookeeper_lack(replica, out);
}

void replica_walk_peers(const struct replica *replica,
                        void (*visit)(void *ctx, const char *address), void *ctx)
{
    replica->place->lead->walk_peers(replica, visit, ctx);
}

void replica_walk_metrics(const struct replica *replica, replica_metric_fn *visit, void *ctx)
{
    if (replica->member != NULL)
        member_walk_metrics(replica->member, visit, ctx);
}

struct election *replica_election(const struct replica *replica)
{
    return replica->election;
}

struct member *replica_member(const struct replica *replica)
{
    return replica->member;
}
