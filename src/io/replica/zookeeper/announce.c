// SPDX-License-Identifier: Apache-2.0
//
// A killed leader's znode would stay for a session timeout, ahead of its successor's. So the
// successor deletes it. It leaves the znodes of strangers, which may be masters that still serve.

#include "replica/zookeeper/announce.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "replica/zookeeper/zk.h"

struct announcer {
    struct env *env;
    const struct replica *replica;
    const struct replica_options *options;
    announced_fn *on_announced;
    void *ctx;
    char *former_id;           // of the last leader before this process; may be NULL
    struct election *election; // NULL until this process leads
    struct error failure;      // for good
};

struct search {
    const char *address;
    bool is_found;
};

static void compare_member(void *ctx, const char *address)
{
    struct search *search = ctx;
    search->is_found = search->is_found || strcmp(address, search->address) == 0;
}

static void on_lowest(void *ctx, const Mesos__V1__MasterInfo *lowest, bool is_self)
{
    struct announcer *a = ctx;
    AUTO_BUF struct buf text = BUF_INIT;
    if (is_self && election_put_znode(a->election, &text)) {
        log_info("Announced as the leader in ZooKeeper");
        a->on_announced(a->ctx, text.data, NULL);
    }
    if (is_self || lowest == NULL)
        return;
    buf_printf(&text, "%s:%u", lowest->hostname != NULL ? lowest->hostname : "",
               (unsigned)lowest->port);
    struct search search = {text.data, text_is_equal(lowest->id, a->former_id)};
    replica_walk_peers(a->replica, compare_member, &search);
    if (search.is_found)
        election_depose(a->election);
    else
        log_warning("ZooKeeper names %s as the leader, which is no member of this group. Stop it, "
                    "or give the group another path in --zk",
                    text.data);
}

static void on_failed(void *ctx, const struct error *why)
{
    struct announcer *a = ctx;
    a->failure = *why;
    log_error("Cannot announce the leader: %s", why->text);
    a->on_announced(a->ctx, NULL, why);
}

void announcer_note_leader(struct announcer *a, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    static const struct election_callbacks callbacks = {on_lowest, on_failed};
    if (leader == NULL || a->election != NULL)
        return;
    if (!is_self) {
        mem_free(a->former_id);
        a->former_id = mem_strdup(leader->id);
        return;
    }
    const struct election_options options = {
        .url = a->options->zk,
        .session_timeout_ns = a->options->zk_session_timeout_ns,
        .candidate = leader,
    };
    struct error err;
    if (election_new(a->env, &options, &callbacks, a, &a->election, &err) < 0)
        on_failed(a, &err);
}

bool announcer_put_lack(const struct announcer *a, struct buf *out)
{
    AUTO_BUF struct buf znode = BUF_INIT;
    if (a->failure.code != 0) {
        buf_puts(out, a->failure.text);
        return true;
    }
    if (a->election == NULL)
        return false;
    if (election_put_lack(a->election, out))
        return true;
    if (election_put_znode(a->election, &znode))
        return false;
    buf_puts(out, "it names another leader, which is no member of this group");
    return true;
}

int announcer_new(struct env *env, const struct replica *replica,
                  const struct replica_options *options, announced_fn *on_announced, void *ctx,
                  struct announcer **ret_announcer, struct error *err)
{
    struct zk_url url;
    int r = zk_url_parse(options->zk, &url, err);
    if (r < 0)
        return error_wrap(err, r, "--zk");
    zk_url_free(&url);
    struct announcer *a = mem_alloc(sizeof(*a));
    *a = (struct announcer){.env = env,
                            .replica = replica,
                            .options = options,
                            .on_announced = on_announced,
                            .ctx = ctx};
    *ret_announcer = a;
    return 0;
}

struct announcer *announcer_free(struct announcer *a)
{
    if (a != NULL) {
        election_free(a->election);
        mem_free(a->former_id);
        mem_free(a);
    }
    return NULL;
}
