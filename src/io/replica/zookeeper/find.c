// SPDX-License-Identifier: Apache-2.0
//
// Finds the leader, for programs that ask once and have no loop of their own.

#include <errno.h>
#include <signal.h>
#include <string.h>

#include "base/timer.h"
#include "replica/zookeeper/election.h"

struct search {
    struct env *env;
    struct timer timer;
    char host[256];
    uint16_t port;
    bool is_found;
    struct error err;
};

static void on_leader(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    (void)is_self;
    struct search *search = ctx;
    if (leader != NULL && election_address(leader, search->host, &search->port)) {
        search->is_found = true;
        env_stop(search->env, 0);
    }
}

static void on_failed(void *ctx, const struct error *why)
{
    struct search *search = ctx;
    search->err = *why;
    env_stop(search->env, 1);
}

static void on_timeout(struct timer *timer, struct instant)
{
    env_stop(CONTAINER_OF(timer, struct search, timer)->env, 1);
}

int election_find(const char *url, int64_t wait_ns, char ret_host[256], uint16_t *ret_port,
                  struct error *err)
{
    static const struct election_callbacks callbacks = {on_leader, on_failed};
    struct search search = {.timer.run = on_timeout};
    const struct election_options options = {.url = url, .session_timeout_ns = 10 * NS_PER_S};
    struct election *election = NULL;
    int r = env_new(&search.env, err);
    if (r != 0)
        return r;
    signal(SIGPIPE, SIG_DFL); // env_new ignores it
    r = election_new(search.env, &options, &callbacks, &search, &election, err);
    if (r == 0) {
        env_timer_set(search.env, &search.timer, wait_ns);
        env_run(search.env);
        env_timer_cancel(search.env, &search.timer);
    }
    if (r == 0 && search.is_found) {
        memcpy(ret_host, search.host, sizeof(search.host));
        *ret_port = search.port;
    } else if (r == 0 && search.err.code != 0) {
        r = error_set(err, search.err.code, "%s", search.err.text);
    } else if (r == 0) {
        AUTO_BUF struct buf why = BUF_INIT;
        election_put_obstacle(election, &why);
        r = error_set(err, -ETIMEDOUT, "%s", why.data);
    }
    election_free(election);
    env_free(search.env);
    return r;
}
