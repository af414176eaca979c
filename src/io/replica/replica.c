// SPDX-License-Identifier: Apache-2.0
//
// The places. Each opens a store. A group's member also decides who leads; for the others that is
// the job of election.c.

#include "replica/replica.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "replica/member/member.h"
#include "replica/transfer.h"
#include "replica/zookeeper/announce.h"
#include "replica/zookeeper/store_zookeeper.h"
#include "replica/zookeeper/zk.h"
#include "store/store_threaded.h"

struct replica {
    struct env *env;
    struct replica_options options;
    const struct place *place;
    struct store *store;
    struct member *member;       // in a group
    struct election *election;   // elsewhere, once it has started
    struct announcer *announcer; // in a group with ZooKeeper
    struct transfer *transfer;
    struct election_callbacks callbacks;
    void *ctx;
    void (*on_mesos_master)(void *ctx);
};

// ---- the places ----

static int open_memory(struct replica *replica, struct error *err)
{
    (void)err;
    replica->store = store_memory_new();
    log_info("The %s is in memory: it ends with this process", replica->options.content);
    return 0;
}

static int open_file(const struct replica *replica, const char *name, bool has_large_values,
                     struct store **ret_store, struct error *err)
{
    const struct replica_options *o = &replica->options;
    int r = path_make_directories(o->work_dir, 0755, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to make --work_dir");
    AUTO_FREE char *path = mem_printf("%s/%s", o->work_dir, name);
    if (o->must_exist && access(path, F_OK) != 0)
        return error_set(err, -ENOENT,
                         "There is no %s at %s, and with --no-log_auto_initialize none is made",
                         o->content, path);
    const struct store_threaded_options options = {
        .path = path,
        .fetch_timeout_ns = o->fetch_timeout_ns,
        .store_timeout_ns = o->store_timeout_ns,
        .has_large_values = has_large_values,
    };
    r = store_threaded_open(replica->env, &options, ret_store, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to open the %s", o->content);
    log_info("The %s is kept in %s", o->content, path);
    return 0;
}

static int open_alone(struct replica *replica, struct error *err)
{
    const struct replica_options *o = &replica->options;
    return open_file(replica, o->file_name, o->has_large_values, &replica->store, err);
}

static int open_zookeeper(struct replica *replica, struct error *err)
{
    const struct replica_options *o = &replica->options;
    const struct store_zookeeper_options options = {
        .url = o->zk,
        .session_timeout_ns = o->zk_session_timeout_ns,
        .fetch_timeout_ns = o->fetch_timeout_ns,
        .store_timeout_ns = o->store_timeout_ns,
        .must_exist = o->must_exist,
    };
    int r = store_zookeeper_new(replica->env, &options, &replica->store, err);
    if (r < 0)
        return error_wrap(err, r, "--zk");
    log_info("The %s is kept in ZooKeeper", o->content);
    return 0;
}

static int open_group(struct replica *replica, struct error *err)
{
    const struct replica_options *o = &replica->options;
    struct store *log = NULL;
    int r = open_file(replica, o->log_name, true, &log, err);
    if (r == 0)
        r = member_open(replica->env, o, log, &replica->member, &replica->store, err);
    if (r == 0)
        log_info("This is the member %s of the group %s", member_own_name(replica->member)->text,
                 member_first_list(replica->member));
    return r;
}

enum { MEMORY, ALONE, ZOOKEEPER, GROUP };

static const struct place {
    const char *name;
    int (*open)(struct replica *replica, struct error *err);
    bool needs_small_writes;
} places[] = {
    [MEMORY] = {"memory", open_memory, false},
    [ALONE] = {"--work_dir", open_alone, false},
    [ZOOKEEPER] = {"ZooKeeper", open_zookeeper, true},
    [GROUP] = {"the group", open_group, false},
};

// ---- life ----

int replica_check(const struct replica_options *o, struct error *err)
{
    struct member_names list;
    if (o->members == NULL && o->credential != NULL)
        return error_set(err, -EINVAL, "--group_credential needs --%s", o->members_flag);
    if (o->members == NULL)
        return 0;
    if (o->is_in_memory || o->work_dir == NULL)
        return error_set(err, -EINVAL, "With --%s the %s is kept on disk, in --work_dir",
                         o->members_flag, o->content);
    if (o->self.port == 0)
        return error_set(err, -EINVAL, "With --%s the port cannot be 0", o->members_flag);
    if (o->needs_credential && o->credential == NULL)
        return error_set(err, -EINVAL,
                         "With logins, --%s needs --group_credential. Without it, anybody could "
                         "speak for a member",
                         o->members_flag);
    if (o->election_timeout_ns < NS_PER_S || o->election_timeout_ns > 60 * NS_PER_S)
        return error_set(err, -EINVAL, "Flag 'election_timeout' must be from 1secs to 1mins");
    int r = member_names_parse(o->members, o->self.port, &list, err);
    return r < 0 ? error_wrap(err, r, "Flag '%s'", o->members_flag) : 0;
}

int replica_open(struct env *env, const struct replica_options *options,
                 struct replica **ret_replica, struct error *err)
{
    struct replica *replica = mem_zalloc(sizeof(*replica));
    replica->env = env;
    replica->options = *options;
    replica->place = &places[options->members != NULL ? GROUP
                             : options->is_in_memory  ? MEMORY
                             : options->zk != NULL    ? ZOOKEEPER
                                                      : ALONE];
    struct transfer_items items;
    int r = transfer_prepare(options, &items, err);
    if (items.arena != NULL)
        replica->options.must_exist = false;
    if (r == 0)
        r = replica->place->open(replica, err);
    replica->transfer = transfer_new(env, &replica->options, replica->store, &items);
    if (r == 0 && replica->member != NULL && options->zk != NULL)
        r = announcer_new(env, replica, &replica->options, transfer_note_announced,
                          replica->transfer, &replica->announcer, err);
    if (r < 0)
        replica_free(replica);
    else
        *ret_replica = replica;
    return r;
}

static void on_leader(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    struct replica *replica = ctx;
    struct group_status status = {0};
    if (replica->member != NULL)
        member_status(replica->member, &status);
    if (leader != NULL)
        transfer_note_leader(replica->transfer, is_self, status.has_founded);
    if (replica->announcer != NULL)
        announcer_note_leader(replica->announcer, leader, is_self);
    replica->callbacks.on_leader(replica->ctx, leader, is_self);
}

static void on_failed(void *ctx, const struct error *why)
{
    struct replica *replica = ctx;
    replica->callbacks.on_failed(replica->ctx, why);
}

static void on_mesos_master(void *ctx)
{
    struct replica *replica = ctx;
    replica->on_mesos_master(replica->ctx);
}

int replica_start(struct replica *replica, const struct election_options *election,
                  const struct election_callbacks *callbacks, void *ctx, struct error *err)
{
    static const struct election_callbacks own = {on_leader, on_failed};
    replica->callbacks = *callbacks;
    replica->ctx = ctx;
    if (replica->member != NULL) {
        const struct transfer_items *first = transfer_founding(replica->transfer);
        member_set_founding(replica->member, first->items, first->count);
        member_start(replica->member, election->candidate, &own, replica);
        return 0;
    }
    struct election_options options = *election;
    options.url = replica->options.zk;
    options.session_timeout_ns = replica->options.zk_session_timeout_ns;
    replica->on_mesos_master = election->on_mesos_master;
    options.on_mesos_master = election->on_mesos_master != NULL ? on_mesos_master : NULL;
    return election_new(replica->env, &options, &own, replica, &replica->election, err);
}

void replica_stop(struct replica *replica)
{
    replica->election = election_free(replica->election);
    replica->announcer = announcer_free(replica->announcer);
    if (replica->member != NULL)
        member_stop(replica->member);
}

struct replica *replica_free(struct replica *replica)
{
    if (replica == NULL)
        return NULL;
    replica_stop(replica);
    transfer_end(replica->transfer);
    store_free(replica->store);
    member_free(replica->member);
    mem_free(replica);
    return NULL;
}

void replica_leave(struct replica *replica, bool comes_back)
{
    if (replica->member != NULL)
        member_leave(replica->member, comes_back);
    else
        env_stop(replica->env, comes_back ? EXIT_FAILURE : EXIT_SUCCESS);
}

int replica_exit_status(const struct replica *replica, int status)
{
    return replica->member != NULL ? member_exit_status(replica->member, status) : status;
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

struct store *replica_store(struct replica *replica)
{
    return replica->store;
}

bool replica_must_wait(struct replica *replica)
{
    return replica->member != NULL && member_must_wait(replica->member);
}

// ---- questions ----

bool replica_is_shared(const struct replica *replica)
{
    return replica->member != NULL || replica->options.zk != NULL;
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
    return replica->member != NULL ? member_loss(replica->member)
                                   : "the session with ZooKeeper or our candidate is gone";
}

const char *replica_own_host(const struct replica *replica)
{
    return replica->member != NULL ? member_own_name(replica->member)->host : NULL;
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
    if (replica->member != NULL)
        member_put_obstacle(replica->member, out);
    else
        election_put_obstacle(replica->election, out);
}

void replica_walk_peers(const struct replica *replica,
                        void (*visit)(void *ctx, const char *address), void *ctx)
{
    if (replica->member == NULL) {
        election_walk_peers(replica->election, visit, ctx);
        return;
    }
    struct group_status status;
    member_status(replica->member, &status);
    for (size_t i = 0; i < status.member_count; i++)
        visit(ctx, status.members[i].address);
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
