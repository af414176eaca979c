// SPDX-License-Identifier: Apache-2.0
//
// A framework with very many tasks. What is asked of the master here takes a moment when its cost
// grows with what is asked about, and many minutes when each part of it looks at all tasks.

#include <stdio.h>
#include <string.h>

#include "masterd/views/v0.h"
#include "masterd/views/walk.h"
#include "world.h"

enum {
    TASKS = 200000,  // of the framework, in all
    AT_ONCE = 10000, // in one call
    AGENTS = TASKS / AT_ONCE,
};

struct large {
    struct world w;
    struct stream s;
    struct end ends[AGENTS];
    struct arena *arena; // of a message
};

static void begin(struct large *l)
{
    struct master_options options;
    master_options_init(&options);
    options.max_completed_tasks_per_framework = TASKS;
    options.max_unreachable_tasks_per_framework = TASKS;
    world_begin(&l->w, &options);
    l->w.is_large = true;
    l->arena = arena_new(0, 0);
    stream_subscribe(&l->w, &l->s,
                     "{\"framework_info\":{\"user\":\"u\",\"name\":\"f\",\"capabilities\":[{"
                     "\"type\":\"PARTITION_AWARE\"}]}}");
}

static void end(struct large *l)
{
    arena_free(l->arena);
    world_end(&l->w);
    mem_free(l);
}

static const char *task_id(struct large *l, size_t number)
{
    return arena_printf(l->arena, "task-%zu", number);
}

// `operation` is that of the ACCEPT.
static void accept_on(struct large *l, size_t agent, const struct buf *operation)
{
    struct agent *a = map_get(&l->w.master->agents, l->ends[agent].agent_id);
    while (list_is_empty(&a->offers))
        world_pass(&l->w, 1);
    const struct offer *offer = LIST_ENTRY(a->offers.next, struct offer, by_agent);
    AUTO_BUF struct buf json = BUF_INIT;
    buf_printf(&json,
               "{\"framework_id\":{\"value\":\"%s\"},\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":"
               "[{\"value\":\"%s\"}],\"operations\":[%s],\"filters\":{\"refuse_seconds\":0}}}",
               l->s.framework_id, offer->id, operation->data);
    ProtobufCMessage *call;
    struct error err;
    int r = wire_json_decode(&mesos__v1__scheduler__call__descriptor, l->arena, json.data,
                             json.size, &call, &err);
    if (r < 0)
        fail_msg("%s", err.text);
    int status =
        master_call(l->w.master, (Mesos__V1__Scheduler__Call *)call, l->s.id, l, l->w.now, &err);
    assert_int_equal(status, 202);
    arena_reset(l->arena);
    world_settle(&l->w);
}

static void put_tasks(struct large *l, struct buf *out, size_t agent, size_t first, size_t count)
{
    const char *amounts = amount(&l->w, "cpus:0.01;mem:1");
    for (size_t i = 0; i < count; i++)
        buf_printf(out,
                   "%s{\"name\":\"t\",\"task_id\":{\"value\":\"task-%zu\"},\"agent_id\":{\"value\":"
                   "\"%s\"},\"resources\":%s,\"command\":{\"value\":\"true\"}}",
                   i > 0 ? "," : "", first + i, l->ends[agent].agent_id, amounts);
}

// All tasks, an agent and a call for each ten thousand.
static void launch_all(struct large *l)
{
    for (size_t agent = 0; agent < AGENTS; agent++) {
        char host[16];
        snprintf(host, sizeof(host), "%zu", agent);
        end_register(&l->w, &l->ends[agent], host, "cpus:1000;mem:100000;disk:100000");
        AUTO_BUF struct buf operation = BUF_INIT;
        buf_puts(&operation, "{\"type\":\"LAUNCH\",\"launch\":{\"task_infos\":[");
        put_tasks(l, &operation, agent, agent * AT_ONCE, AT_ONCE);
        buf_puts(&operation, "]}}");
        accept_on(l, agent, &operation);
    }
    assert_int_equal(l->w.launches, TASKS);
}

// As its agent says it, without wanting to have it acknowledged.
static void finish(struct large *l, size_t number)
{
    Mesos__V1__TaskID id = MESOS__V1__TASK_ID__INIT;
    id.value = (char *)(uintptr_t)task_id(l, number);
    struct end *e = &l->ends[number / AT_ONCE];
    Mesos__V1__AgentID agent_id = MESOS__V1__AGENT_ID__INIT;
    agent_id.value = e->agent_id;
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    status.task_id = &id;
    status.agent_id = &agent_id;
    status.state = MESOS__V1__TASK_STATE__TASK_FINISHED;
    Mesos__V1__FrameworkID framework_id = MESOS__V1__FRAMEWORK_ID__INIT;
    framework_id.value = l->s.framework_id;
    Meseta__Link__ToMaster__StatusUpdate update = MESETA__LINK__TO_MASTER__STATUS_UPDATE__INIT;
    update.framework_id = &framework_id;
    update.status = &status;
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    message.type = MESETA__LINK__TO_MASTER__TYPE__STATUS_UPDATE;
    message.status_update = &update;
    master_agent_message(l->w.master, &e->base, &message, l->w.now);
    arena_reset(l->arena);
}

static struct framework *framework_of(struct large *l)
{
    return map_get(&l->w.master->frameworks, l->s.framework_id);
}

// ---- walks ----

static void count_record(void *ctx, enum master_record kind, void *record)
{
    (void)record;
    assert_int_equal(kind, RECORD_TASK);
    ++*(size_t *)ctx;
}

static struct master_walk *walk;

static void before_change(struct world *w, enum master_record kind, void *record)
{
    (void)w;
    master_walk_before_change(walk, kind, record);
}

// Each piece of a walk begins where the last one ended, also while tasks end and old ones go.
static void test_walk(void **state)
{
    (void)state;
    struct large *l = mem_zalloc(sizeof(*l));
    begin(l);
    launch_all(l);
    for (size_t i = 0; i < TASKS / 2; i++)
        finish(l, i);
    l->w.master->options.max_completed_tasks_per_framework = TASKS / 2;
    assert_int_equal(framework_of(l)->completed_count, TASKS / 2);
    l->w.before_change = before_change;
    size_t found = 0, steps = 0;
    walk = master_walk_new(l->w.master, 1u << RECORD_TASK, NULL, count_record, &found);
    for (; !master_walk_step(walk); steps++)
        if (steps % 10 == 0 && steps / 10 < TASKS / 4)
            finish(l, TASKS / 2 + steps / 10);
    walk = master_walk_free(walk);
    assert_int_equal(found, TASKS);
    assert_true(steps > TASKS / 100);
    end(l);
}

// ---- tasks that return, and groups ----

// What the agent's tasks are in the books, as the agent says it.
static Meseta__Link__FrameworkOnAgent *list_tasks(struct large *l, const struct agent *a)
{
    Meseta__Link__FrameworkOnAgent *on_agent =
        WIRE_NEW(l->arena, Meseta__Link__FrameworkOnAgent, meseta__link__framework_on_agent);
    on_agent->info = WIRE_COPY(l->arena, Mesos__V1__FrameworkInfo, framework_of(l)->info);
    on_agent->tasks = arena_calloc(l->arena, AT_ONCE, sizeof(*on_agent->tasks));
    LIST_FOREACH (&((struct agent *)(uintptr_t)a)->tasks, struct task, by_agent, t)
        on_agent->tasks[on_agent->n_tasks++] =
            WIRE_COPY(l->arena, Mesos__V1__Task, master_v0_task(l->arena, t));
    return on_agent;
}

// The link breaks, so that all tasks are lost: they are among the completed ones. Then the agent is
// back with them.
static void break_and_return(struct large *l, struct end *e)
{
    const struct agent *a = map_get(&l->w.master->agents, e->agent_id);
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    Meseta__Link__ToMaster__Reregister reregister = MESETA__LINK__TO_MASTER__REREGISTER__INIT;
    Meseta__Link__AgentDescription description = MESETA__LINK__AGENT_DESCRIPTION__INIT;
    Meseta__Link__FrameworkOnAgent *on_agent = list_tasks(l, a);
    description.info = WIRE_COPY(l->arena, Mesos__V1__AgentInfo, a->info);
    description.version = arena_strdup(l->arena, a->version);
    description.pid = arena_strdup(l->arena, a->pid);
    reregister.agent = &description;
    reregister.frameworks = &on_agent;
    reregister.n_frameworks = 1;
    message.type = MESETA__LINK__TO_MASTER__TYPE__REREGISTER;
    message.reregister = &reregister;
    end_break(&l->w, e);
    assert_int_equal(on_agent->n_tasks, AT_ONCE);
    assert_true(list_is_empty(&a->tasks));
    *e = (struct end){0};
    master_agent_message(l->w.master, &e->base, &message, l->w.now);
    world_settle(&l->w);
    arena_reset(l->arena);
}

// Each of them finds its own record among all that ended.
static void test_return(void **state)
{
    (void)state;
    struct large *l = mem_zalloc(sizeof(*l));
    begin(l);
    launch_all(l);
    for (size_t i = 0; i < TASKS / 2; i++)
        finish(l, i);
    for (size_t agent = AGENTS / 2; agent < AGENTS; agent++)
        break_and_return(l, &l->ends[agent]);
    assert_int_equal(framework_of(l)->tasks.count, TASKS / 2);
    assert_int_equal(framework_of(l)->completed_count, TASKS / 2);
    end(l);
}

static void launch_group(struct large *l, size_t number, const char *more)
{
    AUTO_BUF struct buf operation = BUF_INIT;
    buf_printf(&operation,
               "{\"type\":\"LAUNCH_GROUP\",\"launch_group\":{\"executor\":{\"executor_id\":"
               "{\"value\":\"pod\"},\"framework_id\":{\"value\":\"%s\"},\"type\":\"DEFAULT\","
               "\"resources\":%s},\"task_group\":{\"tasks\":[{\"name\":\"t\",\"task_id\":"
               "{\"value\":\"task-%zu\"},\"agent_id\":{\"value\":\"%s\"},\"resources\":%s,"
               "\"command\":{\"value\":\"true\"}%s}]}}}",
               l->s.framework_id, amount(&l->w, "cpus:0.1;mem:32;disk:1"), number,
               l->ends[0].agent_id, amount(&l->w, "cpus:0.01;mem:1"), more);
    accept_on(l, 0, &operation);
}

// A group for an executor that runs is checked against its tasks, not against all.
static void test_groups(void **state)
{
    (void)state;
    enum { GROUPS = 2000 };
    static const char own_cgroups[] =
        ",\"container\":{\"type\":\"MESOS\",\"linux_info\":{\"share_cgroups\":false}}";
    struct large *l = mem_zalloc(sizeof(*l));
    begin(l);
    launch_all(l);
    for (size_t i = 0; i < GROUPS; i++)
        launch_group(l, TASKS + i, "");
    assert_int_equal(l->w.launches, TASKS + GROUPS);
    launch_group(l, TASKS + GROUPS, own_cgroups);
    assert_int_equal(l->w.launches, TASKS + GROUPS); // it does not belong there
    end(l);
}

// ---- removal ----

static size_t booked_tasks(const struct master *m)
{
    size_t count = 0;
    MAP_FOREACH (&m->agents, entry) {
        LIST_FOREACH (&((struct agent *)entry->value)->tasks, struct task, by_agent, t)
            count += t->agent != NULL;
    }
    return count;
}

// The framework is gone at once. Its tasks leave the books in pieces, and its record, when others
// have ended since, too: none of them has more than so many.
static void test_removal(void **state)
{
    (void)state;
    enum { PIECE_MAX = TASKS / 50 };
    struct large *l = mem_zalloc(sizeof(*l));
    begin(l);
    struct master *m = l->w.master;
    m->options.max_completed_frameworks = 0;
    launch_all(l);
    for (size_t i = 0; i < TASKS / 2; i++)
        finish(l, i);
    struct framework *f = framework_of(l);
    assert_int_equal(master_teardown(m, l->s.framework_id, NULL, l->w.now, NULL), 200);
    assert_true(l->s.closed && m->frameworks.count == 0);
    assert_int_equal(master_teardown(m, l->s.framework_id, NULL, l->w.now, NULL), 400);
    size_t pieces = 0;
    for (size_t before = TASKS / 2, after; before > 0; before = after, pieces++) {
        after = booked_tasks(m);
        assert_in_range(before - after, 1, PIECE_MAX);
        l->w.now.mono = master_next(m);
        master_step(m, l->w.now);
    }
    for (size_t before = f->completed_count;; before = f->completed_count) {
        l->w.now.mono = master_next(m);
        master_step(m, l->w.now);
        pieces++;
        if (m->completed_count == 0)
            break; // it is freed
        assert_in_range(before - f->completed_count, 1, PIECE_MAX);
    }
    assert_true(pieces >= TASKS / PIECE_MAX);
    MAP_FOREACH (&m->agents, entry)
        assert_true(resources_is_empty(((struct agent *)entry->value)->used));
    end(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_walk),
        cmocka_unit_test(test_return),
        cmocka_unit_test(test_groups),
        cmocka_unit_test(test_removal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
