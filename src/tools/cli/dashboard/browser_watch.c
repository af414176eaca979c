// SPDX-License-Identifier: Apache-2.0
//
// Keeps a request for the next roster open at the leader. A removal of the user ends that request
// at once. So after each failure it asks for a new pass, and a refusal of that is final.

#include <errno.h>
#include <inttypes.h>

#include "auth/roster_address.h"
#include "base/mem.h"
#include "cli/dashboard/browser.h"
#include "membership/membership_client.h"
#include "net/http_ask.h"
#include "net/service_probe.h"
#include "replica/follow/list_watch.h"

#define ANSWER_NS (45 * NS_PER_S) // the leader holds the request for 30 s
#define PAUSE_NS NS_PER_S

struct pass_check {
    struct env_work work;
    struct browser_watch *watch;
    int result;
    struct error err;
};

struct browser_watch {
    struct relay_map *map;
    struct roster *roster;
    struct browser_watch_callbacks callbacks;
    struct list_watch *leaders;
    struct http_client *client;
    struct http_answer answer;
    struct pass_check *check; // under way, or NULL
    struct timer again;
    struct service_probe *probe;
};

// ---- the pass ----

static void check_pass(struct env_work *work)
{
    struct pass_check *check = CONTAINER_OF(work, struct pass_check, work);
    check->result = membership_check_anew(&check->err);
}

static void drop_check(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct pass_check, work));
}

static void on_pass_checked(struct env_work *work)
{
    struct pass_check *check = CONTAINER_OF(work, struct pass_check, work);
    struct browser_watch *w = check->watch;
    w->check = NULL;
    if (check->result == -EACCES)
        w->callbacks.on_refused(w->callbacks.ctx, &check->err);
    else
        env_timer_set(w->map->env, &w->again, PAUSE_NS);
    drop_check(work);
}

// The program must not exit while this work is in OpenSSL, and env_free waits for that pool.
static void start_check(struct browser_watch *w)
{
    w->check = mem_zalloc(sizeof(*w->check));
    w->check->work =
        (struct env_work){.run = check_pass, .done = on_pass_checked, .drop = drop_check};
    w->check->watch = w;
    env_work_start(w->map->env, ENV_POOL_HANDSHAKES, &w->check->work);
}

// ---- the roster ----

static void on_answered(void *ctx, const struct error *err)
{
    struct browser_watch *w = ctx;
    const struct buf *body = &w->answer.body;
    struct roster *roster;
    if (err == NULL && w->answer.status == 200 && body->size > 0 &&
        roster_parse(body->data, body->size, &roster, NULL) == 0) {
        roster_replace(w->roster, roster);
        env_timer_set(w->map->env, &w->again, 0);
        return;
    }
    w->client = http_client_free(w->client);
    start_check(w);
}

static void ask(struct timer *timer, struct instant)
{
    struct browser_watch *w = CONTAINER_OF(timer, struct browser_watch, again);
    AUTO_FREE char *target =
        mem_printf("/meseta/roster?seen=%" PRIu64, roster_message(w->roster)->version);
    if (w->client == NULL)
        w->client = address_new_client(w->map->env, &w->map->leader);
    const struct http_call_options options = {
        .method = "GET", .target = target, .timeout_ns = ANSWER_NS};
    http_client_ask(w->client, &options, &w->answer, on_answered, w);
}

// ---- the leader ----

static void on_leader(void *ctx, const struct address *leader)
{
    struct browser_watch *w = ctx;
    w->map->has_leader = true;
    w->map->leader = *leader;
    w->client = http_client_free(w->client);
    if (w->check == NULL)
        env_timer_set(w->map->env, &w->again, 0);
    w->callbacks.on_leader(w->callbacks.ctx);
}

// The watch also asks the masters that these name, so the list need not change later.
static struct list_watch *watch_masters(struct browser_watch *w)
{
    const Meseta__Roster__Roster *message = roster_message(w->roster);
    struct master_list masters = {0};
    for (size_t i = 0; i < message->n_masters; i++) {
        struct address address;
        if (address_parse(roster_master_address(message->masters[i]).text, ADDRESS_PORT_MASTER,
                          &address, NULL) == 0)
            master_list_add(&masters, &address);
    }
    return list_watch_new(w->map->env, &masters, on_leader, w);
}

struct browser_watch *browser_watch_new(struct relay_map *map, struct roster *roster,
                                        const struct browser_watch_callbacks *callbacks)
{
    struct browser_watch *w = mem_zalloc(sizeof(*w));
    w->map = map;
    map->roster = w->roster = roster;
    w->callbacks = *callbacks;
    w->again.run = ask;
    buf_init(&w->answer.body, ROSTER_SIZE_MAX);
    w->leaders = watch_masters(w);
    w->probe = service_probe_new(map, callbacks->on_lost_service, callbacks->ctx);
    return w;
}

void browser_watch_free(struct browser_watch *w)
{
    env_timer_cancel(w->map->env, &w->again);
    env_work_forget(w->check != NULL ? &w->check->work : NULL);
    service_probe_free(w->probe);
    list_watch_free(w->leaders);
    http_client_free(w->client);
    buf_free(&w->answer.body);
    roster_free(w->roster);
    mem_free(w);
}
