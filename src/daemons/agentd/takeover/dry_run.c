// SPDX-License-Identifier: Apache-2.0
//
// mesos-agent --dry_run asks whether a master would let this agent in. It opens the link as the
// agent does, with its login and its TLS settings, and closes it before any message.

#include "agentd/daemon.h"
#include "agentd/takeover/handover.h"
#include "base/mem.h"
#include "base/text.h"
#include "replica/own_login.h"

enum { PATIENCE_S = 10 };

struct knock {
    struct env *env;
    struct timer timer;
};

static void on_open(void *ctx, const char *local_ip, const char *master, uint16_t master_port)
{
    (void)local_ip, (void)master, (void)master_port;
    env_stop(((struct knock *)ctx)->env, 0);
}

static void on_message(void *ctx, const Meseta__Link__ToAgent *message)
{
    (void)ctx, (void)message;
}

static void on_close(void *)
{
}

static void on_timer(struct timer *timer, struct instant)
{
    env_stop(CONTAINER_OF(timer, struct knock, timer)->env, 1);
}

void dry_run_try_master(struct agent_daemon *d, struct handover *h)
{
    static const struct agent_link_callbacks callbacks = {
        .on_open = on_open, .on_message = on_message, .on_close = on_close};
    struct knock knock = {.env = d->env, .timer.run = on_timer};
    struct agent_link *link = NULL;
    struct own_login *login = NULL;
    struct error err;
    int r = agent_link_new(d->env, text_trim(arena_strdup(h->arena, d->flags->master)),
                           d->flags->daemon.zk_session_timeout, &callbacks, &knock, &link, &err);
    if (r == 0)
        r = own_login_new(d->env, "credential", d->flags->credential, agent_link_set_authorization,
                          link, &login, &err);
    env_timer_set(d->env, &knock.timer, PATIENCE_S * NS_PER_S);
    if (r < 0) {
        handover_say(h, "blocks", "%s", err.text);
    } else if (env_run(d->env) != 0) {
        handover_say(h, "blocks",
                     "no master of Meseta has let this agent in within %d seconds; its log says "
                     "why. A master of Apache Mesos cannot serve it: move the masters first",
                     PATIENCE_S);
    }
    env_timer_cancel(d->env, &knock.timer);
    own_login_free(login);
    agent_link_free(link);
}
