// SPDX-License-Identifier: Apache-2.0
//
// The course of a world with a stack. Beside the usual faults, the service crashes soon after a
// phase of a release has begun, and a node dies soon after a step has failed. After the faults,
// each release must end. Then come a sound release, two broken ones in a row, and the deletion.

#include "sim/checks.h"
#include "sim/shop.h"

static bool is_quiet(const struct sim *sim)
{
    return sim->seed % 5 == 0;
}

// The other settings stay as they were drawn.
void shop_configure(struct sim *sim)
{
    struct config *c = &sim->config;
    c->is_scripted = c->has_stack = true;
    c->is_large = c->has_operations = c->has_extreme_times = false;
    c->framework_count = c->text_max = 0;
    c->has_zoo = chance(sim, 0.15);
    c->master_count = c->has_zoo ? 2 : 1;
    c->agent_count = 2 + (size_t)draw(sim, 3);
    c->trouble_ns = draw_between(sim, 2 * NS_PER_MIN, 10 * NS_PER_MIN);
    c->fault_mean_ns = draw_spread(sim, 10 * NS_PER_S, 120 * NS_PER_S);
    c->silence_timeout_ns = chance(sim, 0.5) ? 10 * NS_PER_S : 0;
    c->has_sound_containers = is_quiet(sim) || chance(sim, 0.6);
    if (!is_quiet(sim))
        return;
    c->faults = 0;
    c->delay_ns = draw_spread(sim, 10 * NS_PER_US, 10 * NS_PER_MS);
    c->disk_ns = draw_spread(sim, NS_PER_MS, 50 * NS_PER_MS);
}

// ---- faults at the worst moments ----

static void on_failover_due(struct timer *timer, struct instant)
{
    struct shop *shop = CONTAINER_OF(timer, struct shop, failover_timer);
    service_host_crash(&shop->all->hosts[0]);
    after(shop->sim, &shop->all->hosts[0].start,
          service_spread(shop->all, 100 * NS_PER_MS, 20 * NS_PER_S));
}

void shop_tempt_failover(struct shop *shop)
{
    if (!shop->sim->calm && !timer_is_set(&shop->failover_timer) && service_chance(shop->all, 0.1))
        after(shop->sim, &shop->failover_timer,
              service_spread(shop->all, NS_PER_MS, 16 * NS_PER_S));
}

static void on_node_due(struct timer *timer, struct instant)
{
    struct shop *shop = CONTAINER_OF(timer, struct shop, node_timer);
    struct sim *sim = shop->sim;
    struct agent_host *a = &sim->agents[service_draw(shop->all, sim->config.agent_count)];
    if (a->core == NULL)
        return;
    mark(sim, MARK_NODE_DIED_AFTER_STEP);
    agent_host_reboot(a, service_spread(shop->all, 20 * NS_PER_S, 5 * NS_PER_MIN));
}

void shop_tempt_node(struct shop *shop)
{
    if (!shop->sim->calm && !shop->is_quiet && service_chance(shop->all, 0.4))
        after(shop->sim, &shop->node_timer, service_spread(shop->all, NS_PER_MS, 30 * NS_PER_S));
}

// ---- the end ----

// Returns whether the services can all run as they are defined.
static bool can_run(const struct shop *shop)
{
    const struct shop_state *state = &shop->view.state;
    for (enum shop_service one = SHOP_STEP; one < SHOP_SERVICES; one++)
        if (state->of[one].is_there && (one == SHOP_STEP || state->of[one].instances > 0) &&
            shop_is_broken(shop, shop_build_of(state, one), one))
            return false;
    return !shop->view.has_failed_step;
}

// Returns the text, followed by the view and by the verdict on each service.
static const char *explain(struct shop *shop, const char *text)
{
    struct arena *arena = shop->sim->scratch;
    text = arena_printf(arena, "%s: %s", text, shop->view.text);
    for (enum shop_service one = 0; one < SHOP_SERVICES; one++) {
        if (!shop->view.state.of[one].is_there)
            continue;
        const char *path = arena_printf(arena, SHOP_PATH "/services/%s", shop_names[one]);
        const struct json_tree *verdict = service_get(&shop->all->hosts[0], path, NULL);
        text = arena_printf(arena, "%s, %s is %s (%s)", text, shop_names[one],
                            json_tree_text(verdict, "state"), json_tree_text(verdict, "reason"));
    }
    return text;
}

// A step waits for its node until a person gives that up. Call when all agents are active.
static void mark_lost_nodes_gone(struct sim *sim)
{
    const struct json_tree *shown = service_get(&sim->services->hosts[0], "/v2/tasks", NULL);
    JSON_TREE_FOREACH (json_tree_get(shown, "tasks"), task)
        if (strcmp(json_tree_text(task, "appId"), "/shop/step") == 0 &&
            strcmp(json_tree_text(task, "state"), "TASK_UNREACHABLE") == 0 &&
            !master_has_active_agent(sim, json_tree_text(task, "slaveId")))
            operator_mark_gone(sim, json_tree_text(task, "slaveId"));
}

static const char *lacks_end(struct sim *sim)
{
    struct shop *shop = sim->services->shop;
    const struct shop_view *view = &shop->view;
    const struct service_host *host = service_leading(shop->all);
    const struct shop_release *active = shop_find_active(view), *good = shop_find_good(view);
    if (host == NULL || !host->is_subscribed || master_leading(sim) == NULL)
        return "no service leads, or it is not subscribed";
    for (size_t i = 0; i < sim->config.agent_count; i++)
        if (!master_has_active_agent(sim, sim->agents[i].id))
            return "an agent is not active";
    mark_lost_nodes_gone(sim);
    for (const struct shop_release *r = view->releases; r < view->releases + view->count; r++)
        if (shop_is_in(r, "resolving") || shop_is_in(r, "waiting") || shop_is_in(r, "deploying"))
            return explain(shop, "a release has not ended");
    bool has_failed = active != NULL && shop_is_in(active, "failed");
    if (has_failed && active->order.rolls_back && active->has_changes && good != NULL)
        return explain(shop, "a release is not rolled back");
    if (!can_run(shop))
        return shop_lacks_kept(shop);
    if (has_failed && !shop_has_idle(&view->state))
        return explain(shop, "a sound release has not recovered");
    return shop_lacks_state(shop);
}

static const char *lacks_nothing_left(struct sim *sim)
{
    struct service_host *host = service_leading(sim->services);
    const char *lacks = lacks_end(sim) ?: checks_lack_agents(sim);
    if (lacks == NULL && marathon_count(host->core).instances > 0)
        return "the service still has instances";
    MAP_FOREACH (&sim->services->disk.durable, entry)
        if (strncmp(entry->key, "release/", 8) == 0 || strncmp(entry->key, "stack/", 6) == 0)
            return lacks ?: arena_printf(sim->scratch, "%s is still stored", entry->key);
    return lacks;
}

static void expect_build(struct shop *shop, unsigned build)
{
    const struct shop_view *view = &shop->view;
    REQUIRE(shop->sim,
            shop_build_of(&view->state, SHOP_WEB) == build &&
                shop_is_in(shop_find_active(view), "succeeded"),
            "the stack shall end on build %u: %s", build, view->text);
}

void shop_play(struct sim *sim)
{
    struct shop *shop = sim->services->shop;
    sim_run_until(sim, sim->now.mono + sim->config.trouble_ns);
    timer_cancel(&sim->timers, &shop->user_timer);
    timer_cancel(&sim->timers, &shop->failover_timer);
    timer_cancel(&sim->timers, &shop->node_timer);
    faults_end(sim);
    sim_run_until(sim, sim->now.mono + 4 * NS_PER_MIN);
    checks_wait_for(sim, lacks_end, 30 * NS_PER_MIN, "each release shall end");
    if (!can_run(shop) && shop->view.kept > 0)
        mark(sim, MARK_STUCK_RELEASE_SERVED);
    shop_deploy(shop, FLAW_NONE, false, false);
    unsigned sound = shop->last_build;
    checks_wait_for(sim, lacks_end, 30 * NS_PER_MIN, "a sound release shall succeed");
    expect_build(shop, sound);
    for (int i = 0; i < 2; i++) {
        shop_deploy(shop, service_chance(shop->all, 0.5) ? FLAW_STEP : FLAW_WEB, true, false);
        sim_run_until(sim, sim->now.mono + service_spread(shop->all, NS_PER_S, 2 * NS_PER_MIN));
    }
    checks_wait_for(sim, lacks_end, 30 * NS_PER_MIN, "broken releases shall be rolled back");
    expect_build(shop, sound);
    shop_delete(shop);
    checks_wait_for(sim, lacks_nothing_left, 30 * NS_PER_MIN, "nothing shall be left");
}

// ---- life ----

void shop_begin(struct services *s)
{
    struct shop *shop = s->shop = mem_zalloc(sizeof(*shop));
    shop->all = s;
    shop->sim = s->sim;
    shop->naming = s->sim->seed % 3;
    shop->is_pipeline = service_chance(s, 0.25);
    shop->is_quiet = is_quiet(s->sim);
    list_init(&shop->history);
    shop->failover_timer.run = on_failover_due;
    shop->node_timer.run = on_node_due;
    shop->user_timer.run = shop_users_act;
    after(s->sim, &shop->user_timer, 10 * NS_PER_S);
    if (!shop->is_quiet)
        after(s->sim, &s->trouble, service_spread(s, 10 * NS_PER_S, 10 * NS_PER_MIN));
}

struct shop *shop_free(struct shop *shop)
{
    if (shop == NULL)
        return NULL;
    shop_free_history(shop);
    shop_free_tasks(shop);
    mem_free(shop);
    return NULL;
}
