// SPDX-License-Identifier: Apache-2.0
//
// Orders: kills of tasks, shutdowns of executors and teardowns of frameworks. The master keeps an
// order until it sees the effect, and sends it again whenever the agent returns.
//
// A call about an agent that is away is answered once its order is in the registry. An order for a
// connected agent is sent and answered at once. Most of those are carried out before the registry
// needs to know; order_book.c writes the others.

#include <string.h>

#include "master/order_book.h"

#define REVIEW_DELAY_NS NS_PER_S

static bool is_connected(const struct agent *a)
{
    return a != NULL && a->channel != NULL && !a->marking;
}

static bool is_away(const struct master *m, const char *agent_id)
{
    const struct agent *a = master_agent(m, agent_id);
    return a != NULL ? !is_connected(a)
                     : map_has(&m->recovered, agent_id) || map_has(&m->unreachable, agent_id);
}

static Meseta__Registry__Order describe(Meseta__Registry__Order__Kind kind, const char *agent_id,
                                        const char *framework_id, const char *target)
{
    Meseta__Registry__Order what = MESETA__REGISTRY__ORDER__INIT;
    what.kind = kind;
    what.agent_id = (char *)(uintptr_t)agent_id;
    what.framework_id = (char *)(uintptr_t)framework_id;
    what.target = (char *)(uintptr_t)target;
    return what;
}

static void end_if_given(struct master *m, Meseta__Registry__Order what)
{
    struct order *o = order_find(m, &what);
    if (o != NULL)
        order_end(m, o);
}

static int refuse_if_full(const struct master *m, struct error *err)
{
    if (m->orders.stored_count < m->options.max_orders)
        return 0;
    return REFUSE(503, err,
                  "%zu orders wait for their agents, and the registry takes no more: mark the "
                  "agents gone that will not return",
                  m->orders.stored_count);
}

// Keeps an order for an agent that is away. Returns what master_call() returns.
static int promise(struct master *m, const Meseta__Registry__Order *what, void *waiter,
                   struct error *err)
{
    if (validate_id(what->target, NULL) < 0)
        return 202; // nothing has such an id
    int status = order_find(m, what) == NULL ? refuse_if_full(m, err) : 0;
    if (status != 0)
        return status;
    log_info("The %s '%s' of framework %s waits for %s%s to return",
             what->kind == ORDER(KILL) ? "kill of task" : "shutdown of executor", what->target,
             what->framework_id, *what->agent_id != '\0' ? "agent " : "its agent", what->agent_id);
    return order_write(m, order_give(m, what), waiter, 202);
}

// ---- kills ----

// The agent that may return with a task that no registered agent has. Returns ANY_AGENT if it is
// not known which, and NULL if there is none.
static const char *find_absent_agent(const struct framework *f,
                                     const Mesos__V1__Scheduler__Call__Kill *call)
{
    const struct master *m = f->master;
    if (call->agent_id != NULL)
        return is_away(m, call->agent_id->value) ? call->agent_id->value : NULL;
    const struct task *t = map_get(&f->unreachable, call->task_id->value);
    if (t != NULL)
        return t->agent_id;
    // A task without checkpoints is reported lost when its link breaks, but may run on.
    t = map_get(&f->completed_by_id, call->task_id->value);
    if (t != NULL && t->state == STATE(LOST) && is_away(m, t->agent_id))
        return t->agent_id;
    return m->recovered.count > 0 ? ANY_AGENT : NULL;
}

int master_order_kill(struct framework *f, const struct task *t,
                      const Mesos__V1__Scheduler__Call__Kill *call, void *waiter, struct error *err)
{
    const char *agent_id = t != NULL ? t->agent_id : find_absent_agent(f, call);
    if (t != NULL)
        master_agent_send_kill(t->agent, f->id, t->id, call->kill_policy);
    if (agent_id == NULL || (t != NULL && task_state_is_terminal(t->state)))
        return 202;
    Meseta__Registry__Order what = describe(ORDER(KILL), agent_id, f->id, call->task_id->value);
    if (call->kill_policy != NULL && call->kill_policy->grace_period != NULL) {
        what.has_grace_ns = true;
        what.grace_ns = call->kill_policy->grace_period->nanoseconds;
    }
    if (t == NULL || !is_connected(t->agent))
        return promise(f->master, &what, waiter, err);
    order_give(f->master, &what);
    return 202;
}

// The task on this agent that the order names, unless it has ended.
static struct task *find_task(const struct agent *a, const Meseta__Registry__Order *what)
{
    const struct framework *f = master_framework(a->master, what->framework_id);
    struct task *t = f != NULL ? map_get(&f->tasks, what->target) : NULL;
    if (t == NULL || t->agent != a || task_state_is_terminal(t->state))
        return NULL;
    bool is_namesake =
        what->container_id != NULL && !text_is_equal(what->container_id, order_container_of(t));
    return is_namesake ? NULL : t;
}

static void send_kill(struct agent *a, const Meseta__Registry__Order *what)
{
    Mesos__V1__DurationInfo grace = MESOS__V1__DURATION_INFO__INIT;
    Mesos__V1__KillPolicy policy = MESOS__V1__KILL_POLICY__INIT;
    grace.nanoseconds = what->grace_ns;
    policy.grace_period = &grace;
    master_agent_send_kill(a, what->framework_id, what->target,
                           what->has_grace_ns ? &policy : NULL);
}

void master_orders_task_ended(const struct task *t)
{
    struct master *m = t->framework->master;
    end_if_given(m, describe(ORDER(KILL), t->agent_id, t->framework->id, t->id));
    if (t->executor_id == NULL)
        end_if_given(m, describe(ORDER(SHUTDOWN), t->agent_id, t->framework->id, t->id));
}

void master_orders_task_launched(const struct task *t)
{
    end_if_given(t->framework->master, describe(ORDER(KILL), ANY_AGENT, t->framework->id, t->id));
}

// ---- shutdowns ----

// The executor of a command task has the task's id, and no record of its own.
static bool has_executor(const struct agent *a, const Meseta__Registry__Order *what)
{
    const struct framework *f = master_framework(a->master, what->framework_id);
    if (f != NULL && master_agent_find_instance(a, f, what->target, what->instance) != NULL)
        return true;
    const struct task *t = find_task(a, what);
    return t != NULL && t->executor_id == NULL;
}

static void send_shutdown(struct agent *a, const Meseta__Registry__Order *what)
{
    struct arena *arena = a->master->scratch;
    Meseta__Link__ToAgent *message = master_make_to_agent(arena, TO_AGENT(SHUTDOWN_EXECUTOR));
    message->shutdown_executor = WIRE_NEW(arena, Meseta__Link__ToAgent__ShutdownExecutor,
                                          meseta__link__to_agent__shutdown_executor);
    message->shutdown_executor->framework_id = master_make_framework_id(arena, what->framework_id);
    message->shutdown_executor->executor_id = master_make_executor_id(arena, what->target);
    master_agent_send(a, message);
}

int master_order_shutdown(struct framework *f, const Mesos__V1__Scheduler__Call__Shutdown *call,
                          void *waiter, struct error *err)
{
    struct master *m = f->master;
    Meseta__Registry__Order what =
        describe(ORDER(SHUTDOWN), call->agent_id->value, f->id, call->executor_id->value);
    struct agent *a = master_agent(m, what.agent_id);
    if (a != NULL) {
        const struct executor *e = master_agent_find_executor(a, f, what.target);
        what.instance = e != NULL ? e->instance : 0;
        what.has_instance = what.instance != 0;
        send_shutdown(a, &what);
    }
    if (is_away(m, what.agent_id))
        return promise(m, &what, waiter, err);
    if (a == NULL)
        log_warning("Unable to shut down executor '%s' of framework %s of unknown agent %s",
                    what.target, f->id, what.agent_id);
    else if (has_executor(a, &what))
        order_give(m, &what);
    return 202;
}

void master_orders_executor_ended(const struct executor *e)
{
    end_if_given(e->agent->master,
                 describe(ORDER(SHUTDOWN), e->agent->id, e->framework->id, e->id));
}

// ---- teardowns ----

void master_orders_take_receipt(struct agent *a, const char *framework_id)
{
    struct order_walk walk = order_walk(a->master, a->id);
    for (size_t i = 0; i < walk.count; i++)
        if (strcmp(walk.orders[i]->what.framework_id, framework_id) == 0)
            order_end(a->master, walk.orders[i]);
    master_orders_review_soon(a->master);
}

bool master_orders_await_teardown(struct master *m, const char *agent_id)
{
    if (m->orders.teardowns.count == 0)
        return false;
    struct order_walk walk = order_walk(m, agent_id);
    for (size_t i = 0; i < walk.count; i++)
        if (walk.orders[i]->what.kind == ORDER(TEARDOWN))
            return true;
    return false;
}

void master_order_teardown_on(struct agent *a, const char *framework_id)
{
    Meseta__Registry__Order what = describe(ORDER(TEARDOWN), a->id, framework_id, "");
    order_give(a->master, &what);
}

// An agent of Apache Mesos gives no receipt, so sending must do.
static void send_teardown(struct agent *a, const char *framework_id)
{
    master_agent_send_shutdown_framework(a, framework_id);
    if (!a->gives_receipts && a->channel != NULL)
        master_orders_take_receipt(a, arena_strdup(a->master->scratch, framework_id));
}

static bool is_any_away(const struct master *m)
{
    return m->recovered.count + m->unreachable.count + m->orders.disconnected.count > 0;
}

static bool may_be_away(const struct framework *f)
{
    return f->may_be_elsewhere && is_any_away(f->master);
}

int master_check_teardown(const struct framework *f, struct error *err)
{
    return may_be_away(f) ? refuse_if_full(f->master, err) : 0;
}

int master_order_teardown(struct framework *f, void *waiter, int status)
{
    struct master *m = f->master;
    LIST_FOREACH (&f->uses, struct agent_use, by_framework, use) {
        master_order_teardown_on(use->agent, f->id);
        send_teardown(use->agent, f->id);
    }
    if (!may_be_away(f) || m->orders.stored_count >= m->options.max_orders)
        return status;
    Meseta__Registry__Order what = describe(ORDER(TEARDOWN), ANY_AGENT, f->id, "");
    return order_write(m, order_give(m, &what), waiter, status);
}

// ---- agents that go and come ----

void master_orders_lose_agent(struct agent *a)
{
    struct master *m = a->master;
    MAP_FOREACH (&a->uses, entry)
        ((struct agent_use *)entry->value)->framework->may_be_elsewhere = true;
    if (a->leaving)
        map_remove(&m->orders.disconnected, a->id);
    else
        map_put(&m->orders.disconnected, a->id, a);
    master_orders_review_soon(m);
}

// Gives the agent the kills that named no agent, for the tasks that it has.
static void claim_kills(struct agent *a)
{
    struct master *m = a->master;
    if (!map_has(&m->orders.by_agent, ANY_AGENT))
        return;
    LIST_FOREACH (&a->tasks, struct task, by_agent, t) {
        Meseta__Registry__Order what = describe(ORDER(KILL), ANY_AGENT, t->framework->id, t->id);
        struct order *o = order_find(m, &what);
        if (o == NULL)
            continue;
        what = o->what;
        what.agent_id = a->id;
        order_write(m, order_give(m, &what), NULL, 0);
        order_end(m, o);
    }
}

void master_orders_deliver(struct agent *a)
{
    struct master *m = a->master;
    map_remove(&m->orders.disconnected, a->id);
    if (m->orders.by_agent.count == 0)
        return;
    claim_kills(a);
    struct order_walk walk = order_walk(m, a->id);
    size_t teardown_count = 0;
    for (size_t i = 0; i < walk.count; i++) {
        struct order *o = walk.orders[i];
        if (o->what.kind == ORDER(TEARDOWN))
            walk.orders[teardown_count++] = o;
        else if (o->what.kind == ORDER(KILL) && find_task(a, &o->what) != NULL)
            send_kill(a, &o->what);
        else if (o->what.kind == ORDER(SHUTDOWN) && has_executor(a, &o->what))
            send_shutdown(a, &o->what);
        else
            order_end(m, o);
    }
    // These come last, since a teardown may end the framework's other orders.
    for (size_t i = 0; i < teardown_count; i++)
        send_teardown(a, walk.orders[i]->what.framework_id);
    master_orders_review_soon(m);
}

// ---- orders that no agent will carry out ----

// Whether an order that names no agent may still find its target.
static bool may_find_target(const struct master *m, const Meseta__Registry__Order *what)
{
    // It ages only as agents do. So a wrong clock cannot drop it while its agent is remembered.
    if (m->orders.aged_at != 0 &&
        m->orders.aged_at - what->given_ns > m->options.registry_max_agent_age_ns)
        return false;
    if (what->kind == ORDER(KILL))
        return m->recovered.count + m->unreachable.count > 0;
    // It also stands in for the teardowns on single agents, which may not be written yet.
    return is_any_away(m) || (uintptr_t)map_get(&m->orders.teardowns, what->framework_id) > 1;
}

void master_orders_review(struct timer *timer, struct instant)
{
    struct master *m = CONTAINER_OF(timer, struct master, orders.review);
    MAP_FOREACH (&m->orders.by_agent, entry) {
        const char *id = entry->key;
        if (*id == '\0' || master_agent(m, id) != NULL || is_away(m, id))
            continue;
        struct order_walk walk = order_walk(m, id);
        log_info("Dropping %zu orders for agent %s, which was removed", walk.count, id);
        for (size_t i = 0; i < walk.count; i++)
            order_end(m, walk.orders[i]);
    }
    struct order_walk walk = order_walk(m, ANY_AGENT);
    for (size_t i = 0; i < walk.count; i++)
        if (!may_find_target(m, &walk.orders[i]->what))
            order_end(m, walk.orders[i]);
}

void master_orders_review_soon(struct master *m)
{
    if (m->orders.by_agent.count > 0 && !timer_is_set(&m->orders.review))
        timer_set(&m->timers, &m->orders.review, time_add(m->now.mono, REVIEW_DELAY_NS));
}
