// SPDX-License-Identifier: Apache-2.0

#include "comeback.h"

#include <stdio.h>

#include "base/prng.h"
#include "copies.h"
#include "stories.h"

#define VOLUME                                                                                     \
    ",'container':{'type':'MESOS','volumes':[{'containerPath':'data','mode':'RW',"                 \
    "'persistent':{'size':10}}]}"
#define SMALL "'cmd':'x','cpus':0.01,'mem':32"
#define RETRY ",'restart':{'policy':'ON_FAILURE','retries':2}"
#define EXPECT(c, condition, ...)                                                                  \
    do {                                                                                           \
        if (!(condition))                                                                          \
            complain((c), FORMAT(&(c)->s.w, __VA_ARGS__));                                         \
    } while (0)

enum { APPS = 4, DB = 2, TIMEOUT_S = 20 };

enum way { ON_BACKUP, ON_PLAIN_COPY, WITHOUT_STATE, WAYS };

static const struct {
    const char *id, *rest;
} apps[APPS] = {{"/web", ""}, {"/api", ""}, {"/db", VOLUME}, {"/log", VOLUME}};

struct comeback {
    struct story s;
    uint64_t seed;
    struct prng prng;
    enum way way;
    struct buf told;     // what has happened, for a failure
    size_t checked;      // tasks
    struct map volumes;  // id of one that a task has had -> that task
    struct map deleted;  // ids of those whose app a user has deleted
    int64_t last_number; // of an element
    unsigned last_command;
};

static unsigned draw(struct comeback *c, size_t bound)
{
    return (unsigned)prng_below(&c->prng, bound);
}

static void complain(struct comeback *c, const char *text)
{
    fputs(c->told.data, stdout);
    fail_msg("seed %llu: %s", (unsigned long long)c->seed, text);
}

static int ask(struct comeback *c, const char *method, const char *path, const char *body)
{
    int status = world_ask(&c->s.w, method, path, requote(&c->s.w, body));
    buf_printf(&c->told, "%s %s %.120s: %d\n", method, path, body, status);
    EXPECT(c, status / 100 == 2 || status == 404, "it answers %s", c->s.w.answer.body.data);
    return status;
}

// ---- what always holds ----

// Returns the app's index, or APPS for the task of a run or a job.
static size_t app_of(const struct world_task *task)
{
    size_t app = 0;
    while (app < APPS && strcmp(task->app, apps[app].id + 1) != 0)
        app++;
    return app;
}

static void put_volumes(Mesos__V1__Resource *const *all, size_t count, struct map *out, void *value)
{
    for (size_t i = 0; i < count; i++)
        if (all[i]->disk != NULL && all[i]->disk->persistence != NULL)
            map_put(out, all[i]->disk->persistence->id, value);
}

static void check_launch(struct comeback *c, struct world_task *task)
{
    size_t size = (size_t)(strrchr(task->id, '.') - task->id) + 1;
    buf_printf(&c->told, "  %s starts on a%u\n", task->id, task->agent);
    put_volumes(task->info->resources, task->info->n_resources, &c->volumes, task);
    for (const struct world_task *other = c->s.w.tasks; other < task; other++)
        EXPECT(c, other->is_over || strcmp(other->id, task->id) != 0,
               "%s is launched, and a task with that id runs", task->id);
    if (app_of(task) < APPS)
        return;
    for (const struct world_task *other = c->s.w.tasks; other < task; other++)
        if (strncmp(other->id, task->id, size) == 0)
            EXPECT(c, other->state == TASK(FAILED), "%s is launched, though %s has not failed",
                   task->id, other->id);
}

static void check_volumes(struct comeback *c)
{
    struct world *w = &c->s.w;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map there = MAP_INIT;
    for (size_t i = 0; i < w->agent_count; i++) {
        Mesos__V1__Resource **all;
        size_t count = resources_to_proto(w->agents[i].left, arena, RESOURCES_OLD_FORM, true, &all);
        put_volumes(all, count, &there, c);
    }
    for (size_t i = 0; i < w->task_count; i++)
        if (!w->tasks[i].is_over)
            put_volumes(w->tasks[i].info->resources, w->tasks[i].info->n_resources, &there, c);
    MAP_FOREACH (&c->volumes, entry)
        EXPECT(c, map_has(&there, entry->key) || map_has(&c->deleted, entry->key),
               "the volume %s is destroyed, and nobody has asked for that", entry->key);
    map_free(&there);
}

static void pass(struct comeback *c, unsigned seconds)
{
    story_pass(&c->s, seconds);
    for (; c->checked < c->s.w.task_count; c->checked++)
        check_launch(c, &c->s.w.tasks[c->checked]);
    check_volumes(c);
    buf_printf(&c->told, "%u s have passed\n", seconds);
}

// ---- users ----

static void define(struct comeback *c, size_t app)
{
    struct world *w = &c->s.w;
    const char *strategy = FORMAT(
        w, ",'upgradeStrategy':{'timeoutSeconds':%d%s}", TIMEOUT_S,
        apps[app].rest[0] != '\0' ? ",'minimumHealthCapacity':0.5,'maximumOverCapacity':0" : "");
    unsigned count = 1 + draw(c, 3);
    c->last_command += draw(c, 2);
    ask(c, "PUT", FORMAT(w, "/v2/apps%s?force=true", apps[app].id),
        FORMAT(w, "{'instances':%u,'cmd':'x%u','cpus':0.01,'mem':32,'backoffSeconds':0%s%s}", count,
               c->last_command, apps[app].rest, draw(c, 2) == 0 ? strategy : ""));
}

static void delete_app(struct comeback *c, size_t app)
{
    ask(c, "DELETE", FORMAT(&c->s.w, "/v2/apps%s", apps[app].id), "");
    MAP_FOREACH (&c->volumes, entry)
        if (app_of(entry->value) == app)
            map_put(&c->deleted, entry->key, c);
}

static void submit(struct comeback *c)
{
    unsigned count = 1 + draw(c, 4);
    // A lost state leaves no trace of elements that have not started.
    unsigned most = c->way == WITHOUT_STATE ? count : 1 + draw(c, count);
    ask(c, "POST", "/v1/runs",
        FORMAT(&c->s.w, "{'array':'1-%u','maxRunning':%u,'run':{" SMALL "%s}}", count, most,
               draw(c, 2) == 0 ? RETRY : ""));
    int64_t number = json_tree_integer(c->s.w.json, "number");
    EXPECT(c, number > c->last_number, "the number %lld is given, and %lld was before",
           (long long)number, (long long)c->last_number);
    c->last_number = number + count - 1;
    pass(c, 1);
}

static void end_task(struct comeback *c, bool spares_apps)
{
    struct world *w = &c->s.w;
    size_t count = world_count(w, NULL);
    struct world_task *task = count > 0 ? world_task(w, NULL, draw(c, count)) : NULL;
    if (task == NULL || (spares_apps && app_of(task) < APPS))
        return;
    bool is_done = app_of(task) == APPS && draw(c, 3) != 0;
    buf_printf(&c->told, "  %s %s\n", task->id, is_done ? "finishes" : "fails");
    world_end_task(w, task, is_done ? TASK(FINISHED) : TASK(FAILED));
}

static void restart(struct comeback *c)
{
    buf_puts(&c->told, "the service restarts\n");
    world_store(&c->s.w);
    story_restart(&c->s);
}

static void act(struct comeback *c, unsigned count)
{
    for (; count > 0; count--) {
        unsigned choice = draw(c, 16);
        if (choice < 5)
            define(c, draw(c, APPS));
        else if (choice < 6)
            delete_app(c, draw(c, APPS));
        else if (choice < 8)
            submit(c);
        else if (choice < 9)
            ask(c, "POST", "/v1/jobs/chore/runs", "");
        else if (choice < 10)
            restart(c);
        else
            end_task(c, false);
        if (draw(c, 4) == 0)
            world_turn(&c->s.w, draw(c, 4));
        pass(c, draw(c, 3));
    }
}

// ---- coming back ----

static void check_shown(struct comeback *c, const struct world_task *task)
{
    struct world *w = &c->s.w;
    bool is_defined = world_ask(w, "GET", FORMAT(w, "/v2/apps/%s", task->app), NULL) == 200;
    if (!is_defined)
        world_get(w, "/v2/apps");
    const char *text = w->answer.body.data; // a warning names only the first few
    EXPECT(c, strstr(text, task->id) != NULL || strstr(text, "are orphaned") != NULL,
           "%s runs, and is not shown", task->id);
}

// Returns which tasks run, and are not about to be killed.
static bool *find_good(struct comeback *c)
{
    struct world *w = &c->s.w;
    bool *is_good = arena_calloc(w->arena, STORY_TASKS_MAX, sizeof(*is_good));
    for (size_t i = 0; i < w->task_count; i++)
        is_good[i] = !w->tasks[i].is_over && !w->tasks[i].is_killed;
    return is_good;
}

static void check_good(struct comeback *c, const bool *is_good, bool with_apps)
{
    for (size_t i = 0; i < c->s.w.task_count; i++) {
        const struct world_task *task = &c->s.w.tasks[i];
        if (is_good[i] && (with_apps || app_of(task) == APPS))
            EXPECT(c, !task->is_killed, "the good task %s is killed", task->id);
        if (!task->is_over && app_of(task) < APPS)
            check_shown(c, task);
    }
}

static void go_on(struct comeback *c)
{
    submit(c);
    for (int round = 0; round < 6; round++) {
        end_task(c, true);
        if (draw(c, 6) == 0)
            restart(c);
        pass(c, 1 + draw(c, 8));
    }
}

// Deletes the app, whose tasks take their time to end. Returns whether it has any.
static bool begin_deletion(struct comeback *c, size_t app)
{
    struct world *w = &c->s.w;
    pass(c, 2);
    if (world_count(w, apps[app].id) == 0)
        return false;
    w->ends_slowly = true;
    ask(c, "DELETE", FORMAT(w, "/v2/apps%s?force=true", apps[app].id), "");
    return true;
}

static void take_deletion_back(struct comeback *c, size_t app)
{
    struct world *w = &c->s.w;
    pass(c, 1);
    define(c, app);
    w->ends_slowly = false;
    for (size_t i = 0; i < w->task_count; i++)
        if (w->tasks[i].is_killed && !w->tasks[i].is_over)
            world_end_task(w, &w->tasks[i], TASK(KILLED));
    pass(c, 1);
}

static void come_back_on_copy(struct comeback *c)
{
    struct world *w = &c->s.w;
    bool is_deleting = c->way == ON_BACKUP && c->seed % 4 == 3 && begin_deletion(c, DB);
    world_store(w);
    story_save(&c->s);
    // The copy may be from the middle of a removal or of a scaling down, which a user has asked
    // for.
    bool was_calm = marathon_count(w->core).deployments == 0;
    buf_puts(&c->told, "the state is saved\n");
    if (is_deleting)
        take_deletion_back(c, DB);
    act(c, draw(c, 12));
    pass(c, 2);
    skip_time(w, 60); // a restore takes its time
    pass(c, 1);
    const bool *is_good = find_good(c);
    // A plain copy shows only by the master's list.
    c->s.forgotten = c->way == ON_BACKUP ? draw(c, w->task_count + 1) : 0;
    buf_printf(&c->told, "the copy is put back; the master has forgotten %zu\n", c->s.forgotten);
    story_restore(&c->s);
    go_on(c);
    check_good(c, is_good, was_calm);
}

static void come_back_without_state(struct comeback *c)
{
    struct world *w = &c->s.w;
    size_t counts[APPS];
    pass(c, 10);
    world_get(w, "/v2/groups");
    const char *saved = arena_strdup(w->arena, w->answer.body.data);
    for (size_t app = 0; app < APPS; app++)
        counts[app] = world_count(w, apps[app].id);
    const bool *is_good = find_good(c);
    size_t volumes = c->volumes.count;
    buf_puts(&c->told, "the state is lost\n");
    story_lose_state(&c->s);
    pass(c, draw(c, 5));
    check_good(c, is_good, true);
    w->holds_tasks = draw(c, 2) == 0; // the apps are late
    buf_printf(&c->told, "the definitions come back%s\n", w->holds_tasks ? ", and are late" : "");
    EXPECT(c, world_ask(w, "PUT", "/v2/groups", saved) == 200, "it answers %s",
           w->answer.body.data);
    pass(c, w->holds_tasks ? TIMEOUT_S + 5 : 0);
    w->holds_tasks = false;
    go_on(c);
    check_good(c, is_good, false);
    for (size_t app = 0; app < APPS; app++)
        EXPECT(c, world_count(w, apps[app].id) == counts[app], "%s has %zu tasks, and had %zu",
               apps[app].id, world_count(w, apps[app].id), counts[app]);
    EXPECT(c, c->volumes.count == volumes, "an app has got an empty volume in place of its own");
}

void comeback_play(uint64_t seed)
{
    struct comeback c = {.seed = seed, .way = (enum way)(seed % WAYS)};
    prng_seed(&c.prng, seed);
    story_begin(&c.s, c.way == ON_BACKUP, 2);
    c.s.is_mesos = seed % 5 == 0;
    ask(&c, "POST", "/v1/jobs", "{'id':'chore','run':{" SMALL ",'disk':0" RETRY "}}");
    act(&c, 4 + draw(&c, 12));
    if (c.way == WITHOUT_STATE)
        come_back_without_state(&c);
    else
        come_back_on_copy(&c);
    buf_free(&c.told);
    map_free(&c.volumes);
    map_free(&c.deleted);
    story_end(&c.s);
}
