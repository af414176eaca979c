// SPDX-License-Identifier: Apache-2.0

#include "replica/follow/leader_watch.h"

#include <errno.h>
#include <signal.h>

#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "net/link.h"
#include "replica/follow/foreign_master.h"
#include "replica/follow/list_watch.h"
#include "replica/zookeeper/election.h"

struct leader_watch {
    struct env *env;
    struct leader_watch_callbacks callbacks;
    void *ctx;
    struct election *election; // with ZooKeeper
    struct master_list given;  // without
    struct master_list named;  // by the leader
    struct list_watch *list;   // NULL while only one master is known
    struct timer first;        // reports a single address
    bool has_address;
    struct address address;
    const char *cluster; // the client's, or ""
    struct buf agent;    // the value of AGENT_HEADER; empty for other clients
    struct foreign_warning warning;
};

static void report(void *ctx, const struct address *leader)
{
    struct leader_watch *w = ctx;
    w->address = *leader;
    w->has_address = true;
    w->callbacks.on_leader(w->ctx);
}

void leader_watch_met_other(struct leader_watch *w, const struct address *address,
                            const struct cluster_claim *claim)
{
    foreign_warning_log(&w->warning, w->env, address, w->cluster, claim);
}

static void on_other(void *ctx, const struct address *master, const struct cluster_claim *claim)
{
    leader_watch_met_other(ctx, master, claim);
}

static void watch_list(struct leader_watch *w)
{
    w->list = list_watch_new(w->env, &w->given, report, w);
    list_watch_stay_with(w->list, w->cluster, w->agent.data, on_other);
}

void leader_watch_stay_with(struct leader_watch *w, const char *cluster, const char *who,
                            const char *to_move)
{
    w->cluster = cluster;
    w->warning = (struct foreign_warning){.who = who, .to_move = to_move};
    if (w->list != NULL)
        list_watch_stay_with(w->list, cluster, w->agent.data, on_other);
}

void leader_watch_name_agent(struct leader_watch *w, const char *host)
{
    text_percent_encode(&w->agent, host);
}

void leader_watch_introduce(const struct leader_watch *w, struct link *link)
{
    if (w->agent.size == 0)
        return;
    link_add_header(link, CLUSTER_HEADER, w->cluster);
    link_add_header(link, AGENT_HEADER, w->agent.data);
}

static void on_first_due(struct timer *timer, struct instant)
{
    struct leader_watch *w = CONTAINER_OF(timer, struct leader_watch, first);
    report(w, &w->given.items[0]);
}

// No leader is no news: a deposed master closes its connections.
static void on_elected(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    (void)is_self;
    struct address address = {0};
    if (leader != NULL && election_address(leader, address.host, &address.port))
        report(ctx, &address);
}

static void on_election_failed(void *ctx, const struct error *why)
{
    struct leader_watch *w = ctx;
    w->callbacks.on_failed(w->ctx, why);
}

int leader_watch_new(struct env *env, const char *master, int64_t zk_session_timeout_ns,
                     const struct leader_watch_callbacks *callbacks, void *ctx,
                     struct leader_watch **ret_watch, struct error *err)
{
    static const struct election_callbacks elected = {on_elected, on_election_failed};
    const struct election_options options = {.url = master,
                                             .session_timeout_ns = zk_session_timeout_ns};
    AUTO_FREE struct leader_watch *w = mem_zalloc(sizeof(*w));
    w->env = env;
    w->callbacks = *callbacks;
    w->ctx = ctx;
    w->cluster = "";
    w->first.run = on_first_due;
    int r = election_is_url(master) ? election_new(env, &options, &elected, w, &w->election, err)
                                    : master_list_parse(master, &w->given, err);
    if (r < 0)
        return r;
    if (w->given.count == 1 && membership_roster() == NULL)
        env_timer_set(env, &w->first, 0);
    else if (w->given.count > 0)
        watch_list(w);
    *ret_watch = TAKE_PTR(w);
    return 0;
}

struct leader_watch *leader_watch_free(struct leader_watch *w)
{
    if (w != NULL) {
        env_timer_cancel(w->env, &w->first);
        election_free(w->election);
        list_watch_free(w->list);
        buf_free(&w->agent);
        mem_free(w);
    }
    return NULL;
}

struct list_watch *leader_watch_use_list(struct leader_watch *w)
{
    env_timer_cancel(w->env, &w->first);
    if (w->election == NULL && w->list == NULL)
        watch_list(w);
    return w->list;
}

const struct address *leader_watch_address(const struct leader_watch *w)
{
    return w->has_address ? &w->address : NULL;
}

bool leader_watch_follows_redirects(const struct leader_watch *w)
{
    return w->election == NULL;
}

bool leader_watch_wants_tls(const struct leader_watch *w)
{
    return master_list_has_tls(&w->given);
}

void leader_watch_connected(struct leader_watch *w, const struct address *address,
                            const char *masters, const struct cluster_claim *claim)
{
    struct leader_view view;
    w->named.count = 0;
    if (w->election != NULL || masters == NULL || leader_view_from_header(masters, &view) < 0)
        return;
    view.cluster = *claim;
    if (w->list == NULL)
        watch_list(w);
    w->address = *address;
    w->named = view.masters;
    list_watch_set_leader(w->list, address, &view);
}

const struct master_list *leader_watch_masters(const struct leader_watch *w)
{
    return &w->named;
}

// ---- without a loop ----

struct search {
    struct env *env;
    struct timer timer;
    struct address leader;
};

static void on_found(void *ctx, const struct address *leader)
{
    struct search *search = ctx;
    search->leader = *leader;
    env_stop(search->env, 0);
}

static void on_search_over(struct timer *timer, struct instant)
{
    env_stop(CONTAINER_OF(timer, struct search, timer)->env, 1);
}

int leader_watch_find(const struct master_list *masters, int64_t wait_ns,
                      struct address *ret_address, struct error *err)
{
    struct search search = {.timer.run = on_search_over};
    int r = env_new(&search.env, err);
    if (r != 0)
        return r;
    struct list_watch *list = list_watch_new(search.env, masters, on_found, &search);
    env_timer_set(search.env, &search.timer, wait_ns);
    env_run(search.env);
    env_timer_cancel(search.env, &search.timer);
    if (search.leader.port != 0) {
        *ret_address = search.leader;
    } else {
        AUTO_BUF struct buf why = BUF_INIT;
        list_watch_put_obstacle(list, &why);
        r = error_set(err, -ETIMEDOUT, "%s", why.data);
    }
    list_watch_free(list);
    env_free(search.env);
    signal(SIGPIPE, SIG_DFL); // env_new ignores it
    return r;
}
