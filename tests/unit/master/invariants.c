// SPDX-License-Identifier: Apache-2.0

#include "invariants.h"

#include <string.h>

#include "master/internal.h"

static void check_report_size(struct agent *a)
{
    size_t size = 0;
    LIST_FOREACH (&a->tasks, struct task, by_agent, t)
        size += master_task_report_size(t->name, t->details_size);
    LIST_FOREACH (&a->executors, struct executor, by_agent, e)
        size += e->info->size;
    MAP_FOREACH (&a->uses, entry)
        size += ((const struct agent_use *)entry->value)->info_size;
    CHECK(size == a->report_size);
}

// An agent's sums must equal what its tasks, executors and offers hold.
static void check_agent(const struct agent *a)
{
    AUTO_RESOURCES struct resources *used = resources_new();
    LIST_FOREACH (&((struct agent *)a)->tasks, struct task, by_agent, t) {
        CHECK(t->magic == TASK_MAGIC && t->agent == a && t->place == TASK_ON_AGENT);
        CHECK(map_get(&t->framework->tasks, t->id) == t);
        if (t->holds)
            resources_add(used, t->resources);
    }
    LIST_FOREACH (&((struct agent *)a)->executors, struct executor, by_agent, e)
        resources_add(used, e->resources);
    CHECK(resources_is_equal(used, a->used));
    check_report_size((struct agent *)a);
    AUTO_RESOURCES struct resources *offered = resources_new();
    LIST_FOREACH (&((struct agent *)a)->offers, struct offer, by_agent, o)
        resources_add(offered, o->resources);
    CHECK(resources_is_equal(offered, a->offered));
    resources_add(used, offered);
    resources_unallocate(used);
    CHECK(a->unsettled || resources_covers(a->total, used));
    LIST_FOREACH (&((struct agent *)a)->operations, struct operation, by_agent, o) {
        CHECK(o->magic == OPERATION_MAGIC && o->agent == a);
        CHECK(map_get(&a->master->operations, o->uuid_text) == o);
        CHECK(o->framework == NULL || strcmp(o->framework->id, o->framework_id) == 0);
    }
    CHECK(a->channel != NULL || !a->active);
    CHECK(a->active || list_is_empty(&((struct agent *)a)->offers));
    CHECK(a->silence == SILENCE_PRESUMED_DEAD
              ? !a->active
              : a->active ==
                    (a->channel != NULL && a->obstacle == NULL && !master_agent_is_deactivated(a)));
    CHECK(!map_has(&a->master->gone, a->id));
}

// Compares only scalars, since a framework's sums have nothing else.
static void check_sum(const struct resources *sum, const struct resources *booked)
{
    struct arena *arena = arena_new(512, 0);
    const struct resources *both[] = {sum, booked};
    for (size_t i = 0; i < ARRAY_COUNT(both); i++) {
        const char **names;
        size_t count = resources_scalar_names(both[i], arena, &names);
        for (size_t k = 0; k < count; k++)
            CHECK(resources_scalar(sum, names[k]) == resources_scalar(booked, names[k]));
    }
    arena_free(arena);
}

// Each operation is in one agent's list and at most one framework's, and the counts agree.
static void check_operations(const struct master *m)
{
    size_t on_agents = 0, with_framework = 0, in_frameworks = 0, pending = 0, counted = 0;
    MAP_FOREACH (&m->agents, entry) {
        LIST_FOREACH (&((struct agent *)entry->value)->operations, struct operation, by_agent, o) {
            on_agents++;
            with_framework += o->framework != NULL;
            pending += !operation_state_is_terminal(o->state);
        }
    }
    MAP_FOREACH (&m->frameworks, entry) {
        struct framework *f = entry->value;
        LIST_FOREACH (&f->operations, struct operation, by_framework, o) {
            CHECK(o->framework == f);
            in_frameworks++;
        }
        MAP_FOREACH (&f->operation_ids, id)
            CHECK(((struct operation *)id->value)->framework == f);
    }
    for (size_t type = 0; type < OPERATION_TYPE_COUNT; type++) {
        for (size_t state = 0; state < OPERATION_STATE_COUNT; state++)
            if (!operation_state_is_terminal((Mesos__V1__OperationState)state))
                counted += m->operation_states[type][state];
    }
    CHECK(on_agents == m->operations.count && with_framework == in_frameworks);
    CHECK(pending == counted);
}

static void check_maintenance(const struct master *m)
{
    size_t unavailable = 0;
    MAP_FOREACH (&m->agents, entry) {
        const struct agent *a = entry->value;
        const struct machine *machine = master_agent_machine(a);
        CHECK((machine != NULL) == !list_is_empty(&((struct agent *)a)->unavailable));
        CHECK(machine == NULL || !machine->is_down);
        unavailable += machine != NULL;
    }
    LIST_FOREACH (&((struct master *)m)->unavailable, struct agent, unavailable, a) {
        CHECK(a->magic == AGENT_MAGIC);
        unavailable--;
    }
    CHECK(unavailable == 0);
    MAP_FOREACH (&m->inverse_offers, entry) {
        const struct inverse *i = entry->value;
        const struct framework *f = master_framework(m, i->framework_id);
        CHECK(strcmp(i->offer_id, entry->key) == 0);
        CHECK(f != NULL && f->subscriber != NULL && i->agent->active);
        CHECK(map_get(&i->agent->inverse, f->id) == i);
    }
}

void master_check(const struct master *m)
{
    check_maintenance(m);
    MAP_FOREACH (&m->agents, entry)
        check_agent(entry->value);
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        CHECK(f->magic == FRAMEWORK_MAGIC && !f->completed);
        CHECK(f->subscriber == NULL || f->subscriber->framework == f);
        CHECK(f->subscriber != NULL || list_is_empty(&((struct framework *)f)->offers));
        AUTO_RESOURCES struct resources *used = resources_new();
        size_t states[TASK_STATE_COUNT] = {0};
        MAP_FOREACH (&f->tasks, task_entry) {
            const struct task *t = task_entry->value;
            CHECK(t->framework == f && t->agent != NULL);
            states[t->state]++;
            if (t->holds)
                resources_add(used, t->resources);
        }
        MAP_FOREACH (&f->unreachable, task_entry) {
            const struct task *t = task_entry->value;
            CHECK(map_has(&m->unreachable, t->agent_id));
            states[t->state]++;
        }
        CHECK(memcmp(states, f->states, sizeof(states)) == 0);
        LIST_FOREACH (&((struct framework *)f)->completed_tasks, struct task, by_place, t)
            CHECK(map_has(&f->completed_by_id, t->id));
        LIST_FOREACH (&((struct framework *)f)->uses, struct agent_use, by_framework, use)
            CHECK(map_get(&use->agent->uses, f->id) == use);
        LIST_FOREACH (&((struct framework *)f)->executors, struct executor, by_framework, e)
            resources_add(used, e->resources);
        check_sum(used, f->used);
        CHECK(f->completed_count <= m->options.max_completed_tasks_per_framework);
    }
    CHECK(m->completed_count <= m->options.max_completed_frameworks ||
          timer_is_set(&m->clearing_turn));
    check_operations(m);
}
