// SPDX-License-Identifier: Apache-2.0
//
// Contending for leadership and watching the leader. After each response and event, `advance` looks
// at the fields to see which request is needed next. So a request that was lost with a connection
// is simply sent again.
//
//   candidate:  make the path -> create the znode -+
//   watcher:    ------------------------------------+-> list -> read the lowest -> tell
//
// We lead when the lowest znode belongs to our session. A create whose response was lost may leave
// two znodes of one session, which does no harm. A leader keeps checking its session (`renew`).
//
// A master lists and reads all candidates before it creates its znode (`check_peers`).
//
// Names repeat after ZooKeeper lost its data, or somebody removed the path. So a znode is
// identified by its session and the transaction that made it, and is read again after each listing.

#include "replica/zookeeper/election.h"

#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "replica/zookeeper/peers.h"
#include "replica/zookeeper/zk.h"
#include "wire/wire.h"

#define ELECTION_MAGIC 0x656c6563u
#define CANDIDATE_PREFIX "json.info_"
#define RETRY_NS (1 * NS_PER_S)
// The first warning about a missing leader comes after this time; then the interval doubles.
#define COMPLAINT_NS (3 * NS_PER_S)

enum {
    NUMBER_DIGITS = 10,
    QUIET_SESSIONS = 3, // session timeouts that masters of Apache Mesos get for a restart
};

// What a master knows about masters of Apache Mesos on its path.
enum mesos_state {
    MESOS_UNKNOWN,
    MESOS_AWAITED, // they left traces, and may be restarting
    MESOS_ABSENT,
    MESOS_SEEN, // since this process started
};

struct election {
    uint32_t magic;
    struct env *env;
    struct election_callbacks callbacks;
    void *ctx;
    struct zk *zk; // NULL: standalone
    struct zk_url url;
    struct arena *arena;                    // of candidate
    const Mesos__V1__MasterInfo *candidate; // NULL: only watches
    struct buf candidate_json;
    size_t path_done;  // bytes of url.path that are known to exist
    char *own_name;    // of our znode; NULL: none yet
    char *lowest_name; // the leader's znode as last reported, or NULL
    struct Stat lowest_stat;
    char *asked_name; // the lowest znode, while it is read
    bool is_self;     // the leader's znode is ours
    bool is_pending;  // an answer is awaited
    bool list_wanted;
    bool depose_wanted;
    bool failed;
    bool joins_mesos, may_stand; // see election_set_standing()
    bool leader_is_mesos;
    void (*on_mesos_master)(void *ctx); // NULL unless the candidate is a master
    struct map peers;                   // see peers.h; empty without `lists_peers`
    bool lists_peers;
    char *asked_peer; // the znode that is being read, or NULL
    enum mesos_state mesos;
    char *mesos_address;       // of a master of Apache Mesos that contends; NULL: none
    int64_t quiet_ns;          // how long MESOS_AWAITED lasts
    struct timer quiet;        // ends it
    zoo_op_result_t withdrawn; // filled in by the request that deletes our znode
    struct arena *leader_arena;
    struct timer retry;
    int64_t asked_at;       // monotonic; when the latest request was sent
    int64_t parted_at;      // when the connection was lost
    int64_t lived_at;       // while we lead: when our session was last known to live
    struct timer renewal;   // checks that it still lives
    struct timer lease;     // fires when it may have expired
    struct timer complaint; // a connected watcher warns that there is no leader
    int64_t complaint_ns;
    struct env_hook hook;
};

int64_t election_candidate_number(const char *name)
{
    if (!text_starts_with(name, CANDIDATE_PREFIX))
        return -1;
    const char *digits = name + strlen(CANDIDATE_PREFIX);
    int64_t number;
    if (strlen(digits) != NUMBER_DIGITS || strspn(digits, "0123456789") != NUMBER_DIGITS ||
        text_parse_i64(digits, &number, NULL) < 0)
        return -1;
    return number;
}

bool election_is_url(const char *text)
{
    return zk_url_is(text);
}

bool election_put_znode(const struct election *e, struct buf *out)
{
    if (e->zk == NULL || !e->is_self)
        return false;
    buf_printf(out, "%s/%s", e->url.path, e->lowest_name);
    return true;
}

void election_put_obstacle(const struct election *e, struct buf *out)
{
    if (e->zk == NULL)
        buf_puts(out, "the master is starting");
    else if (!zk_is_connected(e->zk))
        zk_put_obstacle(e->zk, out);
    else
        buf_printf(out, "no master below '%s' in ZooKeeper", e->url.path);
}

bool election_put_lack(const struct election *e, struct buf *out)
{
    if (e->zk == NULL || zk_is_connected(e->zk))
        return false;
    zk_put_obstacle(e->zk, out);
    return true;
}

static void complain_later(struct election *e, int64_t delay_ns)
{
    if (e->candidate != NULL)
        return;
    e->complaint_ns = delay_ns;
    env_timer_set(e->env, &e->complaint, delay_ns);
}

static void complain(struct timer *timer, struct instant)
{
    struct election *e = CONTAINER_OF(timer, struct election, complaint);
    if (zk_is_connected(e->zk)) {
        AUTO_BUF struct buf why = BUF_INIT;
        election_put_obstacle(e, &why);
        log_warning("There is %s yet; waiting for one", why.data);
    }
    complain_later(e, 2 * e->complaint_ns);
}

static void advance(struct election *e);
static void tell(struct election *e, const char *name, const Mesos__V1__MasterInfo *leader,
                 bool is_self);

static void touch(struct election *e)
{
    env_at_turn_end(e->env, &e->hook);
}

static void fail(struct election *e, const struct error *why)
{
    if (e->failed)
        return;
    e->failed = true;
    e->callbacks.on_failed(e->ctx, why);
}

// ---- leading ----

// ZooKeeper has received a request that was sent at `since`. So no other candidate can lead until
// one session timeout after that.
static void extend_lease(struct election *e, int64_t since)
{
    int64_t end = since + zoo_recv_timeout(zk_handle(e->zk)) * NS_PER_MS;
    int64_t now = env_now(e->env).mono;
    if (since <= e->lived_at)
        return;
    e->lived_at = since;
    env_timer_set(e->env, &e->lease, end > now ? end - now : 0);
}

struct question {
    struct election *election;
    int64_t asked_at;
};

static void session_lives(int rc, const char *value, const void *data)
{
    (void)value;
    struct question *question = (struct question *)(uintptr_t)data;
    if (rc == ZOK && question->election->is_self)
        extend_lease(question->election, question->asked_at);
    mem_free(question);
}

// Sends a sync to the ensemble's leader, four times per session timeout. Pings prove nothing: a
// server that is cut off from the others answers them for a while. Nor do other messages that
// arrive, since ours may still be lost.
static void renew(struct timer *timer, struct instant now)
{
    struct election *e = CONTAINER_OF(timer, struct election, renewal);
    zhandle_t *handle = zk_handle(e->zk);
    if (zk_is_connected(e->zk)) {
        const struct question question = {.election = e, .asked_at = now.mono};
        void *copy = mem_dup(&question, sizeof(question));
        if (zoo_async(handle, e->url.path, session_lives, copy) != ZOK)
            mem_free(copy);
        zk_touch(e->zk);
    }
    int64_t length = handle != NULL ? zoo_recv_timeout(handle) * NS_PER_MS : NS_PER_S;
    env_timer_set(e->env, timer, length / 4);
}

static void on_lease_over(struct timer *timer, struct instant)
{
    struct election *e = CONTAINER_OF(timer, struct election, lease);
    log_warning("ZooKeeper has not said for as long as our session lasts that it lives: another "
                "one may lead by now");
    tell(e, NULL, NULL, false);
}

static void tell(struct election *e, const char *name, const Mesos__V1__MasterInfo *leader,
                 bool is_self)
{
    char *copy = mem_strdup(name);
    mem_free(e->lowest_name);
    e->lowest_name = copy;
    e->is_self = is_self;
    e->depose_wanted = false;
    env_timer_cancel(e->env, &e->renewal);
    env_timer_cancel(e->env, &e->lease);
    if (is_self && e->zk != NULL) {
        env_timer_set(e->env, &e->renewal, 0);
        e->lived_at = INT64_MIN;
        extend_lease(e, e->asked_at);
    }
    if (leader != NULL)
        env_timer_cancel(e->env, &e->complaint);
    else
        complain_later(e, COMPLAINT_NS);
    e->callbacks.on_leader(e->ctx, leader, is_self);
}

// Schedules a retry. A lost connection is not logged here, since zk.c reports it.
static void try_later(struct election *e, int rc, const char *what)
{
    if (rc != ZCONNECTIONLOSS && rc != ZOPERATIONTIMEOUT && rc != ZSESSIONEXPIRED) {
        struct error err;
        zk_fail(rc, what, &err);
        log_warning("%s; trying again", err.text);
    }
    env_timer_set(e->env, &e->retry, RETRY_NS);
}

// Every completion callback starts with this. Returns false if the session is being closed.
static bool take_answer(int rc, const void *data, struct election **ret_election)
{
    if (rc == ZCLOSING)
        return false;
    struct election *e = CHECK_CAST(election, ELECTION_MAGIC, (void *)(uintptr_t)data);
    e->is_pending = false;
    touch(e); // a watch may have fired meanwhile
    *ret_election = e;
    return true;
}

// Takes the result of a zoo_a... call, which is not ZOK if the request was not even queued.
static void asked(struct election *e, int rc)
{
    e->is_pending = rc == ZOK;
    e->asked_at = env_now(e->env).mono;
    if (rc != ZOK)
        env_timer_set(e->env, &e->retry, RETRY_NS);
    zk_touch(e->zk);
}

// ---- the path ----

static void path_part_is_there(int rc, const char *value, const void *data)
{
    (void)value;
    struct election *e;
    if (!take_answer(rc, data, &e))
        return;
    if (rc == ZOK || rc == ZNODEEXISTS) {
        const char *next = strchr(e->url.path + e->path_done + 1, '/');
        e->path_done = next != NULL ? (size_t)(next - e->url.path) : strlen(e->url.path);
        return;
    }
    if (rc == ZNOAUTH || rc == ZINVALIDACL) {
        struct error err;
        zk_fail(rc, "create the path of --zk in ZooKeeper", &err);
        fail(e, &err);
        return;
    }
    try_later(e, rc, "create the path of --zk in ZooKeeper");
}

// The shortest prefix of the path that is not known to exist. The caller frees it.
static char *next_part(const struct election *e)
{
    const char *next = strchr(e->url.path + e->path_done + 1, '/');
    return next != NULL ? mem_strndup(e->url.path, (size_t)(next - e->url.path))
                        : mem_strdup(e->url.path);
}

static void path_part_was_looked_for(int rc, const struct Stat *, const void *data)
{
    struct election *e;
    if (rc != ZNONODE) {
        path_part_is_there(rc, NULL, data);
        return;
    }
    if (!take_answer(rc, data, &e))
        return;
    AUTO_FREE char *part = next_part(e);
    asked(e, zoo_acreate(zk_handle(e->zk), part, "", 0, zk_acl(e->zk), 0, path_part_is_there, e));
}

static void make_path(struct election *e)
{
    AUTO_FREE char *part = next_part(e);
    asked(e, zoo_aexists(zk_handle(e->zk), part, 0, path_part_was_looked_for, e));
}

// ---- contending ----

static void candidate_is_created(int rc, const char *value, const void *data)
{
    struct election *e;
    if (!take_answer(rc, data, &e))
        return;
    if (rc == ZOK) {
        const char *slash = strrchr(value, '/');
        mem_free(e->own_name);
        e->own_name = mem_strdup(slash != NULL ? slash + 1 : value);
        e->list_wanted = true;
        log_info("Contending for leadership as %s", value);
    } else if (rc == ZNONODE) {
        e->path_done = 0; // somebody removed the path
    } else if (rc == ZNOAUTH || rc == ZINVALIDACL) {
        struct error err;
        zk_fail(rc, "contend for leadership", &err);
        fail(e, &err);
    } else {
        try_later(e, rc, "contend for leadership");
    }
}

static void contend(struct election *e)
{
    AUTO_FREE char *path = mem_printf("%s/" CANDIDATE_PREFIX, e->url.path);
    asked(e,
          zoo_acreate(zk_handle(e->zk), path, e->candidate_json.data, (int)e->candidate_json.size,
                      zk_acl(e->zk), ZOO_EPHEMERAL | ZOO_SEQUENCE, candidate_is_created, e));
}

// ---- watching ----

static void candidates_changed(zhandle_t *handle, int type, int state, const char *path, void *ctx)
{
    (void)handle;
    (void)state;
    (void)path;
    if (type == ZOO_SESSION_EVENT)
        return; // on_zk_event gets these too
    struct election *e = CHECK_CAST(election, ELECTION_MAGIC, ctx);
    e->list_wanted = true;
    touch(e);
}

static void leader_was_read(int rc, const char *value, int size, const struct Stat *stat,
                            const void *data);

// ---- the other masters ----

static void peer_was_read(int rc, const char *value, int size, const struct Stat *stat,
                          const void *data)
{
    struct election *e;
    if (!take_answer(rc, data, &e))
        return;
    struct peer *peer = map_get(&e->peers, e->asked_peer);
    if (rc == ZOK)
        peer_set_content(peer, value, size > 0 ? (size_t)size : 0, stat->ephemeralOwner);
    else if (rc == ZNONODE || rc == ZNOAUTH)
        peer_set_content(peer, NULL, 0, 0);
    else
        try_later(e, rc, "read the znode of a master");
}

// Both kinds of masters create <path>/log_replicas. Ours put their registry there, as "meseta".
// Those of Apache Mesos put only ephemeral znodes there, so it is empty while they are all down.
static void replicas_were_listed(int rc, const struct String_vector *names, const void *data)
{
    struct election *e;
    if (!take_answer(rc, data, &e))
        return;
    e->list_wanted = true;
    if (rc == ZNONODE || rc == ZNOAUTH ||
        (rc == ZOK && names->count == 1 && strcmp(names->data[0], "meseta") == 0)) {
        e->mesos = MESOS_ABSENT;
    } else if (rc == ZOK) {
        AUTO_BUF struct buf duration = BUF_INIT;
        text_put_duration(&duration, e->quiet_ns);
        log_warning(
            "'%s/log_replicas' in ZooKeeper looks as masters of Apache Mesos leave it. They "
            "may be restarting: standing for election in %s, unless one of them returns",
            e->url.path, duration.data);
        e->mesos = MESOS_AWAITED;
        env_timer_set(e->env, &e->quiet, e->quiet_ns);
    } else {
        try_later(e, rc, "look for masters of Apache Mesos");
    }
}

static void on_quiet_over(struct timer *timer, struct instant)
{
    struct election *e = CONTAINER_OF(timer, struct election, quiet);
    if (e->mesos == MESOS_AWAITED)
        e->mesos = MESOS_ABSENT;
    touch(e);
}

static void candidate_is_deleted(int rc, const void *data)
{
    struct election *e;
    if (!take_answer(rc, data, &e))
        return;
    e->list_wanted = true;
    if (rc != ZOK && rc != ZNONODE)
        try_later(e, rc, "withdraw from the election");
}

static void delete_candidate(struct election *e, const char *name)
{
    AUTO_FREE char *path = mem_printf("%s/%s", e->url.path, name);
    zoo_op_t op;
    zoo_delete_op_init(&op, path, -1);
    asked(e, zoo_amulti(zk_handle(e->zk), 1, &op, &e->withdrawn, candidate_is_deleted, e));
}

static void withdraw(struct election *e, const char *name)
{
    delete_candidate(e, name);
    mem_free(TAKE_PTR(e->own_name));
}

static void depose(struct election *e)
{
    e->depose_wanted = false;
    delete_candidate(e, e->lowest_name);
}

void election_depose(struct election *e)
{
    e->depose_wanted = true;
    touch(e);
}

// Logs it when the first master of Apache Mesos has come, or the last one has gone.
static void note_mesos_master(struct election *e, const char *address)
{
    bool is_news = (address != NULL) != (e->mesos_address != NULL);
    mem_free(e->mesos_address);
    e->mesos_address = mem_strdup(address);
    if (is_news && address != NULL) {
        e->mesos = MESOS_SEEN;
        log_error("A master of Apache Mesos (%s) contends below '%s' in ZooKeeper. This master "
                  "lacks their registry, so it does not stand for election there. To take their "
                  "cluster over, start it with --join_mesos. Else give it another path in --zk "
                  "(/etc/mesos/zk), or stop all masters of Apache Mesos for good",
                  address, e->url.path);
        e->on_mesos_master(e->ctx);
    } else if (is_news && peers_find_master(&e->peers, false) == NULL) {
        log_warning(
            "The masters of Apache Mesos have left '%s' in ZooKeeper, but may come back. If "
            "they are gone for good, restart this master to have it stand for election",
            e->url.path);
    }
}

// Reads the other candidates one by one. Then decides whether this master may contend: not beside
// masters of Apache Mesos, since it would lead without their registry. Once it has seen one,
// it does not take their absence for their end, unless another master of Meseta contends.
static void check_peers(struct election *e)
{
    const char *unread = peers_find_unread(&e->peers);
    if (unread != NULL) {
        mem_free(e->asked_peer);
        e->asked_peer = mem_strdup(unread);
        AUTO_FREE char *path = mem_printf("%s/%s", e->url.path, unread);
        asked(e, zoo_aget(zk_handle(e->zk), path, 0, peer_was_read, e));
        return;
    }
    if (e->on_mesos_master == NULL)
        return;
    if (!e->joins_mesos)
        note_mesos_master(e, peers_find_master(&e->peers, true));
    if (e->joins_mesos ? !e->may_stand : e->mesos_address != NULL) {
        const char *own = peers_find_owned(&e->peers, zk_session_id(e->zk));
        if (own != NULL && !e->is_self)
            withdraw(e, own);
        return;
    }
    if (e->own_name != NULL)
        return;
    if (e->joins_mesos || e->mesos == MESOS_ABSENT || peers_find_master(&e->peers, false) != NULL) {
        e->mesos = MESOS_ABSENT;
        contend(e);
    } else if (e->mesos == MESOS_UNKNOWN) {
        AUTO_FREE char *path = mem_printf("%s/log_replicas", e->url.path);
        asked(e, zoo_aget_children(zk_handle(e->zk), path, 0, replicas_were_listed, e));
    }
}

const char *election_mesos_master(const struct election *e)
{
    return e->mesos_address;
}

void election_walk_peers(const struct election *e, void (*visit)(void *ctx, const char *address),
                         void *ctx)
{
    MAP_FOREACH (&e->peers, entry) {
        const struct peer *peer = entry->value;
        if (peer->address != NULL)
            visit(ctx, peer->address);
    }
}

void election_walk_candidates(const struct election *e,
                              void (*visit)(void *ctx, const char *address, bool is_mesos),
                              void *ctx)
{
    peers_walk(&e->peers, visit, ctx);
}

void election_set_standing(struct election *e, bool may_stand)
{
    e->may_stand = may_stand;
    touch(e);
}

bool election_stands(const struct election *e)
{
    const struct peer *own = e->own_name != NULL ? map_get(&e->peers, e->own_name) : NULL;
    return e->zk == NULL || (own != NULL && own->address != NULL);
}

bool election_leader_is_mesos(const struct election *e)
{
    return e->leader_is_mesos;
}

int64_t election_leader_term(const struct election *e)
{
    return e->lowest_stat.czxid;
}

// ---- the list ----

// Our server shows no candidate. It may be the only one that lacks the leader's znode.
static void drop_leader(struct election *e)
{
    if (e->lowest_name == NULL)
        return;
    AUTO_FREE char *path = mem_printf("%s/%s", e->url.path, e->lowest_name);
    zk_doubt(e->zk, path);
    tell(e, NULL, NULL, false);
}

static void note_list(struct election *e, const struct String_vector *names)
{
    if (e->lists_peers)
        peers_set_names(&e->peers, names);
    const char *lowest = NULL;
    bool has_own = false;
    for (int32_t i = 0; i < names->count; i++) {
        const char *name = names->data[i];
        int64_t number = election_candidate_number(name);
        has_own = has_own || text_is_equal(name, e->own_name);
        if (number >= 0 && (lowest == NULL || number < election_candidate_number(lowest)))
            lowest = name;
    }
    if (e->own_name != NULL && !has_own) {
        log_warning("Our candidate %s was removed from ZooKeeper", e->own_name);
        mem_free(e->own_name);
        e->own_name = NULL;
        // Another candidate may lead before our next znode does, so our state as leader is stale.
        if (e->is_self)
            tell(e, NULL, NULL, false);
    }
    if (lowest == NULL) {
        drop_leader(e);
        return;
    }
    mem_free(e->asked_name);
    e->asked_name = mem_strdup(lowest);
    AUTO_FREE char *path = mem_printf("%s/%s", e->url.path, lowest);
    zk_doubt(e->zk, text_is_equal(lowest, e->own_name) ? NULL : path);
    asked(e, zoo_aget(zk_handle(e->zk), path, 0, leader_was_read, e));
    if (!e->is_pending)
        e->list_wanted = true;
}

static void candidates_were_listed(int rc, const struct String_vector *names, const void *data)
{
    struct election *e;
    if (!take_answer(rc, data, &e))
        return;
    if (rc == ZOK) {
        note_list(e, names);
        return;
    }
    e->list_wanted = true;
    if (rc == ZNOAUTH) {
        struct error err;
        zk_fail(rc, "list the masters", &err);
        fail(e, &err);
        return;
    }
    if (rc == ZNONODE) {
        // Only masters create the path, so none has run yet.
        e->path_done = 0;
        drop_leader(e);
        env_timer_set(e->env, &e->retry, RETRY_NS);
        return;
    }
    try_later(e, rc, "list the masters");
}

static void list(struct election *e)
{
    e->list_wanted = false;
    asked(e, zoo_awget_children(zk_handle(e->zk), e->url.path, candidates_changed, e,
                                candidates_were_listed, e));
    if (!e->is_pending)
        e->list_wanted = true;
}

static void note_leader(struct election *e, const char *value, int size, const struct Stat *stat)
{
    if (text_is_equal(e->asked_name, e->lowest_name) && stat->czxid == e->lowest_stat.czxid &&
        stat->ephemeralOwner == e->lowest_stat.ephemeralOwner)
        return;
    struct arena *arena = arena_new(1024, 0);
    ProtobufCMessage *message;
    struct error err = {0};
    int r = wire_json_decode(&mesos__v1__master_info__descriptor, arena, value,
                             size > 0 ? (size_t)size : 0, &message, &err);
    if (r < 0) {
        log_error("The leading master's znode %s cannot be read: %s", e->asked_name, err.text);
        arena_free(arena);
        env_timer_set(e->env, &e->retry, RETRY_NS);
        e->list_wanted = true;
        return;
    }
    bool is_self = e->candidate != NULL && stat->ephemeralOwner == zk_session_id(e->zk);
    struct arena *old = e->leader_arena;
    e->leader_arena = arena;
    e->lowest_stat = *stat;
    e->leader_is_mesos = !peer_is_of_meseta(value, (size_t)size);
    tell(e, e->asked_name, (Mesos__V1__MasterInfo *)message, is_self);
    arena_free(old);
}

static void leader_was_read(int rc, const char *value, int size, const struct Stat *stat,
                            const void *data)
{
    struct election *e;
    if (!take_answer(rc, data, &e))
        return;
    if (rc == ZOK) {
        note_leader(e, value, size, stat);
        return;
    }
    e->list_wanted = true;
    // ZNONODE: it went between the list and now.
    if (rc != ZNONODE)
        try_later(e, rc, "read the leading master");
}

static void advance(struct election *e)
{
    if (e->failed || e->is_pending || timer_is_set(&e->retry) || !zk_is_connected(e->zk))
        return;
    if (e->candidate != NULL && e->path_done < strlen(e->url.path))
        make_path(e);
    else if (e->candidate != NULL && e->own_name == NULL && e->on_mesos_master == NULL)
        contend(e);
    else if (e->depose_wanted)
        depose(e);
    else if (e->list_wanted)
        list(e);
    else if (e->lists_peers)
        check_peers(e);
}

// ---- life ----

static void on_zk_event(void *ctx, enum zk_event event)
{
    struct election *e = CHECK_CAST(election, ELECTION_MAGIC, ctx);
    if (event == ZK_REFUSED) {
        struct error err;
        error_set(&err, -EACCES, "ZooKeeper refused the credentials of the URL");
        fail(e, &err);
    } else if (event == ZK_EXPIRED) {
        e->is_pending = false;
        e->list_wanted = true;
        mem_free(e->own_name);
        e->own_name = NULL;
        if (e->is_self)
            tell(e, NULL, NULL, false);
    } else if (event == ZK_MISLED) {
        e->list_wanted |= !e->is_self; // no watch tells of the change, and a leader needs no news
        touch(e);
    } else if (event == ZK_DISCONNECTED) {
        e->parted_at = env_now(e->env).mono;
    } else if (event == ZK_CONNECTED) {
        env_timer_cancel(e->env, &e->retry);
        if (e->is_self)
            extend_lease(e, e->parted_at); // the session outlived that moment
        if (e->lowest_name == NULL) {
            e->list_wanted = true; // this server may know better than the last
            complain_later(e, COMPLAINT_NS);
        }
        touch(e);
    }
}

static void on_retry_due(struct timer *timer, struct instant)
{
    touch(CONTAINER_OF(timer, struct election, retry));
}

static void on_hook_due(struct env_hook *hook, struct instant)
{
    struct election *e = CONTAINER_OF(hook, struct election, hook);
    CHECK(e->magic == ELECTION_MAGIC);
    if (e->zk != NULL)
        advance(e);
    else
        tell(e, "", e->candidate, true);
}

int election_new(struct env *env, const struct election_options *options,
                 const struct election_callbacks *callbacks, void *ctx,
                 struct election **ret_election, struct error *err)
{
    CHECK(options->url != NULL || options->candidate != NULL);
    struct zk_url url = {0};
    int r = options->url != NULL ? zk_url_parse(options->url, &url, err) : 0;
    if (r < 0)
        return r;
    struct election *e = mem_zalloc(sizeof(*e));
    e->magic = ELECTION_MAGIC;
    e->env = env;
    e->callbacks = *callbacks;
    e->ctx = ctx;
    e->url = url;
    e->list_wanted = true;
    e->on_mesos_master = options->on_mesos_master;
    e->joins_mesos = options->joins_mesos;
    e->lists_peers = options->lists_peers || options->on_mesos_master != NULL;
    e->quiet_ns = QUIET_SESSIONS * options->session_timeout_ns;
    e->quiet.run = on_quiet_over;
    e->retry.run = on_retry_due;
    e->renewal.run = renew;
    e->lease.run = on_lease_over;
    e->complaint.run = complain;
    e->hook.run = on_hook_due;
    list_init(&e->hook.link);
    if (options->candidate != NULL) {
        e->arena = arena_new(1024, 0);
        e->candidate = WIRE_COPY(e->arena, Mesos__V1__MasterInfo, options->candidate);
        wire_json_encode(&e->candidate->base, &e->candidate_json);
    }
    if (options->url != NULL)
        e->zk = zk_new(env, "election", &e->url, options->session_timeout_ns, on_zk_event, e);
    else
        touch(e);
    *ret_election = e;
    return 0;
}

struct election *election_free(struct election *e)
{
    if (e == NULL)
        return NULL;
    CHECK(e->magic == ELECTION_MAGIC);
    zk_free(e->zk);
    env_timer_cancel(e->env, &e->retry);
    env_timer_cancel(e->env, &e->renewal);
    env_timer_cancel(e->env, &e->lease);
    env_timer_cancel(e->env, &e->complaint);
    env_timer_cancel(e->env, &e->quiet);
    env_hook_cancel(&e->hook);
    zk_url_free(&e->url);
    arena_free(e->arena);
    arena_free(e->leader_arena);
    buf_free(&e->candidate_json);
    mem_free(e->own_name);
    mem_free(e->lowest_name);
    mem_free(e->asked_name);
    mem_free(e->asked_peer);
    mem_free(e->mesos_address);
    peers_free(&e->peers);
    e->magic = 0;
    mem_free(e);
    return NULL;
}
