// SPDX-License-Identifier: Apache-2.0
//
// What the checks and the marks ask of the master core's own records.

#include <stdlib.h>
#include <string.h>

#include "marathon/agents/room.h"
#include "master/records.h"
#include "masterd/views/v0.h"
#include "model/task_state.h"
#include "sim/services.h"
#include "sim/sim.h"

static const struct master *leading_core(const struct sim *sim)
{
    const struct master_host *host = master_leading(sim);
    return host != NULL ? host->core : NULL;
}

bool master_host_has_framework(const struct master_host *host, const char *id)
{
    return map_has(&host->core->frameworks, id);
}

bool master_has_framework(const struct sim *sim, const char *id)
{
    const struct master *m = leading_core(sim);
    return m != NULL && map_has(&m->frameworks, id);
}

bool master_is_settled(const struct sim *sim)
{
    const struct master *m = leading_core(sim);
    return m != NULL && m->recovered.count == 0 && m->writes.count == 0;
}

bool master_has_active_agent(const struct sim *sim, const char *id)
{
    const struct agent *a = map_get(&leading_core(sim)->agents, id);
    return a != NULL && a->active && a->channel != NULL && !a->marking;
}

size_t master_agent_count(const struct sim *sim)
{
    return leading_core(sim)->agents.count;
}

size_t master_framework_count(const struct sim *sim)
{
    return leading_core(sim)->frameworks.count;
}

size_t master_timer_count(const struct sim *sim)
{
    const struct master *m = leading_core(sim);
    return m->timers.count - timer_is_set(&m->forgetting) - timer_is_set(&m->silence.timer);
}

enum machine_state master_machine_state(const struct sim *sim, const char *hostname)
{
    const char *key = arena_printf(sim->scratch, "%s|", hostname);
    const struct machine *machine = map_get(&leading_core(sim)->maintenance_wanted->machines, key);
    if (machine == NULL)
        return MACHINE_UP;
    return machine->is_down ? MACHINE_DOWN : MACHINE_DRAINING;
}

size_t master_offer_count(const struct sim *sim)
{
    return leading_core(sim)->offers.count;
}

const char *master_lacks_resources(struct sim *sim, const struct agent_host *a)
{
    const struct master *m = leading_core(sim);
    const char *id = agent_host_id(a);
    const struct agent *agent = map_get(&m->agents, id);
    AUTO_RESOURCES struct resources *total = agent_host_total(a);
    if (!list_is_empty(&agent->operations) || agent_operation_count(a) > 0)
        return arena_printf(sim->scratch, "operations of agent %s are not acknowledged", id);
    AUTO_RESOURCES struct resources *base;
    CHECK(resources_parse(a->resources, "*", &base, NULL) == 0);
    static const char *const names[] = {"cpus", "mem", "disk"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        REQUIRE(sim, resources_scalar(total, names[i]) == resources_scalar(base, names[i]),
                "agent %s has come to another amount of %s", id, names[i]);
    bool is_whole = resources_is_equal(total, base);
    if (is_whole && resources_is_equal(total, agent->total))
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    resources_put_text(total, &text);
    if (!is_whole)
        return arena_printf(sim->scratch, "agent %s is not as it was in the beginning: %s", id,
                            text.data);
    buf_puts(&text, ", and its master believes in ");
    resources_put_text(agent->total, &text);
    return arena_printf(sim->scratch, "agent %s has %s", id, text.data);
}

size_t master_list_deactivated(const struct sim *sim, struct arena *arena, const char ***ret_ids)
{
    const struct master *m = leading_core(sim);
    size_t count = 0;
    *ret_ids = arena_calloc(arena, m->deactivations.count + 1, sizeof(**ret_ids));
    MAP_FOREACH (&m->deactivations, entry)
        (*ret_ids)[count++] = arena_strdup(arena, entry->key);
    return count;
}

static bool is_somebodys(const struct sim *sim, const char *framework_id)
{
    if (services_are(sim, framework_id))
        return true;
    for (size_t i = 0; i < sim->config.framework_count; i++)
        if (!sim->frameworks[i].is_gone && strcmp(sim->frameworks[i].id, framework_id) == 0)
            return true;
    return false;
}

void master_teardown_strangers(struct sim *sim)
{
    const struct master *m = leading_core(sim);
    struct arena *arena = arena_new(0, 0);
    const char **ids = arena_calloc(arena, m->frameworks.count + 1, sizeof(*ids));
    const struct map *removed = &master_leading(sim)->removed;
    size_t count = 0;
    MAP_FOREACH (&m->frameworks, entry) {
        if (is_somebodys(sim, entry->key))
            continue;
        REQUIRE(sim, !map_has(removed, entry->key), "framework %s was removed, and is back",
                entry->key);
        ids[count++] = arena_strdup(arena, entry->key);
    }
    for (size_t i = 0; i < count; i++) {
        mark(sim, MARK_STRANGER_REMOVED);
        master_host_teardown(master_leading(sim), ids[i]);
    }
    arena_free(arena);
}

void master_teardown_forgotten(struct sim *sim)
{
    struct master_host *host = master_leading(sim);
    size_t later = host->removed.count;
    MAP_FOREACH (&host->removed, entry) {
        if (--later < sim->config.max_completed_frameworks)
            return;
        if (map_has(&host->core->frameworks, entry->key)) {
            master_host_teardown(host, entry->key);
            return;
        }
    }
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

size_t master_list_tasks(const struct sim *sim, const char *agent_id, struct arena *arena,
                         const char ***ret)
{
    struct agent *a = map_get(&leading_core(sim)->agents, agent_id);
    size_t count = 0;
    *ret = NULL;
    if (a == NULL)
        return 0;
    LIST_FOREACH (&a->tasks, struct task, by_agent, counted) {
        (void)counted;
        count++;
    }
    *ret = arena_calloc(arena, count + 1, sizeof(**ret));
    count = 0;
    LIST_FOREACH (&a->tasks, struct task, by_agent, t)
        (*ret)[count++] =
            arena_printf(arena, "%s/%s=%s", t->framework->id, t->id, task_state_name(t->state));
    qsort(*ret, count, sizeof(**ret), compare_texts);
    return count;
}

// As /tasks?volume_ids=true has it.
static void put_task(struct json_writer *w, struct v0_texts *texts, struct arena *arena,
                     const struct task *t)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer own;
    json_begin(&own, &text);
    master_v0_put_task(&own, texts, arena, t);
    if (!resources_are_simple(t->resources)) {
        Mesos__V1__Resource **list;
        size_t count = resources_to_proto(t->resources, arena, RESOURCES_NEW_FORM, false, &list);
        text.size--; // the closing brace
        buf_puts(&text, ",\"volume_ids\":");
        json_begin(&own, &text);
        json_array_open(&own);
        for (size_t i = 0; i < count; i++)
            if (list[i]->disk != NULL && list[i]->disk->persistence != NULL)
                json_string(&own, list[i]->disk->persistence->id);
        json_array_close(&own);
        buf_putc(&text, '}');
    }
    json_raw(w, text.data, text.size);
}

struct listed_task {
    const struct task *task;
    size_t position;
};

static int compare_newest_first(const void *a, const void *b)
{
    const struct listed_task *x = a, *y = b;
    if (x->task->started != y->task->started)
        return x->task->started > y->task->started ? -1 : 1;
    return (x->position > y->position) - (x->position < y->position);
}

static void add_listed(struct buf *all, const struct task *t)
{
    const struct listed_task one = {t, all->size};
    buf_append(all, &one, sizeof(one));
}

void master_put_tasks(const struct master_host *host, const char *framework_id, struct buf *out)
{
    struct framework *f = map_get(&host->core->frameworks, framework_id);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf all = BUF_INIT;
    if (f != NULL) {
        MAP_FOREACH (&f->tasks, entry)
            add_listed(&all, entry->value);
        MAP_FOREACH (&f->unreachable, entry)
            add_listed(&all, entry->value);
        LIST_FOREACH (&f->completed_tasks, struct task, by_place, t)
            add_listed(&all, t);
    }
    struct listed_task *tasks = (void *)all.data;
    size_t count = all.size / sizeof(*tasks);
    if (count > 0)
        qsort(tasks, count, sizeof(*tasks), compare_newest_first);
    struct v0_texts *texts = v0_texts_new();
    struct json_writer w;
    json_begin(&w, out);
    json_array_open(&w);
    for (size_t i = 0; i < count; i++)
        put_task(&w, texts, arena, tasks[i].task);
    json_array_close(&w);
    v0_texts_free(texts);
}

bool master_lists_task(const struct master_host *host, const char *framework_id, const char *id)
{
    const struct framework *f =
        host->core != NULL ? map_get(&host->core->frameworks, framework_id) : NULL;
    return f != NULL && (map_has(&f->tasks, id) || map_has(&f->completed_by_id, id));
}

void master_put_agents(const struct master_host *host, struct buf *out)
{
    struct v0_texts *texts = v0_texts_new();
    struct json_writer w;
    json_begin(&w, out);
    json_array_open(&w);
    MAP_FOREACH (&host->core->agents, entry) {
        json_object_open(&w);
        master_v0_put_agent_members(&w, texts, entry->value, true);
        json_object_close(&w);
    }
    json_array_close(&w);
    v0_texts_free(texts);
}

// For v0.c. No simulated framework has a driver.
const char *master_driver_address(const struct framework *f)
{
    (void)f;
    return NULL;
}

static void put_node(struct json_writer *w, struct v0_texts *texts, const struct agent *a,
                     const char *without)
{
    const struct agent_use *use = without != NULL ? map_get(&a->uses, without) : NULL;
    AUTO_RESOURCES struct resources *used = resources_copy(a->used);
    if (use != NULL)
        resources_subtract_available(used, use->used);
    master_v0_put_brief_agent(w, texts, a, used, !list_is_empty(&a->tasks));
}

void master_put_nodes(const struct master_host *host, const char *without, struct buf *out)
{
    struct v0_texts *texts = v0_texts_new();
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    JSON_KEY(&w, "slaves");
    json_array_open(&w);
    MAP_FOREACH (&host->core->agents, entry)
        put_node(&w, texts, entry->value, without);
    json_array_close(&w);
    JSON_KEY(&w, "recovered_slaves");
    json_array_open(&w);
    MAP_FOREACH (&host->core->recovered, entry)
        master_v0_put_recovered_agent(&w, entry->value);
    json_array_close(&w);
    JSON_KEY(&w, "unreachable_slaves");
    json_array_open(&w);
    MAP_FOREACH (&host->core->unreachable, entry)
        master_v0_put_unreachable_agent(&w, host->core, entry->value);
    json_array_close(&w);
    if (without != NULL)
        JSON_KEY_STRING(&w, "without_framework", without);
    json_object_close(&w);
    v0_texts_free(texts);
}

void master_fill_room(const struct master_host *host, struct room *room)
{
    const struct map *agents = &host->core->agents;
    room->agents = arena_calloc(room->arena, agents->count + 1, sizeof(*room->agents));
    room->closed = arena_calloc(room->arena, agents->count + 1, sizeof(*room->closed));
    MAP_FOREACH (agents, entry) {
        const struct agent *a = entry->value;
        if (map_has(&host->core->deactivations, a->id))
            room->closed[room->closed_count++] = arena_strdup(room->arena, a->id);
        else if (a->active)
            room->agents[room->agent_count++].id = arena_strdup(room->arena, a->id);
    }
}

size_t master_count_agents_with(const struct sim *sim, int64_t cpus)
{
    const struct master *m = leading_core(sim);
    size_t count = 0;
    if (m == NULL)
        return 0;
    MAP_FOREACH (&m->agents, entry) {
        const struct agent *a = entry->value;
        AUTO_RESOURCES struct resources *total = resources_unreserved(a->total);
        AUTO_RESOURCES struct resources *used = resources_unreserved(a->used);
        count += resources_scalar(total, "cpus") - resources_scalar(used, "cpus") >= cpus;
    }
    return count;
}

void master_count_marks(struct master_host *host)
{
    struct sim *sim = host->sim;
    MAP_FOREACH (&host->core->frameworks, entry) {
        if (((const struct framework *)entry->value)->recovered)
            mark(sim, MARK_FRAMEWORK_RECOVERED);
    }
    static const struct {
        enum counter counter;
        enum mark mark;
    } rows[] = {
        {COUNT_SLAVE_UNREACHABLE_COMPLETED, MARK_AGENT_UNREACHABLE},
        {COUNT_RECOVERY_SLAVE_REMOVALS, MARK_RECOVERED_AGENT_GIVEN_UP},
        {COUNT_SLAVE_REREGISTRATIONS, MARK_AGENT_RECOVERED},
        {COUNT_SLAVE_REMOVALS_REGISTERED, MARK_AGENT_REPLACED},
        {COUNT_VALID_EXECUTOR_TO_FRAMEWORK, MARK_MESSAGE_TO_FRAMEWORK},
        {COUNT_VALID_FRAMEWORK_TO_EXECUTOR, MARK_MESSAGE_TO_EXECUTOR},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        sim->marks[rows[i].mark] += host->core->counters[rows[i].counter];
}

void master_put_books(const struct sim *sim, struct buf *out)
{
    const struct master *m = leading_core(sim);
    if (m == NULL)
        return;
    MAP_FOREACH (&m->agents, entry) {
        struct agent *a = entry->value;
        buf_printf(out, "\n  agent %s (%s): used ", a->id, a->active ? "active" : "inactive");
        resources_put_text(a->used, out);
        buf_puts(out, "; offered ");
        resources_put_text(a->offered, out);
        LIST_FOREACH (&a->executors, struct executor, by_agent, e)
            buf_printf(out, "\n    executor %s of %s", e->id, e->framework->id);
        LIST_FOREACH (&a->tasks, struct task, by_agent, t)
            buf_printf(out, "\n    task %s of %s: %s", t->id, t->framework->id,
                       task_state_name(t->state));
        LIST_FOREACH (&a->offers, struct offer, by_agent, o)
            buf_printf(out, "\n    offer %s to %s", o->id, o->framework->id);
    }
}
