// SPDX-License-Identifier: Apache-2.0
//
// A real loop for the tests of src/io/replica/member, and servers on loopback that take links.

#pragma once

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/text.h"
#include "replica/member/member_links.h"

enum { TURN_IS_OVER = 99 };

static struct env *env;
static unsigned stop_count; // how often a member has stopped the loop

// A port with links behind it.
struct door {
    struct http_server *server;
    struct member_links *links; // NULL: requests get `status`
    int status;
    unsigned request_count;
    char name[32];
};

static inline void on_request(void *ctx, struct http_request *r)
{
    struct door *door = ctx;
    door->request_count++;
    if (door->links == NULL)
        http_respond_status(r, door->status);
    else if (member_links_find_lack(door->links, r) == NULL)
        member_links_accept(door->links, r);
    else
        http_respond_status(r, 401);
}

static inline void door_open(struct door *door)
{
    *door = (struct door){.status = 404};
    assert_int_equal(http_server_new(env, &(struct http_options){.is_plain = true}, on_request,
                                     door, &door->server, NULL),
                     0);
    assert_int_equal(http_server_listen(door->server, "127.0.0.1", 0, NULL), 0);
    text_format(door->name, sizeof(door->name), "127.0.0.1:%u", http_server_port(door->server));
}

static inline void on_turn_over(struct timer *timer, struct instant now)
{
    (void)timer, (void)now;
    env_stop(env, TURN_IS_OVER);
}

static inline void run_ms(int64_t ms)
{
    struct timer timer = {.run = on_turn_over};
    timer_set(env_timers(env), &timer, env_refresh_now(env).mono + ms * NS_PER_MS);
    stop_count += env_run(env) != TURN_IS_OVER;
    env_timer_cancel(env, &timer);
}

#define WAIT_FOR(condition)                                                                        \
    for (int turns_ = 0; !(condition); run_ms(5))                                                  \
        if (turns_++ == 4000)                                                                      \
    fail_msg("waited for: %s", #condition)
