// SPDX-License-Identifier: Apache-2.0

#include "base/log.h"
#include "base/mem.h"
#include "container/container.h"
#include "container/network/networks.h"
#include "container/network/repair.h"
#include "env/program.h"
#include "model/bridge.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define INTERVAL_NS (5 * NS_PER_S)

struct repair_timer {
    struct containerizer *containerizer;
    struct timer timer;
    struct program *program; // NULL: none is running
    bool has_failed;         // the last time, which is in the log
};

static bool is_bridge_used(const struct containerizer *c)
{
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        if (container->network != NULL)
            WIRE_FOREACH (container->network->status, network_infos, one)
                if (bridge_is_named(one))
                    return true;
    }
    return false;
}

static void on_end(void *ctx, struct program_result *result)
{
    struct repair_timer *t = ctx;
    struct error err = {0};
    t->program = NULL;
    networks_take_lines(result->errors, &err);
    if (err.code != 0 && !t->has_failed)
        log_warning("Failed to repair a container of " BRIDGE_NETWORK ": %s", err.text);
    t->has_failed = err.code != 0;
}

static void on_due(struct timer *timer, struct instant)
{
    struct repair_timer *t = CONTAINER_OF(timer, struct repair_timer, timer);
    struct containerizer *c = t->containerizer;
    env_timer_set(c->env, timer, INTERVAL_NS);
    if (t->program != NULL || !is_bridge_used(c))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf input = BUF_INIT;
    Meseta__NetworkOrder order = networks_begin_order(c, arena);
    order.container_id = arena_strdup(arena, "");
    order.folder = arena_strdup(arena, c->networks->folder);
    wire_json_encode(&order.base, &input);
    const char *file = arena_printf(arena, "%s/mesos-network", c->options.launcher_dir);
    const struct program_order program = {
        .arguments = (const char *[]){file, "repair", NULL},
        .input = input.data,
        .input_size = input.size,
    };
    (void)program_start(c->env, &program, on_end, t, &t->program, NULL); // or else the next time
}

struct repair_timer *repair_timer_new(struct containerizer *c)
{
    struct repair_timer *t = mem_zalloc(sizeof(*t));
    t->containerizer = c;
    t->timer.run = on_due;
    env_timer_set(c->env, &t->timer, 0);
    return t;
}

void repair_timer_free(struct repair_timer *timer)
{
    if (timer == NULL)
        return;
    env_timer_cancel(timer->containerizer->env, &timer->timer);
    program_detach(timer->program);
    mem_free(timer);
}
