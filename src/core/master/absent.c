// SPDX-License-Identifier: Apache-2.0
//
// Absent agents: recovered ones that have not reregistered yet, unreachable ones and gone ones. The
// last two kinds are forgotten after a while. An unreachable agent is given up earlier if its
// machine goes down for maintenance, or if a new agent registers at its address.

#include "master/internal.h"
#include "master/labels.h"

enum { ASKED_MAX = 100 * 1000, ASKED_ID_SIZE_MAX = 255 };

static void give_up_recovered(struct timer *timer, struct instant)
{
    struct recovered_agent *r = CONTAINER_OF(timer, struct recovered_agent, timeout);
    master_removal_schedule(r->master, r->id, "agent did not reregister in time");
}

void master_recovered_add(struct master *m, const Mesos__V1__AgentInfo *info, int64_t timeout_ns)
{
    const char *id = info->id->value;
    if (map_has(&m->recovered, id) || map_has(&m->agents, id))
        return;
    struct recovered_agent *r = mem_zalloc(sizeof(*r));
    r->master = m;
    r->id = mem_strdup(id);
    r->arena = arena_new(1024, 0);
    r->info = WIRE_COPY(r->arena, Mesos__V1__AgentInfo, info);
    r->labeled = master_labels_apply(m, r->info);
    r->timeout.run = give_up_recovered;
    r->awaited_since = time_listened(m->now);
    r->seen = m->snapshot;
    map_put(&m->recovered, r->id, r);
    if (timeout_ns >= 0)
        timer_set_timeout(&m->timers, &r->timeout, m->now, timeout_ns);
}

void master_recovered_remove(struct master *m, const char *id)
{
    struct recovered_agent *r = map_remove(&m->recovered, id);
    if (r == NULL)
        return;
    master_before_change(m, RECORD_RECOVERED_AGENT, r, &r->seen);
    master_removal_cancel(m, id, "it reregistered");
    timer_cancel(&m->timers, &r->timeout);
    arena_free(r->arena);
    mem_free(r->labeled);
    mem_free(r->id);
    mem_free(r);
    if (m->recovered.count == 0)
        map_free(&m->newcomers);
}

// Starts the garbage collection timer unless it is running.
static void watch_age(struct master *m)
{
    if (!timer_is_set(&m->forgetting) && m->options.registry_gc_interval_ns > 0)
        timer_set(&m->timers, &m->forgetting,
                  time_add(m->now.mono, m->options.registry_gc_interval_ns));
}

static const char *host_address(struct master *m, const char *hostname, int32_t port)
{
    return arena_printf(m->scratch, "%s:%d", hostname, (int)port);
}

void master_unreachable_add(struct master *m, const char *id,
                            const Meseta__Registry__Unreachable *entry)
{
    struct unreachable_agent *u = map_get(&m->unreachable, id);
    if (u == NULL) {
        u = mem_zalloc(sizeof(*u));
        u->id = mem_strdup(id);
        list_init(&u->tasks);
        map_put(&m->unreachable, u->id, u);
    }
    if (u->hostname == NULL && entry->hostname != NULL) {
        u->hostname = mem_strdup(entry->hostname);
        u->pid = mem_strdup(entry->pid);
        u->address =
            mem_strdup(u->pid != NULL ? u->pid : host_address(m, u->hostname, entry->port));
        map_put(&m->unreachable_at, u->address, u);
    }
    u->since_ns = entry->nanoseconds;
    u->noted_at = m->now.mono;
    watch_age(m);
}

void master_gone_add(struct master *m, const char *id, int64_t since_ns)
{
    int64_t *since = mem_alloc(sizeof(*since));
    *since = since_ns;
    mem_free(map_put(&m->gone, id, since));
    watch_age(m);
}

void master_unreachable_free(struct unreachable_agent *u)
{
    map_free(&u->asked);
    mem_free(u->address);
    mem_free(u->pid);
    mem_free(u->hostname);
    mem_free(u->id);
    mem_free(u);
}

void master_unreachable_remove(struct master *m, const char *id)
{
    struct unreachable_agent *u = map_remove(&m->unreachable, id);
    if (u == NULL)
        return;
    LIST_FOREACH (&u->tasks, struct task, by_agent, t) {
        map_remove(&t->framework->unreachable, t->id);
        master_task_free(t);
    }
    if (u->address != NULL && map_get(&m->unreachable_at, u->address) == u)
        map_remove(&m->unreachable_at, u->address);
    m->unreachable_asked -= u->asked.count;
    master_unreachable_free(u);
}

// ---- agents that will not return ----

// Above the limits, a framework learns of the end at its next reconciliation.
void master_unreachable_note_asked(struct unreachable_agent *u, const struct framework *f,
                                   const char *task_id)
{
    struct master *m = f->master;
    if (!FRAMEWORK_HAS(f->capabilities, PARTITION_AWARE) || map_has(&f->unreachable, task_id))
        return;
    if (m->unreachable_asked >= ASKED_MAX || strlen(task_id) > ASKED_ID_SIZE_MAX)
        return;
    AUTO_FREE char *key = mem_printf("%s/%s", f->id, task_id);
    m->unreachable_asked += map_put(&u->asked, key, u) == NULL;
}

// A new master has no records of an unreachable agent's tasks. It knows only their ids.
static void end_asked(struct master *m, const struct unreachable_agent *u, enum agent_removal how,
                      const char *reason)
{
    bool is_gone = how == AGENT_GONE;
    MAP_FOREACH (&u->asked, entry) {
        const char *task_id = strchr(entry->key, '/') + 1;
        struct framework *f =
            map_get_n(&m->frameworks, entry->key, (size_t)(task_id - 1 - entry->key));
        if (f == NULL || !FRAMEWORK_HAS(f->capabilities, PARTITION_AWARE))
            continue;
        if (map_has(&f->tasks, task_id) || map_has(&f->unreachable, task_id))
            continue; // the id was used again
        master_framework_send_update(
            f, master_make_status(
                   m, task_id, u->id, is_gone ? STATE(GONE_BY_OPERATOR) : STATE(LOST),
                   is_gone ? REASON(AGENT_REMOVED_BY_OPERATOR) : REASON(AGENT_REMOVED), reason));
    }
}

void master_unreachable_end_tasks(struct master *m, struct unreachable_agent *u,
                                  enum agent_removal how, const char *reason)
{
    end_asked(m, u, how, reason);
    LIST_FOREACH (&u->tasks, struct task, by_agent, t) {
        struct framework *f = t->framework;
        bool is_gone = how == AGENT_GONE && FRAMEWORK_HAS(f->capabilities, PARTITION_AWARE);
        Mesos__V1__TaskState state = is_gone ? STATE(GONE_BY_OPERATOR) : STATE(LOST);
        Mesos__V1__TaskStatus *status = master_make_task_status(
            t, state, is_gone ? REASON(AGENT_REMOVED_BY_OPERATOR) : REASON(AGENT_REMOVED), reason);
        master_task_update(t, status, state);
        master_count_task_end(f->master, status, state);
        f->terminal[state]++;
        master_task_finish(t);
        master_framework_send_update(f, status);
    }
}

void master_unreachable_give_up(struct master *m, struct unreachable_agent *u, bool is_replaced)
{
    const char *reason = is_replaced ? AGENT_REPLACED_TEXT : AGENT_DOWN_TEXT;
    if (map_has(&m->marking_gone, u->id))
        return;
    log_info("Removing unreachable agent %s (%s): %s", u->id, u->hostname, reason);
    master_registry_forget_agent(m, u->id);
    if (is_replaced) // any other may still run its tasks
        master_note_removed(m, u->id);
    master_unreachable_end_tasks(
        m, u, AGENT_LEFT, arena_printf(m->scratch, "Agent %s removed: %s", u->hostname, reason));
    master_unreachable_remove(m, u->id);
    master_orders_review_soon(m);
}

static const char *newcomer_key(struct master *m, const char *address, const char *machine)
{
    return machine != NULL ? arena_printf(m->scratch, "%s %s", machine, address) : address;
}

// The machine's key proves that the new agent has taken the place of a former one. One with another
// host name may still run at another IP address of that machine, so it only turns unreachable.
static void stop_awaiting(const struct agent *a, const char *machine)
{
    struct master *m = a->master;
    MAP_FOREACH (&m->recovered, entry) {
        struct recovered_agent *r = entry->value;
        if (r->info->port != a->info->port)
            continue;
        if (text_is_equal(master_agent_owner(m, r->id), machine))
            master_recovered_mark_unreachable(r, "its machine has a new agent at its port");
    }
}

// The registry has no IP address of a recovered agent, and two machines may have the same host
// name. So in an open cluster such an agent still gets its time to return.
void master_absent_replace(const struct agent *a)
{
    struct master *m = a->master;
    if (m->unreachable.count + m->recovered.count == 0)
        return;
    const char *machine = master_agent_owner(m, a->id);
    const char *addresses[] = {a->pid, host_address(m, a->info->hostname, a->info->port)};
    for (size_t i = 0; i < ARRAY_COUNT(addresses); i++) {
        struct unreachable_agent *u = map_get(&m->unreachable_at, addresses[i]);
        if (u != NULL && !map_has(&m->writing, u->id) && !master_owner_is_other(m, u->id, machine))
            master_unreachable_give_up(m, u, true);
    }
    if (m->recovered.count > 0)
        map_put(&m->newcomers, newcomer_key(m, addresses[1], machine), m);
    if (machine != NULL)
        stop_awaiting(a, machine);
}

bool master_recovered_is_replaced(const struct recovered_agent *r)
{
    struct master *m = r->master;
    const char *address = host_address(m, r->info->hostname, r->info->port);
    return map_has(&m->newcomers, newcomer_key(m, address, master_agent_owner(m, r->id)));
}

// ---- forgetting ----

struct aged {
    const char *id;
    int64_t since_ns;
};

static int compare_ages(const void *left, const void *right)
{
    const struct aged *a = left, *b = right;
    return (a->since_ns > b->since_ns) - (a->since_ns < b->since_ns);
}

// Sorts the oldest first. Returns how many of them exceed the age or count limit.
static size_t choose_old(struct master *m, struct aged *aged, size_t count)
{
    const struct master_options *o = &m->options;
    if (count > 0)
        qsort(aged, count, sizeof(*aged), compare_ages);
    size_t chosen = 0;
    while (chosen < count && (count - chosen > o->registry_max_agent_count ||
                              m->now.wall - aged[chosen].since_ns > o->registry_max_agent_age_ns))
        chosen++;
    return chosen;
}

static void forget_unreachable(struct master *m)
{
    struct aged *aged = arena_calloc(m->scratch, m->unreachable.count + 1, sizeof(*aged));
    size_t count = 0;
    MAP_FOREACH (&m->unreachable, entry) {
        const struct unreachable_agent *u = entry->value;
        aged[count++] = (struct aged){u->id, u->since_ns};
    }
    count = choose_old(m, aged, count);
    for (size_t i = 0; i < count; i++) {
        // It may be reregistering, or being marked gone.
        if (map_has(&m->writing, aged[i].id) || map_has(&m->marking_gone, aged[i].id))
            continue;
        log_info("Forgetting agent %s, which was unreachable for %.0f seconds", aged[i].id,
                 (double)(m->now.wall - aged[i].since_ns) / (double)NS_PER_S);
        master_registry_forget_agent(m, aged[i].id);
        struct unreachable_agent *u = map_get(&m->unreachable, aged[i].id);
        LIST_FOREACH (&u->tasks, struct task, by_agent, t)
            master_task_report_end(t, NULL);
        master_owner_forget(m, aged[i].id);
        master_unreachable_remove(m, aged[i].id);
    }
}

static void forget_gone(struct master *m)
{
    struct aged *aged = arena_calloc(m->scratch, m->gone.count + 1, sizeof(*aged));
    size_t count = 0;
    MAP_FOREACH (&m->gone, entry)
        aged[count++] =
            (struct aged){arena_strdup(m->scratch, entry->key), *(const int64_t *)entry->value};
    count = choose_old(m, aged, count);
    for (size_t i = 0; i < count; i++) {
        log_info("Forgetting agent %s, which was marked gone %.0f seconds ago", aged[i].id,
                 (double)(m->now.wall - aged[i].since_ns) / (double)NS_PER_S);
        struct master_item item = {.key = arena_printf(m->scratch, "gone/%s", aged[i].id)};
        m->ops->apply(m->ctx, &item, 1, 0);
        mem_free(map_remove(&m->gone, aged[i].id));
    }
}

void master_forget_agents(struct timer *timer, struct instant)
{
    struct master *m = CONTAINER_OF(timer, struct master, forgetting);
    forget_unreachable(m);
    forget_gone(m);
    m->orders.aged_at = m->now.wall;
    master_orders_review_soon(m);
    if (m->unreachable.count > 0 || m->gone.count > 0)
        watch_age(m);
}
