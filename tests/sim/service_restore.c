// SPDX-License-Identifier: Apache-2.0
//
// A service whose state is on a disk loses that disk when the cluster is calm again. It comes back
// on a backup from the time of the faults, or without a state, and then gets its definitions by
// PUT /v2/groups. No other start of a service may be taken for a restore.

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sim/checks.h"
#include "sim/container.h"
#include "sim/process.h"
#include "sim/services.h"

#define RUN "{\"name\":\"%s\",\"hold\":true,\"run\":{\"cmd\":\"x\",\"user\":\"joe\"}}"

struct comeback {
    struct services *all;
    enum { COMEBACK_NOT_YET, COMEBACK_ON_BACKUP, COMEBACK_WITHOUT_STATE } how;
    struct timer saving;
    struct arena *arena;        // of the backup
    struct master_item *backup; // NULL: none yet
    size_t backup_count;
    struct wishes lost; // what users wanted when the disk was lost
    struct map good;    // the tasks of apps that ran then or were launched since, and not killed
    bool is_redefined;
};

static bool has_clock_jumped(const struct sim *sim)
{
    return sim->now.wall - sim->now.mono != SIM_BEGIN_WALL_NS - SIM_BEGIN_NS;
}

bool service_has_come_back(const struct services *s)
{
    return s->comeback != NULL && s->comeback->how != COMEBACK_NOT_YET;
}

bool service_is_on_backup(const struct services *s)
{
    return s->comeback != NULL && s->comeback->how == COMEBACK_ON_BACKUP;
}

// ---- checks ----

void service_restore_check_write(struct service_host *host, const char *key)
{
    const struct services *s = host->all;
    // A process that was followed by another has an older copy indeed.
    if (host->env->number == s->owner && !service_is_on_backup(s))
        REQUIRE(s->sim, strcmp(key, "restored") != 0, "service %zu takes its start for a restore",
                host->index);
}

static size_t count_good(const struct comeback *c, size_t app)
{
    size_t count = 0;
    MAP_FOREACH (&c->good, entry)
        count += service_app_of(entry->key) == app;
    return count;
}

void service_restore_kill(struct service_host *host, const char *task_id)
{
    struct comeback *c = host->all->comeback;
    struct sim *sim = host->all->sim;
    if (host->all->is_draining || map_remove(&c->good, task_id) == NULL)
        return;
    size_t app = service_app_of(task_id);
    const struct app_wish *lost = &c->lost.of[app], *saved = &host->wishes.of[app];
    if (c->how == COMEBACK_ON_BACKUP) {
        // The backup may be from the middle of a removal, or of a scaling down.
        REQUIRE(sim, !saved->is_there || saved->instances < lost->instances,
                "a restored service kills the good task %s", task_id);
        return;
    }
    REQUIRE(sim, c->is_redefined, "task %s is killed before its app is defined again", task_id);
    size_t least = (size_t)ceil(lost->instances * service_fractions[lost->least]);
    least =
        least < lost->instances ? least : lost->instances - 1; // one ends before the next starts
    REQUIRE(sim, count_good(c, app) >= least,
            "the end of %s leaves a restored app with %zu tasks, and %zu are the least", task_id,
            count_good(c, app), least);
}

void service_restore_launch(struct service_host *host, const char *task_id)
{
    struct comeback *c = host->all->comeback;
    REQUIRE(c->all->sim, !work_has_task(task_id) || text_starts_with(task_id, WORK_POD "."),
            "a restored service launches %s, though all runs had ended", task_id);
    if (c->how == COMEBACK_WITHOUT_STATE && !work_has_task(task_id))
        map_put(&c->good, task_id, c);
}

// ---- the operator ----

static const struct json_tree *ask(struct service_host *host, const char *method, const char *path,
                                   const char *body)
{
    struct sim *sim = host->all->sim;
    struct marathon_request request = {
        .method = method, .path = path, .body = body, .size = strlen(body), .client = "10.0.3.3"};
    struct marathon_answer answer;
    struct json_tree *json = NULL;
    marathon_request(host->core, &request, &answer, sim->now);
    TRACE(sim, "an operator asks service %zu for %s %s: %d", host->index, method, path,
          answer.status);
    REQUIRE(sim, answer.status / 100 == 2, "an operator asks for %s %s and gets %d: %s", method,
            path, answer.status, answer.body.data);
    char *text = arena_dup(sim->scratch, answer.body.data, answer.body.size);
    CHECK(json_tree_read(sim->scratch, text, answer.body.size, &json, NULL) == 0);
    marathon_answer_free(&answer);
    service_host_touch(host);
    return json;
}

// Returns the number that the next run gets.
static int64_t try_number(struct service_host *host, const char *name)
{
    struct arena *arena = host->all->sim->scratch;
    int64_t number =
        json_tree_integer(ask(host, "POST", "/v1/runs", arena_printf(arena, RUN, name)), "number");
    ask(host, "POST", arena_printf(arena, "/v1/runs/%lld/actions/cancel", (long long)number), "");
    return number;
}

// The operator knows no other unlisted tasks than those that the service shows.
void service_restore_tidy(struct service_host *host)
{
    struct services *s = host->all;
    JSON_TREE_FOREACH (json_tree_get(service_get(host, "/v2/tasks", NULL), "warnings"), warning) {
        MAP_FOREACH (&s->tasks, entry)
            if (strstr(warning->text, entry->key) != NULL)
                ask(host, "POST", "/v2/tasks/delete",
                    arena_printf(s->sim->scratch, "{\"ids\":[\"%s\"]}", entry->key));
        MAP_FOREACH (&s->work_tasks, entry)
            if (strstr(warning->text, entry->key) != NULL)
                ask(host, "POST", "/v2/tasks/delete",
                    arena_printf(s->sim->scratch, "{\"ids\":[\"%s\"]}", entry->key));
    }
}

static void save(struct timer *timer, struct instant now)
{
    struct comeback *c = CONTAINER_OF(timer, struct comeback, saving);
    struct master_item *items;
    size_t count = disk_load(&c->all->disk, c->arena, &items);
    const char *mark = arena_printf(c->arena, "{\"at\":%lld}", (long long)(now.wall / NS_PER_MS));
    items[count] = (struct master_item){"backup", mark, strlen(mark)};
    c->backup = items;
    c->backup_count = count + 1;
    TRACE(c->all->sim, "an operator saves the services' state");
}

// A backup of a framework that was removed since brings no tasks back.
static bool is_backup_of_framework(const struct comeback *c)
{
    const char *id = c->all->framework_id;
    for (size_t i = 0; i < c->backup_count; i++)
        if (strcmp(c->backup[i].key, "framework") == 0)
            return c->backup[i].size == strlen(id) &&
                   memcmp(c->backup[i].value, id, strlen(id)) == 0;
    return false;
}

// ---- the story ----

static void pass(struct services *s, uint64_t least_s, uint64_t most_s)
{
    uint64_t ms = 1000 * least_s + prng_below(&s->restore_prng, 1000 * (most_s - least_s));
    sim_run_until(s->sim, s->sim->now.mono + (int64_t)ms * NS_PER_MS);
}

static struct service_host *await_leader(struct services *s)
{
    for (int round = 0; service_leading(s) == NULL || !service_leading(s)->is_subscribed; round++) {
        REQUIRE(s->sim, round < 600, "the service does not come back");
        pass(s, 1, 2);
    }
    return service_leading(s);
}

// It is back before its failover timeout.
static void crash(struct services *s)
{
    service_host_crash(&s->hosts[0]);
    after(s->sim, &s->hosts[0].start, (int64_t)prng_below(&s->restore_prng, 10 * NS_PER_S));
}

static void lose_disk(struct comeback *c)
{
    struct services *s = c->all;
    struct sim *sim = s->sim;
    c->lost = s->hosts[0].wishes;
    for (size_t i = 0; i < sim->config.agent_count; i++)
        LIST_FOREACH (&sim->agents[i].containers, struct container, link, one)
            LIST_FOREACH (&one->tasks, struct exec_task, link, task)
                if (!one->has_ended && executor_is_running(task) && map_has(&s->tasks, task->id) &&
                    services_are(sim, one->framework_id))
                    map_put(&c->good, task->id, c);
    TRACE(sim, "==== the services' disk is lost ====");
    crash(s);
    map_clear(&s->confirmed_runs);
}

static void restart_perhaps(struct services *s)
{
    pass(s, 0, 20);
    if (prng_below(&s->restore_prng, 2) == 0)
        crash(s);
    await_leader(s);
}

static void come_back_on_backup(struct comeback *c)
{
    struct services *s = c->all;
    int64_t last = try_number(await_leader(s), "last");
    lose_disk(c);
    disk_replace(&s->disk, c->backup, c->backup_count);
    c->how = COMEBACK_ON_BACKUP;
    mark(s->sim, MARK_SERVICE_RESTORED);
    await_leader(s);
    restart_perhaps(s);
    pass(s, 120, 180);
    int64_t next = try_number(await_leader(s), "next");
    REQUIRE(s->sim, next > last, "a restored service gives the number %lld, and %lld was given",
            (long long)next, (long long)last);
}

static void come_back_without_state(struct comeback *c)
{
    struct services *s = c->all;
    struct marathon_answer saved;
    marathon_request(await_leader(s)->core,
                     &(struct marathon_request){.method = "GET", .path = "/v2/groups"}, &saved,
                     s->sim->now);
    lose_disk(c);
    disk_replace(&s->disk, NULL, 0);
    c->how = COMEBACK_WITHOUT_STATE;
    mark(s->sim, MARK_SERVICE_REDEFINED);
    await_leader(s);
    restart_perhaps(s);
    struct service_host *host = await_leader(s);
    c->is_redefined = true;
    ask(host, "PUT", "/v2/groups", saved.body.data);
    marathon_answer_free(&saved);
    host->wishes = c->lost;
    users_begin_with(s, &c->lost);
}

void service_restore_resume(struct service_host *host)
{
    struct services *s = host->all;
    if (service_has_come_back(s) && marathon_framework_id(host->core)[0] == '\0')
        marathon_take_over(host->core, s->framework_id, s->sim->now); // the loss is not noted
}

bool services_come_back(struct sim *sim)
{
    struct services *s = sim->services;
    struct comeback *c = s != NULL ? s->comeback : NULL;
    if (c == NULL)
        return false;
    // On a backup, the service compares the times of tasks and changes. So it needs a steady clock.
    if (is_backup_of_framework(c) && !has_clock_jumped(sim))
        come_back_on_backup(c);
    else
        come_back_without_state(c);
    return c->is_redefined;
}

// ---- life ----

void service_restore_begin(struct services *s)
{
    prng_seed(&s->restore_prng, s->sim->seed ^ UINT64_C(0x726573746f7265));
    if (s->sim->config.has_zoo)
        return;
    struct comeback *c = s->comeback = mem_zalloc(sizeof(*c));
    c->all = s;
    c->arena = arena_new(0, 0);
    c->saving.run = save;
    after(s->sim, &c->saving,
          (int64_t)prng_below(&s->restore_prng, (uint64_t)s->sim->config.trouble_ns));
}

void service_restore_free(struct services *s)
{
    struct comeback *c = TAKE_PTR(s->comeback);
    if (c == NULL)
        return;
    timer_cancel(&s->sim->timers, &c->saving);
    arena_free(c->arena);
    map_free(&c->good);
    mem_free(c);
}
